import type { Row } from '../../../tables/core/table.ts'

/** What WireGuard reports about the traffic with a peer. */
export interface PeerCounters {
  /** In seconds since the epoch; 0 if there was none. */
  readonly handshake: number
  readonly receivedBytes: number
  readonly sentBytes: number
  /** In seconds; 0 if it is off. */
  readonly keepalive: number
}

interface PeerSample extends PeerCounters {
  readonly handshakeAt: number
  readonly lastSentAt: number
  /** The time and the counter at the peer's last response. */
  readonly answered: { readonly at: number; readonly sentBytes: number }
  /** Since when a packet that calls for a response has had none. */
  readonly waitingSince: number | undefined
}

/** The protocol's Reject-After-Time: no packet is accepted under an older handshake. */
const SESSION_MS = 180_000
/** A peer answers data within 10 s. After 15 s, the sender tries a new handshake. */
const ANSWER_MS = 20_000
/** `up` and `down` last this long without traffic, so that sparse traffic is not a stream of changes. */
const HOLD_MS = 300_000
const KEEPALIVE_BYTES = 32
const INITIATION_BYTES = 148

/**
 * Turns the counters of successive polls into the fields `state` and `lastHandshake`. An old handshake alone
 * means nothing, because WireGuard is silent without traffic.
 */
export class HandshakeTracker {
  private samples = new Map<string, PeerSample>()

  /** Returns the fields for each key. Peers that are not listed are removed. */
  update(counters: ReadonlyMap<string, PeerCounters>, at: number): Map<string, Row> {
    this.samples = new Map([...counters].map(([key, now]) => [key, advance(this.samples.get(key), now, at)]))
    return new Map([...this.samples].map(([key, sample]) => [key, toFields(sample, at)]))
  }
}

function advance(previous: PeerSample | undefined, now: PeerCounters, at: number): PeerSample {
  const answered = { at, sentBytes: now.sentBytes }
  const fresh = { ...now, lastSentAt: at, answered, waitingSince: undefined }
  if (!previous || now.sentBytes < previous.sentBytes)
    return { ...fresh, handshakeAt: Math.min(at, now.handshake * 1000) }
  if (now.handshake !== previous.handshake) return { ...fresh, handshakeAt: now.handshake > 0 ? at : 0 }
  const { handshakeAt } = previous
  // Without a session, the peer's own futile attempts are all that arrives.
  if (now.receivedBytes > previous.receivedBytes && at - handshakeAt < SESSION_MS)
    return { ...fresh, handshakeAt }
  const lastSentAt = now.sentBytes > previous.sentBytes ? at : previous.lastSentAt
  if (at - lastSentAt > HOLD_MS) return { ...fresh, handshakeAt, lastSentAt }
  // Keepalives get no response, and they end with the session.
  const sessionMs = Math.max(0, Math.min(at, handshakeAt + SESSION_MS) - previous.answered.at)
  const keepalives = 2 + (now.keepalive > 0 ? sessionMs / 1000 / now.keepalive : 0)
  const isWaiting =
    now.sentBytes - previous.answered.sentBytes >= keepalives * KEEPALIVE_BYTES + INITIATION_BYTES
  const waitingSince = previous.waitingSince ?? (isWaiting ? at : undefined)
  return { ...now, handshakeAt, lastSentAt, answered: previous.answered, waitingSince }
}

function toFields({ handshake, handshakeAt, lastSentAt, waitingSince }: PeerSample, at: number): Row {
  // The sender must still be trying: a late response to a last packet is not counted once the session is
  // over.
  const isDown = waitingSince !== undefined && lastSentAt - waitingSince >= ANSWER_MS
  const state = isDown ? 'down' : handshake > 0 && at - handshakeAt < HOLD_MS ? 'up' : 'idle'
  return { state, lastHandshake: state === 'up' ? null : handshake || null }
}

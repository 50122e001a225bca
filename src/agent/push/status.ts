import type { AgentStatus } from '../../model/protocol/local-api.ts'
import type { Log } from '../../platform/log.ts'
import type { DiscoveryAttempts, MasterConnection } from '../../store/ingest/master-discovery.ts'
import { StartTime } from '../identity/clock.ts'

/**
 * How old the status that was told may get while nothing changes, in milliseconds: the spool grows meanwhile.
 */
const TELL_AGAIN_MS = 2000

/** What the pusher tells of itself whenever it changes; the agent adds the rest. */
export type PushStatus = Pick<
  AgentStatus,
  | 'state'
  | 'master'
  | 'secure'
  | 'since'
  | 'sentence'
  | 'servers'
  | 'tried'
  | 'heard'
  | 'asks'
  | 'inCluster'
  | 'waitingBatches'
>

interface Parts {
  readonly log: Log
  servers(): readonly string[]
  inCluster(): boolean
  /** How many batches the store has not taken yet. */
  waiting(): number
  onStatus(status: PushStatus): void
}

/** Says how the agent gets on with the servers: to the log when it is another thing, to operators always. */
export class PushStatusReporter {
  private readonly parts: Parts
  /** What was told last. */
  last: PushStatus | undefined
  private told = Number.NEGATIVE_INFINITY
  /** When the state of the status began, by the clock of now. */
  private began: StartTime | undefined
  /** When the master answered last, ms since the epoch. */
  private heardAt = 0

  constructor(parts: Parts) {
    this.parts = parts
  }

  /** The master has just answered. */
  recordResponse(): void {
    this.heardAt = Date.now()
  }

  /** The master has just answered, and takes what it is sent. */
  reportConnected({ ip, secure }: MasterConnection, tried: DiscoveryAttempts): void {
    this.recordResponse()
    const sentence = `connected to the master ${ip}${secure ? '' : ' in clear text'}`
    this.report('connected', sentence, tried, { master: ip, secure })
  }

  /** @param tried the other servers, and what is known of each */
  report(
    state: PushStatus['state'],
    sentence: string,
    tried: DiscoveryAttempts,
    more: Partial<Pick<PushStatus, 'master' | 'asks' | 'secure'>> = {},
  ): void {
    const { last, parts } = this
    const now = performance.now()
    const same = last?.state === state && last.master === more.master && last.secure === more.secure
    if (same && last.sentence === sentence && now - this.told < TELL_AGAIN_MS) return
    this.told = now
    if (!same) this.began = new StartTime(() => performance.now() - now)
    if (!same || (state === 'refused' && sentence !== last.sentence))
      parts.log[state === 'connected' ? 'info' : 'warning'](sentence)
    this.publish({ state, sentence, servers: parts.servers(), tried, ...more })
  }

  /** The same as before, but for what has changed of it. */
  publish(status: Omit<PushStatus, 'since' | 'inCluster' | 'waitingBatches' | 'heard'>): void {
    this.last = {
      ...status,
      since: this.began!.time,
      inCluster: this.parts.inCluster(),
      waitingBatches: this.parts.waiting(),
      ...(status.master === undefined ? {} : { heard: this.heardAt }),
    }
    this.parts.onStatus(this.last)
  }
}

import { createConnection, type Socket } from 'node:net'
import { PEER_PORT } from '../../../protocol/cluster/peer.ts'
import type { RedisReport } from '../../../protocol/cluster/server-report.ts'
import { REDIS_PORT } from '../../../store/client/constants.ts'
import type { PingConnection } from '../../../store/client/ping-connection.ts'

const PING_INTERVAL_MS = 50
/** When a ping is this late, beyond the round-trip time, the kernel is probed. */
const LATE_PING_MS = 20
const PROBE_INTERVAL_MS = 25
/**
 * The machine is lost when this many TCP connects in a row, one per PROBE_INTERVAL_MS, are unanswered. They
 * are counted, not timed, so that a stall of this process proves nothing. At 1% packet loss in each
 * direction, all fail with a probability of 3 in a billion.
 */
const LOST_AFTER_PROBES = 5
/** Bounds the allowance for a long round trip, and the number of open probes. */
const MAX_ROUND_TRIP_MS = 500
/** Weight of a new sample in the smoothed round-trip time, as in TCP (RFC 6298). */
const ROUND_TRIP_GAIN = 1 / 8
const PROBE_TIMEOUT_MS = 1000
/** A master that stays lost is probed at this interval, until the replica follows another. */
const LOST_PROBE_INTERVAL_MS = 200
const RECONNECT_INTERVAL_MS = 1000

export interface MasterLossDetectorDeps {
  readonly localAddress: string | undefined
  /** Opens an unauthenticated connection to the Redis of another server, if it answers. */
  connect(ip: string): Promise<PingConnection | undefined>
  /** Called when the master starts to refuse connections, or has been silent for `silentMs`. */
  onLost(master: string, silentMs: number | undefined): void
}

/**
 * Detects the loss of the local replica's master sooner than Sentinel can. Sentinel only sees unanswered
 * pings, so it cannot distinguish a stalled process from a dead one. A TCP connect can: the kernel accepts
 * for a stalled process, refuses if nothing listens, and stays silent if the machine is gone. Pings are
 * cheaper, so they run all the time, and a late one starts the connects.
 */
export class MasterLossDetector {
  private readonly deps: MasterLossDetectorDeps
  private watch: MasterWatch | undefined
  private isStopped = false

  constructor(deps: MasterLossDetectorDeps) {
    this.deps = deps
  }

  /**
   * Watches the master that the local Redis follows from now on.
   * @param redis the local Redis's report
   * @returns how the master was lost, or undefined if it is not known to be lost
   */
  check(redis: RedisReport | undefined): RedisReport['lost'] {
    const master = this.isStopped ? undefined : redis?.follows
    if (master !== this.watch?.master) {
      this.watch?.stop()
      this.watch = master === undefined ? undefined : new MasterWatch(master, this.deps)
    }
    const lost = this.watch?.lost
    // If the replication link is up, Redis is alive and the refusal comes from something in between.
    return lost === 'refuses' && redis?.linkUp ? undefined : lost
  }

  /** True if the probes fail, so the control loop should poll faster. */
  get isSuspect(): boolean {
    return this.watch?.lost !== undefined
  }

  stop(): void {
    this.isStopped = true
    this.check(undefined)
  }
}

/** Pings and probes one master. */
class MasterWatch {
  readonly master: string
  lost: RedisReport['lost']
  private readonly deps: MasterLossDetectorDeps
  private timer: NodeJS.Timeout | undefined
  private readonly probes = new Set<Socket>()
  private connection: PingConnection | undefined
  private isPinging = false
  private isStopped = false
  private connectedAt = Number.NEGATIVE_INFINITY
  private heardAt = performance.now()
  private probedAt = Number.NEGATIVE_INFINITY
  private unansweredProbes = 0
  private roundTripMs: number | undefined

  constructor(master: string, deps: MasterLossDetectorDeps) {
    this.master = master
    this.deps = deps
    this.tick()
  }

  stop(): void {
    this.isStopped = true
    clearTimeout(this.timer)
    this.connection?.close()
    for (const socket of this.probes) socket.destroy()
  }

  /** Runs when a ping is due, when it is late, and for each probe. */
  private tick(): void {
    if (!this.isPinging) void this.ping()
    const now = performance.now()
    const roundTripMs = this.roundTripMs ?? MAX_ROUND_TRIP_MS
    const untilLateMs = this.heardAt + PING_INTERVAL_MS + LATE_PING_MS + roundTripMs - now
    if (untilLateMs >= 1) {
      this.scheduleTick(untilLateMs)
      return
    }
    if (this.unansweredProbes >= LOST_AFTER_PROBES + Math.round(roundTripMs / PROBE_INTERVAL_MS))
      this.setLost('silent')
    this.scheduleTick(PROBE_INTERVAL_MS)
    if (this.lost && now - this.probedAt < LOST_PROBE_INTERVAL_MS) return
    // A Redis with a full accept queue drops connects too, so every second probe goes to cts-auth.
    this.probe(this.unansweredProbes % 2 === 0 ? REDIS_PORT : PEER_PORT)
  }

  private scheduleTick(delayMs: number): void {
    clearTimeout(this.timer)
    if (!this.isStopped) this.timer = setTimeout(() => this.tick(), delayMs).unref()
  }

  /** If this fails, the probes find out why. */
  private async ping(): Promise<void> {
    this.isPinging = true
    this.connection ??= await this.connect()
    const sentAt = performance.now()
    if ((await this.connection?.ping()) === 'pong') {
      this.recordRoundTrip(performance.now() - sentAt)
      this.recordAnswer(undefined)
      this.scheduleTick(PING_INTERVAL_MS)
    }
    this.isPinging = false
  }

  private async connect(): Promise<PingConnection | undefined> {
    if (performance.now() - this.connectedAt < RECONNECT_INTERVAL_MS) return undefined
    this.connectedAt = performance.now()
    const connection = await this.deps.connect(this.master).catch(() => undefined)
    connection?.onClose(() => {
      this.connection = undefined
      // A killed process closes its connections at once, which is the earliest sign of its loss.
      if (!this.isStopped) this.probe(REDIS_PORT)
    })
    if (this.isStopped) connection?.close()
    return connection
  }

  private probe(port: number): void {
    const { localAddress } = this.deps
    const sentAt = performance.now()
    this.probedAt = sentAt
    this.unansweredProbes++
    const socket = createConnection({ host: this.master, port, ...(localAddress ? { localAddress } : {}) })
    this.probes.add(socket)
    socket.once('close', () => this.probes.delete(socket))
    socket.setTimeout(PROBE_TIMEOUT_MS, () => socket.destroy())
    const onAnswer = (isRefused: boolean) => {
      socket.destroy()
      this.roundTripMs ??= Math.min(MAX_ROUND_TRIP_MS, performance.now() - sentAt)
      if (port === REDIS_PORT) this.recordAnswer(isRefused ? 'refuses' : undefined)
      // An answer from cts-auth's port proves only that the machine is up.
      else this.recordAnswer(this.lost === 'refuses' ? 'refuses' : undefined)
    }
    socket.once('connect', () => onAnswer(false))
    socket.on('error', ({ code }: NodeJS.ErrnoException) => {
      if (code === 'ECONNREFUSED' || code === 'ECONNRESET') onAnswer(true)
    })
  }

  /** A rise counts slowly, because a late ping mostly means a busy Redis, not a longer path. */
  private recordRoundTrip(sampleMs: number): void {
    const smoothed = this.roundTripMs ?? sampleMs
    const risen = smoothed + ROUND_TRIP_GAIN * (sampleMs - smoothed)
    this.roundTripMs = Math.min(MAX_ROUND_TRIP_MS, sampleMs, risen)
  }

  private recordAnswer(lost: 'refuses' | undefined): void {
    this.heardAt = performance.now()
    this.unansweredProbes = 0
    this.setLost(lost)
  }

  private setLost(lost: RedisReport['lost']): void {
    if (lost === this.lost || this.isStopped) return
    this.lost = lost
    const silentMs = lost === 'silent' ? Math.round(performance.now() - this.heardAt) : undefined
    if (lost) this.deps.onLost(this.master, silentMs)
  }
}

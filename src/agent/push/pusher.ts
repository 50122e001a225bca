import { setTimeout as delay } from 'node:timers/promises'
import type { KnownServers } from '../../http/known-servers.ts'
import { HEALTHY_PROBE_INTERVAL_MS } from '../../model/protocol/heartbeat.ts'
import type { AgentInfo } from '../../model/queries/store-reader.ts'
import { errorMessage, type Log } from '../../platform/log.ts'
import type { ClusterInfo } from '../../store/ingest/cluster-info.ts'
import { createAgentDialer, type Dialer, probeTlsSupport } from '../../store/ingest/dial.ts'
import {
  type DiscoveryAttempts,
  type MasterConnection,
  MasterFinder,
  MasterNotFoundError,
} from '../../store/ingest/master-discovery.ts'
import {
  type AgentCredentials,
  ApprovalRequiredError,
  BatchRejectedError,
  HostnameConflictError,
  IngestSession,
  RestoreInProgressError,
  RetryLaterError,
} from '../../store/ingest/session.ts'
import type { BatchClock } from '../identity/clock.ts'
import type { Spool } from '../spool/spool.ts'
import { AckTracker } from './ack-tracker.ts'
import { refreshCertificatePins } from './pin-refresh.ts'
import { type PushStatus, PushStatusReporter } from './status.ts'

/**
 * Batches and bytes sent in one write: enough to fill a round trip, and no more than a master that many
 * agents flood at once carries out within the time that its answer may take (with 1 MiB agents looked for
 * another master, measured on two cores).
 */
const BATCHES_AT_ONCE = 64
const BYTES_AT_ONCE = 256 * 1024
/**
 * Between two attempts to find the master, in milliseconds: soon at first, as a failover takes a second or
 * two.
 */
const SEARCH_MS = 40
const SEARCH_AT_MOST_MS = 1000
/** Between two heartbeats at least, in milliseconds, whatever there is to say. */
const BEAT_AGAIN_MS = 100
/** How often the spool is relieved of what the replicas have, in milliseconds. */
const TRIM_EVERY_MS = 1000
/** A master that takes nothing of this agent is asked again after this at the latest, in milliseconds. */
const HELD_MS = 10_000
/** How long to leave it when another agent has this host name, in milliseconds. */
const NAME_TAKEN_MS = 10_000

/**
 * How often the other servers are asked how they are while there is a master, in milliseconds: whoever looks
 * why a server is not used has to see within seconds that it is back.
 */
const LOOK_MS = 10_000
/**
 * A time in milliseconds that goes on evenly: with the time of day, a clock set back by an hour was an hour
 * without a heartbeat.
 */
const elapsed = () => performance.now()

export interface PusherOptions {
  readonly host: string
  readonly id: string
  readonly port: number
  readonly heartbeatMs: number
  readonly spool: Spool
  readonly times: BatchClock
  readonly log: Log
  readonly vrf?: string
  readonly certificates: KnownServers
  /** Where to look for the master now; asked before every search. */
  servers(): readonly string[]
  /** Those that the operator named: they are looked at where none of the others is left. */
  readonly configured: readonly string[]
  /** What it presents of itself; asked at every hello. */
  credentials(): AgentCredentials
  /** Whether the agent knows its cluster, and so refuses servers that are not of it. */
  inCluster(): boolean
  info(): AgentInfo
  /** Throws if a server that says this is not of this agent's cluster. */
  requireOwnCluster(standing: ClusterInfo): void
  /**
   * What the store said of itself and its cluster; throws if it is not this agent's. Asked before anything is
   * sent.
   */
  onStanding(standing: ClusterInfo): void
  onStatus(status: PushStatus): void
  /**
   * The store's picture of this node cannot be believed any more: everything has to be read and sent again.
   */
  onFullReadingDue(): void
  /** All that was spooled is with the store. */
  onCaughtUp(): void
  /**
   * Everything up to this batch is acknowledged by this master: applied, and on a replica where there are
   * any.
   */
  onAcknowledged?(seq: number, ip: string): void
}

/**
 * Carries the spool to the master. It lives through:
 *
 * searching -> (a master is found and takes the host name) -> connected -> (anything fails) -> searching ...
 *
 * and, while another agent has the host name or the store takes nothing of this one, refused. On every
 * connection the store's mark is what counts: the spool is reconciled with it first, and everything above it
 * is sent again. A batch is acknowledged when the store has applied it and a replica confirms; it leaves the
 * spool when both replicas have it, or after ten minutes.
 */
export class Pusher {
  private readonly parts: PusherOptions
  private readonly dial: Dialer
  private readonly stopping = new AbortController()
  private running: Promise<void> = Promise.resolve()
  private wake: () => void = () => {}
  private readonly status: PushStatusReporter
  private readonly acknowledged: AckTracker
  private beatDue = false
  private clockSet = false
  private everSent = 0
  /** When the master is asked again (see `elapsed`), while it takes nothing of this agent. */
  private heldUntil: number | undefined
  /** How many batches were sent a second time because an answer to the first was not seen. */
  replayed = 0

  constructor(parts: PusherOptions) {
    this.parts = parts
    this.dial = createAgentDialer(parts.certificates, parts.port, parts.vrf)
    this.acknowledged = new AckTracker(parts.spool)
    this.status = new PushStatusReporter({
      log: parts.log,
      servers: () => parts.servers(),
      inCluster: () => parts.inCluster(),
      waiting: () => parts.spool.countAfter(this.acknowledged.acknowledgedSeq),
      onStatus: (status) => parts.onStatus(status),
    })
  }

  start(): void {
    this.running = this.run()
  }

  async stop(): Promise<void> {
    this.stopping.abort()
    this.wake()
    await this.running
  }

  /** There is something new in the spool. */
  notify(): void {
    this.wake()
  }

  /** There is something to say with a heartbeat now, once all that was spooled is with the store. */
  requestHeartbeat(): void {
    this.beatDue = true
    this.wake()
  }

  /** The clock of this node was set: the store is told before it gets another batch. */
  onClockStep(): void {
    this.clockSet = true
    this.wake()
  }

  private get stopped(): boolean {
    return this.stopping.signal.aborted
  }

  private async run(): Promise<void> {
    while (!this.stopped) {
      const found = await this.search()
      if (!found) return
      const session = new IngestSession(found.ip, found.redis, this.parts.host, this.parts.id, found.secure)
      try {
        await this.converse(session, found)
      } catch (error) {
        if (this.stopped) return
        if (error instanceof HostnameConflictError) {
          const asks = error instanceof ApprovalRequiredError
          this.status.report('refused', errorMessage(error), tried(found.ip, error), asks ? { asks } : {})
          await this.pause(NAME_TAKEN_MS)
        } else if (error instanceof RetryLaterError) {
          this.status.report('refused', errorMessage(error), tried(found.ip, error))
          // Not all that were sent away are to come again at once.
          await this.pause(error.waitMs * (0.5 + Math.random()))
        } else {
          this.status.report(
            'searching',
            `lost the connection to the master ${found.ip}: ${errorMessage(error)}`,
            tried(found.ip, error),
          )
          await this.pause(error instanceof RestoreInProgressError ? SEARCH_AT_MOST_MS : SEARCH_MS)
        }
      } finally {
        session.close()
      }
    }
  }

  /** Until a master is found; undefined only when stopped. */
  private async search(): Promise<MasterConnection | undefined> {
    let wait = SEARCH_MS
    let servers: readonly string[] = []
    let finder: MasterFinder | undefined
    try {
      while (!this.stopped) {
        if (servers.join() !== this.parts.servers().join()) {
          finder?.close()
          servers = this.parts.servers()
          finder = this.finder()
        }
        try {
          return await finder!.find()
        } catch (error) {
          const learned = error instanceof MasterNotFoundError ? error.tried : {}
          this.status.report('searching', `no writable server: ${errorMessage(error)}`, learned)
        }
        const formed = await this.formedSince(servers)
        if (formed) return formed
        if (await refreshCertificatePins(servers, { ...this.parts, dial: this.dial })) continue
        // Jitter, so that the agents of a fabric do not all ask in the same millisecond.
        await this.pause(wait * (0.5 + Math.random()))
        wait = Math.min(SEARCH_AT_MOST_MS, wait * 1.2)
      }
    } finally {
      finder?.close()
    }
    return undefined
  }

  /**
   * The master of a cluster that the configured servers have formed since this agent was told of servers: the
   * one that it knows may be lost. Only Sentinels are believed: each server that is alone says that it is the
   * master. An agent of a cluster has its servers: in a failover it must not wait for a replaced one, which
   * its configuration still names.
   */
  private async formedSince(known: readonly string[]): Promise<MasterConnection | undefined> {
    const { configured, port, inCluster } = this.parts
    if (inCluster() || configured.length < 2 || configured.every((server) => known.includes(server)))
      return undefined
    const finder = new MasterFinder(configured, port, this.dial)
    try {
      return await finder.find()
    } catch {
      return undefined
    } finally {
      finder.close()
    }
  }

  private async converse(session: IngestSession, found: MasterConnection): Promise<void> {
    const { spool, log, certificates, port, vrf } = this.parts
    this.heldUntil = undefined
    this.begin(await session.hello(Date.now(), this.parts.credentials()), session, found)
    let nextBeat = 0
    let lastBeat = 0
    let nextLook = elapsed() + LOOK_MS
    let asked = this.parts.servers().join()
    let nextTrim = elapsed() + TRIM_EVERY_MS
    let sent = this.acknowledged.acknowledgedSeq
    let over = false
    let hasTlsNow = false
    void session.waitForClose().then(() => {
      over = true
      this.wake()
    })
    while (!this.stopped && !hasTlsNow) {
      if (over) throw new Error('the connection was closed')
      const now = elapsed()
      // Before the batches: the store corrects them by what it was told last of the clock.
      this.parts.times.detectStep()
      if (now >= nextBeat || this.clockSet) {
        this.clockSet = false
        nextBeat = now + this.parts.heartbeatMs
        lastBeat = now
        this.beatDue = false
        // An agent that nothing happens to learns by this alone which servers there are now.
        this.parts.onStanding(await session.sendHeartbeat(Date.now(), this.parts.info()))
        if (this.heldUntil !== undefined) this.status.recordResponse()
        else this.status.reportConnected(found, this.status.last?.tried ?? found.tried)
      }
      if (now >= nextLook || asked !== this.parts.servers().join()) {
        nextLook = now + LOOK_MS
        asked = this.parts.servers().join()
        void this.lookAround(session).then(async (isWell) => {
          // A connection lasts for months: what kept it from TLS at its beginning may be over.
          if (!found.secure) hasTlsNow ||= await probeTlsSupport(certificates, { host: found.ip, port }, vrf)
          else if (isWell) nextLook = now + HEALTHY_PROBE_INTERVAL_MS
        })
      }
      if (now >= nextTrim) {
        nextTrim = now + TRIM_EVERY_MS
        if (await this.acknowledged.trim(session)) this.status.publish(this.status.last!)
      }
      if (this.heldUntil !== undefined && now < this.heldUntil) {
        await this.sleepUntil(Math.min(this.heldUntil, nextBeat, nextTrim, nextLook))
        continue
      }
      const batches = spool.after(sent, BATCHES_AT_ONCE, BYTES_AT_ONCE)
      if (batches.length === 0) {
        this.parts.onCaughtUp()
        // A table that could be read again says so after its rows, so that no row from before passes for one
        // of now.
        if (this.beatDue) nextBeat = Math.min(nextBeat, lastBeat + BEAT_AGAIN_MS)
        await this.sleepUntil(Math.min(nextBeat, nextTrim, nextLook))
        continue
      }
      const last = batches.at(-1)!.seq
      const resentUpTo = this.everSent
      const again = batches.filter((batch) => batch.seq <= resentUpTo).length
      this.replayed += again
      this.everSent = Math.max(this.everSent, last)
      try {
        const standing = await session.push(this.parts.times.correctTimes(batches, spool), resentUpTo)
        // The store may have left some of them for another time: those were not taken by anybody, unless
        // before.
        sent = standing.lastAppliedSeq
        this.everSent = Math.max(resentUpTo, sent)
        this.status.recordResponse()
        this.acknowledged.acknowledgedSeq = sent
        this.parts.onAcknowledged?.(sent, session.ip)
        this.parts.onStanding(standing)
        if (this.heldUntil !== undefined) {
          this.heldUntil = undefined
          this.status.reportConnected(found, found.tried)
        }
      } catch (error) {
        if (error instanceof RetryLaterError) {
          // Nothing of it was taken, and nothing is wrong with it: it stays where it is.
          this.everSent = resentUpTo
          this.replayed -= again
          this.heldUntil = elapsed() + Math.min(error.waitMs, HELD_MS)
          this.status.report(
            'refused',
            errorMessage(error),
            { ...found.tried, ...tried(found.ip, error) },
            { master: found.ip },
          )
          continue
        }
        if (!(error instanceof BatchRejectedError)) throw error
        // It would be refused for ever, and hold up all behind it: its loss is written down, and the state
        // read again.
        log.error(`${errorMessage(error)}; recording a gap and resending the full state`)
        spool.replaceWithGap(error.seq, `rejected: ${error.reason}`)
        this.parts.onFullReadingDue()
        throw new Error('a batch was rejected')
      }
    }
  }

  private begin(standing: ClusterInfo, session: IngestSession, found: MasterConnection): void {
    const { spool } = this.parts
    this.parts.onStanding(standing)
    const { ready, needsFullSync, message } = spool.reconcile(standing.lastAppliedSeq)
    if (!ready) throw new Error(message)
    this.acknowledged.resetTo(standing.lastAppliedSeq)
    if (needsFullSync) this.parts.onFullReadingDue()
    this.status.reportConnected(found, found.tried)
    this.parts.onAcknowledged?.(standing.lastAppliedSeq, session.ip)
  }

  /**
   * Asks the other servers how they are, beside the work: nothing waits for it.
   * @returns whether all of them name this master
   */
  private async lookAround({ ip }: IngestSession): Promise<boolean> {
    const { tried, agree } = await this.finder().checkOtherSentinels(ip)
    const { last } = this.status
    // A server that is not asked any more, of a list that was changed meanwhile, is not spoken of.
    if (last?.state === 'connected' && last.master === ip && !this.stopped)
      this.status.publish({ ...last, servers: this.parts.servers(), tried })
    return agree
  }

  private finder(): MasterFinder {
    const { servers, port, inCluster } = this.parts
    return new MasterFinder(servers(), port, this.dial, inCluster)
  }

  private sleepUntil(time: number): Promise<void> {
    return new Promise((resolve) => {
      const timer = setTimeout(resolve, Math.max(0, time - elapsed()))
      this.wake = () => {
        clearTimeout(timer)
        resolve()
      }
    })
  }

  private async pause(ms: number): Promise<void> {
    await delay(ms, undefined, { signal: this.stopping.signal }).catch(() => {})
  }
}

/** A server that failed just now, and why. */
function tried(ip: string, error: unknown): DiscoveryAttempts {
  return { [ip]: { why: errorMessage(error), at: Date.now() } }
}

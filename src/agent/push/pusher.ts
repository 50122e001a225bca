import { setTimeout as delay } from 'node:timers/promises'
import {
  describeUnexpectedError,
  errorMessage,
  isProgrammingError,
  type Logger,
} from '../../base/platform/log.ts'
import { PASSIVE_LOSS_OFF } from '../../protocol/agent/monitored-addresses.ts'
import type { Batch } from '../../protocol/core/batch.ts'
import { formatConnectionName } from '../../protocol/core/connection-name.ts'
import { OPTIONAL_SAMPLE_KINDS } from '../../protocol/stats/samples.ts'
import type { ClusterInfo } from '../../store/ingest/cluster-info.ts'
import { createAgentDialer, type DialOptions } from '../../store/ingest/dial.ts'
import {
  type DiscoveryAttempts,
  type MasterConnection,
  MasterNotFoundError,
} from '../../store/ingest/master-discovery.ts'
import {
  ApprovalRequiredError,
  BatchRejectedError,
  HostnameConflictError,
  IngestSession,
  RequestRefusedError,
  RestoreInProgressError,
  RetryLaterError,
} from '../../store/ingest/session.ts'
import type { PersistentAgentState } from '../identity/agent-state.ts'
import type {
  DeliveryListener,
  HeartbeatSource,
  ProbeAssignmentListener,
  RowSource,
} from '../pipeline-interfaces.ts'
import type { MasterClock } from '../sample/master-clock.ts'
import type { PendingSamples } from '../sample/pending-samples.ts'
import type { BatchOutbox } from '../spool/batch-outbox.ts'
import { ThrottledLog } from '../throttled-log.ts'
import { AckTracker } from './ack-tracker.ts'
import { BacklogPacer } from './backlog-pacer.ts'
import { sayHello } from './greeter.ts'
import { MAX_RETRY_DELAY_MS, MasterSearch, withJitter } from './master-search.ts'
import { RefusalBackoff } from './refusal-backoff.ts'
import { StallWatch } from './stall-watch.ts'
import { PushStatusReporter } from './status-reporter.ts'
import { UnreachableReplicaTracker } from './unreachable-replicas.ts'

const MAX_BATCHES_PER_PUSH = 64
const MIN_HEARTBEAT_INTERVAL_MS = 100
/** Probe targets arrive in heartbeat replies, so heartbeats are this frequent while probing. */
const PROBING_HEARTBEAT_INTERVAL_MS = 10_000
/** So does the room for a table that was given up. */
const GIVEN_UP_HEARTBEAT_INTERVAL_MS = 5000
const TRIM_INTERVAL_MS = 1000
/** Longest pause before retrying a master that throttles this agent. */
const MAX_THROTTLE_MS = 10_000
const HOSTNAME_CONFLICT_RETRY_MS = 10_000
/** The other servers are probed while connected, so that the status shows a recovery within seconds. */
const PROBE_INTERVAL_MS = 10_000
/** With the probe that confirms it, a blocked replica is reported within 30 s. */
const HEALTHY_PROBE_INTERVAL_MS = 15_000

interface PusherOptions {
  readonly host: string
  readonly port: number
  readonly vrf?: string
  readonly localAddress?: string
  readonly heartbeatMs: number
  readonly statusFile: string
  /** True if the agent collects interface statistics. */
  readonly hasStats: boolean
  readonly log: Logger
}

interface PusherDeps {
  readonly outbox: BatchOutbox
  readonly state: PersistentAgentState
  readonly listener: DeliveryListener
  readonly heartbeat: HeartbeatSource
  readonly probes?: ProbeAssignmentListener | undefined
  readonly onFlowLearning?: RowSource['onFlowLearning']
  readonly passiveLoss?: RowSource['passiveLoss']
  readonly samples?: PendingSamples
  readonly masterClock?: MasterClock | undefined
}

/**
 * The push stage: delivers the spool to the master.
 *
 * It is `searching` until a master accepts the hostname, then `connected` until anything fails. It is
 * `refused` while another agent owns the hostname, or the store throttles or refuses this one. On each
 * connection, the spool is reconciled with the store's last applied batch, and everything after that is sent
 * again. A batch is acknowledged once the master has applied it and a replica confirms it. It leaves the
 * spool once it is on the servers' disks (ack-tracker.ts).
 *
 * Deadlines use performance.now(), so that stepping the wall clock back cannot suspend heartbeats.
 */
export class Pusher {
  private readonly options: PusherOptions
  private readonly deps: PusherDeps
  private readonly dialOptions: DialOptions
  private readonly search: MasterSearch
  private readonly stallWatch: StallWatch
  private readonly acks: AckTracker
  private readonly status: PushStatusReporter
  private readonly throttledLog: ThrottledLog
  private readonly refusals = new RefusalBackoff()
  private readonly unreachable = new UnreachableReplicaTracker()
  private readonly abortController = new AbortController()
  private running: Promise<void> = Promise.resolve()
  private highestSentSeq = 0
  private hasGivenUp = false
  /** True until the store has deleted the statistics of an earlier run that had them enabled. */
  private mayHaveOldSamples: boolean
  /** Time of the next attempt while the master throttles this agent. */
  private throttledUntil: number | undefined
  /** Number of batches that were sent again because the response to the first attempt was lost. */
  replayed = 0

  constructor(options: PusherOptions, deps: PusherDeps) {
    const { state, outbox } = deps
    this.options = options
    this.deps = deps
    this.mayHaveOldSamples = !options.hasStats
    const { host, port, vrf, localAddress } = options
    this.dialOptions = {
      name: formatConnectionName(host, state.id),
      ...(vrf === undefined ? {} : { vrf }),
      ...(localAddress === undefined ? {} : { localAddress }),
    }
    this.search = new MasterSearch({
      state,
      port,
      dial: createAgentDialer(state.certificates, port, this.dialOptions),
      signal: this.abortController.signal,
      onFailure: (error) => this.reportSearchFailure(error),
    })
    this.stallWatch = new StallWatch(
      (ip) => this.search.finder.findSuccessor(ip),
      this.abortController.signal,
    )
    this.acks = new AckTracker(outbox.spool)
    this.status = new PushStatusReporter({ ...options, state, spool: outbox.spool, acks: this.acks })
    this.throttledLog = new ThrottledLog(options.log)
  }

  start(): void {
    this.running = this.run()
  }

  async stop(): Promise<void> {
    this.abortController.abort()
    this.deps.outbox.wake()
    await this.running
    this.search.close()
    this.status.flush()
  }

  private get isStopped(): boolean {
    return this.abortController.signal.aborted
  }

  private async run(): Promise<void> {
    while (!this.isStopped) {
      const master = await this.search.find()
      if (!master) return
      const { ip, redis } = master
      const session = new IngestSession(ip, redis, this.options.host, this.deps.state.id)
      const wake = () => this.deps.outbox.wake()
      redis.once('end', wake)
      try {
        await this.handshake(session, master)
        await this.runSession(session, master)
      } catch (error) {
        if (this.isStopped) return
        const delayMs = this.reportSessionError(ip, error)
        if (delayMs > 0) await this.sleep(delayMs)
      } finally {
        redis.off('end', wake)
        this.search.finder.release(master)
      }
    }
  }

  /** Returns the delay before the next connection attempt, in milliseconds. */
  private reportSessionError(ip: string, error: unknown): number {
    const message = errorMessage(error)
    const tried = toFailedAttempt(ip, error)
    if (error instanceof HostnameConflictError) {
      const details = error instanceof ApprovalRequiredError ? { asks: true as const } : {}
      this.status.report('refused', message, tried, details)
      return this.deps.state.isJoining ? MAX_RETRY_DELAY_MS : HOSTNAME_CONFLICT_RETRY_MS
    }
    if (error instanceof RetryLaterError) {
      this.status.report('refused', message, tried)
      return withJitter(error.waitMs)
    }
    if (error instanceof RestoreInProgressError) {
      this.status.report('searching', `the master ${ip} is not writable: ${message}`, tried)
      return withJitter(MAX_RETRY_DELAY_MS)
    }
    if (error instanceof RequestRefusedError || error instanceof BatchRejectedError) {
      this.status.report('refused', message, tried)
      return this.refusals.recordRefusal()
    }
    this.refusals.reset()
    this.logIfUnexpected(error)
    this.status.report('searching', `lost the connection to the master ${ip}: ${message}`, tried)
    return 0
  }

  /** Returns the additional delay before the next attempt, in milliseconds. */
  private reportSearchFailure(error: unknown): number {
    this.logIfUnexpected(error)
    const tried = error instanceof MasterNotFoundError ? error.tried : {}
    if (error instanceof MasterNotFoundError && error.isDenied) {
      this.status.report('refused', `the servers deny access: ${error.message}`, tried)
      return this.refusals.recordRefusal()
    }
    this.refusals.reset()
    const lost = this.status.current?.state === 'searching' ? this.status.current.tried : {}
    this.status.report('searching', `no writable server: ${errorMessage(error)}`, { ...lost, ...tried })
    return 0
  }

  /** Verifies the cluster and reconciles the spool. Nothing is sent unless this succeeds. */
  private async handshake(session: IngestSession, master: MasterConnection): Promise<void> {
    const { outbox, state, listener } = this.deps
    this.throttledUntil = undefined
    const info = await sayHello(session, {
      state,
      stallWatch: this.stallWatch,
      signal: this.abortController.signal,
    })
    state.update(info)
    state.forgetFormerNames()
    const { ready, needsFullSync, message } = outbox.spool.reconcile(info.lastAppliedSeq)
    if (!ready) throw new Error(message)
    if (info.lastAppliedSeq > this.acks.acknowledgedSeq) this.refusals.reset()
    this.acks.resetTo(info)
    if (needsFullSync && !this.refusals.hasScheduledFullSync) listener.requestFullSync()
    // The search ends before a silent server's query fails, so its last failure is kept.
    const { [master.ip]: _, ...earlier } = this.status.current?.tried ?? {}
    // A refusal lasts until the store accepts data. It may accept every hello and refuse every push.
    if (!this.refusals.isRefused) this.status.reportConnected(master, { ...earlier, ...master.tried })
    listener.onAcknowledged(info.lastAppliedSeq, session.ip)
  }

  /** Sends heartbeats and batches. Returns when stopped, and throws on failure. */
  private async runSession(session: IngestSession, master: MasterConnection): Promise<void> {
    const { outbox, state, listener, heartbeat, probes, passiveLoss } = this.deps
    const { heartbeatMs } = this.options
    let nextHeartbeat = 0
    let lastHeartbeat = 0
    // Spread out, because all agents start a session at the same time after a failover.
    let nextProbe = performance.now() + withJitter(PROBE_INTERVAL_MS * (2 / 3))
    let nextTrim = performance.now() + TRIM_INTERVAL_MS
    let probedServers = state.servers.join()
    const pacer = new BacklogPacer()
    let nextPush = 0
    let isHeartbeatRefused = false
    while (!this.isStopped) {
      if (master.redis.status !== 'ready') throw new Error('the connection was closed')
      const now = performance.now()
      if (this.hasGivenUp)
        nextHeartbeat = Math.min(nextHeartbeat, lastHeartbeat + GIVEN_UP_HEARTBEAT_INTERVAL_MS)
      // The heartbeat goes first, because the store corrects batch times by the last reported clock.
      outbox.clock.detectStep()
      if (now >= nextHeartbeat || outbox.hasClockStepped) {
        outbox.hasClockStepped = outbox.isHeartbeatRequested = false
        nextHeartbeat = now + heartbeatMs
        lastHeartbeat = now
        // An idle agent learns about server changes only from this response.
        const request = session.sendHeartbeat(
          Date.now(),
          { ...heartbeat.getAgentInfo(), ...this.unreachable.info },
          probes?.assignmentVersion,
          passiveLoss?.addressesVersion,
        )
        const info = await this.stallWatch.waitForReply(request, master.ip).catch((error: unknown) => {
          if (!(error instanceof RequestRefusedError)) throw error
          // Batches do not depend on heartbeats, so they keep flowing.
          this.status.report('refused', error.message, toFailedAttempt(master.ip, error))
        })
        isHeartbeatRefused = !info
        if (info) {
          if (info.probeAssignment) probes?.onAssignment(info.probeAssignment)
          if (info.monitoredAddresses) passiveLoss?.onAddresses(info.monitoredAddresses)
          this.deps.onFlowLearning?.(info.learnsFlows === true, [master.ip, ...info.servers])
          if (probes?.isOn) nextHeartbeat = Math.min(nextHeartbeat, now + PROBING_HEARTBEAT_INTERVAL_MS)
          pacer.recordReply(0, performance.now() - now)
          state.update(info)
          this.acks.record(info)
          this.noteGivenUp(info)
          if (this.throttledUntil !== undefined || this.refusals.isRefused) this.status.recordResponse()
          else this.status.reportConnected(master, this.listOtherAttempts(master))
          await this.compareClocks(session)
        }
      }
      if (this.refusals.takeFullSync()) listener.requestFullSync()
      else if (this.refusals.hasScheduledFullSync) listener.onFullSyncDeferred()
      if (now >= nextProbe || probedServers !== state.servers.join()) {
        nextProbe = now + PROBE_INTERVAL_MS
        probedServers = state.servers.join()
        void this.probeOtherServers(master).then((allAgree) => {
          if (allAgree) nextProbe = now + HEALTHY_PROBE_INTERVAL_MS
        })
      }
      if (now >= nextTrim) {
        nextTrim = now + TRIM_INTERVAL_MS
        if (this.acks.trim()) this.status.refreshSpoolSize()
      }
      await this.sendSamples(session)
      const resumeAt = Math.max(nextPush, this.throttledUntil ?? 0)
      if (now < resumeAt) {
        await outbox.waitUntil(Math.min(resumeAt, nextHeartbeat, nextTrim, nextProbe))
        continue
      }
      const batches = outbox.spool.after(this.acks.acknowledgedSeq, MAX_BATCHES_PER_PUSH, pacer.maxBytes)
      if (batches.length > 0) {
        const sentAt = performance.now()
        await this.push(session, master, batches)
        if (this.throttledUntil === undefined && !isHeartbeatRefused) this.endRefusal(master)
        const bytes = batches.reduce((sum, { payload }) => sum + payload.length, 0)
        nextPush = performance.now() + pacer.recordReply(bytes, performance.now() - sentAt)
        continue
      }
      if (!isHeartbeatRefused) this.endRefusal(master)
      listener.onCaughtUp()
      // A recovered table is reported only after its rows, so that stale rows never look current.
      if (outbox.isHeartbeatRequested)
        nextHeartbeat = Math.min(nextHeartbeat, lastHeartbeat + MIN_HEARTBEAT_INTERVAL_MS)
      await outbox.waitUntil(Math.min(nextHeartbeat, nextTrim, nextProbe))
    }
  }

  private async compareClocks(session: IngestSession): Promise<void> {
    const { masterClock, passiveLoss } = this.deps
    if (!masterClock || passiveLoss?.addressesVersion === PASSIVE_LOSS_OFF) return
    const sentAt = Date.now()
    const masterTime = await this.stallWatch.waitForReply(session.readTime(), session.ip)
    if (masterTime !== undefined) masterClock.record(sentAt, masterTime, Date.now())
  }

  private async sendSamples(session: IngestSession): Promise<void> {
    if (!this.deps.samples) return
    const samples = this.deps.samples.take()
    if (this.mayHaveOldSamples)
      samples.push(...OPTIONAL_SAMPLE_KINDS.map((kind) => ({ kind, time: 0, text: '' })))
    if (samples.length === 0) return
    for (const reason of await this.stallWatch.waitForReply(session.sendSamples(samples), session.ip))
      this.throttledLog.warn(reason)
    this.mayHaveOldSamples = false
  }

  private async push(session: IngestSession, master: MasterConnection, batches: Batch[]): Promise<void> {
    const { outbox, state, listener } = this.deps
    const resentUpTo = this.highestSentSeq
    const resentCount = batches.filter((batch) => batch.seq <= resentUpTo).length
    this.replayed += resentCount
    this.highestSentSeq = Math.max(resentUpTo, batches.at(-1)!.seq)
    try {
      const request = session.push(outbox.clock.correctTimes(batches, outbox.spool), resentUpTo)
      const info = await this.stallWatch.waitForReply(request, master.ip)
      // The store may have deferred some batches. Those do not count as sent, unless they were sent before.
      this.highestSentSeq = Math.max(resentUpTo, info.lastAppliedSeq)
      this.status.recordResponse()
      this.acks.record(info)
      listener.onAcknowledged(info.lastAppliedSeq, session.ip)
      this.noteGivenUp(info)
      state.update(info)
      if (this.throttledUntil === undefined) return
      this.throttledUntil = undefined
      this.status.reportConnected(master, master.tried)
    } catch (error) {
      if (error instanceof RetryLaterError) {
        // Nothing was applied, and the batches are valid, so they stay in the spool.
        this.highestSentSeq = resentUpTo
        this.replayed -= resentCount
        this.throttledUntil = performance.now() + Math.min(error.waitMs, MAX_THROTTLE_MS)
        const tried = { ...master.tried, ...toFailedAttempt(master.ip, error) }
        this.status.report('refused', errorMessage(error), tried, { master: master.ip })
        return
      }
      if (!(error instanceof BatchRejectedError)) throw error
      // The batch would be rejected forever and block all later ones.
      this.options.log.error(`${errorMessage(error)}; recording a gap and resending the full state`)
      outbox.spool.replaceWithGap(error.seq, `rejected: ${error.reason}`)
      this.refusals.scheduleFullSync()
      throw error
    }
  }

  private noteGivenUp({ givenUp }: ClusterInfo): void {
    this.hasGivenUp = givenUp !== undefined
    this.deps.listener.onGivenUp(givenUp)
  }

  private endRefusal(master: MasterConnection): void {
    if (!this.refusals.isRefused) return
    this.refusals.reset()
    this.status.reportConnected(master, master.tried)
  }

  private listOtherAttempts(master: MasterConnection): DiscoveryAttempts {
    const { [master.ip]: _, ...others } = this.status.current?.tried ?? master.tried
    return others
  }

  /** Updates the status of the other servers. Returns true if all of them follow this master. */
  private async probeOtherServers(master: MasterConnection): Promise<boolean> {
    const { tried, agree, unreachable } = await this.search.finder.checkOtherServers(master.ip)
    if (await this.unreachable.update(unreachable, this.deps.state.servers.length, master))
      this.deps.outbox.requestHeartbeat()
    const { current } = this.status
    // The list is replaced as a whole, so that servers that were removed disappear from the status.
    if (current?.state === 'connected' && current.master === master.ip && !this.isStopped)
      this.status.publish({ ...current, servers: this.deps.state.servers, tried })
    return agree
  }

  private logIfUnexpected(error: unknown): void {
    if (isProgrammingError(error))
      this.throttledLog.warn(`unexpected error while pushing: ${describeUnexpectedError(error)}`)
  }

  private async sleep(ms: number): Promise<void> {
    await delay(ms, undefined, { signal: this.abortController.signal }).catch(() => {})
  }
}

function toFailedAttempt(ip: string, error: unknown): DiscoveryAttempts {
  return { [ip]: { why: errorMessage(error), at: Date.now() } }
}

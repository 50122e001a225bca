import { hash } from 'node:crypto'
import { BatchWriter } from '../agent/diff/batch-writer.ts'
import { withJitter } from '../agent/push/master-search.ts'
import { PendingSamples } from '../agent/sample/pending-samples.ts'
import { ThrottledLog } from '../agent/throttled-log.ts'
import {
  describeUnexpectedError,
  errorMessage,
  isProgrammingError,
  type Logger,
} from '../base/platform/log.ts'
import { VERSION } from '../base/version.ts'
import type { DeviceSession, PollResult, PortCounters } from '../collect/driver.ts'
import { batchLineEncoders } from '../protocol/core/batch.ts'
import { PROTOCOL_VERSION } from '../protocol/core/version.ts'
import { POLL_INTERVALS_MS, type ReachOutcome } from '../protocol/poller/poll-status.ts'
import type { AgentReportedInfo } from '../protocol/read-model.ts'
import { isSampleInterfaceName } from '../protocol/stats/samples.ts'
import {
  BatchRejectedError,
  IngestSession,
  RequestRefusedError,
  RetryLaterError,
} from '../store/ingest/session.ts'
import type { Row } from '../tables/core/table.ts'
import { findLoginStanding, type LoginStanding } from './commands/login-budget.ts'
import type { AssignedDevice } from './device-directory.ts'
import { DeviceSource } from './device-source.ts'
import type { MasterHandle } from './master-link.ts'
import { MemoryOutbox } from './memory-outbox.ts'

const HEARTBEAT_INTERVAL_MS = POLL_INTERVALS_MS.state
const RETRY_DELAY_MS = 500
/** The device will probably send the same again. */
const REJECTION_DELAY_MS = 60_000
/** Counters are dropped while this much is unsent, or a long outage of the store would fill the memory. */
const MAX_BACKLOG_BYTES_FOR_COUNTERS = 128 * 1024

export interface DevicePusherDeps {
  readonly log: Logger
  readonly startDelayMs: number
  awaitsOtherServer(): boolean
  getMaster(): MasterHandle | undefined
  openSession(standing: LoginStanding): DeviceSession
  /** Reads the node's last heartbeat from the local replica. */
  readPrevious(): Promise<AgentReportedInfo | undefined>
  readStoredLinks(): Promise<readonly Row[]>
}

/** The stages from the device to the outbox. They share one numbering of batches. */
interface Pipeline {
  readonly source: DeviceSource
  readonly writer: BatchWriter
  readonly outbox: MemoryOutbox
}

/**
 * Delivers one device to the master, for as long as one assignment lasts.
 *
 * Polling starts once the store has accepted the epoch, and goes on through a failover. If the outbox cannot
 * continue from what the store has, the pipeline is rebuilt. A new pipeline sends every table in full, and
 * the store logs only what differs, so neither that nor a move repeats a change.
 */
export class DevicePusher {
  readonly device: AssignedDevice
  private readonly deps: DevicePusherDeps
  private readonly log: Logger
  private readonly throttledLog: ThrottledLog
  private readonly samples: PendingSamples
  private readonly running: Promise<void>
  private pipeline: Pipeline | undefined
  /** Why the previous pipeline's unsent batches were dropped. */
  private gapReason: string | undefined
  private highestSentSeq = 0
  private isStopped = false
  private wake: () => void = () => {}

  constructor(device: AssignedDevice, deps: DevicePusherDeps) {
    this.device = device
    this.deps = deps
    this.log = { ...deps.log, warning: (message) => deps.log.warning(`${device.name}: ${message}`) }
    this.throttledLog = new ThrottledLog(this.log)
    this.samples = new PendingSamples(this.log)
    this.running = this.run()
  }

  get outcome(): ReachOutcome | undefined {
    return this.pipeline?.source.outcome
  }

  trigger(): void {
    this.pipeline?.source.trigger()
  }

  /** Ends the polling immediately. Resolves when a call to the master that is in progress has ended. */
  stop(): Promise<void> {
    this.isStopped = true
    this.discardPipeline()
    this.wake()
    return this.running
  }

  private async run(): Promise<void> {
    while (!this.isStopped) {
      const master = this.deps.getMaster()
      const delayMs = master
        ? await this.runSession(master).catch((error: unknown) => this.handleError(error))
        : RETRY_DELAY_MS
      const until = performance.now() + withJitter(delayMs)
      while (!this.isStopped && performance.now() < until) await this.waitUntil(until)
    }
  }

  /** Returns the delay before the next session. The poller logs the loss of the master, once for all. */
  private handleError(error: unknown): number {
    if (isProgrammingError(error)) this.throttledLog.warn(describeUnexpectedError(error))
    else if ([BatchRejectedError, RequestRefusedError, RetryLaterError].some((type) => error instanceof type))
      this.throttledLog.warn(errorMessage(error))
    if (!(error instanceof BatchRejectedError))
      return error instanceof RetryLaterError ? Math.max(RETRY_DELAY_MS, error.waitMs) : RETRY_DELAY_MS
    this.discardPipeline(`rejected: ${error.reason}`)
    return REJECTION_DELAY_MS
  }

  /** Returns the delay before the next session. */
  private async runSession({ ip, redis, key }: MasterHandle): Promise<number> {
    const { name, assignment } = this.device
    // A hello makes the node look alive, so the heartbeat with its real state must be ready to follow it.
    const previous = await this.deps.readPrevious()
    const storedLinks = await this.deps.readStoredLinks()
    const session = new IngestSession(ip, redis, name, hash('sha1', name).slice(0, 32))
    const { lastAppliedSeq } = await session.helloAsPoller(Date.now(), key, assignment)
    if (this.isStopped) return 0
    if (this.pipeline?.outbox.hasLostBatches) this.discardPipeline("the poller's queue was full")
    if (this.pipeline?.outbox.acknowledge(lastAppliedSeq) === false)
      this.discardPipeline('the store no longer has what it had acknowledged')
    this.pipeline ??= this.createPipeline(lastAppliedSeq, previous, storedLinks)
    const { pipeline } = this
    const { outbox, writer } = pipeline
    writer.onAcknowledged(lastAppliedSeq, ip)
    let nextHeartbeat = 0
    while (!this.isStopped && !outbox.hasLostBatches) {
      // Rows go before the heartbeat that calls them current.
      if (performance.now() >= nextHeartbeat || (outbox.isHeartbeatRequested && outbox.count === 0)) {
        outbox.isHeartbeatRequested = false
        nextHeartbeat = performance.now() + HEARTBEAT_INTERVAL_MS
        const { givenUp } = await session.sendHeartbeat(Date.now(), this.getInfo(pipeline))
        if (!this.isStopped) writer.onGivenUp(givenUp)
      }
      if (outbox.count > 0) {
        await this.push(session, pipeline)
        continue
      }
      writer.onCaughtUp()
      const samples = this.samples.take()
      if (samples.length > 0)
        for (const reason of await session.sendSamples(samples)) this.throttledLog.warn(reason)
      else if (!outbox.isHeartbeatRequested) await this.waitUntil(nextHeartbeat)
    }
    return 0
  }

  private async push(session: IngestSession, { outbox, writer }: Pipeline): Promise<void> {
    const batches = outbox.peek()
    const resentUpTo = this.highestSentSeq
    this.highestSentSeq = Math.max(resentUpTo, batches.at(-1)!.seq)
    const { lastAppliedSeq, givenUp } = await session.push(batches, resentUpTo).catch((error: unknown) => {
      if (error instanceof RetryLaterError) this.highestSentSeq = resentUpTo
      throw error
    })
    this.highestSentSeq = Math.max(resentUpTo, lastAppliedSeq)
    if (!outbox.acknowledge(lastAppliedSeq)) throw new Error('the store has gone back')
    if (this.isStopped) return
    writer.onAcknowledged(lastAppliedSeq, session.ip)
    writer.onGivenUp(givenUp)
  }

  private createPipeline(
    lastAppliedSeq: number,
    previous: AgentReportedInfo | undefined,
    storedLinks: readonly Row[],
  ): Pipeline {
    const { name, endpoint, assignment, configured } = this.device
    const outbox = new MemoryOutbox(lastAppliedSeq, () => this.wake())
    if (this.gapReason) outbox.append(batchLineEncoders.gap(outbox.last + 1, outbox.last + 1, this.gapReason))
    this.highestSentSeq = 0
    const writer = new BatchWriter(outbox, this.log)
    const source = new DeviceSource({
      name,
      session: this.deps.openSession(findLoginStanding(previous?.device, configured)),
      sink: writer,
      log: this.deps.log,
      identity: { driver: endpoint.driver, address: endpoint.address, poller: assignment.server, configured },
      previous,
      storedLinks,
      startDelayMs: this.deps.startDelayMs,
      awaitsOtherServer: this.deps.awaitsOtherServer,
      onSamples: (result) => this.writeSamples(result, outbox, writer),
    })
    writer.attach(source)
    source.start()
    return { source, writer, outbox }
  }

  private discardPipeline(gapReason?: string): void {
    void this.pipeline?.source.stop()
    // Ends the timer that paces a large table.
    this.pipeline?.writer.flush()
    this.pipeline = undefined
    this.gapReason = gapReason
  }

  private writeSamples(result: PollResult, outbox: MemoryOutbox, writer: BatchWriter): void {
    const { counters, hardwareCounters, sensors, resources, optics } = result
    if (counters && outbox.bytes < MAX_BACKLOG_BYTES_FOR_COUNTERS)
      writer.writeSample({ lines: () => toCounterLines(counters) })
    if (hardwareCounters?.size) this.samples.put('hardware', hardwareCounters)
    if (sensors?.length) this.samples.put('sensors', sensors)
    if (resources) this.samples.put('resources', resources)
    if (optics?.size) this.samples.put('optics', optics)
    this.wake()
  }

  private getInfo({ source, writer }: Pipeline): AgentReportedInfo {
    return {
      version: VERSION,
      protocol: PROTOCOL_VERSION,
      canGiveUp: true,
      systemStart: source.bootTime,
      // A move is not a restart.
      agentStart: this.device.configured,
      stats: true,
      heartbeatMs: HEARTBEAT_INTERVAL_MS,
      ...writer.getHealth(),
      device: source.status,
      notProvided: source.notProvided,
    }
  }

  /** Resolves at `deadline`, in performance.now() time, or earlier if there is new work. */
  private waitUntil(deadline: number): Promise<void> {
    return new Promise((resolve) => {
      const timer = setTimeout(resolve, Math.max(0, deadline - performance.now()))
      this.wake = () => {
        clearTimeout(timer)
        resolve()
      }
    })
  }
}

/** The store would reject the whole batch for one value that is not a whole number. */
const isCount = (value: bigint | number | undefined): boolean =>
  typeof value === 'bigint' ? value > 0n : Number.isSafeInteger(value) && value! > 0

/** Converts counters to batch lines. They are written as text, because JSON.stringify rejects a bigint. */
function toCounterLines(counters: ReadonlyMap<string, PortCounters>): string[] {
  return [...counters]
    .filter(([name]) => isSampleInterfaceName(name))
    .map(([name, values]) => {
      const fields = Object.entries(values).filter(([, value]) => isCount(value))
      return batchLineEncoders.sample(
        name,
        `{${fields.map(([field, value]) => `"${field}":${value}`).join()}}`,
      )
    })
}

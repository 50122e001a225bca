import type { RowSource } from '../agent/pipeline-interfaces.ts'
import {
  describeUnexpectedError,
  errorMessage,
  isProgrammingError,
  type Logger,
} from '../base/platform/log.ts'
import { truncatePrintable } from '../base/text/format/table.ts'
import {
  type DeviceSession,
  DeviceUnreachableError,
  LoginQueuedError,
  LoginRefusedError,
  LoginWithheldError,
  type PollResult,
  type PollScope,
} from '../collect/driver.ts'
import { POLL_INTERVALS_MS, type PollStatus, type ReachOutcome } from '../protocol/poller/poll-status.ts'
import type { AgentReportedInfo } from '../protocol/read-model.ts'
import type { Row } from '../tables/core/table.ts'
import { POLL_TIMEOUTS_MS, runBoundedPoll } from './bounded-poll.ts'
import { DeviceContact } from './device-contact.ts'
import { DeviceTables, type TableSink } from './device-tables.ts'
import { PollTimer } from './poll-timer.ts'

/** A heartbeat interval, a poll interval and a move fit in this time. Older rows are stale. */
const MAX_INHERITED_AGE_MS = 60_000
/** An agent may serve cached state for some seconds after its trap, so a trap starts several polls. */
const TRAP_FOLLOW_UP_MS = 6000
const TRAP_POLL_INTERVAL_MS = 2000
/** After a link or session changes, the routes are read once they have had time to converge. */
const CONVERGENCE_MS = 2000
const MIN_TABLES_INTERVAL_MS = 10_000
/** A `tables` poll costs about this many `state` polls, so a move spreads them over that much more time. */
const TABLES_COST = 5
/** A boot time that is computed from an uptime varies by less than this. */
const BOOT_TIME_JITTER_MS = 60_000
const QUEUED_RETRY_MS = 1000
const MAX_NAME_CHARS = 100

export interface DeviceSourceOptions {
  readonly name: string
  readonly session: DeviceSession
  readonly sink: TableSink
  readonly log: Logger
  readonly identity: Pick<PollStatus, 'driver' | 'address' | 'poller' | 'configured'>
  /** The node's last heartbeat in the store. */
  readonly previous: AgentReportedInfo | undefined
  readonly storedLinks: readonly Row[]
  /** Spreads out the first polls of devices that arrive together. */
  readonly startDelayMs: number
  /** True while another server may still reach a device that is silent here. */
  awaitsOtherServer?(): boolean
  onSamples(result: PollResult): void
}

/** Polls one device on a schedule, and emits its tables. */
export class DeviceSource implements RowSource {
  private readonly options: DeviceSourceOptions
  private readonly tables: DeviceTables
  private readonly contact: DeviceContact
  private readonly stateTimer = new PollTimer((startedAt) => this.poll('state', startedAt))
  private readonly tablesTimer = new PollTimer((startedAt) => this.poll('tables', startedAt))
  private readonly abortController = new AbortController()
  private systemName: string | undefined
  private observed: PollStatus['observed']
  private followUpUntil = 0
  private wereTablesRefused = false
  /** True if the last `tables` poll got no response, and no `state` poll has failed since. */
  private wereTablesUnanswered = false
  /** The states of all links and sessions in the last poll. Undefined before the first response. */
  private stateDigest: string | undefined
  /** In epoch milliseconds, or 0 if unknown. */
  bootTime: number

  constructor(options: DeviceSourceOptions) {
    const { previous, identity, sink } = options
    this.options = options
    this.tables = new DeviceTables(sink, options.storedLinks)
    const status = previous?.device?.configured === identity.configured ? previous.device : undefined
    this.contact = new DeviceContact(status)
    this.systemName = previous?.device?.systemName
    this.observed = status?.observed
    this.bootTime = previous?.systemStart ?? 0
    if (previous && status?.answered !== undefined) {
      const isStale = Date.now() - status.answered > MAX_INHERITED_AGE_MS
      this.tables.inherit(previous, status.answered, isStale)
    } else if (previous) this.tables.replace(previous)
  }

  get unreadable(): NonNullable<RowSource['unreadable']> {
    return this.tables.health.unreadable
  }

  get leftOut(): NonNullable<RowSource['leftOut']> {
    return this.tables.health.leftOut
  }

  get notProvided(): string[] {
    return this.tables.notProvided
  }

  get status(): PollStatus {
    return {
      ...this.options.identity,
      ...this.contact.status,
      systemName: this.systemName,
      observed: this.observed,
    }
  }

  get outcome(): ReachOutcome | undefined {
    return this.contact.outcome
  }

  start(): void {
    this.stateTimer.runBy(performance.now() + this.options.startDelayMs + this.contact.initialDelayMs)
  }

  readAll(): void {
    this.trigger()
    this.pollTablesSoon()
  }

  /** Polls the state soon. A flood of traps causes no more than one poll every two seconds. */
  trigger(): void {
    if (this.contact.isRefused) return
    this.followUpUntil = performance.now() + TRAP_FOLLOW_UP_MS
    this.stateTimer.runBy(this.stateTimer.startedAt + TRAP_POLL_INTERVAL_MS)
  }

  async stop(): Promise<void> {
    this.stateTimer.stop()
    this.tablesTimer.stop()
    this.abortController.abort()
    this.options.session.close()
  }

  private async poll(scope: PollScope, startedAt: number): Promise<void> {
    const { session, sink, log, name, onSamples } = this.options
    const { signal } = this.abortController
    const before = this.contact.status
    try {
      const result = await runBoundedPoll(session, scope, POLL_TIMEOUTS_MS[scope], signal)
      this.tables.record(scope, result.tables, startedAt)
      this.observed = { ...this.observed, [scope]: Math.round(Date.now() - (performance.now() - startedAt)) }
      onSamples(result)
      this.recordSystem(result)
      if (scope === 'state') this.onState(result, startedAt)
      else {
        this.wereTablesRefused = false
        this.wereTablesUnanswered = false
        this.onTables(startedAt + POLL_INTERVALS_MS.tables)
      }
    } catch (error) {
      if (signal.aborted) return
      if (isProgrammingError(error)) log.error(`cannot poll ${name}: ${describeUnexpectedError(error)}`)
      this.onFailure(scope, error, startedAt)
    }
    const { state, reason, retry, isPending } = this.contact.status
    if (state !== before.state || retry !== before.retry || isPending !== before.isPending)
      sink.onHealthChange()
    if (state === before.state) return
    if (state === 'ok') log.info(`${name} is polled again`)
    else log.warning(`cannot poll ${name}: ${reason}`)
  }

  private recordSystem({ systemName, uptimeMs }: PollResult): void {
    if (systemName !== undefined) this.systemName = truncatePrintable(systemName, MAX_NAME_CHARS)
    const bootTime = uptimeMs === undefined ? this.bootTime : Math.round(Date.now() - uptimeMs)
    if (Math.abs(bootTime - this.bootTime) > BOOT_TIME_JITTER_MS) this.bootTime = bootTime
  }

  private onState({ tables }: PollResult, startedAt: number): void {
    const now = performance.now()
    const digest = [...tables.values()]
      .flatMap((reading) => (reading.state === 'read' ? reading.rows.map((row) => row.state) : []))
      .join()
    const isFirst = this.stateDigest === undefined
    if (isFirst) this.tablesTimer.runBy(now + TABLES_COST * this.options.startDelayMs)
    else if (!this.contact.isAnswering) this.tablesTimer.runBy(now)
    else if (digest !== this.stateDigest) this.pollTablesSoon()
    this.stateDigest = digest
    this.contact.recordAnswer()
    // After a move, the last heartbeat has the previous poller's last response.
    if (isFirst) this.options.sink.onHealthChange()
    // Devices that arrived together would otherwise be polled together for ever.
    const intervalMs = POLL_INTERVALS_MS.state * (isFirst ? 0.3 + 0.7 * Math.random() : 1)
    this.stateTimer.runBy(startedAt + (now < this.followUpUntil ? TRAP_POLL_INTERVAL_MS : intervalMs))
  }

  private onTables(nextAt: number): void {
    if (this.contact.isAnswering) this.contact.recordRecovery()
    this.planTables(nextAt)
  }

  private planTables(nextAt: number): void {
    if (!this.contact.isAnswering) return
    // A poll that takes most of its interval must not keep the device busy all the time.
    this.tablesTimer.runBy(Math.max(nextAt, performance.now() + MIN_TABLES_INTERVAL_MS))
  }

  private pollTablesSoon(): void {
    const { tablesTimer } = this
    if (!this.contact.isAnswering) return
    tablesTimer.runBy(
      Math.max(performance.now() + CONVERGENCE_MS, tablesTimer.startedAt + MIN_TABLES_INTERVAL_MS),
    )
  }

  /** Only `state` polls probe a failing device. The first that succeeds resumes the others. */
  private onFailure(scope: PollScope, error: unknown, startedAt: number): void {
    const { contact, stateTimer, tablesTimer } = this
    const reason = errorMessage(error)
    if (error instanceof DeviceUnreachableError) {
      this.onSilence(scope, reason, startedAt)
      return
    }
    if (error instanceof LoginQueuedError) {
      // Both scopes need the login.
      this.tables.recordDelay(startedAt)
      contact.recordQueued(reason, startedAt)
      tablesTimer.cancel()
      stateTimer.runBy(performance.now() + QUEUED_RETRY_MS)
      return
    }
    this.tables.recordFailure(scope, reason, startedAt)
    const isRefused = error instanceof LoginRefusedError
    // Refused again after a login that worked: the account lacks the right to some table.
    const lacksRights = scope === 'tables' && this.wereTablesRefused
    if (scope === 'tables') this.wereTablesRefused = isRefused
    if (isRefused && !lacksRights) {
      tablesTimer.cancel()
      stateTimer.cancel()
      stateTimer.runBy(performance.now() + contact.recordRefusal(reason, error instanceof LoginWithheldError))
    } else if (scope === 'tables')
      this.onTables(startedAt + POLL_INTERVALS_MS[isRefused ? 'tables' : 'state'])
    // Such a failure does not show that the login works.
    else if (contact.isRefused) stateTimer.runBy(startedAt + contact.refusalDelayMs)
    else this.onState({ tables: new Map() }, startedAt)
  }

  /**
   * Tables stay readable until it is known whether the whole device is silent. Otherwise a dead device would
   * page for its tables first, and so would one that is only busy.
   */
  private onSilence(scope: PollScope, reason: string, startedAt: number): void {
    const { contact, tables } = this
    if (scope === 'tables') {
      const isRepeated = this.wereTablesUnanswered
      if (isRepeated) tables.recordFailure(scope, reason, startedAt)
      // Learn which it is before the next attempt.
      if (contact.isAnswering) this.stateTimer.runBy(performance.now())
      this.wereTablesUnanswered = contact.isAnswering
      // The rows from before an outage would pass for current if this ended it.
      if (isRepeated) this.onTables(startedAt + POLL_INTERVALS_MS.state)
      else this.planTables(startedAt + POLL_INTERVALS_MS.state)
      return
    }
    this.wereTablesUnanswered = false
    this.tablesTimer.cancel()
    this.stateTimer.runBy(
      startedAt + contact.recordSilence(reason, startedAt, this.options.awaitsOtherServer?.()),
    )
    if (contact.status.state !== 'ok') tables.recordFailure(scope, reason, startedAt)
  }
}

import { BackgroundLoop, type LoopStep, untilAborted } from '../../base/platform/daemon/background-loop.ts'
import { ChangeSignal, type Trigger } from '../../base/platform/daemon/trigger.ts'
import { errorMessage, type Logger } from '../../base/platform/log.ts'
import type { InstallPaths } from '../../base/platform/paths.ts'
import { callRoute } from '../../http/client/call-route.ts'
import type { ContinuousCheckResult } from '../../protocol/alerts/alert.ts'
import type { AlertCondition, ConditionSource } from '../../protocol/alerts/condition.ts'
import { NO_WIRING, type Wiring } from '../../protocol/alerts/diagnosis.ts'
import { PAGE_DEADLINE_MS, REFRESH_MS, STABLE_MS, STALE_MS, STEP_MS } from '../../protocol/alerts/timing.ts'
import type { BaselineEdit } from '../../protocol/checks/baseline.ts'
import {
  type BindingEdit,
  type CauseReply,
  type CheckProgress,
  digestConditionKey,
  type EventChange,
  type FoundCause,
  MAX_POLL_SECONDS,
  type TestReport,
} from '../../protocol/checks/continuous-checks.ts'
import type { QueryRequest } from '../../protocol/cluster/local-api.ts'
import type { Outage } from '../../protocol/outages/outage.ts'
import { runQueryRoute } from '../../protocol/query/routes.ts'
import { CONTINUOUS_CHECKS_QUERY, OUTAGE_CAUSE_QUERY } from '../../protocol/query/specs.ts'
import { acceptanceSetting } from '../../settings/acceptances/schema.ts'
import { validationSetting } from '../../settings/validations/schema.ts'
import type { StoreHandle } from '../../store/client/local-connection.ts'
import type { KeySelector, StoreWatcher } from '../../store/client/store-watcher.ts'
import { applyBaselineEdit } from '../../store/settings/baseline.ts'
import { LossFeed, type LossUpdate, NO_LOSS_UPDATE } from '../outages/loss-feed.ts'
import { BaselineWriter } from './baseline-writer.ts'
import { saveBindings } from './binding-writer.ts'
import { CheckConditions } from './check-conditions.ts'
import { ResultAges } from './result-ages.ts'

/** A search for a cause may be ahead of a poll. */
const QUERY_TIMEOUT_MS = 1000 * MAX_POLL_SECONDS + 10_000
const MAX_RESPONSE_BYTES = 64 * 2 ** 20
/** A failure makes every test run again. The pause keeps repeated failures within the CPU budget. */
const PAUSE_PER_FAILED_WORK = 4
/** A few failures of an alert lead to the same cause as all of them. */
const MAX_EXPLAINED_CONDITIONS = 50

/** What a CheckSource needs from its server. The lab supplies one that runs on a simulated clock. */
export interface CheckSourceIo {
  query<T>(request: QueryRequest): Promise<T>
  applyBaselineEdit(edit: BaselineEdit): Promise<unknown>
  saveBindings(edits: readonly BindingEdit[]): Promise<void>
  /** @param hurried ends the loop's sleep, as a change in the store must too */
  startLoop(step: LoopStep, hurried: Trigger): Pick<BackgroundLoop, 'stop'>
}

/** The agents' heartbeats are not among them: a change of status is written to the log. */
const listCheckInputs: KeySelector = (keys) => [
  ...[keys.log, keys.hosts, keys.unaccepted, keys.labels, keys.baseline],
  ...[keys.checks, keys.blueprint, keys.intent, keys.control(acceptanceSetting.key)],
  keys.control(validationSetting.key),
]

/** @param connect returns a connection to the local Redis that may write the baseline */
export function createCheckSource(
  paths: InstallPaths,
  log: Logger,
  connect: () => Promise<StoreHandle>,
  store: Pick<StoreWatcher, 'watch'>,
): CheckSource {
  const limits = { maxBytes: MAX_RESPONSE_BYTES }
  const io: CheckSourceIo = {
    query: (request) => callRoute(paths.netqdSocket, runQueryRoute, request, QUERY_TIMEOUT_MS, limits),
    applyBaselineEdit: async (edit) => applyBaselineEdit((await connect()).redis, edit),
    saveBindings: async (edits) => saveBindings(await connect(), edits),
    startLoop: (step, hurried) =>
      new BackgroundLoop('continuous checks', log, step, {
        triggers: [hurried, store.watch(listCheckInputs)],
        minPauseMs: STEP_MS,
      }),
  }
  return new CheckSource(io, log)
}

/**
 * Reports the failed checks as conditions. The local netqd follows the change log and runs the affected tests
 * when it is asked: after a change, and at the deadline that it names. A replica asks too, so that it has the
 * model and its memories when it takes over.
 */
export class CheckSource implements ConditionSource {
  readonly name = 'check'
  /** Fires after a poll that has brought something for the engine. */
  readonly changed = new ChangeSignal()
  private readonly hurried = new ChangeSignal()
  private readonly io: CheckSourceIo
  private readonly log: Logger
  private readonly baseline: BaselineWriter
  private loop: Pick<BackgroundLoop, 'stop'> | undefined
  private conditions = new CheckConditions([])
  private losses = new LossFeed()
  /** The latest reports of a replica. They may be behind the last master's, until a poll confirms them. */
  private readonly heldReports = new Map<string, TestReport>()
  private role: 'replica' | 'promoted' | 'master' = 'replica'
  private results: readonly ContinuousCheckResult[] = []
  /** Those of the last response, with its time on the monotonic clock. */
  private verdicts: { readonly bySubject: CheckProgress['verdicts']; readonly at: number } | undefined
  private ages = new ResultAges()
  private wiring = NO_WIRING
  private problem: string | undefined
  /** Starting at 0 makes every test run. */
  private sequence = 0
  /** The time that polls have taken since every test last had a result. */
  private startupMs = 0
  private retryAt = 0
  private pollStartedAt: number | undefined
  private watermark = 0
  /** When every test last had a complete result, and those that a page waits for were current. */
  private completedAt = performance.now()

  constructor(io: CheckSourceIo, log: Logger) {
    this.io = io
    this.baseline = new BaselineWriter((edit) => io.applyBaselineEdit(edit), log)
    this.log = log
  }

  /** Keeps a replica's results current, and forgets the losses that the master has recorded. */
  standBy(recordedUntil: number): void {
    this.losses.discardBefore(recordedUntil)
    this.loop ??= this.io.startLoop((signal) => this.poll(signal), this.hurried)
  }

  start(stored: readonly AlertCondition[]): void {
    this.conditions = new CheckConditions(stored)
    this.role = 'promoted'
    this.retryAt = this.watermark = 0
    this.hurry()
    this.loop ??= this.io.startLoop((signal) => this.poll(signal), this.hurried)
  }

  /** Asks for a poll, because a page waits for the watermark to advance. */
  hurry(): void {
    this.hurried.notify()
  }

  async stop(): Promise<void> {
    await this.loop?.stop()
    this.loop = undefined
    this.role = 'replica'
    this.sequence = 0
    this.baseline.reset()
    this.heldReports.clear()
    this.conditions = new CheckConditions([])
    this.losses = new LossFeed()
    this.results = []
    this.verdicts = undefined
    this.ages = new ResultAges()
    this.problem = undefined
  }

  listActive(): readonly AlertCondition[] {
    return this.conditions.listActive()
  }

  isCleared(condition: AlertCondition): boolean {
    return this.conditions.isCleared(condition)
  }

  getProblem(): string | undefined {
    const lostCoverage =
      this.conditions.describePartialTests() ?? this.ages.describeStaleTests(performance.now())
    return this.getFailure() ?? this.baseline.problem ?? lostCoverage
  }

  /** Returns why this server's netqd gives no results at all. */
  getFailure(): string | undefined {
    const delay = this.isLate() ? `the checks have given no result for over ${STALE_MS / 1000} s` : undefined
    return this.problem ?? delay
  }

  /** Returns the latest result of each check that applies to the network. */
  listResults(): ContinuousCheckResult[] {
    return this.ages.withdrawPasses(this.results, performance.now())
  }

  /** Returns the verdicts to record, or undefined unless netqd has just confirmed them. */
  getVerdicts(): CheckProgress['verdicts'] {
    const { verdicts } = this
    return verdicts && performance.now() - verdicts.at <= STABLE_MS ? verdicts.bySubject : undefined
  }

  getWiring(): Wiring {
    return this.wiring
  }

  /** No page waits for checks that have failed or hang. */
  getWatermark(): number {
    return this.problem !== undefined || this.isLate() ? Infinity : this.watermark
  }

  /** Returns for how long a takeover would have had to wait for the checks, if that is long. */
  getColdSeconds(): number | undefined {
    const coldMs = performance.now() - this.completedAt
    return coldMs > STALE_MS ? Math.round(coldMs / 1000) : undefined
  }

  /** True if the last poll has succeeded, and no other is waiting for netqd. */
  hasJustAnswered(): boolean {
    return this.sequence > 0 && this.pollStartedAt === undefined
  }

  private isLate(): boolean {
    return this.pollStartedAt !== undefined && performance.now() - this.pollStartedAt > STALE_MS
  }

  /** Returns the checks that have no result, or one that is too old to pass. */
  listPendingChecks(): string[] {
    const outdated = this.ages.listOutdatedChecks(performance.now())
    return [...new Set([...this.conditions.listPendingChecks(), ...outdated])]
  }

  /** Returns the change that `explain` ranks first for these failures, if any. Never rejects. */
  findCause(conditions: readonly AlertCondition[]): Promise<FoundCause | undefined> {
    const select = (name: string) =>
      conditions.filter(({ source }) => source === name).slice(0, MAX_EXPLAINED_CONDITIONS)
    const causeOf = select(this.name).map(({ key, diagnosis }) =>
      digestConditionKey(diagnosis?.partOf ?? key),
    )
    const events = select('event').map(
      ({ hostname, evidence, since, interface: port, peer }): EventChange => ({
        hostname,
        table: evidence!.table,
        key: evidence!.key,
        since,
        port,
        peer,
      }),
    )
    return this.queryCause({ causeOf: causeOf.join(), events: JSON.stringify(events) })
  }

  takeLosses(): LossUpdate {
    return this.role === 'master' ? this.losses.take() : NO_LOSS_UPDATE
  }

  /** Never rejects. */
  findOutageCause({ id }: Outage): Promise<FoundCause | undefined> {
    return this.queryCause({ id }, OUTAGE_CAUSE_QUERY)
  }

  private async queryCause(
    args: Readonly<Record<string, string>>,
    question?: string,
  ): Promise<FoundCause | undefined> {
    const reply = await this.query<CauseReply>(args, question).catch(
      (error: unknown) => void this.log.debug(`cannot find a probable cause: ${errorMessage(error)}`),
    )
    return reply?.cause
  }

  /** Returns the delay until the next poll, in milliseconds. */
  private async poll(signal: AbortSignal): Promise<number> {
    const startedAt = performance.now()
    if (startedAt < this.retryAt) return this.retryAt - startedAt
    const isMaster = this.role !== 'replica'
    this.pollStartedAt = startedAt
    try {
      const progress = await untilAborted(
        this.query<CheckProgress>({ sequence: String(this.sequence++) }),
        signal,
      )
      if (!progress) return 0
      this.losses.update(progress)
      this.wiring = progress.wiring ?? this.wiring
      const ids = new Set(progress.tests.map(({ id }) => id))
      for (const report of progress.reports) this.heldReports.set(report.id, report)
      for (const id of this.heldReports.keys()) if (!ids.has(id)) this.heldReports.delete(id)
      this.ages.update(progress, performance.now())
      if (isMaster) await this.adopt(progress)
      this.startupMs = progress.hasMore ? this.startupMs + performance.now() - startedAt : 0
      const isComplete = progress.tests.every(
        ({ id, isExtra }) => isExtra || this.heldReports.get(id)?.isPartial === false,
      )
      if (isMaster || isComplete) this.completedAt = this.ages.findOldestAwaited(performance.now())
      if (isMaster && (progress.reports.length > 0 || progress.wiring)) this.changed.notify()
      if (progress.hasMore || this.role === 'promoted') return 0
      if (this.problem !== undefined) this.log.info('continuous checks: recovered')
      this.problem = undefined
      return Math.max(STEP_MS, Math.min(progress.dueInMs, REFRESH_MS))
    } catch (error) {
      const problem = `cannot run the checks: ${errorMessage(error)}`
      if (problem !== this.problem) this.log.warning(problem)
      this.problem = problem
      this.conditions.invalidate()
      this.heldReports.clear()
      this.results = []
      this.verdicts = undefined
      this.ages = new ResultAges()
      this.sequence = 0
      const wastedMs = this.startupMs + performance.now() - startedAt
      this.startupMs = 0
      this.retryAt = performance.now() + Math.min(PAUSE_PER_FAILED_WORK * wastedMs, PAGE_DEADLINE_MS)
      this.changed.notify()
      return STEP_MS
    } finally {
      this.pollStartedAt = undefined
    }
  }

  private async adopt(progress: CheckProgress): Promise<void> {
    const reports = [...this.heldReports.values()].filter(({ id }) => !progress.behind?.includes(id))
    for (const { id } of reports) this.heldReports.delete(id)
    this.conditions.update({ ...progress, reports })
    this.results = progress.results
    this.verdicts = { bySubject: progress.verdicts, at: performance.now() }
    this.watermark = progress.watermark ?? this.watermark
    this.role = 'master'
    await this.baseline.save(progress.baselineEdit)
    if (!progress.bindingEdits) return
    await this.io
      .saveBindings(progress.bindingEdits)
      .catch((error: unknown) => this.log.warning(`cannot update the suppressions: ${errorMessage(error)}`))
  }

  private query<T>(args: Readonly<Record<string, string>>, question = CONTINUOUS_CHECKS_QUERY): Promise<T> {
    return this.io.query<T>({ question, args })
  }
}

import { WIRING_TABLES } from '../../network/cabling/data-ports.ts'
import { selectReachabilityRows } from '../../network/expectations/load-rows.ts'
import { evaluateLiveness } from '../../network/state/agent-liveness.ts'
import type { NetworkModel } from '../../network/state/network-model.ts'
import { describeDevice, type NetworkState } from '../../network/state/network-state.ts'
import type { ContinuousCheckResult } from '../../protocol/alerts/alert.ts'
import type { Wiring } from '../../protocol/alerts/diagnosis.ts'
import { STABLE_MS } from '../../protocol/alerts/timing.ts'
import {
  type CheckProgress,
  digestConditionKey,
  type FoundCause,
  formatTestId,
  type TestReport,
} from '../../protocol/checks/continuous-checks.ts'
import { toCheckName } from '../../protocol/query/check-specs.ts'
import type { AgentRecord, StoreHealth, StoreReader } from '../../protocol/read-model.ts'
import { isSuppression } from '../../settings/acceptances/suppression.ts'
import { type CheckFinding, type CheckResult, evaluateCheck, type FailedCheck } from '../engine/evaluate.ts'
import type { CheckSources, MonitorSources } from '../engine/sources.ts'
import { type CheckDefinition, type CheckTest, predictsPaths } from '../engine/types.ts'
import { isIntentTest } from '../flows/intent-rules.ts'
import { interfacesCheck } from '../interfaces.ts'
import { linkFlapTest, recentLinkFlapTest } from '../link-flaps.ts'
import { forwardingTest } from '../reachability/forwarding-paths.ts'
import { AcceptanceMatcher, ActiveAcceptances } from './acceptance-matcher.ts'
import { buildReportWithAccepted } from './accepted-report.ts'
import { BaselineWatcher } from './baseline-watcher.ts'
import { FailureConfirmer } from './failure-confirmer.ts'
import { FindingLocator } from './finding-locator.ts'
import { type LiveModel, toSelectedInput } from './live-model.ts'
import { PathWatcher } from './path-watcher.ts'
import { ServerReports } from './server-report.ts'
import { ServerView } from './server-view.ts'
import { SuppressionWatcher } from './suppression-watcher.ts'
import { type TestKind, TestSchedule } from './test-schedule.ts'
import { sumTallies, toTestTally } from './test-tally.ts'
import { ValidationViews, type ViewedOutcome, type ViewedTest } from './validation-views.ts'
import { WiringWatcher } from './wiring-watcher.ts'

/** A poll returns its results after this long, and leaves the remaining tests to the next one. */
const MAX_POLL_MS = 300
/** Agents and settings are not in the change log. With 1,000 agents, they are read every 5 s. */
const CONTEXT_AGE_PER_AGENT_MS = 5
/** Every test runs this often, in case it depends on something that is not tracked. */
const REFRESH_MS = 600_000
/** For a SQL check, which may depend on the time or the history, and for a test that keeps timing out. */
const SHORT_REFRESH_MS = 60_000
/** A failure within a time window ends without any change, and one of a path may with a workload's route. */
const FAILING_REFRESH_MS = 15_000
/** In a network of this size, every test takes a few milliseconds. */
const MAX_UNDEFERRED_AGENTS = 100

/** Both in milliseconds. */
export interface MonitorClock {
  /** Monotonic. */
  now(): number
  /** The thread's CPU time so far, optionally with the time that it has waited. */
  cost(withWaits?: boolean): number
}

const THREAD_CLOCK: MonitorClock = {
  now: () => performance.now(),
  cost(withWaits) {
    const { user, system } = process.threadCpuUsage()
    return (user + system) / 1000 + (withWaits ? performance.eventLoopUtilization().idle : 0)
  },
}

interface MonitoredTest {
  readonly name: string
  readonly check: CheckDefinition
  readonly test: CheckTest
}

interface TestOutcome extends ViewedOutcome {
  readonly time: number
  /** The further failures, whose alerts are accepted. */
  readonly accepted: number
  readonly findings: ReadonlyMap<string, readonly CheckFinding[]>
}

/** The state that the tests depend on apart from the tables. */
interface CheckContext {
  readonly readAt: number
  readonly agents: readonly AgentRecord[]
  readonly statuses: string
  readonly acceptances: ActiveAcceptances
  /** Changes whenever a result may. */
  readonly signature: string
}

/** Runs each test again when data that it read changes. Calls must not overlap. */
export class CheckMonitor {
  private readonly checks: readonly CheckDefinition[]
  private readonly live: LiveModel
  private readonly clock: MonitorClock
  private baseline = new BaselineWatcher()
  private wiring = new WiringWatcher()
  private paths = new PathWatcher()
  private suppressions = new SuppressionWatcher()
  private readonly servers = new ServerView()
  private readonly serverReports = new ServerReports()
  private readonly confirmer = new FailureConfirmer()
  private readonly views = new ValidationViews()
  private peers: FindingLocator | undefined
  private readonly outcomes = new Map<string, TestOutcome>()
  private readonly results = new Map<string, ContinuousCheckResult | undefined>()
  private schedule = new TestSchedule()
  private tests: ReadonlyMap<string, MonitoredTest> = new Map()
  private nextSequence: number | undefined
  private context: CheckContext | undefined
  private removalCount = 0
  private unsent: { readonly reports: TestReport[]; wiring?: Wiring | undefined } = { reports: [] }
  /** A slow test gets a poll of its own, so that the results of the others do not wait for it. */
  private isSlowTurn = false
  /** The learner, too, lets the results go out first, but only once. */
  private isLearningTurn = false

  constructor(checks: readonly CheckDefinition[], live: LiveModel, clock = THREAD_CLOCK) {
    this.checks = checks
    this.live = live
    this.clock = clock
  }

  /**
   * Runs the tests that are due.
   * @param sequence counts the caller's polls. After a gap or a repeat, every test runs again. A poll that
   * has failed, as when a promotion closes the connection, continues under its own number.
   */
  async poll(sequence: number, sources: MonitorSources, at: number): Promise<CheckProgress> {
    const { clock } = this
    const startedAt = clock.now()
    if (sequence !== this.nextSequence) this.reset()
    this.nextSequence = sequence
    const model = await this.followChanges()
    await this.refreshContext(sources, at)
    const now = clock.now()
    if (sources.servers && this.servers.refresh(sources.servers, now)) this.schedule.makeDue('servers', now)
    const slowId = this.isSlowTurn ? this.schedule.findNext('slow', now) : undefined
    const { reports } = this.unsent
    let id = slowId ?? this.schedule.findNext('quick', now)
    let snapshot: NetworkState | undefined
    if (id !== undefined) {
      const reads = new Set<string>()
      const costBefore = clock.cost()
      snapshot = (await this.loadSnapshot(model, sources.store, at)).with({
        onRead: ({ name }) => reads.add(name),
        ignoresHosts: true,
      })
      this.peers = new FindingLocator(snapshot)
      if (this.outcomes.size > 0) this.schedule.recordSharedCost(clock.cost() - costBefore)
      const deadline = clock.now() + MAX_POLL_MS
      while (id !== undefined) {
        reports.push(await this.runTest(id, model, snapshot, reads, sources, now))
        const isOver = slowId !== undefined || clock.now() > deadline
        id = isOver ? undefined : this.schedule.findNext('quick', now)
      }
    }
    for (const name of new Set(reports.flatMap((report) => this.tests.get(report.id)?.name ?? [])))
      this.results.set(name, this.summarizeCheck(name))
    const hasQuick = this.schedule.findNext('quick', now) !== undefined
    const hasSlow = this.schedule.findNext('slow', now) !== undefined
    this.isSlowTurn = hasSlow && !hasQuick && slowId === undefined
    const hasMore = hasQuick || hasSlow || slowId !== undefined
    const reported = reports.flatMap((report) => this.tests.get(report.id)?.test ?? [])
    if (reported.some(predictsPaths)) this.baseline.markChanged()
    const getSnapshot = async () => (snapshot ??= await this.loadSnapshot(model, sources.store, at))
    const isRewired = this.wiring.isDue(now, this.context!.agents.length)
    const { readBaseline } = model.createSelector(sources.store)
    if (isRewired) this.unsent.wiring ??= this.wiring.describe(await getSnapshot(), await readBaseline(), now)
    const selector = model.createSelector(sources.store)
    const loadReachability = async () => selectReachabilityRows(await getSnapshot(), selector)
    const hostnames = this.context!.agents.map(({ hostname }) => hostname)
    if (reports.length === 0 || hostnames.length <= MAX_UNDEFERRED_AGENTS)
      await this.baseline.takeCensus(getSnapshot, selector, hostnames, now)
    // After a start, the first verdict does not need what the learner finds.
    const hasAllOutcomes = [...this.tests].every(([id, entry]) => isExtra(entry) || this.outcomes.has(id))
    const wantsLearning = !hasQuick && hasAllOutcomes && this.baseline.isDue(now, this.context!.agents.length)
    const mayDelayReports = reports.length > 0 && this.context!.agents.length > MAX_UNDEFERRED_AGENTS
    const isLearning = wantsLearning && (!mayDelayReports || this.isLearningTurn)
    this.isLearningTurn = wantsLearning && !isLearning
    const baselineEdit = isLearning ? this.baseline.learn(await loadReachability(), now) : undefined
    const { wiring } = this.unsent
    this.unsent = { reports: [] }
    this.nextSequence = sequence + 1
    const results = [...this.results.values()].filter((result) => result !== undefined)
    const pathTestIds = [...this.tests].flatMap(([testId, entry]) => (findsLosses(entry) ? testId : []))
    const coverage = this.paths.takeCoverage(pathTestIds, at)
    const listTestIds = (check: string) =>
      [...this.tests].flatMap(([testId, { name }]) => (name === check ? testId : []))
    const bindingEdits = this.suppressions.listEdits(this.context!.acceptances, listTestIds, at)
    return {
      tests: [...this.tests].map(([id, entry]) => ({
        id,
        check: entry.name,
        test: entry.test.name,
        isSlow: this.schedule.isSlow(id),
        ...(isExtra(entry) && { isExtra: true }),
      })),
      reports,
      // On a busy server, some test is always due. Its lag is known unless it has never run.
      ...((hasAllOutcomes || !hasQuick) && { watermark: at - this.schedule.measureLagMs(now) }),
      behind: this.schedule.listBehind(),
      results,
      ...(hasAllOutcomes && { verdicts: this.views.listVerdicts((check) => this.listViewed(check, now)) }),
      ...(baselineEdit && { baselineEdit }),
      ...(bindingEdits.length > 0 && { bindingEdits }),
      ...(wiring && { wiring }),
      ...(coverage && { coverage }),
      hasMore: hasMore || this.isLearningTurn,
      dueInMs: Math.ceil(this.findDueTime(startedAt) - clock.now()),
    }
  }

  private listViewed(check: string, now: number): ViewedTest[] {
    return [...this.tests].flatMap(([id, entry]) => {
      if (entry.name !== check) return []
      const isCurrent =
        entry.check.target === 'servers'
          ? this.servers.isCurrent(now)
          : this.schedule.measureTestLagMs(id, now) <= STABLE_MS
      return { ...entry, outcome: this.outcomes.get(id), isCurrent }
    })
  }

  /** Returns when the next poll has work even if the log has no new entry. It may be in the past. */
  private findDueTime(startedAt: number): number {
    const { readAt, agents, signature } = this.context!
    // The change that caused this poll may have been one of the settings.
    const isContextOld = readAt < startedAt || signature === ''
    return Math.min(
      this.schedule.findDueTime(),
      this.baseline.findDueTime(agents.length),
      this.wiring.findDueTime(agents.length),
      isContextOld ? readAt + CONTEXT_AGE_PER_AGENT_MS * agents.length : startedAt + REFRESH_MS,
    )
  }

  /** Ranks the changes before these failures as `explain` does, if the budget allows. Skips slow tests. */
  async findCause(
    keyDigests: ReadonlySet<string>,
    sources: CheckSources,
    at: number,
    explain: (failing: readonly FailedCheck[], snapshot: NetworkState) => Promise<FoundCause | undefined>,
  ): Promise<FoundCause | undefined> {
    const failing = [...this.outcomes].flatMap(([id, { findings }]) => {
      const parts = [...findings].flatMap(([key, f]) => (keyDigests.has(digestConditionKey(key)) ? f : []))
      const failed = [...new Set(parts)]
      return failed.length > 0 && this.schedule.mayExplain(id) ? { ...this.tests.get(id)!, failed } : []
    })
    if (!this.context || !this.schedule.maySearchCause(this.clock.now())) return undefined
    const costBefore = this.clock.cost()
    try {
      const model = await this.followChanges()
      let snapshot = await this.loadSnapshot(model, sources.store, at)
      const loaded = new Map<unknown, unknown>()
      for (const { test } of failing) {
        // `explain` does not search for the start of a SQL check's failures.
        if (test.query === undefined)
          snapshot = await this.addTestData(test, model, snapshot, sources, loaded)
      }
      return await explain(failing, snapshot)
    } finally {
      this.schedule.recordCauseSearch(this.clock.cost() - costBefore)
    }
  }

  private reset(): void {
    this.schedule = new TestSchedule()
    this.baseline = new BaselineWatcher()
    this.wiring = new WiringWatcher()
    this.paths = new PathWatcher()
    this.suppressions = new SuppressionWatcher()
    this.live.onChange = (change, inputs) => this.paths.noteChange(change, inputs)
    this.unsent = { reports: [] }
    this.outcomes.clear()
    this.results.clear()
    this.context = undefined
    this.isSlowTurn = false
  }

  private async followChanges(): Promise<NetworkModel> {
    const model = await this.live.update()
    const changes = this.live.takeChanges()
    this.schedule.markChanged(changes, this.clock.now())
    this.wiring.markChanged(changes)
    if (changes === 'all') this.paths.forgetResults()
    return model
  }

  private async refreshContext(sources: MonitorSources, at: number): Promise<void> {
    const previous = this.context
    const now = this.clock.now()
    // A removed host must not be evaluated as a live one without rows.
    const isIntact = this.removalCount === this.live.removalCount
    this.removalCount = this.live.removalCount
    if (previous && isIntact && now - previous.readAt < CONTEXT_AGE_PER_AGENT_MS * previous.agents.length)
      return
    const [agents, health, records, blueprint, customChecks, intent] = await Promise.all([
      ...([sources.store.agents(), sources.store.health()] as const),
      ...([sources.acceptances(), sources.blueprint(), sources.customChecks(), sources.intent()] as const),
    ])
    const acceptances = new ActiveAcceptances(records, await sources.alertMembers?.('accepted'), at)
    this.paths.noteAgents(agents, at)
    const statuses = listStatuses(agents, health, at)
    const describeAgent = ({ hostname, info, labels, unaccepted }: AgentRecord) => [
      hostname,
      labels,
      unaccepted,
      Object.keys(info.unreadable ?? {}),
      info.unseen,
      Object.keys(info.leftOut ?? {}),
      ...describeDevice(info),
    ]
    const viewSignature = this.views.update((await sources.validations?.()) ?? [])
    const signature = JSON.stringify([
      viewSignature,
      statuses,
      agents.map(describeAgent),
      acceptances.signature,
      blueprint,
      customChecks,
      intent,
    ])
    this.context = { readAt: now, agents, statuses, acceptances, signature }
    if (signature === previous?.signature) return
    this.tests = await listTests(this.checks, {
      ...sources,
      blueprint: async () => blueprint,
      customChecks: async () => customChecks,
      intent: async () => intent,
    })
    this.schedule.setTests(
      new Map([...this.tests].map(([id, entry]) => [id, toTestKind(entry, agents.length)])),
      now,
    )
    this.schedule.markChanged('all', now)
    if (this.servers.view) this.schedule.makeDue('servers', now)
    // A new suppression waits for every test of its check.
    if (
      previous &&
      this.identifyPeriodicRecords(previous.acceptances) !== this.identifyPeriodicRecords(acceptances)
    )
      this.schedule.makeDue('periodic', now)
    const names = new Set([...this.tests.values()].map(({ name }) => name))
    for (const id of this.outcomes.keys()) if (!this.tests.has(id)) this.outcomes.delete(id)
    for (const name of this.results.keys()) if (!names.has(name)) this.results.delete(name)
  }

  private identifyPeriodicRecords({ records }: ActiveAcceptances): string {
    const checks = [...this.tests.values()].flatMap(({ name, test }) => (test.keyword ? name : []))
    return JSON.stringify(
      records.filter(isSuppression).filter(({ selector }) => checks.includes(selector.check)),
    )
  }

  /** Loads the small tables of all tests. */
  private async loadSnapshot(model: NetworkModel, store: StoreReader, at: number): Promise<NetworkState> {
    const { agents } = this.context!
    const needed = [...this.tests.values()].flatMap(({ check, test }) => [...check.reads, ...test.needs])
    const health = await store.health()
    // The agents may be seconds old. If that affects a status, the next ones must renew the results.
    if (listStatuses(agents, health, at) !== this.context!.statuses)
      this.context = { ...this.context!, signature: '' }
    const tables = [...WIRING_TABLES, ...needed].filter(({ isLarge }) => !isLarge)
    return model.takeSnapshot(store, tables, { agents, health, at })
  }

  /** Adds the large tables and other data that only this test needs. */
  private async addTestData(
    test: CheckTest,
    model: NetworkModel,
    small: NetworkState,
    sources: CheckSources,
    loaded = new Map<unknown, unknown>(),
  ): Promise<NetworkState> {
    const { store } = sources
    // Whole large tables are too large to keep.
    const whole = [...test.needs, ...(test.reads ?? [])].filter(({ isLarge }) => isLarge)
    let snapshot = whole.length > 0 ? await small.loadMore(whole, small.hostnames, store) : small
    if (test.selectRows) snapshot = await test.selectRows(snapshot, model.createSelector(store))
    if (!test.load) return snapshot
    loaded.set(test.load, await test.load(snapshot, sources, [test]))
    return snapshot.with({ loaded })
  }

  /** @param reads receives the names of the tables that are read from the snapshot */
  private async runTest(
    id: string,
    model: NetworkModel,
    small: NetworkState,
    reads: Set<string>,
    sources: CheckSources,
    now: number,
  ): Promise<TestReport> {
    const { name, check, test } = this.tests.get(id)!
    // A SQL check does its work in another process.
    const isSql = test.query !== undefined
    const costBefore = this.clock.cost(isSql)
    reads.clear()
    const servers = check.target === 'servers' ? this.servers.view : undefined
    const isIdle = test.keyword !== undefined && !hasSubjects(test, small)
    const loaded = isIdle ? small : await this.addTestData(test, model, small, sources)
    const snapshot = servers ? loaded.with({ servers }) : loaded
    const number = check.tests.indexOf(test)
    const extraNodes = new Set(check.listExtraNodes?.((node) => snapshot.resolveHost(node) !== undefined))
    const { acceptances } = this.context!
    const matcher = new AcceptanceMatcher(acceptances, name, snapshot)
    const nodes = isIdle ? [] : [...snapshot.hostnames, ...extraNodes]
    const hostnames = servers?.servers.map(({ server }) => server) ?? nodes
    let readsClock = test.usesHistory === true
    const observer = {
      onRead() {},
      ignoresHosts: true,
      onClock() {
        readsClock = true
      },
    }
    const evaluate = (state: NetworkState, nodes: readonly string[]) =>
      evaluateCheck(check, state, nodes, (other) => other === number, matcher.findAcceptance)
    const toReport = (result: CheckResult, state: NetworkState) =>
      buildReportWithAccepted(name, test.name, result, state, this.peers!, (one) =>
        matcher.findPattern(one, number),
      )
    const journal = this.paths.summarize(id, snapshot.at)
    const missed = (journal?.missed ?? []).map(({ snapshot: state, changedAt }) => {
      const earlier = toReport(evaluate(state, state.hostnames), state)
      return { changedAt, conditions: earlier.report.conditions }
    })
    const result = snapshot.observe(observer, () => evaluate(snapshot, hostnames))
    const { report: plainReport, findings } = toReport(result, snapshot)
    const adapted = servers
      ? this.serverReports.adapt(test.name, plainReport, result, snapshot, now)
      : plainReport
    const { report, ...pace } =
      test.keyword === undefined
        ? this.confirmer.follow(adapted, now)
        : this.confirmer.confirm(adapted, findings, now)
    const failing = [...result.failed, ...result.accepted, ...result.suppressed]
    const unverified = result.unknownByTest.filter(({ listParts }) => listParts)
    this.suppressions.noteRun(name, report, [...failing, ...unverified], matcher, acceptances, snapshot.at)
    const selections = servers ? [] : this.views.listHostSelections(name, this.context!.agents)
    const byHostList = new Map(
      [...selections].map(([list, hosts]) => [
        list,
        toTestTally(evaluate(snapshot, isIdle ? [] : hosts), number),
      ]),
    )
    // A repair sends no alert that a deferred test could delay, and may have ended its failures too.
    if (findings.size < (this.outcomes.get(id)?.findings.size ?? 0))
      for (const [other, outcome] of this.outcomes)
        if (outcome.findings.size > 0) this.schedule.expedite(other, now)
    this.outcomes.set(id, {
      time: snapshot.at,
      ...toTestTally(result, number),
      byHostList,
      ...(isIntentTest(test) && { byTrace: test.tallyTraces(snapshot) }),
      accepted: result.accepted.length,
      findings,
    })
    const toInput = (table: string) => (model.isSelected(table) ? toSelectedInput(table) : table)
    const inputs = new Set(test.selectRows ? [...reads, 'baseline'].map(toInput) : reads)
    const isRepeated = test.usesHistory
      ? result.verdict !== 'passed' || failing.length > 0
      : test.selectRows && failing.length + findings.size > 0
    const isPeriodic = test.keyword !== undefined && !isIdle
    const usualRefreshMs = isSql || isPeriodic || report.isPartial ? SHORT_REFRESH_MS : REFRESH_MS
    const isPending = result.unknownByTest.some((finding) => finding.isPending)
    const refreshMs =
      isRepeated || isPending || (isPeriodic && failing.length > 0) ? FAILING_REFRESH_MS : usualRefreshMs
    const costMs = this.clock.cost(isSql) - costBefore
    this.schedule.recordRun(
      id,
      {
        costMs,
        inputs,
        refreshMs,
        settleMs: readsClock ? test.settleMs : undefined,
        isPartial: report.isPartial,
        ...pace,
      },
      now,
    )
    if (!findsLosses({ name, check, test })) return report
    this.paths.recordRun(report, snapshot, inputs, isPending)
    if (test === forwardingTest) this.paths.recordUnknownHosts(report, snapshot)
    return { ...report, changedAt: journal?.changedAt ?? { time: snapshot.at }, missed }
  }

  /** Counts like `check all`. Returns undefined if the check does not apply, or a test has yet to run. */
  private summarizeCheck(name: string): ContinuousCheckResult | undefined {
    const tests = [...this.tests].filter(([, entry]) => entry.name === name && !isExtra(entry))
    const outcomes = tests.flatMap(([id]) => this.outcomes.get(id) ?? [])
    if (tests.length === 0 || outcomes.length < tests.length) return undefined
    const { verdict, judged, failed, unknown } = sumTallies(tests[0]![1].check, outcomes)
    if (judged + failed + unknown === 0) return undefined
    const accepted = outcomes.reduce((total, outcome) => total + outcome.accepted, 0)
    return {
      check: name,
      verdict,
      judged,
      failed,
      ...(accepted > 0 && { accepted }),
      unknown,
      time: Math.max(...outcomes.map(({ time }) => time)),
    }
  }
}

const findsLosses = ({ name, test }: MonitoredTest): boolean => name === 'reachability' && predictsPaths(test)

/** True for a test that `check all` does not run. */
const isExtra = ({ check, test }: MonitoredTest): boolean =>
  check.target === 'servers' || test.keyword !== undefined

/** False if no node has a row in the table whose rows the test judges. Its large tables are then not read. */
const hasSubjects = ({ needs: [table] }: CheckTest, snapshot: NetworkState): boolean =>
  snapshot.hostnames.some((hostname) => snapshot.getLastKnownRows(table!, hostname).length > 0)

function toTestKind({ check, test }: MonitoredTest, agentCount: number): TestKind {
  if (check.target === 'servers') return 'servers'
  if (test.keyword !== undefined) return 'periodic'
  const { isLocal, isDeferred, usesHistory, query } = test
  // The history has a change only some seconds later, so an earlier run would read it for nothing.
  if (usesHistory || (isDeferred && agentCount > MAX_UNDEFERRED_AGENTS)) return 'deferred'
  if (predictsPaths(test)) return 'paths'
  return isLocal ? 'local' : query === undefined ? 'global' : 'sql'
}

const listStatuses = (agents: readonly AgentRecord[], health: StoreHealth, at: number) =>
  agents
    .map((agent) => evaluateLiveness(agent, health, at))
    .map(({ status, deviceState }) => deviceState ?? status)
    .join()

async function listTests(
  checks: readonly CheckDefinition[],
  sources: MonitorSources,
): Promise<Map<string, MonitoredTest>> {
  const tests = new Map<string, MonitoredTest>()
  for (const declared of checks.filter(({ target }) => target === undefined || sources.servers)) {
    const check = declared === interfacesCheck ? RECENT_INTERFACES_CHECK : await declared.prepare?.(sources)
    const entry = { name: toCheckName(declared.line), check: check ?? declared }
    for (const test of entry.check.missingInput ? [] : entry.check.tests)
      tests.set(formatTestId(entry.name, test.name), { ...entry, test })
  }
  return tests
}

const RECENT_INTERFACES_CHECK: CheckDefinition = {
  ...interfacesCheck,
  tests: interfacesCheck.tests.map((test) => (test === linkFlapTest ? recentLinkFlapTest : test)),
}

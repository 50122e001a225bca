import { OUTAGE_WAIT_MS, REFRESH_MS, STEP_MS } from '../../protocol/alerts/timing.ts'

/**
 * - `local` and `paths` tests compute only what a change touches.
 * - `global` and `sql` tests start over.
 * - A `deferred` test is incremental too, but lets the alerts of a change go out first.
 * - A `periodic` test reads whole large tables. It pauses between runs, whatever changes.
 * - A `servers` test reads no table that changes its result, and runs when `makeDue` says so.
 */
export type TestKind = 'local' | 'paths' | 'global' | 'sql' | 'deferred' | 'periodic' | 'servers'

/** A test that starts over and takes longer is slow. */
const SLOW_TEST_MS = 100
/** The search for a cause repeats a test many times. */
const MAX_EXPLAINED_TEST_MS = 1000
/**
 * The limits of the incremental tests, as shares of one core. They cost what the changes cost, so only a
 * storm of changes reaches these limits. A lower one would delay alerts in the middle of an outage.
 */
const INCREMENTAL_SHARES = { local: 0.1, paths: 0.2, deferred: 0.03 }
/** The shares of the work that starts over, which uses them up whenever the network keeps changing. */
const SHARES = { cause: 0.005, quick: 0.01, slow: 0.01 }
/** The work that a budget may save up for an outage. */
export const MAX_SAVED_MS = { incremental: 10_000, cause: 15_000, other: 4000 }
/**
 * Pages wait for the tests that are not slow, so a spent budget delays their look at a change by at most
 * this. A large fault spends it, and that is when a second fault is likely.
 */
export const MAX_WAIT_MS = { incremental: 2 * STEP_MS, quick: REFRESH_MS }
/** A run that missed its deadline has filled caches, so the next one gets further. */
const MAX_IMMEDIATE_RETRIES = 3
/** A periodic test first runs this long after a start, when the others have filled the model. */
const PERIODIC_DELAY_MS = 60_000
const MIN_PERIODIC_PAUSE_MS = 15_000
/** The share of one core that a periodic test gets. It keeps the other tests waiting while it runs. */
const PERIODIC_SHARE = 0.001
/**
 * Its share while it fails, since only a run can resolve the alert. At most every second run comes sooner, to
 * confirm a new failure, so the test never takes more than twice this.
 */
const FAILING_PERIODIC_SHARE = 0.01
/** Added to each cost when ranking, since the cost of a very cheap test is mostly noise. */
const MIN_COST_MS = 5

/** Such a test runs last until it has been measured. */
const isCostly = (kind: TestKind) => kind !== 'local' && kind !== 'global'
/** Such a test has its own pace, so it needs no budget and is never behind the changes. */
const isSelfPaced = (kind: TestKind) => kind === 'periodic' || kind === 'servers'

/** A token bucket of CPU time. Work may start while the balance is positive, and may overdraw it. */
class CpuBudget {
  private readonly share: number
  private readonly maxSavedMs: number
  private readonly maxWaitMs: number
  private balanceMs: number

  /** @param maxWaitMs after this long, urgent work starts whatever the balance is */
  constructor(share: number, maxSavedMs = MAX_SAVED_MS.other, maxWaitMs = Infinity) {
    this.maxWaitMs = maxWaitMs
    this.share = share
    this.maxSavedMs = maxSavedMs
    this.balanceMs = maxSavedMs
  }

  /** Returns the time that did not fit. */
  refill(elapsedMs: number, extraMs: number): number {
    const total = this.balanceMs + elapsedMs * this.share + extraMs
    this.balanceMs = Math.min(total, this.maxSavedMs)
    return total - this.balanceMs
  }

  spend(costMs: number): void {
    // Urgent work would otherwise run up a debt that outlasts its storm by hours.
    const maxDebtMs = this.maxWaitMs === Infinity ? Infinity : this.maxSavedMs
    this.balanceMs = Math.max(this.balanceMs - costMs, -maxDebtMs)
  }

  admitsUrgent(waitedMs: number): boolean {
    return waitedMs >= this.maxWaitMs
  }

  get isAvailable(): boolean {
    return this.balanceMs > 0
  }
}

const createIncrementalBudget = (share: number): CpuBudget =>
  new CpuBudget(share, MAX_SAVED_MS.incremental, MAX_WAIT_MS.incremental)

/** What a run of a test showed about when to run it again. */
export interface TestRun {
  readonly costMs: number
  /** The names of the data that it read. */
  readonly inputs: ReadonlySet<string>
  /** Run again after this long, even if nothing changes. */
  readonly refreshMs: number
  /** Run once more this long after a change, because the test ignores recent rows. */
  readonly settleMs: number | undefined
  readonly isPartial?: boolean
  /** For a periodic test: true while a failure has yet to be seen to end. */
  readonly isFailing?: boolean
  /** For a periodic test: when a run can confirm a new failure. */
  readonly confirmAt?: number
}

interface ScheduledTest {
  readonly kind: TestKind
  costMs: number
  /** Undefined until the first run. */
  inputs?: ReadonlySet<string>
  /** The latest runs in a row that were partial. */
  partialRuns: number
  /** False while its first runs fill the caches. */
  isWarm: boolean
  /** May be in the future. */
  dueAt: number
  /** The end of a periodic test's pause. */
  pausedUntil: number
  /** True if that pause was shortened to confirm a failure. */
  isHurried?: boolean
  changedAt: number
  /** Set if its data has changed since its last run: the time up to which its result holds. */
  behindSince: number | undefined
}

/**
 * Decides which tests run. A test is due when data that it read has changed. Due tests are ranked by waiting
 * time over cost, so cheap ones go first and an expensive one is not passed over forever. Times are in
 * milliseconds on a monotonic clock.
 */
export class TestSchedule {
  private readonly tests = new Map<string, ScheduledTest>()
  private readonly local = createIncrementalBudget(INCREMENTAL_SHARES.local)
  private readonly quick = new CpuBudget(SHARES.quick, MAX_SAVED_MS.other, MAX_WAIT_MS.quick)
  private readonly paths = createIncrementalBudget(INCREMENTAL_SHARES.paths)
  private readonly deferred = new CpuBudget(INCREMENTAL_SHARES.deferred, MAX_SAVED_MS.incremental)
  private readonly slow = new CpuBudget(SHARES.slow)
  private readonly causes = new CpuBudget(SHARES.cause, MAX_SAVED_MS.cause)
  private refilledAt: number | undefined
  /** When the changes were last looked for. Those of the next look are younger. */
  private followedAt: number | undefined

  setTests(tests: ReadonlyMap<string, TestKind>, now: number): void {
    for (const id of this.tests.keys()) if (!tests.has(id)) this.tests.delete(id)
    for (const [id, kind] of tests) {
      if (this.tests.get(id)?.kind === kind) continue
      const pausedUntil = kind === 'periodic' ? now + PERIODIC_DELAY_MS : now
      this.tests.set(id, {
        kind,
        costMs: isCostly(kind) ? MAX_EXPLAINED_TEST_MS : 0,
        partialRuns: 0,
        isWarm: false,
        dueAt: kind === 'servers' ? Infinity : pausedUntil,
        pausedUntil,
        changedAt: now,
        behindSince: isSelfPaced(kind) ? undefined : now,
      })
    }
  }

  markChanged(inputs: ReadonlySet<string> | 'all', now: number): void {
    for (const test of this.tests.values()) {
      if (inputs !== 'all' && ![...(test.inputs ?? [])].some((input) => inputs.has(input))) continue
      if (test.kind === 'periodic') test.dueAt = Math.min(test.dueAt, Math.max(now, test.pausedUntil))
      if (isSelfPaced(test.kind)) continue
      test.dueAt = Math.min(test.dueAt, now + (test.kind === 'deferred' ? 2 * OUTAGE_WAIT_MS : 0))
      test.changedAt = now
      test.behindSince ??= this.followedAt ?? now
    }
    this.followedAt = now
  }

  makeDue(kind: TestKind, now: number): void {
    for (const test of this.tests.values()) if (test.kind === kind) test.dueAt = Math.min(test.dueAt, now)
  }

  /** Returns when the first test is due. One that waits for its budget is overdue. */
  findDueTime(): number {
    return Math.min(...this.tests.values().map(({ dueAt }) => dueAt))
  }

  listBehind(): string[] {
    return [...this.tests].flatMap(([id, { behindSince }]) => (behindSince === undefined ? [] : id))
  }

  /** Returns the age of the oldest change that this test has yet to see. */
  measureTestLagMs(id: string, now: number): number {
    return now - (this.tests.get(id)!.behindSince ?? now)
  }

  /** Returns the age of the oldest change that a test has yet to see, if pages wait for that test. */
  measureLagMs(now: number): number {
    const lags = [...this.tests].map(([id, { behindSince = now }]) =>
      this.isSlow(id) ? 0 : now - behindSince,
    )
    return Math.max(0, ...lags)
  }

  /** A slow test gets a poll of its own, and no page waits for it. */
  isSlow(id: string): boolean {
    const { kind } = this.tests.get(id)!
    return kind === 'deferred' || isSelfPaced(kind) || this.findBudget(id) === this.slow
  }

  /** Ends the wait of a deferred test that has a change to see. */
  expedite(id: string, now: number): void {
    const test = this.tests.get(id)
    if (test?.kind === 'deferred' && test.dueAt <= now + 2 * OUTAGE_WAIT_MS)
      test.dueAt = Math.min(test.dueAt, now)
  }

  /** Returns the best-ranked due test that its budget allows. A cold test needs no budget. */
  findNext(speed: 'quick' | 'slow', now: number): string | undefined {
    this.refill(now)
    let best: { id: string; rank: number } | undefined
    for (const [id, { kind, costMs, isWarm, dueAt, behindSince }] of this.tests) {
      if (dueAt > now) continue
      // The tests of the servers take no time, and share a poll.
      const needsOwnPoll = this.isSlow(id) && kind !== 'servers'
      if (needsOwnPoll !== (speed === 'slow')) continue
      const budget = this.findBudget(id)
      const isOverdue = behindSince !== undefined && budget.admitsUrgent(now - dueAt)
      if (isWarm && !budget.isAvailable && !isOverdue) continue
      const rank = (now - dueAt + 1) / (costMs + MIN_COST_MS)
      if (!best || rank > best.rank) best = { id, rank }
    }
    return best?.id
  }

  /** @param startedAt the time as of which the run saw the data */
  recordRun(
    id: string,
    { costMs, inputs, refreshMs, settleMs, isPartial, isFailing, confirmAt = Infinity }: TestRun,
    startedAt: number,
  ): void {
    const test = this.tests.get(id)!
    if (isSelfPaced(test.kind)) {
      const share = isFailing ? FAILING_PERIODIC_SHARE : PERIODIC_SHARE
      const pacedUntil = startedAt + Math.max(MIN_PERIODIC_PAUSE_MS, costMs / share)
      // A run that `makeDue` has forced is too early to be the confirmation.
      const wasHurried = test.isHurried && startedAt >= test.pausedUntil
      const isHurried = !wasHurried && confirmAt < pacedUntil
      const pausedUntil = isHurried ? confirmAt : pacedUntil
      const dueAt = test.kind === 'servers' ? Infinity : Math.max(pausedUntil, startedAt + refreshMs)
      this.tests.set(id, { ...test, costMs, inputs, dueAt, pausedUntil, isHurried })
      return
    }
    // Charging for the runs that fill the caches would blind a new master for a minute.
    if (test.isWarm) this.findBudget(id).spend(costMs)
    const partialRuns = isPartial ? test.partialRuns + 1 : 0
    const isRetried = partialRuns > 0 && partialRuns <= MAX_IMMEDIATE_RETRIES
    const settledAt = test.changedAt + (settleMs ?? 0)
    const dueAt = Math.min(
      startedAt + (isRetried ? 0 : refreshMs),
      settledAt > startedAt ? settledAt : Infinity,
    )
    this.tests.set(id, {
      ...test,
      costMs,
      inputs,
      dueAt,
      partialRuns,
      isWarm: test.isWarm || !isRetried,
      behindSince: undefined,
    })
  }

  private findBudget(id: string): CpuBudget {
    const { kind, costMs } = this.tests.get(id)!
    if (kind === 'paths' || kind === 'local' || kind === 'deferred') return this[kind]
    return costMs >= SLOW_TEST_MS ? this.slow : this.quick
  }

  mayExplain(id: string): boolean {
    const { kind, costMs } = this.tests.get(id)!
    return !isSelfPaced(kind) && costMs < MAX_EXPLAINED_TEST_MS
  }

  /** Charges for work that all tests share, such as reading the changed tables. */
  recordSharedCost(costMs: number): void {
    this.local.spend(costMs)
  }

  maySearchCause(now: number): boolean {
    this.refill(now)
    return this.causes.isAvailable
  }

  recordCauseSearch(costMs: number): void {
    this.causes.spend(costMs)
  }

  private refill(now: number): void {
    const elapsedMs = now - (this.refilledAt ?? now)
    this.refilledAt = now
    for (const budget of [this.local, this.paths, this.deferred]) budget.refill(elapsedMs, 0)
    // What one of the others cannot save goes to the next.
    const budgets = [this.causes, this.quick, this.slow]
    this.quick.refill(
      0,
      budgets.reduce((extraMs, budget) => budget.refill(elapsedMs, extraMs), 0),
    )
  }
}

import type { AlertCondition } from '../../protocol/alerts/condition.ts'
import type { CheckProgress, TestReport } from '../../protocol/checks/continuous-checks.ts'

interface TestState {
  readonly active: ReadonlyMap<string, AlertCondition>
  readonly unknownHosts: ReadonlySet<string>
  readonly undecided: ReadonlyMap<string, ReadonlySet<string>>
  /** The conditions that vanished when other hosts became unknown, each with those hosts. */
  readonly obscured: ReadonlyMap<string, readonly string[]>
  readonly isPartial: boolean
  readonly isOutdated?: true
}

/** The latest outcome of every test. */
export class CheckConditions {
  private readonly tests = new Map<string, TestState>()
  /** The conditions of the open alerts, until their test has run. */
  private readonly inherited: Map<string | undefined, AlertCondition[]>
  private current: CheckProgress['tests'] | undefined
  private active: readonly AlertCondition[] = []

  constructor(stored: readonly AlertCondition[]) {
    this.inherited = Map.groupBy(stored, ({ item }) => item?.testId)
  }

  update({ tests, reports }: CheckProgress): void {
    this.current = tests
    const ids = new Set(tests.map(({ id }) => id))
    for (const id of this.tests.keys()) if (!ids.has(id)) this.tests.delete(id)
    for (const report of reports) {
      this.tests.set(report.id, this.toTestState(report))
      this.inherited.delete(report.id)
    }
    this.active = [...this.tests.values()].flatMap(({ active, isOutdated }) =>
      isOutdated ? [] : [...active.values()],
    )
  }

  /** Makes every condition unknown until its test has run again. */
  invalidate(): void {
    for (const [id, test] of this.tests) this.tests.set(id, { ...test, isOutdated: true })
    this.current = undefined
    this.active = []
  }

  listActive(): readonly AlertCondition[] {
    return this.active
  }

  /** Returns the checks that have a test without a current outcome. */
  listPendingChecks(): string[] {
    const pending = (this.current ?? []).filter(
      ({ id, isExtra }) => !isExtra && (!this.tests.has(id) || this.tests.get(id)!.isOutdated),
    )
    return [...new Set(pending.map(({ check }) => check))]
  }

  /** Describes the tests whose latest run was incomplete, if any. */
  describePartialTests(): string | undefined {
    const partial = (this.current ?? []).filter(({ id }) => this.tests.get(id)?.isPartial)
    const names = partial.map(({ check, test }) => `${check}: ${test}`)
    if (names.length === 0) return undefined
    return `failures may raise no alert, because these tests ran out of time or have too many unknown items: ${names.join(', ')}`
  }

  isCleared({ key, item }: AlertCondition): boolean {
    const { testId = '', hostname = '', subject = '' } = item ?? {}
    const test = this.tests.get(testId)
    if (!test) return this.current?.some(({ id }) => id === testId) === false
    if (test.isOutdated || test.isPartial || test.active.has(key) || test.obscured.has(key)) return false
    return !test.unknownHosts.has(hostname) && !test.undecided.get(hostname)?.has(subject)
  }

  private toTestState(report: TestReport): TestState {
    const { id, unknownHosts, undecided, isPartial } = report
    const conditions = [...report.conditions, ...(report.accepted ?? [])]
    const previous = this.tests.get(id)
    const earlier = previous?.active ?? new Map(this.inherited.get(id)?.map((one) => [one.key, one]))
    const active = new Map(conditions.map((one) => [one.key, continueCondition(one, earlier.get(one.key))]))
    const unknown = new Set(unknownHosts)
    const obscured = new Map<string, readonly string[]>()
    const obscure = (key: string, hosts: readonly string[]) => {
      if (hosts.length > 0 && !active.has(key)) obscured.set(key, hosts)
    }
    for (const [key, hosts] of previous?.obscured ?? [])
      obscure(
        key,
        hosts.filter((host) => unknown.has(host)),
      )
    const lost = unknownHosts.filter((host) => !previous?.unknownHosts.has(host))
    for (const condition of lost.length > 0 ? earlier.values() : []) {
      // A path can cross any node. Without an earlier run, a host may have been silent for weeks.
      const isAnyHost = condition.scope === 'path' && previous !== undefined
      const named = new Set([condition.hostname, condition.peer, ...(condition.namedNodes ?? [])])
      obscure(condition.key, isAnyHost ? lost : lost.filter((host) => named.has(host)))
    }
    const subjects = new Map(undecided.map(([hostname, items]) => [hostname, new Set(items)]))
    return { active, unknownHosts: unknown, undecided: subjects, obscured, isPartial }
  }
}

/** Keeps the start of a condition whose rows change again, and a cable that a new master never saw. */
function continueCondition(current: AlertCondition, earlier: AlertCondition | undefined): AlertCondition {
  if (!earlier) return current
  const continued = { ...current, since: earlier.since }
  if (current.interface !== earlier.interface || earlier.peer === undefined) return continued
  const { diagnosis, peer = earlier.peer } = current
  const { peerInterface, isSpare, isSeenByPeer, shutPort } = earlier.diagnosis ?? {}
  if (!diagnosis || diagnosis.peerInterface !== undefined || peerInterface === undefined)
    return { ...continued, peer }
  const cable = {
    peerInterface,
    ...(isSpare && { isSpare }),
    ...(isSeenByPeer && { isSeenByPeer }),
    ...(shutPort && { shutPort }),
  }
  return { ...continued, peer, diagnosis: { ...cable, ...diagnosis } }
}

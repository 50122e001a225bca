import { runToEnd } from '../../base/steps.ts'
import type { NetworkState } from '../../network/state/network-state.ts'
import { ResultCache } from '../../network/state/result-cache.ts'
import { tables } from '../../tables/index.ts'
import { toFinding, toLimitProblem, toUnknownOutcome } from './row-tests.ts'
import {
  type CheckDefinition,
  type CheckTest,
  type CheckVerdict,
  type HostTestOutcome,
  predictsPaths,
  type SummaryCounter,
  type TestFinding,
} from './types.ts'

const LARGE_TABLES = tables.filter(({ isLarge }) => isLarge)
const NO_AGENT = 'no agent with this hostname'
/** Keeps a finding about the whole network from standing for the node that it is listed under. */
export const WHOLE_NETWORK = { scope: 'network' }

/** A finding with the host and the test that produced it. */
export interface CheckFinding extends TestFinding {
  readonly hostname: string
  readonly test: string
  /** The check's `detailColumns`, if the finding has any of them. */
  readonly detailColumns?: readonly string[]
}

export function toCheckFinding(
  { detailColumns }: CheckDefinition,
  { name }: CheckTest,
  hostname: string,
  finding: TestFinding,
): CheckFinding {
  const hasDetails = detailColumns?.some((column) => column in finding.about)
  return {
    hostname,
    test: name,
    ...(finding.pathStop?.code === 'not-read' && { cutShortBy: 'deadline' }),
    ...finding,
    ...(detailColumns && hasDetails && { detailColumns }),
  }
}

export interface FailedCheck {
  readonly check: CheckDefinition
  readonly failed: readonly CheckFinding[]
}

interface TestResult {
  readonly number: number
  readonly name: string
  /** `skipped` means that the test was not selected. */
  readonly verdict: CheckVerdict | 'skipped'
  readonly judged: number
  readonly failed: number
  readonly unknown: number
}

export interface SuppressedFailure extends CheckFinding {
  readonly suppressedBy: string
}

export interface AcceptedFailure extends CheckFinding {
  readonly alertId: string
}

export interface CheckResult {
  readonly verdict: CheckVerdict
  /** All selected nodes, including those that could not be checked. */
  readonly hostnames: readonly string[]
  readonly counts: Readonly<Record<SummaryCounter, number>>
  readonly failed: readonly CheckFinding[]
  /** Failures that do not count toward the verdict. */
  readonly suppressed: readonly SuppressedFailure[]
  readonly accepted: readonly AcceptedFailure[]
  /** Harmless findings, which fail nothing and raise no alert. */
  readonly notes: readonly CheckFinding[]
  readonly unknown: readonly CheckFinding[]
  /** Like `unknown`, but with one entry per test instead of deduplicated. */
  readonly unknownByTest: readonly CheckFinding[]
  /** True if a polled device did not provide the input for some node or item. */
  readonly lacksInput: boolean
  /** See `HostTestOutcome`. */
  readonly undecided: readonly CheckFinding[]
  readonly tests: readonly TestResult[]
}

/** Returns true if the test with this number should run. */
export type TestSelector = (number: number) => boolean

/** Returns the pattern or the alert with which a failure was accepted, if any. */
export type AcceptanceLookup = (
  failure: CheckFinding,
  test: number,
  snapshot: NetworkState,
) => { readonly suppressedBy: string } | { readonly alertId: string } | undefined

/** Evaluates the selected tests of a check on the given hosts. */
export function evaluateCheck(...args: Parameters<typeof evaluateTests>): CheckResult {
  return runToEnd(evaluateTests(...args))
}

/** Like `evaluateCheck`, but yields each test before it runs. The caller may pass it a newer snapshot. */
export function* evaluateTests(
  check: CheckDefinition,
  snapshot: NetworkState,
  hostnames: readonly string[],
  isSelected: TestSelector,
  findAcceptance: AcceptanceLookup,
): Generator<CheckTest, CheckResult, NetworkState | undefined> {
  const failed: CheckFinding[] = []
  const suppressed: SuppressedFailure[] = []
  const accepted: AcceptedFailure[] = []
  const notes: CheckFinding[] = []
  const unknownByTest: CheckFinding[] = []
  const undecided: CheckFinding[] = []
  const skippedHosts = new Set<string>()
  const selected = check.tests.filter((_, number) => isSelected(number))
  const lacksAll = (hostname: string) => selected.every(({ needs }) => !snapshot.provides(needs, hostname))
  if (selected.length > 0 && snapshot.polledHostnames.length > 0)
    for (const hostname of hostnames.filter(lacksAll)) skippedHosts.add(hostname)
  let lacksInput = false
  const evaluateTest = (test: CheckTest, number: number, snapshot: NetworkState): TestResult => {
    const counts = { judged: 0, failed: 0, unknown: 0 }
    if (!isSelected(number)) return { number, name: test.name, verdict: 'skipped', ...counts }
    const evaluateHost = createCachingEvaluator(test, snapshot, hostnames)
    // A test of paths needs the routes of every node that they cross.
    const inputs = [
      ...test.needs,
      ...(test.reads ?? []),
      ...(predictsPaths(test) && check.listLimits ? LARGE_TABLES : []),
    ]
    const isComplete = snapshot.createCompletenessTest(inputs)
    for (const table of test.needs) snapshot.noteRead(table, '')
    for (const hostname of hostnames) {
      // Each change runs dozens of tests over all hosts, nearly all of which end here.
      const known = isComplete(hostname) ? evaluateHost(hostname) : undefined
      if (known && isPlainPass(known)) {
        counts.judged += known.checked
        continue
      }
      if (!snapshot.provides(test.needs, hostname)) {
        lacksInput = true
        continue
      }
      const reason = snapshot.hasHost(hostname) ? snapshot.explainUnknown(test.needs, hostname) : NO_AGENT
      if (reason !== undefined) skippedHosts.add(hostname)
      const oversized = inputs.find((table) => snapshot.identifyHeldRows(table, hostname) === 'oversized')
      const limit =
        oversized && snapshot.isFresh(hostname) ? snapshot.explainUnknown([oversized], hostname) : undefined
      const outcome =
        reason === undefined
          ? (known ?? evaluateHost(hostname))
          : toUnknownOutcome(limit ?? reason, limit ? 'limit' : undefined)
      lacksInput ||= outcome.notApplicable !== undefined
      for (const about of outcome.undecided ?? [])
        undecided.push(toCheckFinding(check, test, hostname, { verdict: 'unknown', about, reason: '' }))
      counts.judged += outcome.checked - outcome.findings.filter(isAdvisory).length
      const gap = reason === undefined ? snapshot.explainIncomplete(test.needs, hostname) : undefined
      const remainder = gap && ({ ...toFinding({ unknown: gap }), isRemainder: true } as const)
      const extra = limit && reason === undefined ? toFinding(toLimitProblem(limit)) : remainder
      for (const testFinding of extra ? [...outcome.findings, extra] : outcome.findings) {
        const finding = toCheckFinding(check, test, hostname, testFinding)
        if (finding.isHarmless) {
          notes.push(finding)
          continue
        }
        const isFailure = finding.verdict === 'failed'
        const acceptance = isFailure ? findAcceptance(finding, number, snapshot) : undefined
        if (acceptance && 'alertId' in acceptance) accepted.push({ ...finding, ...acceptance })
        else if (acceptance) suppressed.push({ ...finding, ...acceptance })
        else if (isFailure) failed.push(finding)
        else unknownByTest.push(finding)
        if (!acceptance) counts[finding.verdict]++
      }
    }
    for (const limit of (predictsPaths(test) && hostnames.length > 0 && check.listLimits?.(snapshot)) || []) {
      const finding = toFinding(toLimitProblem(limit), WHOLE_NETWORK)
      unknownByTest.push(toCheckFinding(check, test, hostnames[0]!, finding))
      counts.unknown++
    }
    const verdict = toVerdict(counts.judged, counts.failed, counts.unknown > 0)
    return { number, name: test.name, verdict, ...counts }
  }
  const tests: TestResult[] = []
  for (const [number, test] of check.tests.entries())
    tests.push(evaluateTest(test, number, (isSelected(number) ? yield test : undefined) ?? snapshot))
  const unknown = dedupeFindings(unknownByTest)
  const checkedByTest = tests.map(({ judged }) => judged)
  const checked = checkedByTest.reduce((sum, count) => sum + count, 0)
  const counts = {
    nodes: hostnames.length,
    checkedNodes: hostnames.length - skippedHosts.size,
    failedNodes: listFindingHosts(failed).length,
    unknownNodes: listFindingHosts(unknown).length,
    // Tests that cover the same items must not count them twice.
    checkedItems: check.hasDisjointTests ? checked : Math.max(0, ...checkedByTest),
    failedItems: countSubjects(failed),
    unknownItems: countSubjects(unknown.filter(({ about }) => Object.keys(about).length > 0)),
  }
  const verdict = toVerdict(checked, failed.length, !unknownByTest.every(isAdvisory))
  return {
    verdict,
    hostnames,
    counts,
    failed,
    suppressed,
    accepted,
    notes,
    unknown,
    unknownByTest,
    lacksInput,
    undecided,
    tests,
  }
}

/** Like the test's own `createEvaluator`, but reuses the outcomes that no change has touched. */
function createCachingEvaluator(
  test: CheckTest,
  snapshot: NetworkState,
  hostnames: readonly string[],
): (hostname: string) => HostTestOutcome {
  // What these tests read is not in the small tables.
  if (test.load || test.selectRows || [...test.needs, ...(test.reads ?? [])].some(({ isLarge }) => isLarge))
    return test.createEvaluator(snapshot, hostnames)
  let evaluateHost: ((hostname: string) => HostTestOutcome) | undefined
  return snapshot.keep(ResultCache).createReader(test, snapshot, (hostname) => {
    evaluateHost ??= test.createEvaluator(snapshot)
    const outcome = evaluateHost(hostname)
    return (isPlainPass(outcome) && SHARED_PASSES[outcome.checked]) || outcome
  })
}

const isPlainPass = ({ findings, notApplicable, undecided }: HostTestOutcome): boolean =>
  findings.length === 0 && notApplicable === undefined && undecided === undefined

/** The cache has an outcome for each test and host, and most are one of these. */
const SHARED_PASSES = Array.from(
  { length: 256 },
  (_, checked): HostTestOutcome => ({ checked, findings: [] }),
)

export const isAdvisory = (finding: TestFinding): boolean => finding.isAdvisory === true

export const isCutShort = (finding: TestFinding): boolean => finding.cutShortBy !== undefined

export const listFindingHosts = (found: readonly CheckFinding[]) => [...new Set(found.map((f) => f.hostname))]

/** A check that evaluated nothing has not passed. */
export function toVerdict(checked: number, failed: number, isUndecided: boolean): CheckVerdict {
  if (failed > 0) return 'failed'
  return isUndecided || checked === 0 ? 'unknown' : 'passed'
}

/** Identifies the subject of a finding. The reason counts only in place of detail columns. */
export function toFindingKey({ hostname, about, reason, detailColumns }: CheckFinding): string {
  if (!detailColumns) return `${hostname}\t${JSON.stringify(about)}`
  const subject = Object.entries(about).filter(([column]) => !detailColumns.includes(column))
  return `${hostname}\t${JSON.stringify(subject)}\t${reason}`
}

const countSubjects = (findings: readonly CheckFinding[]) => new Set(findings.map(toFindingKey)).size

/** Keeps one finding per subject and reason, across tests. */
export function dedupeFindings(findings: readonly CheckFinding[]): CheckFinding[] {
  return [...new Map(findings.map((f) => [`${toFindingKey(f)}\t${f.reason}`, f])).values()]
}

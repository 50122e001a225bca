import { isDeepStrictEqual } from 'node:util'
import { formatIsoSeconds } from '../../base/text/parse/time.ts'
import { NO_CARRIER } from '../../checks/carrier.ts'
import {
  type CheckFinding,
  type CheckResult,
  dedupeFindings,
  isAdvisory,
  isCutShort,
  toFindingKey,
} from '../../checks/engine/evaluate.ts'
import type { CheckDefinition, PairList } from '../../checks/engine/types.ts'
import { oneWayLldpTest } from '../../checks/lldp-gaps.ts'
import type { NetworkState } from '../../network/state/network-state.ts'
import { EXIT_STATUS } from '../../protocol/messages/exit-status.ts'
import type { QueryWarning } from '../../protocol/messages/query-warnings.ts'
import { toCheckName } from '../../protocol/query/check-specs.ts'
import { formatRowKey, type Row, type StoredRow } from '../../tables/core/table.ts'
import { linkTable } from '../../tables/link/link.ts'
import { lldpTable } from '../../tables/link/lldp.ts'
import type { Block, BlockContent } from '../core/blocks.ts'
import type { QueryDataSources, QueryParams } from '../core/handler.ts'
import { createEnumSchema, stringSchema } from '../core/json-schema.ts'
import { createListSchema, defineColumns, toHeaders } from '../core/result-columns.ts'
import { parseAgainstTime } from '../core/time-range.ts'
import { NOTHING_TO_CHECK } from './applicability.ts'
import { type CheckRun, runChecks } from './run.ts'

/** How a finding changed between the two times, worst first. These are values in the JSON output. */
const CHANGE_KINDS = ['new', 'not judged then', 'not judged any more', 'still failing', 'healed'] as const
export type ChangeKind = (typeof CHANGE_KINDS)[number]
/** This kind is rare, because the history usually covers the earlier time. */
const OMITTED_IF_ZERO: ChangeKind = 'not judged then'
const VERDICT_BY_CHANGE: Partial<Record<ChangeKind, 'failed' | 'unknown'>> = {
  new: 'failed',
  'not judged then': 'unknown',
  'not judged any more': 'unknown',
}

interface FindingChange {
  readonly change: ChangeKind
  readonly finding: CheckFinding
}

interface CheckChange extends FindingChange {
  readonly check: string
}

/** The failures at two points in time, which show whether a network change broke anything. */
export interface CheckComparison {
  readonly content: BlockContent
  readonly records: readonly object[]
  readonly changes: readonly CheckChange[]
  /** Warnings that apply only to the earlier time. */
  readonly warnings: readonly QueryWarning[]
  /** 1 if there is a new failure; otherwise 2 if a result is unknown or nothing was checked. */
  readonly exit: number
}

const TEXT_FIELDS = ['check', 'hostname', 'what', 'reason', 'test'].map((key) => [key, stringSchema])
const CHANGE_FIELDS = { change: createEnumSchema(...CHANGE_KINDS), ...Object.fromEntries(TEXT_FIELDS) }
const CHANGE_COLUMNS = defineColumns({
  change: 'Change',
  check: 'Check',
  hostname: 'Hostname',
  what: 'What',
  reason: 'Reason',
})
export const checkComparisonSchema = {
  ...createListSchema(CHANGE_FIELDS, CHANGE_COLUMNS),
  description: 'Only with `against`: findings that differ from the earlier time',
}

/** Runs the same checks at the time given by `against`, and compares the results with the current run. */
export async function compareWithEarlier(
  checks: readonly CheckDefinition[],
  { results, snapshot, warnings }: CheckRun,
  params: QueryParams,
  sources: QueryDataSources,
  at: number,
): Promise<CheckComparison> {
  const earlierMs = parseAgainstTime(params, at)
  const store = sources.history.openAt(earlierMs, at)
  const before = await runChecks(
    checks,
    params,
    { ...sources, store, alertMembers: async () => [] },
    earlierMs,
  )
  const changes = prepareComparison(checks, before)({ results, snapshot })
  const verdicts = new Set(changes.map(toChangeVerdict))
  const isEmpty = changes.length === 0 && results.every(({ counts }) => counts.checkedItems === 0)
  const isUnknown = isEmpty || verdicts.has('unknown')
  return {
    content: { blocks: renderComparison(changes, earlierMs, isEmpty), isEmptyCheck: isEmpty },
    changes,
    records: changes.map(toChangeRecord),
    warnings: before.warnings.filter((old) => !warnings.some((warning) => isDeepStrictEqual(warning, old))),
    exit: verdicts.has('failed')
      ? EXIT_STATUS.negative
      : isUnknown
        ? EXIT_STATUS.indeterminate
        : EXIT_STATUS.success,
  }
}

/** Returns a function that compares a later run with this one, whose model may have changed by then. */
export function prepareComparison(
  checks: readonly CheckDefinition[],
  before: CheckRun,
): (after: Omit<CheckRun, 'warnings'>) => CheckChange[] {
  const { hostnames } = before.snapshot
  const inventories = checks.map(
    ({ inventory }) =>
      new Map(
        inventory &&
          hostnames.map((name) => [name, [...(before.snapshot.rows(inventory.table, name) ?? [])]]),
      ),
  )
  const findCutPorts = prepareCutPorts(checks, before.snapshot)
  return ({ results, snapshot }) => {
    const changes = checks.flatMap((definition, i) => {
      const check = toCheckName(definition.line)
      const vanished = listVanished(definition, inventories[i]!, snapshot, results[i]!)
      const classified = [
        ...classifyChanges(before.results[i]!, results[i]!, snapshot),
        ...findCutPorts(results[i]!),
      ]
      return mergeVanished(classified, vanished).map((entry) => ({ check, ...entry }))
    })
    return changes.sort((a, b) => CHANGE_KINDS.indexOf(a.change) - CHANGE_KINDS.indexOf(b.change))
  }
}

/** A port that seems unused to the later model has failed if it was up at the earlier time. */
function prepareCutPorts(
  checks: readonly CheckDefinition[],
  before: NetworkState,
): (after: CheckResult) => FindingChange[] {
  const links = checks.some(({ reads }) => reads.includes(linkTable)) ? before.allRows(linkTable) : []
  const up = new Set(
    links.flatMap(({ hostname, row }) => (row.state === 'up' ? `${hostname} ${row.interface}` : [])),
  )
  return ({ notes }) =>
    notes
      .filter(({ isUnusedPort, hostname, about }) => isUnusedPort && up.has(`${hostname} ${about.interface}`))
      .map((note) => ({ change: 'new', finding: { ...note, reason: NO_CARRIER } }))
}

/** Returns how a finding counts toward the result of a comparison, or undefined if it does not. */
export function toChangeVerdict({ change, finding }: FindingChange): 'failed' | 'unknown' | undefined {
  return isAdvisory(finding) ? undefined : VERDICT_BY_CHANGE[change]
}

/**
 * Compares per test. A failure has healed only if the same test evaluated it now, regardless of what other
 * tests could not evaluate.
 */
function classifyChanges(before: CheckResult, after: CheckResult, snapshot: NetworkState): FindingChange[] {
  // A suppressed or accepted failure has not healed, and is not new when the suppression ends.
  const failedBefore = createFindingMatcher([...before.failed, ...before.suppressed])
  const lostNow = [...after.failed, ...after.suppressed, ...after.accepted]
  const failsNow = createFindingMatcher(lostNow)
  const hasRegainedPair = createGrowthTest(lostNow)
  const wasUnknown = createFindingMatcher(before.unknownByTest)
  const isUnknown = createFindingMatcher(after.unknownByTest)
  const lostBefore = [...before.failed, ...before.suppressed, ...before.accepted]
  const wasLost = createFindingMatcher(lostBefore)
  const hasNewLoss = createGrowthTest(lostBefore)
  const hasNewDoubt = createGrowthTest([...lostBefore, ...before.unknownByTest])
  const classifyFailure = (finding: CheckFinding): ChangeKind => {
    if (failedBefore(finding)) return hasNewLoss(finding) ? 'new' : 'still failing'
    // If it was unknown then, it may have been failing for weeks.
    return appliesToFindingOrHost(wasUnknown, finding) ? 'not judged then' : 'new'
  }
  const toUnknown = (finding: CheckFinding): FindingChange => ({ finding, change: 'not judged any more' })
  // An advisory item is as undecided as any other if it was failing, or if LLDP has become one-way, which is
  // how a broken fiber strand looks.
  const toNewlyUnknown = (finding: CheckFinding): FindingChange => {
    const { isAdvisory: _, ...counted } = finding
    return toUnknown(failedBefore(finding) || finding.test === oneWayLldpTest.name ? counted : finding)
  }
  // A limit may hide a new failure, even if it applied at the earlier time too.
  const undecided = after.unknownByTest.filter(
    (finding) => isCutShort(finding) || !wasUnknown(finding) || hasNewDoubt(finding),
  )
  const unfinished = new Set(
    undecided.flatMap(({ cutShortBy, test }) => (cutShortBy === 'deadline' ? test : [])),
  )
  return [
    ...after.failed.map((finding): FindingChange => ({ finding, change: classifyFailure(finding) })),
    ...after.accepted
      .filter((finding) => wasLost(finding) && hasNewLoss(finding))
      .map((finding): FindingChange => ({ finding, change: 'new' })),
    ...dedupeFindings(undecided).map(toNewlyUnknown),
    ...before.failed.flatMap((finding): FindingChange | [] => {
      if (failsNow(finding) || unfinished.has(finding.test)) return []
      if (!snapshot.getLiveness(finding.hostname))
        return toUnknown({ ...finding, reason: 'no agent with this hostname' })
      if (isLinkGone(finding, snapshot)) return toUnknown({ ...finding, reason: 'no LLDP neighbor' })
      // Another fault has taken over its pairs, and may only hide it.
      if (listPairs(finding).length > 0 && !hasRegainedPair(finding)) return []
      // If it is unknown now, it was already listed above.
      return appliesToFindingOrHost(isUnknown, finding) ? [] : { finding, change: 'healed' }
    }),
  ]
}

const listPairs = (finding: CheckFinding): readonly PairList[] =>
  finding.listPairs?.() ?? finding.listLosses?.() ?? []

/** Returns a test for a finding with a pair that none of the earlier ones had. */
function createGrowthTest(earlier: readonly CheckFinding[]): (finding: CheckFinding) => boolean {
  let known: ReadonlyMap<unknown, readonly PairList[]> | undefined
  return (finding) =>
    listPairs(finding).some(([destination, sources]) => {
      known ??= Map.groupBy(earlier.flatMap(listPairs), ([one]) => one)
      return !new Set(sources).isSubsetOf(new Set(known.get(destination)?.flatMap(([, some]) => [...some])))
    })
}

/** Lists the sessions, VNIs and other items that a host had earlier and is known not to have now. */
function listVanished(
  { inventory }: CheckDefinition,
  before: ReadonlyMap<string, readonly StoredRow[]>,
  after: NetworkState,
  { hostnames, tests: [test] }: CheckResult,
): CheckFinding[] {
  // The first test of a check is the one that covers each item.
  if (!inventory || !test || test.verdict === 'skipped') return []
  const { table, noun, toSubject, toKey = (row: Row) => formatRowKey(table, row) } = inventory
  const finding = { test: test.name, verdict: 'failed', reason: `${noun} no longer exists` } as const
  return hostnames.flatMap((hostname) => {
    const current = after.rows(table, hostname)
    if (!current) return []
    const keys = new Set(current.map(({ row }) => toKey(row)))
    const gone = (before.get(hostname) ?? []).filter(({ row }) => !keys.has(toKey(row)))
    return gone.map(({ row }) => ({ ...finding, hostname, about: toSubject(row) }))
  })
}

/** An item that vanishes is a new failure. If it was failing already, it has not healed but is unknown. */
function mergeVanished(
  changes: readonly FindingChange[],
  vanished: readonly CheckFinding[],
): FindingChange[] {
  const gone = new Set(vanished.map(toFindingKey))
  const selectByHealing = (wanted: boolean) =>
    changes.filter(
      ({ change, finding }) => (change === 'healed' && gone.has(toFindingKey(finding))) === wanted,
    )
  const healed = selectByHealing(true)
  const others = selectByHealing(false)
  const wasFailing = new Set(healed.map(({ finding }) => toFindingKey(finding)))
  const toChange = (finding: CheckFinding): FindingChange => ({
    finding,
    change: wasFailing.has(toFindingKey(finding)) ? 'not judged any more' : 'new',
  })
  return [...others, ...vanished.map(toChange)]
}

const appliesToFindingOrHost = (matches: (finding: CheckFinding) => boolean, finding: CheckFinding) => {
  const { detailColumns: _, ...withoutDetails } = finding
  return matches({ ...withoutDetails, about: {} }) || matches(finding)
}

/** True if the finding compared two ends of a link that no longer exists. That is not a fix. */
function isLinkGone({ hostname, about }: CheckFinding, snapshot: NetworkState): boolean {
  const neighbors = about.peerInterface === undefined ? undefined : snapshot.rows(lldpTable, hostname)
  // A blueprint may name a port by MAC address. Its test already fails if there is no LLDP neighbor.
  const isPort = snapshot.findLink(hostname, about.interface) !== undefined
  return isPort && neighbors?.every(({ row }) => row.interface !== about.interface) === true
}

/** Returns a predicate that matches findings of the same test and subject. */
function createFindingMatcher(findings: readonly CheckFinding[]): (finding: CheckFinding) => boolean {
  const toKey = (finding: CheckFinding) => `${finding.test}\t${toFindingKey(finding)}`
  const keys = new Set(findings.map(toKey))
  return (finding) => keys.has(toKey(finding))
}

function renderComparison(changes: readonly CheckChange[], earlierMs: number, isEmpty: boolean): Block[] {
  const counts = CHANGE_KINDS.flatMap((change) => {
    const { length } = changes.filter((entry) => entry.change === change)
    return length === 0 && change === OMITTED_IF_ZERO ? [] : `${length} ${change}`
  })
  const summary = `Compared with ${formatIsoSeconds(earlierMs)}: ${counts.join(', ')}.\n`
  if (isEmpty) return [summary, NOTHING_TO_CHECK]
  if (changes.length === 0) return [summary]
  const cells = changes.map((entry) => Object.values(toChangeRecord(entry)).slice(0, 5))
  return [summary, '\n', { headers: toHeaders(CHANGE_COLUMNS), rows: cells }]
}

function toChangeRecord({ change, check, finding: { hostname, about, reason, test } }: CheckChange) {
  return { change, check, hostname, what: Object.values(about).join(' ') || '-', reason, test }
}

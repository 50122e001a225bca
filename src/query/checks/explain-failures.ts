import { findNewestChanges } from '../../history/read/change-scan.ts'
import { type QueryWarning, queryWarnings } from '../../model/messages/query-warnings.ts'
import type { Table } from '../../tables/core/table.ts'
import { queryableTables } from '../../tables/index.ts'
import { lldpTable } from '../../tables/link/lldp.ts'
import { buildRetentionWarnings, type ParsedChange, parseTransition } from '../changes/history-range-scan.ts'
import type { AvailableHistoryRange } from '../core/handler.ts'
import { type CheckFinding, toCheckFinding, toFindingKey } from './engine/evaluate.ts'
import type { CheckSnapshot } from './engine/snapshot.ts'
import type { CheckDefinition, CheckTest } from './engine/types.ts'

/** For all failures of a check together. */
const SEARCH_TIMEOUT_MS = 10_000
/** Each further batch is four times as large. Most failures are recent. */
const FIRST_BATCH_CHANGES = 50
/** Changes this long before a failure are shown as possible causes. */
const CAUSE_WINDOW_MS = 60_000
/** The peer may report its change later than the failing node, and its clock may be slightly off. */
const [PEER_DELAY_MS, CLOCK_SLACK_MS] = [15_000, 1000]
/** Per failure time: one link going down can remove thousands of routes. */
const MAX_CAUSE_CHANGES = 500
const HISTORY_EXHAUSTED = 'this server has no older history'

/** The start of a failure, in ms since the epoch. */
interface Onset {
  /** When the master applied the change that caused it. */
  readonly at: number
  /** When the agent saw that change. */
  readonly changed: number
}

/** When each failure started, and what changed just before. */
export interface FailureExplanation {
  /** Failures without an entry predate `searchedFrom`. */
  readonly onsets: ReadonlyMap<CheckFinding, Onset>
  /** How far back the search went, in ms since the epoch. */
  readonly searchedFrom: number
  /** Changes on both ends of each failure in the preceding minute, newest first. */
  readonly changes: readonly ParsedChange[]
  readonly warnings: readonly QueryWarning[]
}

/**
 * Searches backward for the start of each failure. It reverts the relevant rows one timestamp at a time and
 * reruns the check's own tests, so it also finds transient changes and reads nothing twice.
 * @param snapshot the state in which the check failed
 * @param range the history up to that snapshot
 */
export async function explainFailures(
  check: CheckDefinition,
  failed: readonly CheckFinding[],
  snapshot: CheckSnapshot,
  range: AvailableHistoryRange,
): Promise<FailureExplanation> {
  const deadline = performance.now() + SEARCH_TIMEOUT_MS
  const onsets = new Map<CheckFinding, Onset>()
  let limit: SearchLimit = { searchedFrom: range.from, why: HISTORY_EXHAUSTED }
  for (const test of check.tests) {
    const testFailures = failed.filter((failure) => failure.test === test.name)
    if (testFailures.length === 0) continue
    const testLimit = await searchOnsets(check, test, testFailures, { snapshot, range, deadline }, onsets)
    if (testLimit.searchedFrom > limit.searchedFrom) limit = testLimit
  }
  const { searchedFrom, why } = limit
  const hasUnknownOnset = failed.some((failure) => !onsets.has(failure))
  const first =
    Math.min(...[...onsets.values()].map(({ at, changed }) => Math.min(at, changed))) - CAUSE_WINDOW_MS
  const endHosts = new Set([...onsets.keys()].flatMap((failure) => listEndHosts(failure, snapshot)))
  const oldest = hasUnknownOnset ? Math.min(searchedFrom, first) : first
  // Report only the history gaps within the searched range.
  const warnings = range.warnings.filter((warning) =>
    warning.code === 'changes-unknown' ? Date.parse(warning.facts.until) >= oldest : first < range.from,
  )
  if (onsets.size > 0)
    warnings.push(
      ...buildRetentionWarnings({ ...range, from: first }, queryableTables, (host) => endHosts.has(host)),
    )
  if (hasUnknownOnset)
    warnings.push(queryWarnings.create('failed-before', { time: new Date(searchedFrom).toISOString(), why }))
  return { onsets, searchedFrom, changes: await findPrecedingChanges(onsets, snapshot, range), warnings }
}

interface SearchContext {
  readonly snapshot: CheckSnapshot
  readonly range: AvailableHistoryRange
  /** On the performance.now() clock. */
  readonly deadline: number
}

/** How far back an unsuccessful search went, and why it stopped. */
interface SearchLimit {
  readonly searchedFrom: number
  readonly why: string
}

/** Adds the start times of one test's failures to `onsets`. */
async function searchOnsets(
  check: CheckDefinition,
  test: CheckTest,
  failed: readonly CheckFinding[],
  { snapshot, range, deadline }: SearchContext,
  onsets: Map<CheckFinding, Onset>,
): Promise<SearchLimit> {
  if (test.query !== undefined)
    return { searchedFrom: range.to, why: 'history search is not supported for SQL checks' }
  const hostnames = [...new Set(failed.map(({ hostname }) => hostname))]
  const findFailing = (earlier: CheckSnapshot) => {
    const evaluateHost = test.createEvaluator(earlier)
    const findings = hostnames.flatMap((hostname) =>
      evaluateHost(hostname).findings.map((finding) => toCheckFinding(check, test, hostname, finding)),
    )
    return new Set(findings.filter(({ verdict }) => verdict === 'failed').map(toFindingKey))
  }
  // Only changes to the rows that the test reads can affect its result.
  const [tables, hosts] = [new Set<string>(), new Set<string>()]
  const onRead = (table: Table, hostname: string) => {
    tables.add(table.name)
    hosts.add(hostname)
  }
  findFailing(snapshot.with({ onRead }))
  // Some failures, such as a silent agent, are not row changes. They carry their own start time.
  for (const failure of tables.size === 0 || test.usesHistory ? failed : [])
    if (failure.since !== undefined) onsets.set(failure, { at: failure.since, changed: failure.since })
  const from = readIntactStart(range, hosts, tables)
  let [pending, earlier, searchedFrom] = [failed.filter((f) => !onsets.has(f)), snapshot, range.to]
  let limit = FIRST_BATCH_CHANGES
  for (; pending.length > 0 && searchedFrom > from && performance.now() < deadline; limit *= 4) {
    const scan = { hosts: [...hosts], tables: [...tables], from, to: searchedFrom }
    const limits = { limit, timeoutMs: deadline - performance.now(), countAll: false }
    const { found, since } = await findNewestChanges(range.file, scan, limits, (transition) => {
      const change = parseTransition(transition)
      return change && { at: transition.at, change }
    })
    searchedFrom = since
    const complete = found.filter(({ at }) => at > since)
    for (const [at, group] of Map.groupBy(complete, ({ at }) => at)) {
      earlier = earlier.revert(group.map(({ change }) => change))
      const stillFailing = findFailing(earlier)
      const changed = Math.max(...group.map(({ change }) => change.changed))
      for (const failure of pending)
        if (!stillFailing.has(toFindingKey(failure))) onsets.set(failure, { at, changed })
      pending = pending.filter((failure) => !onsets.has(failure))
      if (pending.length === 0) break
      // One evaluation can take seconds if the test reads the large tables of all hosts.
      if (performance.now() < deadline) continue
      searchedFrom = at
      break
    }
  }
  return {
    searchedFrom: pending.length > 0 ? searchedFrom : range.from,
    why: searchedFrom <= from ? HISTORY_EXHAUSTED : 'the history search timed out',
  }
}

/** Returns the time from which the history of all these tables and hosts is intact. */
function readIntactStart({ file, from, to }: AvailableHistoryRange, hosts: Set<string>, tables: Set<string>) {
  let latest = from
  for (const host of hosts) {
    const intactStart = file.metadata.readIntactStart(host, to)
    for (const table of tables) latest = Math.max(latest, intactStart(table))
  }
  return latest
}

/** Returns the changes on both ends of each failure, from a minute before it up to its start. */
async function findPrecedingChanges(
  onsets: ReadonlyMap<CheckFinding, Onset>,
  snapshot: CheckSnapshot,
  { file, from, to }: AvailableHistoryRange,
): Promise<ParsedChange[]> {
  const changes = new Map<string, ParsedChange>()
  const deadline = performance.now() + SEARCH_TIMEOUT_MS
  for (const [at, group] of Map.groupBy(onsets, ([, onset]) => onset.at)) {
    const changed = Math.max(...group.map(([, onset]) => onset.changed))
    const scan = {
      hosts: [...new Set(group.flatMap(([failure]) => listEndHosts(failure, snapshot)))],
      tables: queryableTables.map(({ name }) => name),
      from: Math.max(from, Math.min(at, changed) - CAUSE_WINDOW_MS),
      to: Math.min(to, at + PEER_DELAY_MS),
    }
    const limits = { limit: MAX_CAUSE_CHANGES, timeoutMs: deadline - performance.now(), countAll: false }
    const { found } = await findNewestChanges(file, scan, limits, (transition) => {
      const leadMs = changed - transition.changed
      const change =
        leadMs > -CLOCK_SLACK_MS && leadMs <= CAUSE_WINDOW_MS ? parseTransition(transition) : undefined
      return change && { change, transition }
    })
    for (const { change, transition } of found)
      changes.set([transition.hostname, transition.table, transition.key, transition.at].join('\t'), change)
  }
  return [...changes.values()].sort((a, b) => b.changed - a.changed)
}

/** Returns the failing host and its peer, taken from the finding or from LLDP. */
function listEndHosts({ hostname, about }: CheckFinding, snapshot: CheckSnapshot): string[] {
  const port = about.interface ?? about.peerName
  const neighbor = snapshot.rows(lldpTable, hostname)?.find(({ row }) => row.interface === port)
  const names = [about.peerHostname, neighbor?.row.peerHostname]
  const peer = names.flatMap((name) => (typeof name === 'string' ? (snapshot.resolveHost(name) ?? []) : []))
  return [hostname, ...peer.slice(0, 1)]
}

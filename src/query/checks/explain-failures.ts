import {
  type CheckFinding,
  type FailedCheck,
  toCheckFinding,
  toFindingKey,
} from '../../checks/engine/evaluate.ts'
import { listNamedNodes } from '../../checks/engine/row-tests.ts'
import type { CheckDefinition, CheckTest } from '../../checks/engine/types.ts'
import { findNewestChanges } from '../../history/read/change-scan.ts'
import type { AvailableHistoryRange } from '../../history/read/history-access.ts'
import { type ParsedChange, parseTransition } from '../../history/read/parsed-change.ts'
import type { NetworkState } from '../../network/state/network-state.ts'
import { AFTERMATH_MS } from '../../protocol/alerts/timing.ts'
import { type QueryWarning, queryWarnings } from '../../protocol/messages/query-warnings.ts'
import { buildLossWarnings } from '../../store/read/replica-staleness.ts'
import type { Table } from '../../tables/core/table.ts'
import { getTableTitle, queryableTables } from '../../tables/index.ts'
import { lldpTable } from '../../tables/link/lldp.ts'
import { type Cabling, formatPort } from '../changes/causes/failed-ports.ts'
import { type CauseRow, foldCauses } from '../changes/causes/fold.ts'
import { isNetworkTable } from '../changes/causes/layers.ts'
import { type FailureOnset, rankCauses } from '../changes/causes/rank.ts'
import { buildRetentionWarnings } from '../changes/history-range-scan.ts'

const SEARCH_TIMEOUT_MS = 10_000
/** Each further batch is four times as large. Most failures are recent. */
const FIRST_BATCH_CHANGES = 50
/** Beyond this, a network-wide test is too slow to rerun for every change in the network. */
const MAX_HOSTS_FOR_SINGLE_STEPS = 50
const HISTORY_EXHAUSTED = 'this server has no older history'

/** The start of a failure, in ms since the epoch. */
interface Onset {
  /** When the master applied the change that caused it. */
  readonly at: number
  /** When the agent saw that change. */
  readonly changed: number
  /** The changes whose undoing repairs it. */
  readonly triggers: readonly ParsedChange[]
}

/** When each failure started, and what may have caused it. */
export interface FailureExplanation {
  /** Failures without an entry predate `searchedFrom`. */
  readonly onsets: ReadonlyMap<CheckFinding, Onset>
  /** How far back the search went, in ms since the epoch. */
  readonly searchedFrom: number
  /** The changes around the onsets, the most probable cause first. */
  readonly causes: readonly CauseRow[]
  /** False if there were too many changes to read them all. */
  readonly isComplete: boolean
  readonly warnings: readonly QueryWarning[]
}

/**
 * Searches backward for the start of each failure. It reverts the relevant rows one timestamp at a time and
 * reruns the check's own tests, so it also finds transient changes and reads nothing twice.
 * @param snapshot the state in which the checks failed
 * @param range the history up to that snapshot
 * @param timeoutMs for finding all onsets, and again for reading the changes around them
 */
export async function explainFailures(
  checks: readonly FailedCheck[],
  snapshot: NetworkState,
  range: AvailableHistoryRange,
  timeoutMs = SEARCH_TIMEOUT_MS,
  knownOnsets: readonly FailureOnset[] = [],
): Promise<FailureExplanation> {
  const searches = checks.flatMap(({ check, failed }) =>
    check.tests
      .map((test) => ({ check, test, failed: failed.filter((failure) => failure.test === test.name) }))
      .filter((search) => search.failed.length > 0),
  )
  const end = performance.now() + timeoutMs
  const onsets = new Map<CheckFinding, Onset>()
  const leads = [...knownOnsets]
  let limit: SearchLimit = { searchedFrom: range.from, why: HISTORY_EXHAUSTED }
  for (const [i, { check, test, failed }] of searches.entries()) {
    // A failure that is weeks old must not use up the time of the others.
    const deadline = performance.now() + (end - performance.now()) / Math.min(2, searches.length - i)
    const testLimit = await searchOnsets(check, test, failed, { snapshot, range, deadline }, onsets)
    if (testLimit.searchedFrom > limit.searchedFrom) limit = testLimit
    const isHostLocal =
      test.needs.length > 0 &&
      !test.needs.some(({ name }) => isNetworkTable(getTableTitle(name)) || isNetworkTable(name))
    for (const failure of failed) {
      const onset = onsets.get(failure)
      const text = [...Object.values(failure.about), failure.reason].join(' ')
      const name = failure.about.interface ?? failure.about.peerName
      const port = name ? { port: formatPort(failure.hostname, name) } : {}
      if (onset)
        leads.push({
          ...onset,
          ...port,
          hosts: listInvolvedHosts(failure, snapshot),
          text,
          isHostLocal,
          suspects: failure.suspects,
        })
    }
  }
  const { searchedFrom, why } = limit
  const hasUnknownOnset = searches.some(({ failed }) => failed.some((failure) => !onsets.has(failure)))
  const first = leads.reduce((min, { at, changed }) => Math.min(min, at, changed), Infinity) - AFTERMATH_MS
  const endHosts = new Set(leads.flatMap(({ hosts }) => hosts))
  const oldest = hasUnknownOnset ? Math.min(searchedFrom, first) : first
  // Report only the history gaps within the searched range.
  const warnings = range.warnings.filter((warning) =>
    warning.code === 'changes-unknown'
      ? Date.parse(warning.facts.until) >= oldest
      : warning.code !== 'changes-lost' && first < range.from,
  )
  warnings.push(...buildLossWarnings(range.losses.filter(({ until }) => until >= oldest)))
  if (onsets.size > 0)
    warnings.push(
      ...buildRetentionWarnings({ ...range, from: first }, queryableTables, (host) => endHosts.has(host)),
    )
  if (hasUnknownOnset)
    warnings.push(queryWarnings.create('failed-before', { time: new Date(searchedFrom).toISOString(), why }))
  const { changes, isComplete } = await rankCauses(
    leads,
    range,
    toCabling(snapshot, endHosts),
    performance.now() + timeoutMs,
  )
  return { onsets, searchedFrom, causes: foldCauses(changes), isComplete, warnings }
}

function toCabling(snapshot: NetworkState, hosts: ReadonlySet<string>): Cabling {
  return {
    neighbors: [...hosts].flatMap((hostname) => snapshot.rows(lldpTable, hostname) ?? []),
    findFarEnd({ hostname, row }) {
      const peer = snapshot.peers.resolveHost(row)
      return peer && formatPort(peer, snapshot.resolvePeerPort(row, hostname)?.interface ?? row.peerInterface)
    },
  }
}

interface SearchContext {
  readonly snapshot: NetworkState
  readonly range: AvailableHistoryRange
  /** On the performance.now() clock. */
  readonly deadline: number
}

/** How far back an unsuccessful search went, and why it stopped. */
interface SearchLimit {
  readonly searchedFrom: number
  readonly why: string
}

/** An alert also asks since when an expected path has been unknown. */
const identify = (finding: CheckFinding) => `${finding.verdict} ${toFindingKey(finding)}`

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
  const findFailing = (earlier: NetworkState) => {
    const evaluateHost = test.createEvaluator(earlier)
    const findings = hostnames.flatMap((hostname) =>
      evaluateHost(hostname).findings.map((finding) => toCheckFinding(check, test, hostname, finding)),
    )
    return new Set(findings.map(identify))
  }
  // Only changes to the rows that the test reads can affect its result.
  const tables = new Set<string>()
  const hosts = new Set<string>()
  const searched = new Set(range.hosts)
  const onRead = (table: Table, hostname: string) => {
    tables.add(table.name)
    if (searched.has(hostname)) hosts.add(hostname)
  }
  findFailing(snapshot.with({ onRead }))
  // Some failures, such as a silent agent, are not row changes. They carry their own start time.
  for (const failure of tables.size === 0 || test.usesHistory ? failed : [])
    if (failure.since !== undefined)
      onsets.set(failure, { at: failure.since, changed: failure.since, triggers: [] })
  const from = readIntactStart(range, hosts, tables)
  let pending = failed.filter((f) => !onsets.has(f))
  let earlier = snapshot
  let searchedFrom = range.to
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
    const entries = [...Map.groupBy(complete, ({ at }) => at)].map(([at, group]) => ({
      at,
      changes: group.map(({ change }) => change),
    }))
    const isCostly = check.detailColumns !== undefined && hosts.size > MAX_HOSTS_FOR_SINGLE_STEPS
    const steps = (isCostly ? mergeOtherHosts(entries, hostnames) : entries.map((entry) => [entry])).reverse()
    for (let step = steps.pop(); step && pending.length > 0; step = steps.pop()) {
      // One evaluation can take seconds if the test reads the large tables of all hosts.
      if (performance.now() > deadline) {
        searchedFrom = step[0]!.at
        break
      }
      const reverted = earlier.revert(step.flatMap(({ changes }) => changes))
      const stillFailing = findFailing(reverted)
      const started = pending.filter((failure) => !stillFailing.has(identify(failure)))
      if (started.length > 0 && step.length > 1) {
        steps.push(step.slice(step.length >> 1), step.slice(0, step.length >> 1))
        continue
      }
      const { at, changes } = step[0]!
      const changed = changes.reduce((max, change) => Math.max(max, change.changed), 0)
      for (const failure of started) onsets.set(failure, { at, changed, triggers: changes })
      pending = pending.filter((failure) => !onsets.has(failure))
      earlier = reverted
    }
  }
  return {
    searchedFrom: pending.length > 0 ? searchedFrom : range.from,
    why: searchedFrom <= from ? HISTORY_EXHAUSTED : 'the history search timed out',
  }
}

/** The changes that the master applied at one time. */
interface LogStep {
  readonly at: number
  readonly changes: readonly ParsedChange[]
}

/** Merges each run of changes on other hosts into one step. The search bisects it if needed. */
function mergeOtherHosts(entries: readonly LogStep[], failingHosts: readonly string[]): LogStep[][] {
  const failing = new Set(failingHosts)
  const isOther = ({ changes }: LogStep) => changes.every(({ hostname }) => !failing.has(hostname))
  const steps: LogStep[][] = []
  for (const entry of entries) {
    const last = steps.at(-1)
    if (last && isOther(entry) && isOther(last[0]!)) last.push(entry)
    else steps.push([entry])
  }
  return steps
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

/** Returns the failing host, its LLDP peer on the failing port, and the hosts that the finding names. */
function listInvolvedHosts(finding: CheckFinding, snapshot: NetworkState): string[] {
  const { hostname, about } = finding
  const port = about.interface ?? about.peerName
  const neighbor = snapshot.rows(lldpTable, hostname)?.find(({ row }) => row.interface === port)
  const cabled = neighbor && snapshot.resolveHost(String(neighbor.row.peerHostname))
  return [hostname, ...(cabled ? [cabled] : []), ...listNamedNodes(finding, snapshot)]
}

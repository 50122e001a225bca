import { findNewestChanges } from '../../history/read/change-scan.ts'
import { queryWarnings, type Warning } from '../../model/messages/warnings.ts'
import { visibleTables } from '../../tables/index.ts'
import { lldpTable } from '../../tables/link/lldp.ts'
import { buildRetentionWarnings, type ParsedChange, parseTransition } from '../changes/range.ts'
import type { AvailableRange } from '../core/handler.ts'
import { type Found, identityOf } from './engine/evaluate.ts'
import type { Evidence } from './engine/snapshot.ts'
import type { Check, Test } from './engine/types.ts'

/** All failures of a check are looked into for so long, in milliseconds. */
const WITHIN_MS = 10_000
/** How many changes are looked at first; then four times as many, and so on: most failures are young. */
const FEW = 50
/** What is told of as the cause came so long before a failure at most, in milliseconds. */
const BEFORE_MS = 60_000
/** The other end may tell the servers later than the one that failed, and its clock may be a little off. */
const [LATE_MS, SLACK_MS] = [15_000, 1000]
/** Changes that are told of for one moment: a link that goes down may take thousands of routes along. */
const MOST = 500
const ALL_KEPT = 'this server keeps no more of the past'

/** When something began to fail; ms since the epoch. */
interface Beginning {
  /** When the master took the change that made it so. */
  readonly at: number
  /** When the agent saw that. */
  readonly changed: number
}

/** Since when each failure is one, and what changed before. */
export interface Explanation {
  /** Those that are not here failed already as far back as is known. */
  readonly begun: ReadonlyMap<Found, Beginning>
  /** Everything failed that is not in `begun` failed at this moment already; ms since the epoch. */
  readonly reach: number
  /** On both ends of what failed, in the minute before it did, the newest first. */
  readonly changes: readonly ParsedChange[]
  readonly notes: readonly Warning[]
}

/**
 * Looks back from now for the moment at which each failure began. The rows are changed back, one moment at
 * which the tables concerned changed after the other, and the check's own tests judge them each time: so what
 * came and went is found, too, and nothing is read twice.
 * @param evidence by which the check failed
 * @param known the past up to the moment of that
 */
export async function explain(
  check: Check,
  failed: readonly Found[],
  evidence: Evidence,
  known: AvailableRange,
): Promise<Explanation> {
  const end = performance.now() + WITHIN_MS
  const begun = new Map<Found, Beginning>()
  let back: Back = { reach: known.from, why: ALL_KEPT }
  for (const test of check.tests) {
    const own = failed.filter((found) => found.test === test.name)
    if (own.length === 0) continue
    const one = await lookBack(test, own, { evidence, known, end }, begun)
    if (one.reach > back.reach) back = one
  }
  const { reach, why } = back
  const isOpen = failed.some((found) => !begun.has(found))
  const first = Math.min(...[...begun.values()].map(({ at, changed }) => Math.min(at, changed))) - BEFORE_MS
  const ends = new Set([...begun.keys()].flatMap((found) => endsOf(found, evidence)))
  const oldest = isOpen ? Math.min(reach, first) : first
  return {
    begun,
    reach,
    changes: await changesBefore(begun, evidence, known),
    notes: [
      // Of all that the past lacks, what lies in the time that was looked at.
      ...known.warnings.filter((note) =>
        note.code === 'changes-unknown' ? Date.parse(note.facts.until) >= oldest : first < known.from,
      ),
      ...(begun.size > 0
        ? buildRetentionWarnings({ ...known, from: first }, visibleTables, (host) => ends.has(host))
        : []),
      ...(isOpen
        ? [queryWarnings.create('failed-before', { time: new Date(reach).toISOString(), why })]
        : []),
    ],
  }
}

interface Where {
  readonly evidence: Evidence
  readonly known: AvailableRange
  /** When to give up, as performance.now() has it. */
  readonly end: number
}

/** How far back was looked for what is not found, and why no further. */
interface Back {
  readonly reach: number
  readonly why: string
}

/** Finds when these began to fail by this test. */
async function lookBack(
  test: Test,
  failed: readonly Found[],
  { evidence, known, end }: Where,
  begun: Map<Found, Beginning>,
): Promise<Back> {
  if (test.query !== undefined) return { reach: known.to, why: 'a query is asked of one moment only' }
  const hostnames = [...new Set(failed.map(({ hostname }) => hostname))]
  const failing = (then: Evidence) => {
    const judgeNode = test.judge(then)
    const found = hostnames.flatMap((hostname) =>
      judgeNode(hostname).findings.map((finding) => ({ ...finding, hostname, test: test.name })),
    )
    return new Set(found.filter(({ verdict }) => verdict === 'failed').map(identityOf))
  }
  // A verdict hangs on what its test reads, and on nothing else.
  const [tables, hosts] = [new Set<string>(), new Set<string>()]
  failing(
    evidence.telling((table, hostname) => {
      tables.add(table.name)
      hosts.add(hostname)
    }),
  )
  // An agent that is silent is no row that changed: the check knows since when.
  for (const found of tables.size === 0 || test.isOfPast ? failed : [])
    if (found.since !== undefined) begun.set(found, { at: found.since, changed: found.since })
  const from = keptSince(known, hosts, tables)
  let [open, then, reach] = [failed.filter((found) => !begun.has(found)), evidence, known.to]
  for (let most = FEW; open.length > 0 && reach > from && performance.now() < end; most *= 4) {
    const asked = { hosts: [...hosts], tables: [...tables], from, to: reach }
    const { found, since } = await findNewestChanges(
      known.file,
      asked,
      { limit: most, timeoutMs: end - performance.now(), countAll: false },
      (transition) => {
        const change = parseTransition(transition)
        return change && { at: transition.at, change }
      },
    )
    reach = since
    const moments = Map.groupBy(
      found.filter(({ at }) => at > since),
      ({ at }) => at,
    )
    for (const [at, all] of moments) {
      then = then.before(all.map(({ change }) => change))
      const still = failing(then)
      const changed = Math.max(...all.map(({ change }) => change.changed))
      for (const one of open) if (!still.has(identityOf(one))) begun.set(one, { at, changed })
      open = open.filter((one) => !begun.has(one))
      if (open.length === 0) break
    }
  }
  return {
    reach: open.length > 0 ? reach : known.from,
    why: reach <= from ? ALL_KEPT : 'there is too much to look through',
  }
}

/** Since when all of these rows are kept. */
function keptSince(
  { file, from, to }: AvailableRange,
  hosts: ReadonlySet<string>,
  tables: ReadonlySet<string>,
) {
  let latest = from
  for (const host of hosts) {
    const ofTable = file.readIntactStart(host, to)
    for (const table of tables) latest = Math.max(latest, ofTable(table))
  }
  return latest
}

/** What changed on both ends of each failure in the minute before it, and then. */
async function changesBefore(
  begun: ReadonlyMap<Found, Beginning>,
  evidence: Evidence,
  { file, from, to }: AvailableRange,
): Promise<ParsedChange[]> {
  const all = new Map<string, ParsedChange>()
  const end = performance.now() + WITHIN_MS
  for (const [at, group] of Map.groupBy(begun, ([, beginning]) => beginning.at)) {
    const changed = Math.max(...group.map(([, beginning]) => beginning.changed))
    const asked = {
      hosts: [...new Set(group.flatMap(([found]) => endsOf(found, evidence)))],
      tables: visibleTables.map(({ name }) => name),
      from: Math.max(from, Math.min(at, changed) - BEFORE_MS),
      to: Math.min(to, at + LATE_MS),
    }
    const limits = { most: MOST, withinMs: end - performance.now(), counts: false }
    const { found } = await findNewestChanges(file, asked, limits, (transition) => {
      const ms = changed - transition.changed
      const change = ms > -SLACK_MS && ms <= BEFORE_MS ? parseTransition(transition) : undefined
      return (
        change && { change, name: [transition.hostname, transition.table, transition.key, transition.at] }
      )
    })
    for (const { change, name } of found) all.set(name.join('\t'), change)
  }
  return [...all.values()].sort((a, b) => b.changed - a.changed)
}

/** Where it failed, and who is at the other end of that, by its own word or by that of LLDP. */
function endsOf({ hostname, about }: Found, evidence: Evidence): string[] {
  const port = about.interface ?? about.peerName
  const neighbour = evidence.rows(lldpTable, hostname)?.find(({ row }) => row.interface === port)
  const names = [about.peerHostname, neighbour?.row.peerHostname]
  const peer = names.flatMap((name) => (typeof name === 'string' ? (evidence.hostCalled(name) ?? []) : []))
  return [hostname, ...peer.slice(0, 1)]
}

import { forEachDifference } from '../../history/read/change-scan.ts'
import { type ParsedChange, parseTransition } from '../../history/read/parsed-change.ts'
import { type ChangeRemoval, MAX_DECLARED_ROWS } from '../../protocol/change-gate/requests.ts'
import { formatRowKey } from '../../tables/core/table.ts'
import { getTableTitle, queryableTables } from '../../tables/index.ts'
import { listChangedFields } from '../changes/causes/row-timeline.ts'
import { formatRowName, summarizeChange } from '../changes/change-summary.ts'
import { compareConfigLines, isMeasurement } from '../changes/diff.ts'
import { type GateContext, scanHosts } from './context.ts'
import { findDerivedRows } from './derived-rows.ts'
import type { FindingSubject } from './report-builder.ts'
import { type ChangeScope, NAMED_NODE_NOTE } from './scope.ts'
import { isWorkload } from './workloads.ts'

/** The rows of the other tables change by themselves, and checks cover them. */
export const COMPARED_TABLES = queryableTables.filter(
  ({ name }) => !['ntp', 'sensors', 'probe'].includes(name),
)
export const COMPARED_TABLE_NAMES = COMPARED_TABLES.map(({ name }) => name)

/** By table name: fields that only record a past restart, or the last attempt of a session that is down. */
const TRACE_FIELDS: Readonly<Record<string, readonly (string | undefined)[]>> = {
  services: ['pid', 'since'],
  bgp: ['reason'],
  bfd: ['diagnostic', 'peerDiagnostic'],
}
/** Further differences need declarations of their own. */
const MAX_HELD_CHANGES = 100_000
/** To name a node is to announce an edit or an upgrade of it. */
const ANNOUNCED_KINDS = ['config', 'inventory']

/** ARP, NDP and MAC entries age, move with workloads, and are learned now locally and now through EVPN. */
const isLearnedEntry = ({ table, before, after }: ParsedChange) =>
  ['neighbor', 'mac'].includes(table.name) && before?.row.origin !== true && after?.row.origin !== true

/** Returns true for a change that leaves the network as it was. */
export function isRoutine(change: ParsedChange, { isWorkloadRoute }: GateContext): boolean {
  if (isLearnedEntry(change) || isWorkloadRoute(change) || isMeasurement(change)) return true
  const { table, before, after } = change
  if (!before || !after) return false
  // An agent of another release reports other fields.
  const fields = listChangedFields(change).filter((field = '') => field in before.row && field in after.row)
  return fields.every((field) => TRACE_FIELDS[table.name]?.includes(field))
}

export const toRowSubject = (change: ParsedChange): FindingSubject => ({
  kind: getTableTitle(change.table.name),
  hostname: change.hostname,
  what: formatRowName(change),
  detail: summarizeChange(change),
})

/**
 * Adds the configuration edits, and the other rows that differ between the start and the end. Returns the
 * declared removals among them, if any.
 */
export async function addDifferences(
  context: GateContext,
  acceptable: readonly string[],
): Promise<ChangeRemoval | undefined> {
  const { range, report, scope } = context
  const changes: ParsedChange[] = []
  await scanHosts(range, (hostname) => {
    const edits: ParsedChange[] = []
    forEachDifference(range.file, hostname, COMPARED_TABLE_NAMES, range, (transition) => {
      const change = parseTransition(transition)
      if (!change)
        report.add('coverage', 'unknown', {
          kind: '',
          hostname,
          what: transition.table,
          detail: 'a row is invalid',
        })
      else if (isRoutine(change, context)) return
      else if (change.table.name === 'config') edits.push(change)
      else if (changes.length < MAX_HELD_CHANGES) changes.push(change)
      else addDifference(context, toRowSubject(change))
    })
    for (const edit of edits.sort(compareConfigLines)) addDifference(context, toRowSubject(edit))
  })
  const origins = findDerivedRows(changes, (one) => isWorkload(one) || !!scope.findExcuse(toRowSubject(one)))
  for (const change of changes) {
    const origin = origins.get(change)
    const follows = origin && `follows from ${origin.table.name} ${formatRowName(origin)}`
    addDifference(context, toRowSubject(change), isWorkload(origin ?? change) ? 'workload' : follows)
  }
  return findRemoval(changes, scope, acceptable)
}

function findRemoval(
  changes: readonly ParsedChange[],
  scope: ChangeScope,
  acceptable: readonly string[],
): ChangeRemoval | undefined {
  const removed = changes.filter(({ after }) => !after)
  const listPatterns = (change: ParsedChange) =>
    scope.listRemovalPatterns(toRowSubject(change)).filter((text) => acceptable.includes(text))
  const patterns = new Map(removed.map((change) => [change, listPatterns(change)]))
  const isDeclared = (change: ParsedChange) => patterns.get(change)!.length > 0
  if (!removed.some(isDeclared)) return undefined
  const derived = findDerivedRows(removed, isDeclared)
  const rows = removed
    .filter((change) => change.table.toEvent && (isDeclared(change) || derived.has(change)))
    .slice(0, MAX_DECLARED_ROWS)
    .map(({ hostname, table, before }) => ({
      hostname,
      table: table.name,
      key: formatRowKey(table, before!.row),
    }))
  return { expect: [...new Set([...patterns.values()].flat())], rows }
}

function addDifference(
  { scope, concurrent, report }: GateContext,
  subject: FindingSubject,
  derivation?: string,
): void {
  const { kind, hostname } = subject
  const section = kind === 'config' ? 'config' : 'differences'
  const findExcuse = (owner: ChangeScope) =>
    owner.findExcuse(subject) ??
    (ANNOUNCED_KINDS.includes(kind) && owner.isNamed(hostname) ? NAMED_NODE_NOTE : undefined)
  const other = scope.isNamed(hostname)
    ? undefined
    : concurrent.find((owner) => owner.isNamed(hostname) && findExcuse(owner))
  const excuse = findExcuse(scope) ?? derivation ?? (other && `part of change ${other.change.name}`)
  const mayEditAnyNode = kind === 'config' && scope.change.nodes === undefined
  report.addUnlessExpected(section, mayEditAnyNode ? 'noted' : 'failed', subject, excuse)
}

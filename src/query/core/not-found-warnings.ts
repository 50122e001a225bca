import { queryWarnings, type Warning } from '../../model/messages/warnings.ts'
import { createNameFilter, findArgumentField, stringArgument } from '../../tables/core/filters.ts'
import type { QueryArguments, StoredRow, Table, TableQuerySpec } from '../../tables/core/table.ts'
import { LINK_STATES } from '../../tables/link/link.ts'
import { naturalCompare } from '../../text/format/natural-sort.ts'

/** Names in a note before the rest is only counted. */
const MAX_SUGGESTIONS = 8

/**
 * What was named and is nowhere, where nothing was found: an empty table would say that there is none *now*.
 * Each argument is judged by itself. An interface or a VRF without rows in this table is still one if the
 * table of links has it.
 * @param rows all of this table, of the hosts that were asked for
 * @param readLinks those of the table of links, of the same hosts
 */
export async function buildNotFoundWarnings(
  { table, spec }: { readonly table: Table; readonly spec: TableQuerySpec },
  args: QueryArguments,
  rows: readonly StoredRow[],
  readLinks: () => Promise<readonly StoredRow[]>,
): Promise<Warning[]> {
  const result: Warning[] = []
  for (const argument of Object.keys(args)) {
    const [value, target] = [stringArgument(args, argument), findArgumentField(table, argument)]
    if (value === undefined || !target) continue
    const { label, field } = target
    if (argument === 'state') {
      if (!LINK_STATES.includes(value.toLowerCase()))
        result.push(queryWarnings.create('unknown-state', { state: value, states: LINK_STATES }))
      continue
    }
    const candidateRows = field === 'interface' || field === 'vrf' ? [...rows, ...(await readLinks())] : rows
    // Of hosts that have told nothing yet, nothing is known to be missing.
    if (candidateRows.length === 0) continue
    const matchesArgument = spec.filter?.({ [argument]: value }) ?? (() => true)
    const matchesName = createNameFilter(args, argument)
    if (rows.some(matchesArgument) || candidateRows.some(({ row }) => matchesName(row[field]))) continue
    const knownValues = candidateRows.flatMap(({ row }) => (row[field] == null ? [] : [String(row[field])]))
    result.push(buildUnknownValueWarning(label, value, new Set(knownValues)))
  }
  return result
}

/** That a value is nowhere, and what there is instead: nothing where that would be a long list. */
export function buildUnknownValueWarning(
  label: string,
  value: string,
  knownValues: ReadonlySet<string>,
): Warning {
  const sorted = knownValues.size > 10 * MAX_SUGGESTIONS ? [] : [...knownValues].sort(naturalCompare)
  const omittedCount = Math.max(0, sorted.length - MAX_SUGGESTIONS)
  return queryWarnings.create('unknown-value', {
    what: label,
    value,
    instead: sorted.slice(0, MAX_SUGGESTIONS),
    more: omittedCount,
  })
}

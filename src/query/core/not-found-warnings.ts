import { type QueryWarning, queryWarnings } from '../../model/messages/query-warnings.ts'
import { createNameFilter, findArgumentField, getStringArgument } from '../../tables/core/filters.ts'
import type { QueryArguments, StoredRow, Table, TableQuerySpec } from '../../tables/core/table.ts'
import { LINK_STATES } from '../../tables/link/link.ts'
import { naturalCompare } from '../../text/format/natural-sort.ts'

/** Further known values are only counted. */
const MAX_SUGGESTIONS = 8

/**
 * Explains an empty result by naming the argument values that exist nowhere, so that a typo is not mistaken
 * for an empty table. Each argument is checked separately. An interface or VRF also exists if the link table
 * has it.
 * @param rows all rows of the table on the selected hosts
 * @param readLinks reads the link rows of the same hosts
 */
export async function buildNotFoundWarnings(
  { table, spec }: { readonly table: Table; readonly spec: TableQuerySpec },
  args: QueryArguments,
  rows: readonly StoredRow[],
  readLinks: () => Promise<readonly StoredRow[]>,
): Promise<QueryWarning[]> {
  const result: QueryWarning[] = []
  for (const argument of Object.keys(args)) {
    const [value, target] = [getStringArgument(args, argument), findArgumentField(table, argument)]
    if (value === undefined || !target) continue
    const { label, field } = target
    if (argument === 'state') {
      if (!LINK_STATES.includes(value.toLowerCase()))
        result.push(queryWarnings.create('unknown-state', { state: value, states: LINK_STATES }))
      continue
    }
    const candidateRows = field === 'interface' || field === 'vrf' ? [...rows, ...(await readLinks())] : rows
    // Nothing can be called missing on hosts that have not reported any rows yet.
    if (candidateRows.length === 0) continue
    const matchesArgument = spec.filter?.({ [argument]: value }) ?? (() => true)
    const matchesName = createNameFilter(args, argument)
    if (rows.some(matchesArgument) || candidateRows.some(({ row }) => matchesName(row[field]))) continue
    const knownValues = candidateRows.flatMap(({ row }) => (row[field] == null ? [] : [String(row[field])]))
    result.push(buildUnknownValueWarning(label, value, new Set(knownValues)))
  }
  return result
}

/** Warns that a value does not exist, and suggests the known values unless there are too many. */
export function buildUnknownValueWarning(
  label: string,
  value: string,
  known: ReadonlySet<string>,
): QueryWarning {
  const sorted = known.size > 10 * MAX_SUGGESTIONS ? [] : [...known].sort(naturalCompare)
  const instead = sorted.slice(0, MAX_SUGGESTIONS)
  return queryWarnings.create('unknown-value', {
    what: label,
    value,
    instead,
    more: sorted.length - instead.length,
  })
}

import { queryWarnings, type Warning } from '../../model/messages/warnings.ts'
import { createNameFilter, findArgumentField, stringArgument } from '../../tables/core/filters.ts'
import type { QueryArguments, StoredRow, Table, TableQuerySpec } from '../../tables/core/table.ts'
import { LINK_STATES } from '../../tables/link/link.ts'
import { naturalCompare } from '../../text/format/natural-sort.ts'

/** Names in a note before the rest is only counted. */
const NAMED = 8

/**
 * What was named and is nowhere, where nothing was found: an empty table would say that there is none *now*.
 * Each argument is judged by itself. An interface or a VRF without rows in this table is still one if the
 * table of links has it.
 * @param rows all of this table, of the hosts that were asked for
 * @param links those of the table of links, of the same hosts
 */
export async function buildNotFoundWarnings(
  { table, show }: { readonly table: Table; readonly show: TableQuerySpec },
  args: QueryArguments,
  rows: readonly StoredRow[],
  links: () => Promise<readonly StoredRow[]>,
): Promise<Warning[]> {
  const found: Warning[] = []
  for (const argument of Object.keys(args)) {
    const [value, named] = [stringArgument(args, argument), findArgumentField(table, argument)]
    if (value === undefined || !named) continue
    const { label, field } = named
    if (argument === 'state') {
      if (!LINK_STATES.includes(value.toLowerCase()))
        found.push(queryWarnings.create('unknown-state', { state: value, states: LINK_STATES }))
      continue
    }
    const everywhere = field === 'interface' || field === 'vrf' ? [...rows, ...(await links())] : rows
    // Of hosts that have told nothing yet, nothing is known to be missing.
    if (everywhere.length === 0) continue
    const alone = show.filter?.({ [argument]: value }) ?? (() => true)
    const fits = createNameFilter(args, argument)
    if (rows.some(alone) || everywhere.some(({ row }) => fits(row[field]))) continue
    const known = everywhere.flatMap(({ row }) => (row[field] == null ? [] : [String(row[field])]))
    found.push(buildUnknownValueWarning(label, value, new Set(known)))
  }
  return found
}

/** That a value is nowhere, and what there is instead: nothing where that would be a long list. */
export function buildUnknownValueWarning(what: string, value: string, known: ReadonlySet<string>): Warning {
  const sorted = known.size > 10 * NAMED ? [] : [...known].sort(naturalCompare)
  const more = Math.max(0, sorted.length - NAMED)
  return queryWarnings.create('unknown-value', { what, value, instead: sorted.slice(0, NAMED), more })
}

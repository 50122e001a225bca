import { naturalCompare } from '../../base/text/format/natural-sort.ts'
import { type QueryWarning, queryWarnings } from '../../protocol/messages/query-warnings.ts'
import type { ScanOptions, StoreReader } from '../../protocol/read-model.ts'
import { createNameFilter, findArgumentField, getStringArgument } from '../../tables/core/filters.ts'
import type { QueryArguments, Table, TableQuerySpec } from '../../tables/core/table.ts'
import { LINK_STATES, linkTable } from '../../tables/link/link.ts'

/** Further known values are only counted. */
const MAX_SUGGESTIONS = 8
/** With more known values than this, none is suggested. */
const MAX_KNOWN_VALUES = 10 * MAX_SUGGESTIONS

/**
 * Explains an empty result by naming the argument values that exist nowhere, so that a typo is not mistaken
 * for an empty table. Each argument is checked separately. An interface or VRF also exists if the link table
 * has it.
 * @param hostnames the selected hosts
 */
export async function buildNotFoundWarnings(
  { table, spec }: { readonly table: Table; readonly spec: TableQuerySpec },
  args: QueryArguments,
  store: StoreReader,
  hostnames: readonly string[],
): Promise<QueryWarning[]> {
  const result: QueryWarning[] = []
  for (const argument of Object.keys(args)) {
    const value = getStringArgument(args, argument)
    const target = findArgumentField(table, argument)
    if (value === undefined || !target) continue
    const { label, field } = target
    if (argument === 'state') {
      if (!LINK_STATES.includes(value.toLowerCase()))
        result.push(queryWarnings.create('unknown-state', { state: value, states: LINK_STATES }))
      continue
    }
    const matchesArgument = spec.filter?.({ [argument]: value }) ?? (() => true)
    const matchesName = createNameFilter(args, argument)
    const known = new Set<string>()
    let hasRows = false
    /** Returns true at the first match. Until then it collects the values, unless `isDone` ends it. */
    const search = async ({ name }: Table, options: ScanOptions = {}, isDone = () => false) => {
      for await (const { rows } of store.scan([name], hostnames, options)) {
        hasRows = true
        for (const stored of rows) {
          const candidate = stored.row[field]
          if (matchesName(candidate) || (name === table.name && matchesArgument(stored))) return true
          if (candidate != null && known.size <= MAX_KNOWN_VALUES) known.add(String(candidate))
        }
        if (isDone()) break
      }
      return false
    }
    const isInLinks = (field === 'interface' || field === 'vrf') && table !== linkTable
    const lookup = spec.lookup?.({ [argument]: value })
    if ((isInLinks && (await search(linkTable))) || (await search(table, { lookup }))) continue
    // A lookup skips the other values.
    if (lookup) await search(table, {}, () => known.size > MAX_KNOWN_VALUES)
    // Nothing can be called missing on hosts that have not reported any rows yet.
    if (hasRows) result.push(buildUnknownValueWarning(label, value, known))
  }
  return result
}

/** Warns that a value does not exist, and suggests the known values unless there are too many. */
export function buildUnknownValueWarning(
  label: string,
  value: string,
  known: ReadonlySet<string>,
): QueryWarning {
  const sorted = known.size > MAX_KNOWN_VALUES ? [] : [...known].sort(naturalCompare)
  const instead = sorted.slice(0, MAX_SUGGESTIONS)
  return queryWarnings.create('unknown-value', {
    what: label,
    value,
    instead,
    more: sorted.length - instead.length,
  })
}

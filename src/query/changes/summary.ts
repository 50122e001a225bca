import { formatCell } from '../../tables/core/columns.ts'
import type { Row, Table } from '../../tables/core/table.ts'
import { getTableTitle } from '../../tables/index.ts'
import { formatAge } from '../../text/format/duration.ts'
import { truncatePrintable } from '../../text/format/table.ts'
import { stringSchema } from '../core/json-schema.ts'
import { formatFieldChanges } from './field-diff.ts'
import type { ParsedChange } from './range.ts'
import { changeJsonFields, toChangeJson, toDbState } from './table-changes.ts'

/** Of a row that is new or gone, so much of what it says. */
const SHORT = 50
const [NEW, GONE] = ['added', 'removed']

/** A change in a line that is understood by itself, whichever table it is of. */
function summary({ table, before, after }: Pick<ParsedChange, 'table' | 'before' | 'after'>): string {
  if (before && after) return formatFieldChanges(before.row, after.row, table.fields).join(', ')
  const about = after ? NEW : GONE
  const said = sayingOf(table, (after ?? before)!.row)
  return said === '' ? about : `${about}: ${said}`
}

/** What a row says besides what it is of. */
function sayingOf(table: Table, row: Row): string {
  const texts = table.fields
    .filter((field) => !table.keys.includes(field) && typeof row[field] !== 'boolean')
    .map((field) => formatCell(row[field]))
    .filter((one) => one !== '' && one !== 'default')
  return truncatePrintable(texts.join(', '), SHORT)
}

/** Changes that say the same, on the screen. */
interface Together {
  readonly first: ParsedChange
  readonly what: string
  readonly summary: string
}

/**
 * A line a change; but where many rows of a table of a host became the same, as when a link takes all routes
 * along, one for all of them.
 * @param of what else has to be the same
 */
export function groupSimilarChanges(
  found: readonly ParsedChange[],
  of: (change: ParsedChange) => string,
): Together[] {
  const groups: { readonly alike: string; readonly first: ParsedChange; more: number }[] = []
  for (const change of found) {
    const { before, after, hostname, table } = change
    const became = before && after ? summary(change) : toDbState(change)
    const alike = [hostname, table.name, became, of(change)].join('\t')
    const last = groups.at(-1)
    if (last?.alike === alike) last.more++
    else groups.push({ alike, first: change, more: 0 })
  }
  return groups.map(({ first, more }) => {
    const what = whatOf(first)
    const { before, after } = first
    if (more === 0) return { first, what, summary: summary(first) }
    return {
      first,
      what: `${what} and ${more} more`,
      summary: before && after ? summary(first) : before ? GONE : NEW,
    }
  })
}

export const CHANGE_SUMMARY_HEADERS = ['When', 'Hostname', 'Table', 'What', 'Change']

/** Changes of whatever table and host, as the screens have them. */
export function formatChangeRows(found: readonly ParsedChange[], now: number): string[][] {
  const when = ({ changed }: ParsedChange) => formatAge(now - changed)
  return groupSimilarChanges(found, when).map(({ first, what, summary: change }) => [
    when(first),
    first.hostname,
    getTableTitle(first.table.name),
    what,
    change,
  ])
}

/** What a row is of, as an operator calls it. */
function whatOf({ table, before, after }: ParsedChange): string {
  const { row } = (after ?? before)!
  if (table.displayName) return table.displayName(row)
  const parts = table.keys.map((field) => formatCell(row[field]))
  return parts.filter((part) => part !== '' && part !== 'default').join(' ')
}

/** As JSON has it. */
export function toChangeSummaryJson(change: ParsedChange): Record<string, unknown> {
  const { before, after, lastChanged } = toChangeJson(change)
  const { hostname, table } = change
  return {
    hostname,
    table: getTableTitle(table.name),
    what: whatOf(change),
    dbState: toDbState(change),
    change: summary(change),
    before,
    after,
    lastChanged,
  }
}

export const changeSummaryFields = {
  hostname: stringSchema,
  table: stringSchema,
  what: stringSchema,
  change: stringSchema,
  ...changeJsonFields,
}

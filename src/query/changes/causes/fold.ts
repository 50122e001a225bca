import { naturalCompare } from '../../../base/text/format/natural-sort.ts'
import { formatRowName, summarizeChange } from '../change-summary.ts'
import { toDbStateLabel } from '../table-changes.ts'
import type { Layer } from './layers.ts'
import type { RankedChange } from './rank.ts'

/** The number of names, or of configuration lines, that one row spells out. */
const MAX_LISTED = 3
/** Changes in these layers share a row whatever their values are. */
const BULK_LAYERS: readonly Layer[] = ['route', 'neighbor', 'probe']

/** Similar changes, shown as one row. */
export interface CauseRow {
  /** Best lead first. */
  readonly members: readonly RankedChange[]
  readonly hosts: string
  readonly subject: string
  readonly summary: string
}

/** Merges similar changes on each host, and then across hosts. A row takes the rank of its best member. */
export function foldCauses(ranked: readonly RankedChange[]): CauseRow[] {
  const perHost = Map.groupBy(ranked, (entry) => `${entry.change.hostname}\t${toKind(entry)}`)
  const rows = Map.groupBy([...perHost.values()].map(toRow), ({ members: [first], subject, summary }) =>
    BULK_LAYERS.includes(first!.layer) ? toKind(first!) : [toKind(first!), subject, summary].join('\t'),
  )
  return [...rows.values()].map((group) => toRow(group.flatMap(({ members }) => members)))
}

function toKind({ change, layer, status }: RankedChange): string {
  // The lines of one section make up one edit.
  const outcome =
    change.table.name === 'config'
      ? formatRowName(change)
      : BULK_LAYERS.includes(layer)
        ? toDbStateLabel(change)
        : summarizeChange(change)
  return [change.table.name, layer, status, outcome].join('\t')
}

function toRow(members: readonly RankedChange[]): CauseRow {
  const changes = members.map(({ change }) => change)
  const first = changes[0]!
  const hosts = changes.map(({ hostname }) => hostname)
  const subjects = changes.map(formatRowName)
  const summaries = changes
    .toSorted((a, b) => Number(a.after !== undefined) - Number(b.after !== undefined))
    .map((change) => summarizeChange(change))
  const isUniform = new Set(summaries).size === 1
  const summary =
    first.table.name === 'config' || isUniform
      ? formatList(summaries, '; ')
      : first.before && first.after
        ? `${summarizeChange(first)}, and similar`
        : first.after
          ? 'added'
          : 'removed'
  const isBulk = BULK_LAYERS.includes(members[0]!.layer)
  return {
    members,
    hosts: formatList(isBulk ? hosts : hosts.sort(naturalCompare), ', ', 2),
    subject: formatList(subjects, ', ', isBulk ? 1 : MAX_LISTED),
    summary,
  }
}

function formatList(items: readonly string[], separator: string, maxListed = MAX_LISTED): string {
  const unique = [...new Set(items)]
  const rest = unique.length - maxListed
  return `${unique.slice(0, maxListed).join(separator)}${rest > 0 ? ` and ${rest} more` : ''}`
}

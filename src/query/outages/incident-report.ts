import { ApiError } from '../../contracts/messages/errors.ts'
import type { Outage } from '../../contracts/outages/outage.ts'
import type { GapJson, OutageJson } from '../../contracts/outages/outage-json.ts'
import { listOutageFacts, listPathCells } from '../../contracts/outages/outage-text.ts'
import { getTableTitle } from '../../tables/index.ts'
import { formatMarkdownCode, formatMarkdownHeading, formatMarkdownList } from '../../text/format/markdown.ts'
import { toPrintable } from '../../text/format/table.ts'
import { formatIsoSeconds } from '../../text/parse/time.ts'
import type { QueryDataSources } from '../core/handler.ts'
import { rankOutageCauses } from './cause-query.ts'
import { formatTables, formatTime, toGapTable } from './outage-tables.ts'

const MAX_CHANGES = 10
const LABEL_CHARS = 15
/** The suggested commands also cover this much before and after the outage. */
const MARGIN_SECONDS = 30

interface IncidentChange {
  readonly lastChanged: number
  readonly hostname: string
  readonly table: string
  readonly what: string
  readonly change: string
}

/** Returns none if the history does not reach back that far. The result then has a gap that says so. */
export async function listIncidentChanges(
  outage: Outage,
  sources: QueryDataSources,
  now: number,
): Promise<IncidentChange[]> {
  const causes = await rankOutageCauses(outage, sources, now).catch((error: unknown) => {
    if (error instanceof ApiError) return []
    throw error
  })
  return causes.slice(0, MAX_CHANGES).map(({ members: [first], hosts, subject, summary }) => ({
    lastChanged: first!.change.changed / 1000,
    hostname: hosts,
    table: getTableTitle(first!.change.table.name),
    what: subject,
    change: summary,
  }))
}

/** Returns the blocks that describe one outage. */
export function formatIncident(
  outage: OutageJson,
  changes: readonly IncidentChange[],
  gaps: readonly GapJson[],
  isMarkdown: boolean,
): string[] {
  const title = `Outage ${outage.id}: ${outage.summary}`
  const facts = listOutageFacts(outage, formatTime)
  const tables = formatTables(
    [
      { title: 'Lost paths', headers: ['From', 'To'], rows: listPathCells(outage) },
      {
        title: 'Changes around the start, causes first',
        headers: ['Time', 'Hostname', 'Table', 'What', 'Change'],
        rows: changes.map((one) => [
          formatTime(one.lastChanged),
          one.hostname,
          one.table,
          one.what,
          one.change,
        ]),
      },
      toGapTable(gaps),
    ],
    isMarkdown,
  )
  const commands = listCommands(outage)
  if (isMarkdown)
    return [
      formatMarkdownHeading(1, title),
      formatMarkdownList(facts.map(([label, text]) => `${label}: ${text}`)),
      ...tables,
      formatMarkdownHeading(2, 'Commands for more detail'),
      formatMarkdownCode(commands.join('\n')),
    ]
  const toLines = (lines: readonly string[]) => lines.map((line) => `${toPrintable(line)}\n`).join('')
  return [
    toLines([title, ...facts.map(([label, text]) => `${`${label}:`.padEnd(LABEL_CHARS)} ${text}`)]),
    ...tables,
    toLines([
      'Next steps:',
      ...[...commands, `netq show outages ${outage.id} markdown`].map((line) => `  ${line}`),
    ]),
  ]
}

function listCommands({ start, end, examplePath: path, alertId }: OutageJson): string[] {
  const until = end === null ? 'now' : formatIsoSeconds(1000 * (end + MARGIN_SECONDS))
  const range = `between ${formatIsoSeconds(1000 * (start - MARGIN_SECONDS))} and ${until}`
  // A device chooses the name of a VRF, which may be unsafe in a shell.
  const isSafe = path && Object.values(path).every((word) => /^[\w:][\w.:-]*$/.test(word))
  return [
    ...(isSafe
      ? [
          `netq trace ${path.to} from ${path.from}${path.vrf === 'default' ? '' : ` vrf ${path.vrf}`} ${range}`,
        ]
      : []),
    `netq show changes ${range}`,
    ...(alertId === null ? [] : [`netq show alerts ${alertId} ${range}`]),
  ]
}

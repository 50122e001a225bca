import {
  formatMarkdownCode,
  formatMarkdownHeading,
  formatMarkdownList,
} from '../../base/text/format/markdown.ts'
import { toPrintable } from '../../base/text/format/table.ts'
import { containsSubnet, parsePrefix } from '../../base/text/net/ip.ts'
import { formatIsoSeconds } from '../../base/text/parse/time.ts'
import type { HistoryRange } from '../../history/read/change-scan.ts'
import { ApiError } from '../../protocol/messages/errors.ts'
import { type QueryWarning, queryWarnings } from '../../protocol/messages/query-warnings.ts'
import type { Outage } from '../../protocol/outages/outage.ts'
import type { GapJson, OutageJson } from '../../protocol/outages/outage-json.ts'
import { listOutageFacts, listPathCells } from '../../protocol/outages/outage-text.ts'
import { builtinQueries } from '../../protocol/query/specs.ts'
import { buildReplicaWarnings } from '../../store/read/replica-staleness.ts'
import { getStringArgument } from '../../tables/core/filters.ts'
import { getTableTitle } from '../../tables/index.ts'
import { addressTable } from '../../tables/l3/address.ts'
import { type Block, joinSections } from '../core/blocks.ts'
import {
  buildResultJson,
  buildUnknownHostWarnings,
  createHostFilter,
  defineQuery,
  type QueryDataSources,
  type QueryParams,
} from '../core/handler.ts'
import { parseTimeRange } from '../core/time-range.ts'
import { rankOutageCauses } from './cause-query.ts'
import { OUTAGES_SCHEMA, toGapJson, toOutageJson } from './json.ts'
import { formatTime, renderTables, toGapTable, toOutageTable } from './outage-tables.ts'
import { involvesNode, type OutageReport, readOutages, selectGaps } from './read-outages.ts'

const DEFAULT_RANGE_MS = 86_400_000
/** For the outages, and again for the gaps. */
const MAX_RECORDS = 2000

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

/** Handles `show outages`: those of a time range, or one as an incident report. */
export const outagesHandler = defineQuery(
  builtinQueries.outages,
  OUTAGES_SCHEMA,
  async (params, sources, at) => {
    const { args } = params
    const id = getStringArgument(args, 'outage-id')
    const { range, ...found } =
      id === undefined ? await loadRange(params, sources, at) : await loadOne(id, sources, at)
    const health = await sources.store.health()
    const isTruncated = args.count !== true && Math.max(found.outages.length, found.gaps.length) > MAX_RECORDS
    // The time before the installation is unknown, but nothing is missing from the record.
    const { recordedSince } = found
    const recordedFrom = Math.max(range.from, recordedSince ?? 0)
    const lapses = found.gaps
      .filter(({ end = Infinity }) => recordedSince === undefined || end > recordedSince)
      .map((gap) => ({ ...gap, start: Math.max(gap.start, recordedFrom) }))
    const warnings = [
      ...buildReplicaWarnings(health, at),
      ...found.warnings,
      ...(lapses.length > 0 ? [queryWarnings.create('outages-unknown', { count: lapses.length })] : []),
      ...(isTruncated ? [queryWarnings.create('outages-cut', { count: MAX_RECORDS })] : []),
    ]
    const outages = found.outages.slice(0, MAX_RECORDS).map((outage) => toOutageJson(outage, at))
    const unknown = found.gaps.slice(0, MAX_RECORDS).map(toGapJson)
    const single = id === undefined ? undefined : found.outages[0]
    const changes = single && (await listIncidentChanges(single, sources, at))
    const count = found.outages.length
    const isMarkdown = args.markdown === true
    if (args.json === true) {
      const content = {
        ...(args.count === true ? { count } : { outages, unknown, ...(changes && { changes }) }),
        from: range.from / 1000,
        until: range.to / 1000,
        recordedSince: recordedSince === undefined ? null : recordedSince / 1000,
        recordedUntil: found.recordedUntil === undefined ? null : found.recordedUntil / 1000,
      }
      return { json: buildResultJson(content, { isTruncated }, warnings, { health, at }), warnings }
    }
    const beginning =
      recordedSince === undefined
        ? []
        : [
            `The record begins at ${formatIsoSeconds(recordedSince)}, with this installation. Earlier times are unknown.\n`,
          ]
    if (args.count === true) return { text: `Count of matching outages records: ${count}\n`, warnings }
    const listed = lapses.slice(0, MAX_RECORDS).map(toGapJson)
    const recorded = { from: recordedFrom, to: Math.min(range.to, found.recordedUntil ?? 0) }
    const blocks = changes
      ? renderIncident(outages[0]!, changes, listed, isMarkdown)
      : [
          ...renderList(outages, listed, warnings.length === 0 ? recorded : undefined, isMarkdown),
          ...beginning,
        ]
    if (isMarkdown && warnings.length > 0)
      blocks.push(
        formatMarkdownHeading(2, 'Warnings'),
        formatMarkdownList(warnings.map((one) => queryWarnings.format(one))),
      )
    return { blocks: joinSections(blocks), warnings }
  },
)

interface LoadedOutages extends OutageReport {
  readonly range: HistoryRange
  readonly warnings: readonly QueryWarning[]
}

/** A silent node may be on the paths of any other, so a hostname does not filter the gaps. */
async function loadRange(params: QueryParams, sources: QueryDataSources, at: number): Promise<LoadedOutages> {
  const { from, to } = parseTimeRange(params, at) ?? { from: at - DEFAULT_RANGE_MS, to: at }
  const range = { from, to: Math.min(to, at) }
  const matches = createHostFilter(params)
  const [report, agents, health] = await Promise.all([
    readOutages(sources, range, at),
    sources.store.agents(matches),
    sources.store.health(),
  ])
  // A host without an agent is known by its address, and a node that has since been removed only by name.
  const host = await createAddressMatcher(agents.length === 0 ? params.hostname : undefined, sources)
  const address = await createAddressMatcher(getStringArgument(params.args, 'ip'), sources)
  const isOfHost = (outage: Outage) => {
    if (host) return involvesNode(outage, host)
    return agents.length > 0
      ? involvesNode(outage, matches)
      : [outage.hostname, ...outage.affected.names].some(matches)
  }
  const outages = report.outages.filter((one) => isOfHost(one) && (!address || involvesNode(one, address)))
  const warnings = outages.length > 0 || host ? [] : buildUnknownHostWarnings(agents, params.hostname, health)
  return { ...report, outages, range, warnings }
}

/** Matches an address, the prefixes that contain it, and the nodes that have it now. */
async function createAddressMatcher(
  ip: string | undefined,
  { store }: QueryDataSources,
): Promise<((name: string) => boolean) | undefined> {
  const address = parsePrefix(ip ?? '')
  if (!address) return undefined
  const hostnames = (await store.agents()).map(({ hostname }) => hostname)
  const [rows = []] = await store.rows([addressTable.name], hostnames, undefined, (key) =>
    key.startsWith(`${ip}/`),
  )
  return (name) => {
    const prefix = parsePrefix(name)
    return prefix ? containsSubnet(prefix, address) : rows.some(({ hostname }) => hostname === name)
  }
}

async function loadOne(id: string, sources: QueryDataSources, at: number): Promise<LoadedOutages> {
  const report = await readOutages(sources, { from: 0, to: at }, at)
  const outage = report.outages.find((one) => one.id === id)
  if (!outage) {
    const warnings = [queryWarnings.create('unknown-outage', { id: toPrintable(id).slice(0, 20) })]
    return {
      ...report,
      outages: [],
      gaps: [],
      recordedSince: undefined,
      range: { from: at, to: at },
      warnings,
    }
  }
  const range = { from: outage.start.time, to: outage.end?.time ?? at }
  return {
    ...report,
    outages: [outage],
    gaps: selectGaps(report.gaps, range, at),
    recordedSince: undefined,
    range,
    warnings: [],
  }
}

/** @param recorded the range, if nothing casts doubt on it */
function renderList(
  outages: readonly OutageJson[],
  gaps: readonly GapJson[],
  recorded: HistoryRange | undefined,
  isMarkdown: boolean,
): Block[] {
  const tables = renderTables([toOutageTable(outages), toGapTable(gaps)], isMarkdown)
  if (outages.length > 0) return tables
  const text = 'No matching outages records found\n'
  if (!recorded) return [text, ...tables]
  if (recorded.to <= recorded.from)
    return [`${text}This time is not recorded yet. Try again in a few seconds.\n`]
  return [
    `${text}The record is complete from ${formatIsoSeconds(recorded.from)} to ${formatIsoSeconds(recorded.to)}.\n`,
  ]
}

/** Returns none if the history does not reach back that far. The result then has a gap that says so. */
async function listIncidentChanges(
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
function renderIncident(
  outage: OutageJson,
  changes: readonly IncidentChange[],
  gaps: readonly GapJson[],
  isMarkdown: boolean,
): Block[] {
  const title = `Outage ${outage.id}: ${outage.summary}`
  const facts = listOutageFacts(outage, formatTime)
  const tables = renderTables(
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
  const options = (['vrf', 'protocol', 'port'] as const).map((key) =>
    path?.[key] && path[key] !== 'default' ? ` ${key} ${path[key]}` : '',
  )
  const vlan = path?.vlan ? ` vlan ${path.vlan}` : ''
  // A device chooses the name of a VRF, which may be unsafe in a shell.
  const isSafe = path && Object.values(path).every((word) => /^[\w:][\w.:-]*$/.test(word))
  return [
    ...(isSafe ? [`netq trace ${path.to}${vlan} from ${path.from}${options.join('')} ${range}`] : []),
    `netq show changes ${range}`,
    ...(alertId === null ? [] : [`netq show alerts ${alertId} ${range}`]),
  ]
}

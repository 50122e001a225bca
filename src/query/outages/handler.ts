import { type QueryWarning, queryWarnings } from '../../contracts/messages/query-warnings.ts'
import type { GapJson, OutageJson } from '../../contracts/outages/outage-json.ts'
import { builtinQueries } from '../../contracts/queries/specs.ts'
import type { HistoryRange } from '../../history/read/change-scan.ts'
import { buildReplicaWarnings } from '../../store/read/replica-staleness.ts'
import { getStringArgument } from '../../tables/core/filters.ts'
import { formatMarkdownHeading, formatMarkdownList } from '../../text/format/markdown.ts'
import { toPrintable } from '../../text/format/table.ts'
import { formatIsoSeconds } from '../../text/parse/time.ts'
import {
  buildResultJson,
  buildUnknownHostWarnings,
  createHostFilter,
  defineQuery,
  type QueryDataSources,
  type QueryParams,
} from '../core/handler.ts'
import { parseTimeRange } from '../core/time-range.ts'
import { formatIncident, listIncidentChanges } from './incident-report.ts'
import { OUTAGES_SCHEMA, toGapJson, toOutageJson } from './json.ts'
import { formatTables, toGapTable, toOutageTable } from './outage-tables.ts'
import { involvesNode, type OutageReport, readOutages, selectGaps } from './read-outages.ts'

const DEFAULT_RANGE_MS = 86_400_000
/** For the outages, and again for the gaps. */
const MAX_RECORDS = 2000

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
    const warnings = [
      ...buildReplicaWarnings(health, at),
      ...found.warnings,
      ...(found.gaps.length > 0
        ? [queryWarnings.create('outages-unknown', { count: found.gaps.length })]
        : []),
      ...(isTruncated ? [queryWarnings.create('outages-cut', { count: MAX_RECORDS })] : []),
    ]
    const outages = found.outages.slice(0, MAX_RECORDS).map((outage) => toOutageJson(outage, at))
    const unknown = found.gaps.slice(0, MAX_RECORDS).map(toGapJson)
    const single = id === undefined ? undefined : found.outages[0]
    const changes = single && (await listIncidentChanges(single, sources, at))
    const [count, isMarkdown] = [found.outages.length, args.markdown === true]
    if (args.json === true) {
      const content = {
        ...(args.count === true ? { count } : { outages, unknown, ...(changes && { changes }) }),
        from: range.from / 1000,
        until: range.to / 1000,
        recordedUntil: found.recordedUntil === undefined ? null : found.recordedUntil / 1000,
      }
      return { json: buildResultJson(content, { isTruncated }, warnings, { health, at }), warnings }
    }
    if (args.count === true) return { text: `Count of matching outages records: ${count}\n`, warnings }
    const recorded = { from: range.from, to: Math.min(range.to, found.recordedUntil ?? 0) }
    const blocks = changes
      ? formatIncident(outages[0]!, changes, unknown, isMarkdown)
      : formatList(outages, unknown, warnings.length === 0 ? recorded : undefined, isMarkdown)
    if (isMarkdown && warnings.length > 0)
      blocks.push(
        formatMarkdownHeading(2, 'Warnings'),
        formatMarkdownList(warnings.map((one) => queryWarnings.format(one))),
      )
    return { text: blocks.join('\n'), warnings }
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
  // A node that has since been removed is known only by name.
  const outages = report.outages.filter((outage) =>
    agents.length > 0
      ? involvesNode(outage, matches)
      : [outage.hostname, ...outage.affected.names].some(matches),
  )
  const warnings = outages.length > 0 ? [] : buildUnknownHostWarnings(agents, params.hostname, health)
  return { ...report, outages, range, warnings }
}

async function loadOne(id: string, sources: QueryDataSources, at: number): Promise<LoadedOutages> {
  const report = await readOutages(sources, { from: 0, to: at }, at)
  const outage = report.outages.find((one) => one.id === id)
  if (!outage) {
    const warnings = [queryWarnings.create('unknown-outage', { id: toPrintable(id).slice(0, 20) })]
    return { ...report, outages: [], gaps: [], range: { from: at, to: at }, warnings }
  }
  const range = { from: outage.start.time, to: outage.end?.time ?? at }
  return { ...report, outages: [outage], gaps: selectGaps(report.gaps, range, at), range, warnings: [] }
}

/** @param recorded the range, if nothing casts doubt on it */
function formatList(
  outages: readonly OutageJson[],
  gaps: readonly GapJson[],
  recorded: HistoryRange | undefined,
  isMarkdown: boolean,
): string[] {
  const tables = formatTables([toOutageTable(outages), toGapTable(gaps)], isMarkdown)
  if (outages.length > 0) return tables
  const text = 'No matching outages records found\n'
  if (!recorded) return [text, ...tables]
  if (recorded.to <= recorded.from)
    return [`${text}This time is not recorded yet. Try again in a few seconds.\n`]
  return [
    `${text}The record is complete from ${formatIsoSeconds(recorded.from)} to ${formatIsoSeconds(recorded.to)}.\n`,
  ]
}

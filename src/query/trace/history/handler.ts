import { naturalCompare } from '../../../base/text/format/natural-sort.ts'
import { TableLayout, toPrintable, truncatePrintable } from '../../../base/text/format/table.ts'
import type { ParsedChange } from '../../../history/read/parsed-change.ts'
import { ONSET_MS } from '../../../protocol/alerts/timing.ts'
import { ApiError, apiErrors } from '../../../protocol/messages/errors.ts'
import { queryWarnings } from '../../../protocol/messages/query-warnings.ts'
import { builtinQueries } from '../../../protocol/query/specs.ts'
import {
  type ChangeRecord,
  describeInterval,
  formatSeconds,
  type IntervalRecord,
  PATH_STATE_LABELS,
  summarizeIntervals,
} from '../../../protocol/query/trace-history.ts'
import { getTableTitle } from '../../../tables/index.ts'
import type { CauseRow } from '../../changes/causes/fold.ts'
import { formatRowName, summarizeChange } from '../../changes/change-summary.ts'
import { buildResultJson, createHostFilter, type QueryHandler } from '../../core/handler.ts'
import {
  booleanSchema,
  createArraySchema,
  createEnumSchema,
  createObjectSchema,
  type JsonSchema,
  messageJsonSchema,
  nullableStringSchema,
  numberSchema,
  type ResultSchema,
  stringSchema,
  timestampSchema,
} from '../../core/json-schema.ts'
import { defineColumns, toHeaders } from '../../core/result-columns.ts'
import { parseTimeRange } from '../../core/time-range.ts'
import { createTracer, EXIT_BY_VERDICT, VERDICTS, type Verdict } from '../request.ts'
import { EditFinder } from './edits.ts'
import type { PathInterval } from './intervals.ts'
import { isDrop } from './outcome.ts'
import { type PathHistory, replayPath } from './replay.ts'

const spec = builtinQueries['trace-history']
/** The ranking of causes learns the usual value of a row from this much time before the range. */
const CONTEXT_MS = 3_600_000

const MAX_PORTS = 100
/** The row of a filter chain can have 48,000 characters. */
const MAX_SUMMARY_CHARS = 400

function toIntervalRecords(
  { intervals, until }: PathHistory,
  edits: ReadonlyMap<PathInterval, CauseRow | undefined>,
): IntervalRecord[] {
  const usual = intervals.find(({ state }) => state === 'delivered')?.ports ?? new Set<string>()
  return intervals.map((interval, i) => {
    const { state, from, ports, pathCounts, droppedCounts, changes } = interval
    const next = intervals[i + 1]
    const edit = edits.get(interval)
    const end = next?.from ?? until
    const listPorts = (names: ReadonlySet<string>) =>
      state === 'changed' ? [...names].sort(naturalCompare).slice(0, MAX_PORTS) : []
    return {
      state,
      start: from / 1000,
      end: end / 1000,
      seconds: (end - from) / 1000,
      startUncertaintySeconds: interval.uncertaintyMs / 1000,
      endUncertaintySeconds: (next?.uncertaintyMs ?? 0) / 1000,
      tracedAt: interval.tracedAt / 1000,
      pathCount: pathCounts[0] ?? 0,
      errorCount: droppedCounts[0] ?? 0,
      replyPathCount: pathCounts[1] ?? 0,
      replyErrorCount: droppedCounts[1] ?? 0,
      addedPorts: listPorts(ports.difference(usual)),
      removedPorts: listPorts(usual.difference(ports)),
      reasons: interval.reasons,
      unverified: interval.unverified ?? null,
      change: changes[0] ? toChangeRecord(changes[0]) : null,
      edit: edit ? toChangeRecord(edit.members[0]!.change, edit) : null,
    }
  })
}

const toChangeRecord = (change: ParsedChange, folded?: CauseRow): ChangeRecord => ({
  time: change.changed / 1000,
  hostname: change.hostname,
  table: getTableTitle(change.table.name),
  subject: truncatePrintable(folded?.subject ?? formatRowName(change), MAX_SUMMARY_CHARS),
  summary: truncatePrintable(folded?.summary ?? summarizeChange(change), MAX_SUMMARY_CHARS),
})

const describe = (schema: JsonSchema, description: string): JsonSchema => ({ ...schema, description })

const changeSchema: JsonSchema = {
  type: ['object', 'null'],
  properties: {
    time: timestampSchema,
    hostname: stringSchema,
    table: stringSchema,
    subject: stringSchema,
    summary: stringSchema,
  },
}

const intervalsSchema: ResultSchema = {
  name: 'intervals',
  columns: defineColumns({
    start: 'Start',
    startUncertaintySeconds: 'Within',
    seconds: 'Duration',
    state: { title: 'State', parts: ['state', 'reasons'] },
  }),
  fields: {
    state: describe(
      createEnumSchema(...Object.keys(PATH_STATE_LABELS)),
      '`changed`: delivered on other paths than at first. `partial`: dropped on some paths',
    ),
    start: timestampSchema,
    end: timestampSchema,
    seconds: numberSchema,
    startUncertaintySeconds: describe(numberSchema, '0 at an edge of the range or of the history'),
    endUncertaintySeconds: numberSchema,
    tracedAt: timestampSchema,
    pathCount: describe(numberSchema, 'At `tracedAt`, like the other counts'),
    errorCount: numberSchema,
    replyPathCount: describe(numberSchema, '0 if no packet arrives'),
    replyErrorCount: numberSchema,
    addedPorts: describe(
      createArraySchema(stringSchema),
      'For `changed`: egress ports that were not used at first',
    ),
    removedPorts: describe(
      createArraySchema(stringSchema),
      'For `changed`: egress ports that are no longer used',
    ),
    reasons: describe(
      createArraySchema(
        createObjectSchema({ ...(messageJsonSchema.properties as object), isReply: booleanSchema }),
      ),
      'Why paths are dropped or unknown; at most 5',
    ),
    unverified: describe(nullableStringSchema, 'Why a delivered packet may yet have been dropped'),
    change: describe(changeSchema, 'The row change that began the interval'),
    edit: describe(changeSchema, 'The configuration edit that probably caused it'),
  } satisfies Record<keyof IntervalRecord, JsonSchema>,
  extraFields: { verdict: createEnumSchema(...VERDICTS), from: stringSchema, to: stringSchema },
}

/** Handles `netq trace ... between`. Like a ping, it needs the reply as well. */
export const traceHistoryHandler: QueryHandler = {
  name: spec.name,
  command: { line: spec, records: intervalsSchema },
  hasVerdict: true,
  async execute(params, { history }, now) {
    const { args, hostname } = params
    const trace = createTracer(params)
    const typed = parseTimeRange(params, now)
    if (!typed) throw new ApiError(apiErrors.create('no-time', { word: '' }))
    const wanted = { from: typed.from, to: Math.min(typed.to, now) }
    const range = history.openRange(wanted, now)
    const replayed = await replayPath(wanted, range, trace)
    const { intervals, stoppedAt } = replayed
    const context = {
      ...range,
      from: Math.max(range.from - CONTEXT_MS, range.file.metadata.readStartTime() ?? 0),
      to: range.to + ONSET_MS,
    }
    const { edits, skipped } = await new EditFinder(context, intervals).findAll()
    const warnings = [...range.warnings]
    if (hostname !== undefined && !range.hosts.some(createHostFilter(params)))
      warnings.push(queryWarnings.create('unknown-host', { hostname }))
    if (stoppedAt !== undefined)
      warnings.push(queryWarnings.create('replay-stopped', { time: new Date(stoppedAt).toISOString() }))
    if (skipped > 0) warnings.push(queryWarnings.create('edits-unsearched', { count: skipped }))
    const records = toIntervalRecords(replayed, edits)
    const verdict = toWorstVerdict(records)
    const from = String(args.source)
    const to = String(args.target ?? args.ip ?? args.mac)
    const outcome = { warnings, exit: EXIT_BY_VERDICT[verdict] }
    if (args.json !== true) return { text: formatIntervals(from, to, records), ...outcome }
    const content = { verdict, from, to, intervals: records }
    return { json: buildResultJson(content, { isTruncated: stoppedAt !== undefined }, warnings), ...outcome }
  },
}

function toWorstVerdict(intervals: readonly IntervalRecord[]): Verdict {
  if (intervals.some(isDrop)) return 'dropped'
  return intervals.some(({ state }) => state === 'unknown') ? 'unknown' : 'delivered'
}

const formatTime = (seconds: number) => new Date(Math.round(seconds * 1000)).toISOString()

/** The details go below each row, because they are sentences. */
function formatIntervals(from: string, to: string, intervals: readonly IntervalRecord[]): string {
  const cells = intervals.map(({ start, startUncertaintySeconds: within, seconds, state }) => [
    formatTime(start),
    within === 0 ? '-' : formatSeconds(within),
    formatSeconds(seconds),
    PATH_STATE_LABELS[state],
  ])
  const layout = new TableLayout(toHeaders(intervalsSchema.columns))
  layout.measure(cells)
  return [
    `${toPrintable(`From ${from} to ${to} and back, until ${formatTime(intervals.at(-1)!.end)}:`)}\n`,
    `${summarizeIntervals(intervals)}\n\n`,
    layout.formatHead(),
    ...intervals.flatMap((interval, i) => [
      layout.formatRows([cells[i]!]),
      ...describeInterval(interval).map((line) => `  ${toPrintable(line)}\n`),
    ]),
  ].join('')
}

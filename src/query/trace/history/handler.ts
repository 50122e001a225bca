import { ApiError, apiErrors } from '../../../contracts/messages/errors.ts'
import { queryWarnings } from '../../../contracts/messages/query-warnings.ts'
import {
  describeInterval,
  formatSeconds,
  type IntervalRecord,
  PATH_STATE_LABELS,
  summarizeIntervals,
} from '../../../contracts/protocol/trace-history.ts'
import { builtinQueries } from '../../../contracts/queries/specs.ts'
import { formatTable, toPrintable } from '../../../text/format/table.ts'
import { POLL_DELAY_MS } from '../../changes/causes/rank.ts'
import { buildResultJson, createHostFilter, type QueryHandler } from '../../core/handler.ts'
import { toHeaders } from '../../core/result-columns.ts'
import { parseTimeRange } from '../../core/time-range.ts'
import { createTracer, EXIT_BY_VERDICT, type Verdict } from '../request.ts'
import { EditFinder } from './edits.ts'
import { isDrop } from './outcome.ts'
import { intervalsSchema, toIntervalRecords } from './records.ts'
import { replayPath } from './replay.ts'

const spec = builtinQueries['trace-history']
/** The ranking of causes learns the usual value of a row from this much time before the range. */
const CONTEXT_MS = 3_600_000

/** Handles `netq trace ... between`. Like a ping, it needs the reply as well. */
export const traceHistoryHandler: QueryHandler = {
  name: spec.name,
  command: { line: spec, records: intervalsSchema },
  hasVerdict: true,
  async execute(params, { history }, now) {
    const { args, hostname } = params
    const trace = createTracer(params, ({ paths }) => paths.some(({ end }) => end.verdict === 'delivered'))
    const typed = parseTimeRange(params, now)
    if (!typed) throw new ApiError(apiErrors.create('no-time', { word: '' }))
    const wanted = { from: typed.from, to: Math.min(typed.to, now) }
    const range = history.openRange(wanted, now)
    const replayed = await replayPath(wanted, range, trace)
    const { intervals, stoppedAt } = replayed
    const context = {
      ...range,
      from: Math.max(range.from - CONTEXT_MS, range.file.metadata.readStartTime() ?? 0),
      to: range.to + POLL_DELAY_MS,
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
    const [from, to] = [String(args.source), String(args.target ?? args.ip ?? args.mac)]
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
  const [head, rule, ...rows] = formatTable(toHeaders(intervalsSchema.columns), cells).split('\n')
  return [
    toPrintable(`From ${from} to ${to} and back, until ${formatTime(intervals.at(-1)!.end)}:`),
    summarizeIntervals(intervals),
    '',
    head,
    rule,
    ...intervals.flatMap((interval, i) => [
      rows[i],
      ...describeInterval(interval).map((line) => `  ${toPrintable(line)}`),
    ]),
    '',
  ].join('\n')
}

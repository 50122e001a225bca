import { shortenAtClause } from '../../base/text/format/clauses.ts'
import { formatAge } from '../../base/text/format/duration.ts'
import { pluralize } from '../../base/text/format/plurals-and-periods.ts'
import { toPrintable } from '../../base/text/format/table.ts'
import { ONSET_MS } from '../../protocol/alerts/timing.ts'
import type { FoundCause } from '../../protocol/checks/continuous-checks.ts'
import { getTableTitle } from '../../tables/index.ts'
import { isRootLayer } from '../changes/causes/chain.ts'
import type { CauseRow } from '../changes/causes/fold.ts'
import { LAYERS } from '../changes/causes/layers.ts'
import { CHANGE_STATUSES } from '../changes/causes/rank.ts'
import { CHANGE_SUMMARY_COLUMNS, changeSummaryFields, toChangeSummaryJson } from '../changes/show-changes.ts'
import type { Block } from '../core/blocks.ts'
import { getJsonIndent, type QueryContent, type QueryParams, type StreamedContent } from '../core/handler.ts'
import {
  booleanSchema,
  createEnumSchema,
  nullableNumberSchema,
  nullableStringSchema,
  numberSchema,
  timestampSchema,
} from '../core/json-schema.ts'
import { streamJson } from '../core/json-stream.ts'
import { createListSchema, defineColumns, toHeaders } from '../core/result-columns.ts'
import type { FailureExplanation } from './explain-failures.ts'

const MAX_TEXT_ROWS = 12
/** A longer list is streamed: as one text, it is copied several times on its way to the client. */
const MAX_BUFFERED_CHANGES = 1000
const CHANGES_PER_CHUNK = 100
const MAX_ALERT_CAUSE_CHARS = 300
const STATUS_NOTES = { active: '', undone: ' (since undone)', repair: ' (back to normal)' }
const CAUSE_COLUMNS = [
  ...CHANGE_SUMMARY_COLUMNS,
  ...defineColumns({ layer: { title: 'Layer', parts: ['status', 'layer'] } }),
]

const findProbableCause = ({ causes }: Pick<FailureExplanation, 'causes'>) =>
  causes.find(({ members }) => members[0]!.isPlausible)

function describeCause({ members: [first], hosts, subject, summary }: CauseRow): string {
  const table = getTableTitle(first!.change.table.name)
  return toPrintable(`${hosts} ${table} ${subject}: ${summary}${STATUS_NOTES[first!.status]}`)
}

/** Returns the cause in the form that an alert stores. */
export function toProbableCause(
  explanation: Pick<FailureExplanation, 'causes'>,
  at: number,
): FoundCause | undefined {
  const cause = findProbableCause(explanation)
  if (!cause) return undefined
  const {
    change: { hostname, changed },
    layer,
    isTrigger,
  } = cause.members[0]!
  // A learned route is an effect, and a page is sent before the edit behind it may have been polled.
  if (layer === 'route' && at - changed < ONSET_MS) return undefined
  const others = cause.hosts === hostname ? '' : ` (on ${cause.hosts})`
  const text = `${describeCause({ ...cause, hosts: '' }).trimStart()}${others}`
  return {
    hostname,
    text: shortenAtClause(text, MAX_ALERT_CAUSE_CHARS),
    time: changed,
    ...(isRootLayer(layer) ? isTrigger && { isProven: true } : { isTentative: true }),
  }
}

/** Formats the line that opens an explanation. */
export function formatProbableCause(explanation: FailureExplanation, at: number): string {
  const cause = findProbableCause(explanation)
  const reason =
    explanation.onsets.size === 0
      ? 'the start of the failure was not found'
      : 'no recorded change explains the failure'
  if (!cause) return `Probable cause: unknown; ${reason}.\n`
  return `Probable cause: ${describeCause(cause)} (${formatAge(at - cause.members[0]!.change.changed)} ago)\n`
}

export function renderRankedChanges(explanation: FailureExplanation, at: number): Block[] {
  const { onsets, causes, isComplete } = explanation
  if (onsets.size === 0) return ['The failure start time is unknown, so no preceding changes are shown.\n']
  const cells = causes.slice(0, MAX_TEXT_ROWS).map(({ members: [first], hosts, subject, summary }) => {
    const { change, status, layer } = first!
    const table = getTableTitle(change.table.name)
    return [formatAge(at - change.changed), hosts, table, subject, summary + STATUS_NOTES[status], layer]
  })
  const hidden = causes.slice(MAX_TEXT_ROWS).flatMap(({ members }) => members).length
  const isRecent = [...onsets.values()].some(({ changed }) => at - changed < ONSET_MS)
  const isEditFound = findProbableCause(explanation)?.members[0]?.layer === 'configuration'
  const title = 'Changes around the start of the failure, causes first'
  const changes: Block =
    cells.length === 0
      ? 'No changes were recorded in the minute before the failure.\n'
      : { title, headers: toHeaders(CAUSE_COLUMNS), rows: cells }
  const remarks = [
    hidden > 0 && `${pluralize(hidden, 'lower-ranked change')} not shown; add json to list all.`,
    !isComplete &&
      'There were too many changes to read them all. For one node, run: netq <hostname> show changes',
    isRecent &&
      !isEditFound &&
      `Configuration edits can take ${ONSET_MS / 1000} s to appear. If the cause is missing, run this again.`,
  ]
  return [changes, ...remarks.flatMap((line) => (line ? `${line}\n` : []))]
}

export function toExplanationJson(explanation: FailureExplanation): object {
  const cause = findProbableCause(explanation)
  return {
    probableCause: cause ? describeCause(cause) : null,
    probableCauseRank: cause ? explanation.causes.indexOf(cause) + 1 : null,
    changes: explanation.causes.flatMap(({ members }, i) =>
      members.map(({ change, layer, status }) => ({
        ...toChangeSummaryJson(change),
        rank: i + 1,
        layer,
        status,
      })),
    ),
    changesComplete: explanation.isComplete,
  }
}

/** @param json the result of a check, which has `changes` if it was explained */
export function toCheckJsonContent(json: object, params: QueryParams): QueryContent | StreamedContent {
  const { changes = [], ...rest } = json as { readonly changes?: readonly object[] }
  if (changes.length <= MAX_BUFFERED_CHANGES) return { json }
  const batches = Array.from({ length: Math.ceil(changes.length / CHANGES_PER_CHUNK) }, (_, i) =>
    changes.slice(i * CHANGES_PER_CHUNK, (i + 1) * CHANGES_PER_CHUNK),
  )
  return { type: 'json', chunks: streamJson('changes', batches, () => rest, getJsonIndent(params)) }
}

const causeFields = {
  ...changeSummaryFields,
  lastChanged: timestampSchema,
  rank: { ...numberSchema, description: 'The row in the text output. Similar changes share one' },
  layer: createEnumSchema(...LAYERS),
  status: createEnumSchema(...CHANGE_STATUSES),
}

export const EXPLANATION_SCHEMAS = {
  probableCause: {
    ...nullableStringSchema,
    description: 'Only with `explain`; null if no change explains the failure',
  },
  probableCauseRank: {
    ...nullableNumberSchema,
    description: 'Only with `explain`: the `rank` of the changes that `probableCause` describes',
  },
  changes: {
    ...createListSchema(causeFields, CAUSE_COLUMNS),
    description: 'Only with `explain`: changes around the start of the failure, causes first',
  },
  changesComplete: { ...booleanSchema, description: 'Only with `explain`: false if `changes` was cut short' },
}

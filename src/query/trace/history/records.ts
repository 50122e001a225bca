import {
  type ChangeRecord,
  type IntervalRecord,
  PATH_STATE_LABELS,
} from '../../../contracts/protocol/trace-history.ts'
import type { ParsedChange } from '../../../history/read/parsed-change.ts'
import { getTableTitle } from '../../../tables/index.ts'
import { naturalCompare } from '../../../text/format/natural-sort.ts'
import { truncatePrintable } from '../../../text/format/table.ts'
import type { CauseRow } from '../../changes/causes/fold.ts'
import { formatRowName, summarizeChange } from '../../changes/change-summary.ts'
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
import { defineColumns } from '../../core/result-columns.ts'
import { VERDICTS } from '../request.ts'
import type { PathInterval } from './intervals.ts'
import type { PathHistory } from './replay.ts'

const MAX_PORTS = 100
/** The row of a filter chain can have 48,000 characters. */
const MAX_SUMMARY_CHARS = 400

export function toIntervalRecords(
  { intervals, until }: PathHistory,
  edits: ReadonlyMap<PathInterval, CauseRow | undefined>,
): IntervalRecord[] {
  const usual = intervals.find(({ state }) => state === 'delivered')?.ports ?? new Set<string>()
  return intervals.map((interval, i) => {
    const { state, from, ports, pathCounts, droppedCounts, changes } = interval
    const [next, edit] = [intervals[i + 1], edits.get(interval)]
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

export const intervalsSchema: ResultSchema = {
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

import { type Boundary, GAP_REASONS, type Outage, type RecordingGap } from '../../protocol/outages/outage.ts'
import type { GapJson, OutageJson } from '../../protocol/outages/outage-json.ts'
import { CHANGE_SUMMARY_COLUMNS } from '../changes/show-changes.ts'
import {
  createArraySchema,
  createEnumSchema,
  createObjectSchema,
  examplePathSchema,
  nullableNumberSchema,
  nullableStringSchema,
  nullableTimestampSchema,
  numberSchema,
  orNull,
  type ResultSchema,
  stringSchema,
  timestampSchema,
} from '../core/json-schema.ts'
import { createListSchema, defineColumns, withFormat } from '../core/result-columns.ts'

const namesSchema = { ...createArraySchema(stringSchema), description: 'the first 32 nodes' }
const uncertaintySchema = {
  ...nullableNumberSchema,
  description: 'the true time is at most this far away; null if it may be any earlier one',
}

export const GAP_COLUMNS = defineColumns({
  start: 'From',
  end: 'Until',
  hostnames: 'Nodes',
  reason: 'Reason',
})

export const OUTAGES_SCHEMA: ResultSchema = {
  name: 'outages',
  columns: defineColumns({
    id: 'ID',
    start: 'Started',
    end: { title: 'Lasted', span: ['start', 'end'] },
    affected: 'Affected',
    summary: { title: 'Summary', parts: ['summary', 'cause'] },
  }),
  fields: {
    id: stringSchema,
    state: createEnumSchema('ongoing', 'ended', 'accepted'),
    start: timestampSchema,
    startUncertaintySeconds: uncertaintySchema,
    end: orNull(timestampSchema),
    endUncertaintySeconds: uncertaintySchema,
    durationSeconds: numberSchema,
    source: createEnumSchema('model', 'probes'),
    hostname: stringSchema,
    summary: stringSchema,
    affected: namesSchema,
    affectedCount: numberSchema,
    paths: createArraySchema(
      createObjectSchema({
        from: namesSchema,
        fromCount: numberSchema,
        to: namesSchema,
        toCount: numberSchema,
      }),
    ),
    flows: { ...createArraySchema(stringSchema), description: 'The lost flows; `*` stands for further ones' },
    examplePath: orNull(examplePathSchema),
    cause: orNull(createObjectSchema({ hostname: stringSchema, text: stringSchema, time: timestampSchema })),
    alertId: withFormat(nullableStringSchema, 'alert-id'),
  },
  extraFields: {
    from: timestampSchema,
    until: timestampSchema,
    recordedSince: nullableTimestampSchema,
    recordedUntil: nullableTimestampSchema,
    unknown: createListSchema(
      {
        start: timestampSchema,
        end: orNull(timestampSchema),
        code: createEnumSchema(...Object.keys(GAP_REASONS)),
        reason: stringSchema,
        hostnames: { ...orNull(namesSchema), description: 'null for the whole network' },
        hostnameCount: nullableNumberSchema,
      },
      GAP_COLUMNS,
    ),
    changes: {
      ...createListSchema(
        {
          lastChanged: timestampSchema,
          hostname: stringSchema,
          table: stringSchema,
          what: stringSchema,
          change: stringSchema,
        },
        CHANGE_SUMMARY_COLUMNS,
      ),
      description: 'only for one outage: the changes around its start, causes first',
    },
  },
}

const toUncertaintySeconds = (boundary: Boundary | undefined) =>
  boundary?.uncertaintyMs === undefined ? null : Math.ceil(boundary.uncertaintyMs / 100) / 10

export function toOutageJson(outage: Outage, now: number): OutageJson {
  const { id, start, end, hostname, title, affected, paths, cause } = outage
  return {
    id,
    state: outage.isAccepted ? 'accepted' : end ? 'ended' : 'ongoing',
    start: start.time / 1000,
    startUncertaintySeconds: toUncertaintySeconds(start),
    end: end ? end.time / 1000 : null,
    endUncertaintySeconds: toUncertaintySeconds(end),
    durationSeconds: Math.max(0, (end?.time ?? now) - start.time) / 1000,
    source: outage.isSampled ? 'probes' : 'model',
    hostname,
    summary: title,
    affected: affected.names,
    affectedCount: affected.count,
    paths: paths.map(({ from, to }) => ({
      from: from.names,
      fromCount: from.count,
      to: to.names,
      toCount: to.count,
    })),
    flows: [...new Set(outage.flows?.flatMap(({ names }) => names))],
    examplePath: outage.examplePath ?? null,
    cause: cause ? { ...cause, time: cause.time / 1000 } : null,
    alertId: outage.alertId ?? null,
  }
}

export const toGapJson = ({ start, end, reason, nodes }: RecordingGap): GapJson => ({
  start: start / 1000,
  end: end === undefined ? null : end / 1000,
  code: reason,
  reason: GAP_REASONS[reason],
  hostnames: nodes?.names ?? null,
  hostnameCount: nodes?.count ?? null,
})

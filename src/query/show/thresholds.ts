import { formatDuration } from '../../base/text/format/duration.ts'
import { pluralize } from '../../base/text/format/plurals-and-periods.ts'
import { formatIsoSeconds } from '../../base/text/parse/time.ts'
import { SEVERITIES } from '../../protocol/alerts/notifications.ts'
import { type QueryWarning, queryWarnings } from '../../protocol/messages/query-warnings.ts'
import { coversThresholdRule, isSilenceActive, type Silence } from '../../protocol/notifier/silence.ts'
import { builtinQueries } from '../../protocol/query/specs.ts'
import { buildCoverageWarnings, type RuleCoverage } from '../../settings/thresholds/coverage.ts'
import { OBJECT_KINDS, type ObjectKind } from '../../settings/thresholds/events.ts'
import { createNameFilter, getStringArgument } from '../../tables/core/filters.ts'
import { buildAlertingWarnings } from '../alerts/warnings.ts'
import { defineQuery, readSelectedHosts, renderResultTable } from '../core/handler.ts'
import {
  booleanSchema,
  createArraySchema,
  createEnumSchema,
  createObjectSchema,
  nullableNumberSchema,
  nullableStringSchema,
  nullableTimestampSchema,
  numberSchema,
  stringSchema,
} from '../core/json-schema.ts'
import { defineColumns, toHeaders, withFormat } from '../core/result-columns.ts'

/** NetQ's ten columns, then ours. */
const COLUMNS = defineColumns({
  name: 'TCA Name',
  eventId: 'Event Name',
  scope: 'Scope',
  severity: 'Severity',
  channels: 'Channel/s',
  active: 'Active',
  threshold: 'Threshold',
  unit: 'Unit',
  thresholdType: 'Threshold Type',
  suppressUntil: 'Suppress Until',
  recovery: 'Recovery',
  duration: 'Duration',
  matches: 'Matches',
})

/** The key of a scope's second parameter. NetQ has `ifname` and `s_name`. */
const SCOPE_KEYS: Readonly<Partial<Record<ObjectKind, string>>> = {
  interface: 'ifname',
  sensor: 's_name',
  disk: 'disk',
  service: 'service',
  neighbor: 'neighbor',
}

const TCA_SCHEMA = {
  name: 'tca',
  columns: COLUMNS,
  fields: {
    name: stringSchema,
    eventId: stringSchema,
    scope: createObjectSchema(
      Object.fromEntries(['hostname', ...Object.values(SCOPE_KEYS)].map((key) => [key, stringSchema])),
    ),
    severity: createEnumSchema(...SEVERITIES.map((severity) => severity.toLowerCase())),
    channels: createArraySchema(stringSchema),
    active: booleanSchema,
    threshold: nullableNumberSchema,
    unit: nullableStringSchema,
    thresholdType: createEnumSchema('user_set', 'vendor_set'),
    suppressUntil: withFormat(nullableTimestampSchema, 'time'),
    recovery: nullableNumberSchema,
    duration: {
      ...withFormat(numberSchema, 'seconds'),
      description: 'how long the rule must be true, in seconds',
    },
    matches: { ...numberSchema, description: 'the number of objects in the scope that have a current value' },
    default: booleanSchema,
    by: stringSchema,
  },
}

/** Handles `show tca`: the threshold rules, with a warning for each one that cannot fire or notify. */
export const thresholdRulesHandler = defineQuery(
  builtinQueries.tca,
  TCA_SCHEMA,
  async (params, { store, thresholds }, at) => {
    const { agents, health, hostWarnings } = await readSelectedHosts(store, params, at)
    const { rules: named, channels } = await thresholds(createNameFilter(params.args, 'tca-id'), agents, at)
    const rules = params.hostname === undefined ? named : named.filter(({ hosts }) => hosts.length > 0)
    const name = getStringArgument(params.args, 'tca-id')
    const active = rules.filter(({ rule }) => rule.isActive)
    const warnings = [
      ...hostWarnings,
      ...buildAlertingWarnings(await store.alerts(), at),
      ...(name !== undefined && named.length === 0 ? [queryWarnings.create('unknown-tca', { name })] : []),
      // A default rule for optics has no data on most virtual networks, which is no mistake.
      ...active.filter(({ rule }) => !rule.isDefault || name !== undefined).flatMap(buildCoverageWarnings),
      ...active.flatMap((coverage) => buildChannelWarnings(coverage, channels)),
    ]
    const silences = (await store.silences()).filter((silence) => isSilenceActive(silence, at))
    const records = rules.map((coverage) => toRecord(coverage, silences))
    const cells = () => records.map((record, i) => toCells(record, rules[i]!))
    const table = {
      name: 'tca',
      count: rules.length,
      headers: toHeaders(COLUMNS),
      cells,
      records: () => records,
    }
    return renderResultTable(table, params, warnings, { health, at })
  },
)

function toRecord({ rule, event, matches }: RuleCoverage, activeSilences: readonly Silence[]) {
  const { name, eventId, hostname, object, channels, by } = rule
  const ends = activeSilences
    .filter((silence) => coversThresholdRule(silence, name))
    .map(({ until }) => until)
  const objectKey = event && SCOPE_KEYS[event.object]
  return {
    name,
    eventId,
    scope: { hostname, ...(objectKey && { [objectKey]: object }) },
    severity: rule.severity.toLowerCase(),
    channels,
    active: rule.isActive,
    threshold: event?.fixedThreshold === undefined ? (rule.threshold ?? null) : null,
    unit: event?.unit ?? null,
    thresholdType: rule.threshold === undefined ? 'vendor_set' : 'user_set',
    suppressUntil: ends.length > 0 ? Math.max(...ends) / 1000 : null,
    recovery: rule.recovery ?? null,
    duration: rule.durationMs / 1000,
    matches,
    default: rule.isDefault === true,
    by,
  }
}

function toCells(record: ReturnType<typeof toRecord>, { event }: RuleCoverage): string[] {
  const { name, eventId, scope, severity, channels, suppressUntil, duration, matches } = record
  return [
    ...[name, eventId, JSON.stringify(scope), severity, channels.join(',') || '-'],
    ...[record.active ? 'True' : 'False', String(record.threshold ?? '-'), record.unit ?? '-'],
    ...[record.thresholdType, suppressUntil === null ? '-' : formatIsoSeconds(suppressUntil * 1000)],
    ...[String(record.recovery ?? '-'), duration === 0 ? '-' : formatDuration(duration * 1000)],
    event && matches > 0 ? pluralize(matches, OBJECT_KINDS[event.object].noun) : 'no data',
  ]
}

function buildChannelWarnings({ rule }: RuleCoverage, existing: readonly string[]): QueryWarning[] {
  const channels = rule.channels.filter((channel) => !existing.includes(channel))
  return channels.length > 0
    ? [queryWarnings.create('tca-channel-deleted', { name: rule.name, channels })]
    : []
}

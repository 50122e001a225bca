import { z } from 'zod'
import { CONFIGURABLE_SETTINGS, type FunctionCall } from '../../contracts/protocol/configuration-edit.ts'
import type { ScalarSetting } from '../framework/scalar-setting.ts'
import { describeChoice } from '../framework/server/field-schemas.ts'
import type { Objects, PlanContext, Section } from '../framework/server/section.ts'
import {
  historyTableNames,
  LIMIT_DEFINITIONS,
  type LimitEdit,
  type LimitName,
  limitNames,
  MAX_LIMIT_VALUE,
  PER_TABLE_LIMITS,
  toLimitCliName,
  toLimitHashField,
} from './schema.ts'

const describeSetting = ({ commands }: ScalarSetting): string =>
  'set' in commands ? commands.set : Object.values(commands.byValue)[0]!.summary

export const settingsSection: Section<string> = {
  key: 'settings',
  noun: 'setting',
  summary: 'Probes, flow learning, passive loss detection, and how alerts are sent.',
  schema: z.strictObject(
    Object.fromEntries(
      CONFIGURABLE_SETTINGS.map((setting) => [
        setting.name,
        describeChoice(setting.name, setting.values).describe(describeSetting(setting)).optional(),
      ]),
    ),
  ),
  read: ({ cluster }) =>
    new Map(CONFIGURABLE_SETTINGS.map((one) => [one.name, cluster[one.wire.field] ?? one.default])),
  complete(objects, before) {
    for (const [name, value] of before) if (!objects.has(name)) objects.set(name, value)
  },
  write: ({ after, listChanged }) =>
    CONFIGURABLE_SETTINGS.filter(({ name }) => listChanged(settingsSection).includes(name)).map(
      ({ name, wire }) => [wire.redisFunction, after(settingsSection).get(name)!],
    ),
}

const LIMITS: readonly LimitEdit[] = [
  // An API token may apply a file, and must not shorten the record of what it did.
  ...limitNames.filter((name) => name !== 'audit-days').map((name) => ({ name })),
  ...PER_TABLE_LIMITS.flatMap((name) => historyTableNames.map((table) => ({ name, table }))),
]
const toLimitKey = (limit: LimitEdit): string => toLimitCliName(toLimitHashField(limit))
const AMOUNT_RULE = `a limit must be a whole number from 1 to ${MAX_LIMIT_VALUE}`
const amountSchema = z.int(AMOUNT_RULE).min(1, AMOUNT_RULE).max(MAX_LIMIT_VALUE, AMOUNT_RULE)

/** A table without a limit of its own is bound by the global one. */
const resolveAmount = (amounts: Objects<number>, limit: LimitEdit): number =>
  amounts.get(toLimitKey(limit)) ??
  amounts.get(toLimitKey({ name: limit.name })) ??
  LIMIT_DEFINITIONS[limit.name].amount

const HISTORY_UNITS: Partial<Record<LimitName, string>> = { 'past-days': 'days', 'past-gigabytes': 'GB' }

function listShortenedHistory({ before, after, listChanged }: PlanContext): string[] {
  return LIMITS.filter((limit) => listChanged(limitsSection).includes(toLimitKey(limit))).flatMap((limit) => {
    const unit = HISTORY_UNITS[limit.name]
    const previous = resolveAmount(before(limitsSection), limit)
    const next = resolveAmount(after(limitsSection), limit)
    if (unit === undefined || next >= previous) return []
    const subject = limit.table === undefined ? 'the history' : `the history of the table ${limit.table}`
    const warning = `Warning: this shortens ${subject} from ${previous} to ${next} ${unit}, and what is beyond that is deleted.`
    return toLimitKey(limit) === 'history-days'
      ? `${warning} The audit log is still kept for the limit audit-days.`
      : warning
  })
}

export const limitsSection: Section<number> = {
  key: 'limits',
  noun: 'limit',
  summary: 'The limits and retention periods that replace a default.',
  schema: z.strictObject(
    Object.fromEntries(
      LIMITS.map((limit) => [
        toLimitKey(limit),
        amountSchema.describe(`default: ${LIMIT_DEFINITIONS[limit.name].amount}`).optional(),
      ]),
    ),
  ),
  read: ({ limits }) =>
    new Map(
      LIMITS.filter((limit) => toLimitHashField(limit) in limits).map((limit) => [
        toLimitKey(limit),
        Number(limits[toLimitHashField(limit)]),
      ]),
    ),
  listWarnings: listShortenedHistory,
  write: writeLimits,
}

function writeLimits({ before, after, listChanged }: PlanContext): FunctionCall[] {
  const calls = LIMITS.filter((limit) => listChanged(limitsSection).includes(toLimitKey(limit))).map(
    (limit): FunctionCall => [
      'netq_limit',
      toLimitHashField(limit),
      String(after(limitsSection).get(toLimitKey(limit)) ?? ''),
    ],
  )
  const days = resolveAmount(before(limitsSection), { name: 'past-days' })
  if (resolveAmount(after(limitsSection), { name: 'past-days' }) >= days) return calls
  // Stores audit-days unless it exists. netq_limit does that too, but not in the library of release 0.4.0.
  return [['netq_token', 'audit-state', 'replace', 'min-days', String(days), ''], ...calls]
}

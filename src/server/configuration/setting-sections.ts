import { z } from 'zod'
import { CONFIGURABLE_SETTINGS } from '../../contracts/protocol/configuration-edit.ts'
import {
  historyTableNames,
  LIMIT_DEFINITIONS,
  type LimitEdit,
  limitNames,
  MAX_LIMIT_VALUE,
  PER_TABLE_LIMITS,
  toLimitCliName,
  toLimitHashField,
} from '../../contracts/settings/limits.ts'
import type { ScalarSetting } from '../../contracts/settings/scalar-setting.ts'
import { describeChoice } from './field-schemas.ts'
import type { Section } from './section.ts'

const describeSetting = ({ commands }: ScalarSetting): string =>
  'set' in commands ? commands.set : Object.values(commands.byValue)[0]!.summary

export const settingsSection: Section<string> = {
  key: 'settings',
  noun: 'setting',
  summary: 'Probes, flow learning, and how alerts are sent.',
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
  ...limitNames.map((name) => ({ name })),
  ...PER_TABLE_LIMITS.flatMap((name) => historyTableNames.map((table) => ({ name, table }))),
]
const toLimitKey = (limit: LimitEdit): string => toLimitCliName(toLimitHashField(limit))
const AMOUNT_RULE = `a limit must be a whole number from 1 to ${MAX_LIMIT_VALUE}`
const amountSchema = z.int(AMOUNT_RULE).min(1, AMOUNT_RULE).max(MAX_LIMIT_VALUE, AMOUNT_RULE)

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
  write: ({ after, listChanged }) =>
    LIMITS.filter((limit) => listChanged(limitsSection).includes(toLimitKey(limit))).map((limit) => [
      'netq_limit',
      toLimitHashField(limit),
      String(after(limitsSection).get(toLimitKey(limit)) ?? ''),
    ]),
}

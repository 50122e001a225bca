import type { ExpectedCable } from '../../settings/blueprint/schema.ts'
import type { CustomCheck } from '../../settings/custom-checks/schema.ts'
import { type EnrollmentToken, enrollmentSetting } from '../../settings/enrollment/schema.ts'
import type { NamedSettingRecord, SettingStorage } from '../../settings/framework/named-setting.ts'
import { type IntentRule, parseFileRules, parseTraceRules } from '../../settings/intent/schema.ts'
import { withDefaultRules } from '../../settings/thresholds/defaults.ts'
import { type ThresholdRule, thresholdSetting } from '../../settings/thresholds/schema.ts'
import {
  type ScheduledValidation,
  validationSetting,
  withBuiltinValidations,
} from '../../settings/validations/schema.ts'
import type { StoreHandle } from '../client/local-connection.ts'
import { readControlField, readControlHash } from '../migrations/read.ts'
import { readScalarSetting } from './scalar.ts'

/** Reads all stored records of a named setting, in the setting's order. */
export async function readNamedRecords<T extends NamedSettingRecord>(
  store: StoreHandle,
  setting: SettingStorage<T>,
): Promise<T[]> {
  const { key, foreign } = setting
  const [own, others] = await Promise.all([
    readControlHash(store, key),
    foreign ? readControlHash(store, foreign.hash).then(foreign.listRecords) : [],
  ])
  return [...Object.values(own).map((text) => JSON.parse(text) as T), ...others].sort(setting.compare)
}

/** Reads one record by its name or, for an API token, by its digest. */
export async function readNamedRecord<T extends NamedSettingRecord>(
  store: StoreHandle,
  setting: SettingStorage<T>,
  field: string,
): Promise<T | undefined> {
  const text = await readControlField(store, setting.key, field)
  return text === undefined ? undefined : (JSON.parse(text) as T)
}

/** Reads all validations, including the built-in ones. */
export async function readValidations(store: StoreHandle): Promise<ScheduledValidation[]> {
  return withBuiltinValidations(await readNamedRecords(store, validationSetting))
}

/** Reads all threshold rules, including the default ones. */
export async function readThresholdRules(store: StoreHandle): Promise<ThresholdRule[]> {
  return withDefaultRules(await readNamedRecords(store, thresholdSetting))
}

/** Reads the names of the notifier's integrations. Its settings were validated when they were published. */
export async function readIntegrationNames({ redis, keys }: StoreHandle): Promise<string[]> {
  const text = await redis.hget(keys.settings, 'text')
  const sections = JSON.parse(text || '{}') as { 'notifier-integrations'?: { name: unknown }[] | null }
  return (sections['notifier-integrations'] ?? []).map(({ name }) => String(name))
}

/** Reads the enrollment mode and the metadata of the enrollment tokens. */
export async function readEnrollmentSettings(store: StoreHandle) {
  const [choice, tokens] = await Promise.all([
    readScalarSetting(store, enrollmentSetting),
    readControlHash(store, 'enrollment-tokens'),
  ])
  return { choice, tokens: Object.values(tokens).map((text) => JSON.parse(text) as EnrollmentToken) }
}

/** The only field of the `blueprint` hash. */
export const BLUEPRINT_FIELD = 'cables'
/** Returns a server's field of the `checks` hash. */
export const formatCustomChecksField = (server: string) => `own ${server}`

/** Reads the expected cabling. Resolves to undefined if no blueprint is configured. */
export async function readBlueprint(store: StoreHandle): Promise<ExpectedCable[] | undefined> {
  const text = await readControlField(store, 'blueprint', BLUEPRINT_FIELD)
  return text === undefined ? undefined : (JSON.parse(text) as ExpectedCable[])
}

/** Reads the rules of the intent: those of the file in its order, and then the scheduled traces. */
export async function readIntent(store: StoreHandle): Promise<IntentRule[]> {
  const hash = await readControlHash(store, 'intent')
  return [...parseFileRules(hash), ...parseTraceRules(hash)]
}

/**
 * Reads the custom checks of all current members. Identical checks are merged. If different checks share a
 * name, the later ones get their server's address appended.
 */
export async function readCustomChecks(store: StoreHandle): Promise<CustomCheck[]> {
  const [fields, serverList] = await Promise.all([
    readControlHash(store, 'checks'),
    store.redis.hget(store.keys.cluster, 'servers'),
  ])
  const servers = serverList?.split(' ') ?? []
  const checks = new Map<string, CustomCheck>()
  for (const [name, text] of Object.entries(fields).sort()) {
    const server = name.slice(formatCustomChecksField('').length)
    if (servers.length > 1 && !servers.includes(server)) continue
    for (const check of JSON.parse(text) as CustomCheck[]) {
      const existing = checks.get(check.name)
      if (JSON.stringify(existing) === JSON.stringify(check)) continue
      const uniqueName = existing ? `${check.name} of ${server}` : check.name
      checks.set(uniqueName, { ...check, name: uniqueName })
    }
  }
  return [...checks.values()]
}

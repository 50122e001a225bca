import { type ConfigurationEdit, toRecordWrite } from './configuration-edit.ts'
import type {
  NamedSettingDefinition,
  NamedSettingRecord,
  NamedSettingView,
  SettingStorage,
} from './framework/named-setting.ts'
import { storedSettings } from './stored-settings.generated.ts'

/** Everything that is stored as named records, including what has routes of its own. */
export const STORED_SETTINGS: readonly SettingStorage[] = storedSettings

/** The settings that `netq show|del <noun>` lists and deletes. */
export const LISTED_SETTINGS: readonly NamedSettingView[] = STORED_SETTINGS.filter(
  (setting): setting is NamedSettingView => 'columns' in setting,
)

/** The settings whose `add` route derives from the declaration, too. */
export const NAMED_SETTINGS: readonly NamedSettingDefinition[] = LISTED_SETTINGS.filter(
  (setting): setting is NamedSettingDefinition => 'parseRequest' in setting,
)

/** @param digest of a new token, under which its record is stored */
export function buildAddEdit<T extends NamedSettingRecord>(
  { key, maxRecords }: Pick<SettingStorage<T>, 'key' | 'maxRecords'>,
  record: T,
  digest?: string,
): ConfigurationEdit {
  const write = toRecordWrite(key, digest ?? record.name, record)
  return { records: [{ ...write, requires: { is: 'free-name', maxRecords } }] }
}

/** The master applies this edit only if it still has `previous`, so that no concurrent change is lost. */
export function buildReplaceEdit<T extends NamedSettingRecord>(
  { key }: SettingStorage<T>,
  record: T,
  previous: T | undefined,
): ConfigurationEdit {
  const requires = { is: 'unchanged', previous: previous ? JSON.stringify(previous) : '' } as const
  return { records: [{ ...toRecordWrite(key, record.name, record), requires }] }
}

/** The master finds the record, so a token can be revoked through a replica that has not received it. */
export function buildDeleteEdit({ key }: Pick<SettingStorage, 'key'>, name: string): ConfigurationEdit {
  return { records: [{ hash: key, field: name, text: '', requires: { is: 'known-name' } }] }
}

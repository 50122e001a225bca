import { type ConfigurationEdit, type RecordWrite, toRecordWrite } from './configuration-edit.ts'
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

/** Stores a record in the hash that it belongs in, and deletes it from the other. The own hash is first. */
export function listRecordWrites<T extends NamedSettingRecord>(
  { key, foreign }: Pick<SettingStorage<T>, 'key' | 'foreign'>,
  field: string,
  record: T | undefined,
): RecordWrite[] {
  const stored = record && foreign?.toStored(record)
  const own = toRecordWrite(key, field, stored ? undefined : record)
  return foreign ? [own, toRecordWrite(foreign.hash, foreign.fieldPrefix + field, stored)] : [own]
}

/** @param digest of a new token, under which its record is stored */
export function buildAddEdit<T extends NamedSettingRecord>(
  setting: Pick<SettingStorage<T>, 'key' | 'maxRecords' | 'foreign'>,
  record: T,
  digest?: string,
): ConfigurationEdit {
  const { key, maxRecords } = setting
  const records = listRecordWrites(setting, digest ?? record.name, record).map((write): RecordWrite => {
    const isOwn = write.hash === key && write.text !== ''
    return { ...write, requires: isOwn ? { is: 'free-name', maxRecords } : { is: 'unchanged', previous: '' } }
  })
  return { records }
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

import type { ConfigurationEdit } from '../../settings/configuration-edit.ts'
import type { SettingEdit, SettingKind } from '../../settings/setting-writes.ts'
import { encryptText } from './records.ts'

/** Encrypts the secrets that an edit would store. Its preconditions already have the stored text. */
export function encryptEdit<K extends SettingKind>(
  key: string,
  kind: K,
  edit: SettingEdit<K>,
): SettingEdit<K> {
  if (kind !== 'configuration') return edit
  const records = (edit as ConfigurationEdit).records.map((record) => ({
    ...record,
    text: encryptText(key, record.hash, record.text),
  }))
  return { ...edit, records }
}

import type { FunctionCall } from '../../settings/framework/configuration-edit.ts'
import type { SettingEdit, SettingKind } from '../../settings/framework/setting-writes.ts'
import { encryptText } from './records.ts'

type EditEncrypters = { readonly [K in SettingKind]?: (key: string, edit: SettingEdit<K>) => SettingEdit<K> }

const encryptRecord = <T>(key: string, hash: string, record: T): T =>
  JSON.parse(encryptText(key, hash, JSON.stringify(record))) as T

function encryptCall(key: string, call: FunctionCall): FunctionCall {
  const encryptWord = (index: number, hash: string) =>
    call.with(index, encryptText(key, hash, call[index]!)) as FunctionCall
  if (call[0] === 'netq_put_credential') return encryptWord(1, 'credentials')
  return call[0] === 'netq_settings' ? encryptWord(2, 'settings') : call
}

const ENCRYPTERS: EditEncrypters = {
  named: (key, edit) =>
    edit.do === 'del' ? edit : { ...edit, record: encryptRecord(key, edit.key, edit.record) },
  devices: (key, edit) =>
    edit.do === 'put-credential'
      ? { ...edit, credential: encryptRecord(key, 'credentials', edit.credential) }
      : edit,
  configuration: (key, edit) => ({ ...edit, calls: edit.calls.map((call) => encryptCall(key, call)) }),
}

/** Encrypts the secrets that an edit would store. Its preconditions already have the stored text. */
export function encryptEdit<K extends SettingKind>(
  key: string,
  kind: K,
  edit: SettingEdit<K>,
): SettingEdit<K> {
  return ENCRYPTERS[kind]?.(key, edit) ?? edit
}

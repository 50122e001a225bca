/** Where the stored settings have their secrets. Only those are encrypted, so the rest needs no key. */

import { isJsonObject, parseJsonObject } from '../../base/text/parse/json.ts'
import type { SecretOwner } from '../../protocol/messages/lost-secrets.ts'
import { findLoginType } from '../../settings/devices/login-types.ts'
import { LOST_SECRET } from '../../settings/framework/lost-secret.ts'
import { listSecretKeys } from '../../settings/notifier/channel-types.ts'
import { isEncrypted } from './cipher.ts'

type Fields = Record<string, unknown>

interface SecretField {
  readonly owner: SecretOwner
  readonly container: Fields
  readonly key: string
}

/** @param path keys separated by dots */
function locate(owner: SecretOwner, record: unknown, path: string): SecretField[] {
  const [key = '', ...rest] = path.split('.')
  if (!isJsonObject(record) || record[key] === undefined || record[key] === null) return []
  return rest.length > 0 ? locate(owner, record[key], rest.join('.')) : [{ owner, container: record, key }]
}

/** A proxy is a secret only if its URL has a password. */
const locateProxy = (owner: SecretOwner, record: unknown): SecretField[] =>
  locate(owner, record, 'proxy').filter(
    ({ container: { proxy } }) => String(proxy).includes('@') || isEncrypted(proxy) || proxy === LOST_SECRET,
  )

function locateInChannel(channel: Fields): SecretField[] {
  const owner = { kind: 'channel', name: String(channel.name), type: String(channel.type) } as const
  const secrets = listSecretKeys(channel.type).flatMap((key) => locate(owner, channel, key))
  return [...secrets, ...locateProxy(owner, channel)]
}

function locateInCredential({ name, login }: Fields): SecretField[] {
  const type = String((login as Fields | undefined)?.type)
  return Object.values(findLoginType(type)?.values ?? {})
    .filter(({ secret, isFile }) => secret ?? isFile)
    .flatMap(({ path }) => locate({ kind: 'credential', name: String(name), type }, login, path))
}

/** By control hash. Each takes the JSON of one field. */
const LOCATORS: Readonly<Record<string, (record: Fields) => SecretField[]>> = {
  settings: (sections) => [
    ...((sections['notifier-integrations'] ?? []) as Fields[]).flatMap(locateInChannel),
    ...locateProxy({ kind: 'proxy', name: 'proxy' }, sections['netq-notifier']),
  ],
  credentials: locateInCredential,
  sites: (site) => locate({ kind: 'site', name: String(site.name) }, site, 'access.token'),
  sso: (setting) => locate({ kind: 'sso', name: String(setting.name) }, setting, 'secret'),
}

/** The control hashes that have secrets. */
export const SECRET_HASHES: readonly string[] = Object.keys(LOCATORS)

/** Returns the text of a hash's field with each of its secrets converted. Other text is returned as it is. */
export function mapSecrets(
  hash: string,
  text: string,
  convert: (secret: unknown, owner: SecretOwner) => unknown,
): string {
  const record = Object.hasOwn(LOCATORS, hash) ? parseJsonObject(text) : undefined
  const fields = record ? LOCATORS[hash]!(record) : []
  for (const { owner, container, key } of fields) container[key] = convert(container[key], owner)
  return fields.length > 0 ? JSON.stringify(record) : text
}

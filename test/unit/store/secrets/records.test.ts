import { expect, test } from 'vitest'
import { createChannel } from '../../../../src/notifier/channels/index.ts'
import { parseStoredSettings } from '../../../../src/notifier/store/settings-sync.ts'
import { describeLostSecret } from '../../../../src/protocol/messages/lost-secrets.ts'
import { hasLostSecret } from '../../../../src/settings/framework/lost-secret.ts'
import { decryptValue, encryptValue } from '../../../../src/store/secrets/cipher.ts'
import { encryptEdit } from '../../../../src/store/secrets/edits.ts'
import {
  decryptHashes,
  isWrongKey,
  listLostSecrets,
  reencryptHashes,
} from '../../../../src/store/secrets/records.ts'

const KEY = 'ab'.repeat(32)
const OTHER_KEY = 'cd'.repeat(32)
const MAIL = { type: 'email', server: 'mail.example.net', from: 'a@example.net', to: ['b@example.net'] }
const CHANNELS = [
  { name: 'slack', type: 'slack', webhook: 'https://example.net/sesame', url: 'https://example.org/sesame' },
  { name: 'pd', type: 'pagerduty', api_integration_key: 'sesame', api_access_key: 'sesame' },
  { name: 'hook', type: 'webhook', url: 'https://example.net/sesame', secret: 'sesame-0123456789' },
  { name: 'mail', ...MAIL, user: 'netq', password: 'sesame' },
  { name: 'am', type: 'alertmanager', urls: ['https://example.net'], token: 'sesame' },
  { name: 'relayed', type: 'alertmanager', urls: ['https://example.net'], proxy: 'http://a:sesame@proxy' },
  { name: 'direct', type: 'alertmanager', urls: ['https://example.net'], proxy: 'none' },
  { name: 'plain', ...MAIL },
]
const LOGINS = {
  v2c: { type: 'snmp-v2c', community: 'sesame' },
  v3: { type: 'snmp-v3', user: 'u', auth: { passphrase: 'sesame-1' }, privacy: { passphrase: 'sesame-2' } },
  user: { type: 'password', user: 'u', password: 'sesame', enable: 'sesame' },
  ssh: { type: 'ssh-key', user: 'u', key: 'sesame', passphrase: 'sesame' },
}
const SITE = { name: 'paris', access: { servers: [], token: 'sesame' } }
const SSO = { name: 'oidc', secret: 'sesame' }
const SECTIONS = { 'netq-notifier': { proxy: 'http://a:sesame@proxy' }, 'notifier-integrations': CHANNELS }
const CLEAR = {
  settings: { version: '3', text: JSON.stringify(SECTIONS) },
  credentials: Object.fromEntries(
    Object.entries(LOGINS).map(([name, login]) => [name, JSON.stringify({ name, login })]),
  ),
  sites: { paris: JSON.stringify(SITE), here: '{"name":"here"}' },
  sso: { oidc: JSON.stringify(SSO) },
  labels: { text: '{"secret":"no secret"}' },
}
const ENCRYPTED = reencryptHashes(KEY, [], CLEAR)

test('every secret is encrypted, and comes back as the same text', () => {
  expect(JSON.stringify(ENCRYPTED)).not.toContain('sesame')
  expect(decryptHashes(() => KEY, ENCRYPTED)).toEqual(CLEAR)
  expect(listLostSecrets(KEY, ENCRYPTED)).toEqual([])
})

test('an unchanged secret keeps its text, which does not show its length', () => {
  expect(reencryptHashes(KEY, [], ENCRYPTED)).toEqual(ENCRYPTED)
  expect(encryptValue(KEY, 'a')).toHaveLength(encryptValue(KEY, 'a'.repeat(40)).length)
  expect(encryptValue(KEY, 'a')).not.toBe(encryptValue(OTHER_KEY, 'a'))
})

test('a value that was altered is not decrypted, and one that looks encrypted is an ordinary secret', () => {
  const text = encryptValue(KEY, 'sesame')
  const altered = text.slice(0, -9) + (text.at(-9) === 'A' ? 'B' : 'A') + text.slice(-8)
  for (const bad of [altered, text.slice(0, -9), text.slice(0, 20)])
    expect(decryptValue(KEY, bad)).toBeUndefined()
  expect(decryptValue(KEY, encryptValue(KEY, text))).toBe(text)
})

test('clear text needs no key', () => {
  expect(decryptHashes(() => expect.unreachable(), CLEAR)).toEqual(CLEAR)
  expect([CLEAR, ENCRYPTED].map((hashes) => isWrongKey(OTHER_KEY, hashes))).toEqual([false, true])
})

test('the old key converts all secrets to a new one', () => {
  expect(reencryptHashes(OTHER_KEY, [KEY], ENCRYPTED)).toEqual(reencryptHashes(OTHER_KEY, [], CLEAR))
})

test.each([
  ['sites', SITE],
  ['sso', SSO],
])('an edit of %s is stored encrypted', (hash, record) => {
  const write = { hash, field: record.name, requires: { is: 'unchanged', previous: 'stored' } }
  const edit = encryptEdit(KEY, 'configuration', { records: [{ ...write, text: JSON.stringify(record) }] })
  expect(edit.records).toEqual([{ ...write, text: ENCRYPTED[hash][record.name] }])
})

test('without the key, only the objects with a secret are broken, and each has its command', async () => {
  const restored = reencryptHashes(OTHER_KEY, [], ENCRYPTED)
  const lost = listLostSecrets(OTHER_KEY, restored)
  expect(lost.map(({ name }) => name).join(' ')).toBe(
    'slack pd hook mail am relayed proxy v2c v3 user ssh paris oidc',
  )
  expect(describeLostSecret(lost[0])).toBe(
    'the secret of the channel slack is lost. To enter it again, run: netq add channel slack slack webhook <url>',
  )
  const { integrations } = await parseStoredSettings(decryptHashes(() => OTHER_KEY, restored).settings.text)
  expect(integrations.filter((one) => !hasLostSecret(one)).map(({ name }) => name)).toEqual([
    'direct',
    'plain',
  ])
  expect(await createChannel(integrations[0], {}).send([], AbortSignal.abort())).toEqual({
    accepted: 0,
    problem: expect.stringContaining('its secret is lost'),
  })
})

import { afterAll, beforeAll, beforeEach, expect, test } from 'vitest'
import { apiTokenSetting } from '../../../../src/settings/api-tokens/schema.ts'
import { backupRecipientSetting } from '../../../../src/settings/backup-recipients/schema.ts'
import type { ConfigurationEdit } from '../../../../src/settings/configuration-edit.ts'
import { buildAddEdit, buildDeleteEdit } from '../../../../src/settings/registry.ts'
import { siteSetting } from '../../../../src/settings/sites/schema.ts'
import { snapshotSetting } from '../../../../src/settings/snapshots/schema.ts'
import { NOTIFIER_USER, READER_USER } from '../../../../src/store/client/constants.ts'
import { buildStoreKeys } from '../../../../src/store/client/keys.ts'
import { readNamedRecord, readNamedRecords } from '../../../../src/store/settings/read.ts'
import { generateApiToken, hashApiToken, readApiToken } from '../../../../src/store/settings/tokens.ts'
import { applySettingEdit } from '../../../../src/store/settings/write.ts'
import { startStore } from '../../../support/redis.ts'
import { configure } from '../../../support/setting-edits.ts'

let store: Awaited<ReturnType<typeof startStore>>
let keys: ReturnType<typeof buildStoreKeys>
beforeAll(async () => {
  store = await startStore()
  keys = buildStoreKeys(store.secrets.prefix)
})
afterAll(() => store.stop())
beforeEach(async () => {
  await store.admin.del(keys.control(apiTokenSetting.key))
})

const add = (name: string, text: string): ConfigurationEdit =>
  buildAddEdit(apiTokenSetting, { name, created: 7, by: 'alice on 10.0.0.5' }, hashApiToken(text))
const edit = async (change: ConfigurationEdit) => (await configure(store.admin, change)).outcome
/** Connects as the read-only user, like netqd. */
async function asReader() {
  const redis = await store.as({ username: READER_USER, password: store.secrets.reader })
  return { redis, keys }
}

test('an API token is found only by its exact value, until it is deleted', async () => {
  const text = generateApiToken()
  expect(await edit(add('dashboard', text))).toBe('OK')
  const reader = await asReader()
  expect(await readApiToken(reader, text)).toEqual({ name: 'dashboard', created: 7, by: 'alice on 10.0.0.5' })
  for (const wrong of [generateApiToken(), hashApiToken(text), '', `${text} `, text.toUpperCase()])
    expect(await readApiToken(reader, wrong)).toBeUndefined()
  expect(JSON.stringify(await store.admin.hgetall(keys.control(apiTokenSetting.key)))).not.toContain(
    text.slice(5),
  )
  expect(await edit(buildDeleteEdit(apiTokenSetting, 'dashboard'))).toBe('OK')
  expect(await readApiToken(reader, text)).toBeUndefined()
  expect(await edit(buildDeleteEdit(apiTokenSetting, 'dashboard'))).toBe('UNKNOWN')
})

const addRestricted = (text: string, limits: object) => {
  const record = { name: 'limited', created: 1_798_000_000_123, by: 'alice on 10.0.0.5', ...limits }
  return edit(buildAddEdit(apiTokenSetting, record, hashApiToken(text)))
}

test('a restricted token of 0.5.0 is found under its other digest, but never without its restrictions', async () => {
  const text = generateApiToken()
  const reader = await asReader()
  await addRestricted(`restricted ${text}`, { scopes: ['check'] })
  expect(await readApiToken(reader, text)).toMatchObject({ scopes: ['check'] })
  await edit(buildDeleteEdit(apiTokenSetting, 'limited'))
  await addRestricted(`restricted ${text}`, {})
  expect(await readApiToken(reader, text)).toBeUndefined()
})

test('a new token replaces an expired one of the same name', async () => {
  const expired = generateApiToken()
  const current = generateApiToken()
  await addRestricted(expired, { until: 8 })
  expect(await edit(add('limited', current))).toBe('OK')
  expect(await readNamedRecords(await asReader(), apiTokenSetting)).toMatchObject([{ created: 7 }])
})

test('the last use only moves forward, and does not pass to another token of the same name', async () => {
  const text = generateApiToken()
  const limits = { scopes: ['check', 'trace'], until: 4_000_000_000_123, lastUse: null }
  await addRestricted(text, limits)
  const before = await readApiToken(await asReader(), text)
  const use = async (at: number, address: string, created = before!.created) => {
    await applySettingEdit(store.admin, 1, 'tokenUse', { uses: [{ name: 'limited', created, at, address }] })
    return readApiToken(await asReader(), text)
  }
  expect(await use(5, '10.0.0.1', 7)).toEqual(before)
  const used = { ...before, lastUse: { at: 1_798_000_000_999, address: 'fd00::2' } }
  expect(await use(1_798_000_000_999, 'fd00::2')).toEqual(used)
  expect(await use(1_798_000_000_998, '10.0.0.3')).toEqual(used)
})

test('token names are unique, and there are at most 100 tokens', async () => {
  expect(await edit(add('a', generateApiToken()))).toBe('OK')
  expect(await edit(add('a', generateApiToken()))).toBe('TAKEN')
  for (let i = 1; i < 100; i++) await edit(add(`t${i}`, generateApiToken()))
  expect(await edit(add('b', generateApiToken()))).toBe('FULL')
  expect(await readNamedRecords(await asReader(), apiTokenSetting)).toHaveLength(100)
})

test('a snapshot has a unique name, and is found by it', async () => {
  const buildSnapshot = (name: string, time: number) => ({ name, time, created: 7, by: 'alice on 10.0.0.5' })
  const snapshot = buildSnapshot('before-upgrade', 5)
  expect(await edit(buildAddEdit(snapshotSetting, snapshot))).toBe('OK')
  expect(await edit(buildAddEdit(snapshotSetting, buildSnapshot('before-upgrade', 6)))).toBe('TAKEN')
  expect(await edit(buildAddEdit(snapshotSetting, buildSnapshot('outage', 4)))).toBe('OK')
  const reader = await asReader()
  expect(await readNamedRecord(reader, snapshotSetting, 'before-upgrade')).toEqual(snapshot)
  expect(await readNamedRecords(reader, snapshotSetting)).toMatchObject([{ name: 'outage' }, snapshot])
  expect(await readNamedRecords(reader, apiTokenSetting)).toEqual([])
  expect(await edit(buildDeleteEdit(snapshotSetting, 'before-upgrade'))).toBe('OK')
  expect(await edit(buildDeleteEdit(snapshotSetting, 'before-upgrade'))).toBe('UNKNOWN')
  expect(await readNamedRecord(reader, snapshotSetting, 'before-upgrade')).toBeUndefined()
})

test('neither a network client nor a service can create a token', async () => {
  const notifier = { username: NOTIFIER_USER, password: store.secrets.notifier }
  const reader = { username: READER_USER, password: store.secrets.reader }
  for (const login of [undefined, notifier, reader]) {
    const redis = await store.as(login)
    await expect(configure(redis, add('mine', generateApiToken()))).rejects.toThrow()
    await expect(redis.hset(keys.control(apiTokenSetting.key), 'x', 'y')).rejects.toThrow()
  }
  expect(await store.admin.exists(keys.control(apiTokenSetting.key))).toBe(0)
})

test('a restore neither revives nor removes tokens', async () => {
  const old = generateApiToken()
  const current = generateApiToken()
  const restore = async () => {
    const call = (...args: string[]) => store.admin.call('FCALL', 'netq_restore', 0, ...args)
    await call('begin', 'id1')
    await store.admin.hset(`${keys.staged}c:tokens`, hashApiToken(old), '{"name":"old"}')
    await call('ready', 'id1')
    await call('swap', 'id1', 'a backup')
    return readNamedRecords(await asReader(), apiTokenSetting)
  }
  // The token was deleted after the backup was made.
  expect(await restore()).toEqual([])
  await edit(add('now', current))
  expect(await restore()).toMatchObject([{ name: 'now' }])
})

test('a restore does not bring backup recipients or sites', async () => {
  const call = (...args: string[]) => store.admin.call('FCALL', 'netq_restore', 0, ...args)
  await call('begin', 'id1')
  await store.admin.hset(`${keys.staged}c:${backupRecipientSetting.key}`, 'leaked', '{"name":"leaked"}')
  await store.admin.hset(`${keys.staged}c:${siteSetting.key}`, 'deleted', '{"name":"deleted"}')
  await call('ready', 'id1')
  await call('swap', 'id1', 'a backup')
  expect(await readNamedRecords(await asReader(), backupRecipientSetting)).toEqual([])
  expect(await readNamedRecords(await asReader(), siteSetting)).toEqual([])
})

test('an expired token frees its name and its slot', async () => {
  await store.admin.del(keys.control(apiTokenSetting.key))
  const issue = (name: string, until = Date.now() + 3_600_000) => {
    const record = { name, created: 7, by: 'alice', until }
    return edit(buildAddEdit(apiTokenSetting, record, hashApiToken(generateApiToken())))
  }
  for (const name of ['monday', 'tuesday']) await issue(name, 8)
  expect([await issue('tuesday'), await issue('tuesday')]).toEqual(['OK', 'TAKEN'])
  for (let i = 1; i < apiTokenSetting.maxRecords; i++) expect(await issue(`s${i}`)).toBe('OK')
  expect(await issue('more')).toBe('FULL')
})

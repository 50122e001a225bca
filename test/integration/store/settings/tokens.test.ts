import { randomBytes } from 'node:crypto'
import { afterAll, beforeAll, beforeEach, expect, test } from 'vitest'
import type { TokenEdit } from '../../../../src/model/settings/api-token.ts'
import { NOTIFIER_USER, READER_USER } from '../../../../src/store/client/constants.ts'
import { buildStoreKeys } from '../../../../src/store/client/keys.ts'
import {
  applySettingEdit,
  generateApiToken,
  hashApiToken,
  readApiToken,
  readApiTokens,
} from '../../../../src/store/settings/api-tokens.ts'
import { readNamedSnapshot, readNamedSnapshots } from '../../../../src/store/settings/named-snapshots.ts'
import { readSuppressions } from '../../../../src/store/settings/suppressions.ts'
import { startStore } from '../../../support/redis.ts'

let store: Awaited<ReturnType<typeof startStore>>
let keys: ReturnType<typeof buildStoreKeys>
beforeAll(async () => {
  store = await startStore()
  keys = buildStoreKeys(store.secrets.prefix)
})
afterAll(() => store.stop())
beforeEach(async () => {
  await store.admin.del(keys.tokens)
})

const add = (name: string, text: string): TokenEdit => ({
  do: 'add',
  digest: hashApiToken(text),
  token: { name, created: 7, by: 'alice on 10.0.0.5' },
})
const edit = (one: TokenEdit) => applySettingEdit(store.admin, 1, one)
/** As netqd reads. */
async function asReader() {
  const redis = await store.as({ username: READER_USER, password: store.secrets.reader })
  return { redis, keys }
}

test('a token is found by its text and by nothing else, until it is deleted', async () => {
  const text = generateApiToken()
  expect(await edit(add('dashboard', text))).toBe('OK')
  const reader = await asReader()
  expect(await readApiToken(reader, text)).toEqual({ name: 'dashboard', created: 7, by: 'alice on 10.0.0.5' })
  for (const wrong of [generateApiToken(), hashApiToken(text), '', `${text} `, text.toUpperCase()])
    expect(await readApiToken(reader, wrong)).toBeUndefined()
  expect(JSON.stringify(await store.admin.hgetall(keys.tokens))).not.toContain(text.slice(5))
  expect(await edit({ do: 'del', name: 'dashboard' })).toBe('OK')
  expect(await readApiToken(reader, text)).toBeUndefined()
  expect(await edit({ do: 'del', name: 'dashboard' })).toBe('UNKNOWN')
})

test('there is one of a name, and a hundred at most', async () => {
  expect(await edit(add('a', generateApiToken()))).toBe('OK')
  expect(await edit(add('a', generateApiToken()))).toBe('TAKEN')
  for (let i = 1; i < 100; i++) await edit(add(`t${i}`, generateApiToken()))
  expect(await edit(add('b', generateApiToken()))).toBe('FULL')
  expect(await readApiTokens(await asReader())).toHaveLength(100)
})

test('a moment has a name of its own, and is found by it', async () => {
  const named = (name: string, time: number) => ({ name, time, created: 7, by: 'alice on 10.0.0.5' })
  const moment = named('before-upgrade', 5)
  expect(await edit({ do: 'add-moment', moment })).toBe('OK')
  expect(await edit({ do: 'add-moment', moment: named('before-upgrade', 6) })).toBe('TAKEN')
  expect(await edit({ do: 'add-moment', moment: named('outage', 4) })).toBe('OK')
  const reader = await asReader()
  expect(await readNamedSnapshot(reader, 'before-upgrade')).toEqual(moment)
  expect(await readNamedSnapshots(reader)).toMatchObject([{ name: 'outage' }, moment])
  expect(await readApiTokens(reader)).toEqual([])
  expect(await edit({ do: 'del-moment', name: 'before-upgrade' })).toBe('OK')
  expect(await edit({ do: 'del-moment', name: 'before-upgrade' })).toBe('UNKNOWN')
  expect(await readNamedSnapshot(reader, 'before-upgrade')).toBeUndefined()
})

test('a suppression is kept with all that it says, for whoever answers questions', async () => {
  const suppression = { name: 'spare', created: 7, by: 'alice on 10.0.0.5', check: 'bgp', about: 'swp3*' }
  expect(await edit({ do: 'add-suppression', suppression })).toBe('OK')
  expect(await edit({ do: 'add-suppression', suppression })).toBe('TAKEN')
  expect(await readSuppressions(await asReader())).toEqual([suppression])
  expect(await edit({ do: 'del-suppression', name: 'spare' })).toBe('OK')
  expect(await readSuppressions(await asReader())).toEqual([])
})

test('neither the network nor a service can make one', async () => {
  const args = ['tokens', 'add', 'mine', randomBytes(32).toString('hex'), '{"name":"mine"}']
  const notifier = { username: NOTIFIER_USER, password: store.secrets.notifier }
  const reader = { username: READER_USER, password: store.secrets.reader }
  for (const login of [undefined, notifier, reader]) {
    const redis = await store.as(login)
    await expect(redis.call('FCALL', 'netq_token', 0, ...args)).rejects.toThrow()
    await expect(redis.hset(keys.tokens, 'x', 'y')).rejects.toThrow()
  }
  expect(await store.admin.exists(keys.tokens)).toBe(0)
})

test('a restore brings no token back, and takes none away', async () => {
  const [old, now] = [generateApiToken(), generateApiToken()]
  const restore = async () => {
    const call = (...args: string[]) => store.admin.call('FCALL', 'netq_restore', 0, ...args)
    await call('begin', 'id1')
    await store.admin.hset(`${keys.staged}c:tokens`, hashApiToken(old), '{"name":"old"}')
    await call('ready', 'id1')
    await call('swap', 'id1', 'a backup')
    return readApiTokens(await asReader())
  }
  // It was deleted since the backup was made.
  expect(await restore()).toEqual([])
  await edit(add('now', now))
  expect(await restore()).toMatchObject([{ name: 'now' }])
})

test('a suppression that is over gives up its name, and its place', async () => {
  await store.admin.del(keys.suppressions)
  const suppress = (name: string, until = Date.now() + 3_600_000) =>
    edit({ do: 'add-suppression', suppression: { name, check: 'bgp', created: 7, by: 'alice', until } })
  for (const name of ['monday', 'tuesday']) await suppress(name, 8)
  expect([await suppress('tuesday'), await suppress('tuesday')]).toEqual(['OK', 'TAKEN'])
  for (let i = 0; i < 99; i++) expect(await suppress(`s${i}`)).toBe('OK')
  expect(await suppress('more')).toBe('FULL')
})

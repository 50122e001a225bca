import { spawnSync } from 'node:child_process'
import { afterEach, beforeEach, expect, onTestFinished, test } from 'vitest'
import { publishNotifierSettings } from '../../../../src/admin/settings/notifier/editor.ts'
import { writeServiceSecrets } from '../../../../src/base/config/secrets.ts'
import { AofSnapshot } from '../../../../src/cluster/backup/aof-snapshot.ts'
import { ClearTextRewriter } from '../../../../src/cluster/backup/clear-text-rewrite.ts'
import { createLocalMasterStore } from '../../../../src/notifier/store/master-proxy.ts'
import { NotifierRedisConnections } from '../../../../src/notifier/store/notifier-store.ts'
import { buildStoreKeys } from '../../../../src/store/client/keys.ts'
import { migrateStore } from '../../../../src/store/migrate-store.ts'
import { readStoredHashes } from '../../../../src/store/migrations/read.ts'
import { SECRET_HASHES } from '../../../../src/store/secrets/fields.ts'
import { decryptHashes } from '../../../../src/store/secrets/records.ts'
import { startStore } from '../../../support/redis.ts'
import { createSingleServer } from '../../../support/setting-edits.ts'

const CHANNEL = { name: 'ops', type: 'slack', webhook: 'https://example.net/sesame' }
const TEXT = JSON.stringify({ 'notifier-integrations': [CHANNEL] })
const FORMAT_1 = {
  settings: { version: '4', text: TEXT },
  credentials: { lab: '{"name":"lab","login":{"type":"snmp-v2c","community":"sesame"}}' },
  sites: { paris: '{"name":"paris","access":{"servers":[],"token":"sesame"}}' },
  sso: { oidc: '{"name":"oidc","secret":"sesame"}' },
}

let store: Awaited<ReturnType<typeof startStore>>

beforeEach(async () => {
  store = await startStore()
  for (const [name, fields] of Object.entries({ ...FORMAT_1, cluster: { format: '1' } }))
    await store.admin.hset(`${store.secrets.prefix}c:${name}`, fields)
})
afterEach(() => store.stop())

const migrate = () => migrateStore(store.admin, store.secrets.prefix, store.secrets.secretsKey)
const readKey = () => store.secrets.secretsKey
const readStored = () =>
  readStoredHashes({ redis: store.admin, keys: buildStoreKeys(store.secrets.prefix) }, SECRET_HASHES)

test('the migration encrypts every secret in place', async () => {
  await migrate()
  const stored = await readStored()
  expect(JSON.stringify(stored)).not.toContain('sesame')
  expect(decryptHashes(readKey, stored)).toEqual({ ...FORMAT_1, settings: { version: '5', text: TEXT } })
})

test('notifier settings stay readable for the previous release until then, and no later', async () => {
  writeServiceSecrets(store.paths, store.secrets)
  const connections = new NotifierRedisConnections(store.paths, readKey)
  onTestFinished(() => connections.close())
  const notifier = await connections.store()
  const { prefix } = store.secrets
  // Stands in for the library of the previous release.
  const library = `#!lua name=netq
    redis.register_function('netq_settings', function(_, args)
      return redis.call('HSET', '${prefix}c:settings', 'version', args[1] + 1, 'text', args[2])
    end)`
  await store.admin.call('FUNCTION', 'LOAD', 'REPLACE', library)
  const master = async () => createLocalMasterStore(notifier, async () => {})
  const deps = { cluster: createSingleServer(store), view: async () => ({}), master } as never
  expect(await publishNotifierSettings(deps, 4, TEXT)).toBe(true)
  expect((await readStored()).settings).toEqual({ version: '5', text: TEXT })
  await migrate()
  expect(await publishNotifierSettings(deps, 5, TEXT)).toBe(false)
  expect(await notifier.publishUnmigrated(6, TEXT, ['ops'])).toBe(false)
  expect(await notifier.settings()).toEqual({ version: 6, text: TEXT })
  const migrated = (await readStored()).settings.text
  expect(await publishNotifierSettings(deps, 6, TEXT)).toBe(true)
  expect((await readStored()).settings.text).toBe(migrated)
})

test('the append-only file is rewritten, because it still has the clear text', async () => {
  const { admin, secrets } = store
  const [, directory] = await admin.config('GET', 'dir')
  const isInFiles = () => spawnSync('grep', ['-rq', 'sesame', directory]).status === 0
  const isUnfitForBackup = async () => {
    const aof = await AofSnapshot.openWhenFlushed(admin, directory)
    return aof.hasClearTextSecrets(secrets.prefix).finally(() => aof.close())
  }
  const rewriter = new ClearTextRewriter(async () => ({ redis: admin, prefix: secrets.prefix }), directory)
  expect([await rewriter.poll(), await isUnfitForBackup()]).toEqual([1000, false])
  await migrate()
  expect([await isUnfitForBackup(), isInFiles()]).toEqual([true, true])
  await expect.poll(() => rewriter.poll()).toBe(Infinity)
  expect(await isUnfitForBackup()).toBe(false)
  await expect.poll(isInFiles).toBe(false)
})

import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { generateAdminPassword, readAdminPassword } from '../../../../src/config/secrets.ts'
import { resolvePaths } from '../../../../src/platform/paths.ts'
import { buildLegacyAdminAcl } from '../../../../src/server/redis/acl.ts'
import { connectAsAdmin } from '../../../../src/store/client/admin-connection.ts'
import { LEGACY_ADMIN_USER } from '../../../../src/store/client/constants.ts'
import { startStore } from '../../../support/redis.ts'

let store: Awaited<ReturnType<typeof startStore>>
const root = mkdtempSync(join(tmpdir(), 'ad-'))
const paths = resolvePaths(root)

beforeAll(async () => {
  store = await startStore()
  mkdirSync(dirname(paths.redisConfig), { recursive: true })
})
afterAll(async () => {
  await store.stop()
  rmSync(root, { recursive: true, force: true })
})

const open = () => connectAsAdmin({ paths, address: store.address!, secrets: store.secrets }, 'redis')

test('a Redis that build f0105f5 started is administered over its own address, with the log-in of then', async () => {
  await store.admin.call('ACL', 'SETUSER', ...buildLegacyAdminAcl(store.secrets))
  writeFileSync(paths.redisConfig, 'port 6379\n')
  const redis = await open()
  expect(await redis.info('server')).toMatch(/redis_version/)
  redis.disconnect()
  expect(await store.admin.call('ACL', 'DELUSER', LEGACY_ADMIN_USER)).toBe(1)
})

test('any other over its unix socket, and nowhere else, also where its configuration is lost or damaged', async () => {
  for (const text of [`port 6379\nunixsocket ${paths.redisSocket}\n`, 'por', undefined]) {
    rmSync(paths.redisConfig, { force: true })
    if (text !== undefined) writeFileSync(paths.redisConfig, text)
    await expect(open()).rejects.toThrow(`${paths.redisSocket} refused the connection (not running)`)
  }
})

test('the password is made by chance, kept, and none once its file is damaged', () => {
  expect(readAdminPassword(paths)).toBeUndefined()
  const first = generateAdminPassword(paths)
  expect(readAdminPassword(paths)).toBe(first)
  expect(generateAdminPassword(paths)).not.toBe(first)
  writeFileSync(paths.adminPassword, '{')
  expect(readAdminPassword(paths)).toBeUndefined()
})

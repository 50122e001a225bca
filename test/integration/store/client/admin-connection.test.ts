import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { generateAdminPassword, readAdminPassword } from '../../../../src/base/config/secrets.ts'
import { resolvePaths } from '../../../../src/base/platform/paths.ts'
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

test('connects over TCP with the legacy credentials to a Redis started by build f0105f5', async () => {
  await store.admin.call('ACL', 'SETUSER', LEGACY_ADMIN_USER, 'on', `>${store.secrets.legacyAdmin}`, '+info')
  writeFileSync(paths.redisConfig, 'port 6379\n')
  const redis = await open()
  expect(await redis.info('server')).toMatch(/redis_version/)
  redis.disconnect()
  expect(await store.admin.call('ACL', 'DELUSER', LEGACY_ADMIN_USER)).toBe(1)
})

test('otherwise uses only the unix socket, even if the config file is missing or corrupt', async () => {
  for (const text of [`port 6379\nunixsocket ${paths.redisSocket}\n`, 'por', undefined]) {
    rmSync(paths.redisConfig, { force: true })
    if (text !== undefined) writeFileSync(paths.redisConfig, text)
    await expect(open()).rejects.toThrow(`${paths.redisSocket} refused the connection (not running)`)
  }
})

test('the admin password is random, persisted, and undefined if its file is corrupt', () => {
  expect(readAdminPassword(paths)).toBeUndefined()
  const first = generateAdminPassword(paths)
  expect(readAdminPassword(paths)).toBe(first)
  expect(generateAdminPassword(paths)).not.toBe(first)
  writeFileSync(paths.adminPassword, '{')
  expect(readAdminPassword(paths)).toBeUndefined()
})

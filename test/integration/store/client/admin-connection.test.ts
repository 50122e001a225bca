import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, expect, test } from 'vitest'
import { generateAdminPassword, readAdminPassword } from '../../../../src/base/config/secrets.ts'
import { resolvePaths } from '../../../../src/base/platform/paths.ts'
import { connectAsAdmin } from '../../../../src/store/client/admin-connection.ts'

const root = mkdtempSync(join(tmpdir(), 'ad-'))
const paths = resolvePaths(root)

afterAll(() => rmSync(root, { recursive: true, force: true }))

test('names the unix socket if Redis is not running', async () => {
  await expect(connectAsAdmin(paths, 'redis')).rejects.toThrow(
    `${paths.redisSocket} refused the connection (not running)`,
  )
})

test('the admin password is random, persisted, and undefined if its file is corrupt', () => {
  expect(readAdminPassword(paths)).toBeUndefined()
  const first = generateAdminPassword(paths)
  expect(readAdminPassword(paths)).toBe(first)
  expect(generateAdminPassword(paths)).not.toBe(first)
  writeFileSync(paths.adminPassword, '{')
  expect(readAdminPassword(paths)).toBeUndefined()
})

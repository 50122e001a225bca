import { chmodSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs'
import { beforeEach, expect, test, vi } from 'vitest'
import { deriveSecrets, ensureSecrets, writeSecrets } from '../../../../src/base/config/secrets.ts'
import {
  createSecretsKeyReader,
  formatSecretsKey,
  listSecretsKeys,
  requireSecretsKey,
} from '../../../../src/base/config/secrets-key.ts'
import { type InstallPaths, resolvePaths } from '../../../../src/base/platform/paths.ts'
import { createTempDir } from '../../../support/agent/helpers.ts'

const FIRST_KEY = 'ab'.repeat(32)
const { secretsKey } = deriveSecrets(FIRST_KEY)

let paths: InstallPaths
beforeEach(() => {
  paths = resolvePaths(createTempDir())
  writeSecrets(paths, FIRST_KEY)
})

test('the key never changes: not in a rotation, and not in a later release', () => {
  const rotated = deriveSecrets(FIRST_KEY, { active: { key: 'cd'.repeat(32), serial: 1, holders: [] } })
  expect([rotated.secretsKey, requireSecretsKey(paths)]).toEqual([secretsKey, secretsKey])
  expect(secretsKey).toBe('443bbee38dfb0044824c08441bdf698e3b220abfc29e757a0e60c781f63e2ce6')
  expect(readFileSync(paths.serviceSecrets, 'utf8')).not.toContain(secretsKey)
})

test('a missing file, as after an upgrade, is written again, and a running service does without it', () => {
  const readKey = createSecretsKeyReader(paths)
  readKey()
  rmSync(paths.secretsKey)
  expect(readKey()).toBe(secretsKey)
  expect(createSecretsKeyReader(paths)).toThrow('secrets.key is missing or corrupt')
  ensureSecrets(paths)
  expect([requireSecretsKey(paths), statSync(paths.secretsKey).mode & 0o777]).toEqual([secretsKey, 0o400])
})

test("another cluster's key is moved aside, and kept for a restore", () => {
  const other = 'cd'.repeat(32)
  chmodSync(paths.secretsKey, 0o644)
  writeFileSync(paths.secretsKey, `${formatSecretsKey(other)}\r\n`)
  const warn = vi.fn()
  ensureSecrets(paths, warn)
  expect(warn).toHaveBeenCalledExactlyOnceWith(expect.stringContaining("did not have this cluster's key"))
  expect([requireSecretsKey(paths), listSecretsKeys(paths)]).toEqual([secretsKey, [secretsKey, other]])
})

test('a server that has lost its secrets keeps the key of its backups, unlike one that leaves a cluster', () => {
  writeSecrets(paths, 'cd'.repeat(32))
  const [own] = listSecretsKeys(paths)
  expect(listSecretsKeys(paths)).not.toContain(secretsKey)
  rmSync(paths.secrets)
  expect(listSecretsKeys(paths)).toEqual([own])
  const renewed = ensureSecrets(paths)
  expect(listSecretsKeys(paths)).toEqual([renewed.secretsKey, own])
})

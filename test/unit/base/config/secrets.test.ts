import { mkdirSync, mkdtempSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { beforeEach, expect, it, onTestFinished } from 'vitest'
import {
  ensureSecrets,
  generateSecrets,
  readSecrets,
  readServiceSecrets,
  repairSecrets,
} from '../../../../src/base/config/secrets.ts'
import { type InstallPaths, resolvePaths } from '../../../../src/base/platform/paths.ts'
import { skip } from '../../../setup/skip.ts'

let paths: InstallPaths
beforeEach(() => {
  const root = mkdtempSync(join(tmpdir(), 'se-'))
  paths = resolvePaths(root)
  onTestFinished(() => rmSync(root, { recursive: true, force: true }))
})

it('the service secrets contain only what the services need', () => {
  expect(readServiceSecrets(paths)).toBeUndefined()
  const { prefix, reader, notifier, ...others } = ensureSecrets(paths)
  expect(readServiceSecrets(paths)).toEqual({ prefix, reader, notifier })
  const text = readFileSync(paths.serviceSecrets, 'utf8')
  for (const secret of Object.values(others)) expect(text).not.toContain(secret)
  expect(statSync(paths.secrets).mode & 0o777).toBe(0o600)
  expect(statSync(paths.serviceSecrets).mode & 0o777).toBe(0o640)
})

it('regenerates service secrets that are missing, outdated or corrupt', () => {
  const first = ensureSecrets(paths)
  rmSync(paths.serviceSecrets)
  ensureSecrets(paths)
  expect(readServiceSecrets(paths)?.reader).toBe(first.reader)
  const { reader } = generateSecrets(paths)
  expect(reader).not.toBe(first.reader)
  expect(readServiceSecrets(paths)?.reader).toBe(reader)
  writeFileSync(paths.serviceSecrets, '{"prefix":')
  expect(() => readServiceSecrets(paths)).toThrow(/services\.json is corrupt; .* systemctl restart cts-auth$/)
  ensureSecrets(paths)
  expect(readServiceSecrets(paths)?.reader).toBe(reader)
})

it('the service secrets belong to the service group, if it exists', () => {
  if (process.getuid?.() !== 0) skip('giving a file to a group needs root')
  mkdirSync(dirname(paths.users), { recursive: true })
  writeFileSync(paths.users, 'root:x:0:0::/:/bin/sh\nnetqd:x:61238:61239::/:/bin/false\n')
  ensureSecrets(paths)
  expect(statSync(paths.serviceSecrets)).toMatchObject({ uid: 0, gid: 61_239 })
})

it.each([
  ['a directory', () => mkdirSync(paths.secrets)],
  ['truncated', () => writeFileSync(paths.secrets, '{"key":"00')],
])('restores a key file that is %s from its copy, and explains what to do without one', (_, corrupt) => {
  const first = ensureSecrets(paths)
  const warnings: string[] = []
  const corruptAndRepair = () => {
    rmSync(paths.secrets, { recursive: true })
    corrupt()
    repairSecrets(paths, (message) => warnings.push(message))
  }
  corruptAndRepair()
  expect(readSecrets(paths)).toEqual(first)
  expect(warnings.join()).toMatch(
    /^\S+secrets\.json was corrupt and has been restored .* moved to \S+\.damaged-/,
  )
  // After joining another cluster, the copy holds that cluster's key.
  const second = generateSecrets(paths)
  corruptAndRepair()
  expect(readSecrets(paths)).toEqual(second)
  rmSync(paths.secretsCopy)
  warnings.length = 0
  corruptAndRepair()
  expect(() => readSecrets(paths)).toThrow(/secrets\.json is (corrupt|not a regular file)\. It was left/)
  expect(warnings).toEqual([])
})

import { execFileSync } from 'node:child_process'
import { copyFileSync, mkdtempSync, rmSync, statSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeEach, expect, test } from 'vitest'
import { type Paths, resolvePaths } from '../../../../src/platform/paths.ts'
import { loadIdentity } from '../../../../src/server/pki/identity.ts'

let root: string
let paths: Paths
beforeEach(() => {
  root = mkdtempSync(join(tmpdir(), 'id-'))
  paths = resolvePaths(join(root, 'one'))
})
afterEach(() => rmSync(root, { recursive: true, force: true }))

test('a server keeps the identity that it made at its first start', () => {
  const first = loadIdentity(paths)
  expect(first.fingerprint).toMatch(/^([0-9A-F]{2}:){31}[0-9A-F]{2}$/)
  expect(first.isNew).toBe(true)
  expect({ ...loadIdentity(paths), isNew: true }).toEqual(first)
})

const damages: [string, () => void][] = [
  ['the key is not a key', () => writeFileSync(paths.identityKey, 'garbage')],
  ['the key is empty', () => writeFileSync(paths.identityKey, '')],
  ['the key is gone', () => rmSync(paths.identityKey)],
  ['the certificate is cut off', () => execFileSync('truncate', ['-s', '100', paths.identityCertificate])],
  [
    'the key is that of another server',
    () => {
      const other = resolvePaths(join(root, 'other'))
      loadIdentity(other)
      copyFileSync(other.identityKey, paths.identityKey)
    },
  ],
]

test.each([...damages, ['the certificate is gone', () => rmSync(paths.identityCertificate)]])(
  'where %s it is as before again, from its copy; what was there is kept',
  (_, damage) => {
    const { isNew: _new, ...first } = loadIdentity(paths)
    damage()
    const told: string[] = []
    expect(loadIdentity(paths, (sentence) => told.push(sentence))).toEqual(first)
    expect(told.length).toBe(1)
    expect(told[0]).toMatch(
      /^the identity of this server was damaged, .* what was there is kept as \S+\.damaged-/,
    )
    expect(loadIdentity(paths)).toEqual(first)
    expect(statSync(paths.identityCopy).mode & 0o777).toBe(0o600)
    expect(statSync(paths.identityKey).mode & 0o777).toBe(0o600)
  },
)

test('who removes both files gets another identity, not that of the copy', () => {
  const first = loadIdentity(paths)
  for (const file of [paths.identityKey, paths.identityCertificate]) rmSync(file)
  const second = loadIdentity(paths)
  expect(second.fingerprint).not.toBe(first.fingerprint)
  rmSync(paths.identityCertificate)
  expect(loadIdentity(paths).fingerprint).toBe(second.fingerprint)
})

test.each(damages)(
  'where %s and there is no copy a sentence says what to do, and no other identity is made',
  (_, damage) => {
    loadIdentity(paths)
    damage()
    rmSync(paths.identityCopy)
    for (const _again of [1, 2])
      expect(() => loadIdentity(paths)).toThrow(
        /^the identity of this server is damaged: \S+ and \S+ are missing, .* Nothing was changed\. Restore both; or remove both, .*netq config ts add server/,
      )
  },
)

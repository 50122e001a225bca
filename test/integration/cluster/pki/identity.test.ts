import { execFileSync } from 'node:child_process'
import { copyFileSync, mkdtempSync, rmSync, statSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeEach, expect, test } from 'vitest'
import { type InstallPaths, resolvePaths } from '../../../../src/base/platform/paths.ts'
import { loadOrCreateTlsIdentity } from '../../../../src/cluster/pki/identity.ts'

let root: string
let paths: InstallPaths
beforeEach(() => {
  root = mkdtempSync(join(tmpdir(), 'id-'))
  paths = resolvePaths(join(root, 'one'))
})
afterEach(() => rmSync(root, { recursive: true, force: true }))

test('a server keeps the identity that it created at first start', () => {
  const first = loadOrCreateTlsIdentity(paths)
  expect(first.fingerprint).toMatch(/^([0-9A-F]{2}:){31}[0-9A-F]{2}$/)
  expect(first.isNew).toBe(true)
  expect({ ...loadOrCreateTlsIdentity(paths), isNew: true }).toEqual(first)
})

const corruptions: [string, () => void][] = [
  ['the key is not a key', () => writeFileSync(paths.identityKey, 'garbage')],
  ['the key is empty', () => writeFileSync(paths.identityKey, '')],
  ['the key is gone', () => rmSync(paths.identityKey)],
  ['the certificate is truncated', () => execFileSync('truncate', ['-s', '100', paths.identityCertificate])],
  [
    'the key is that of another server',
    () => {
      const other = resolvePaths(join(root, 'other'))
      loadOrCreateTlsIdentity(other)
      copyFileSync(other.identityKey, paths.identityKey)
    },
  ],
]

test.each([...corruptions, ['the certificate is gone', () => rmSync(paths.identityCertificate)]])(
  'if %s, the identity is restored from its copy and the bad files are kept',
  (_, corrupt) => {
    const { isNew: _new, ...first } = loadOrCreateTlsIdentity(paths)
    corrupt()
    const warnings: string[] = []
    expect(loadOrCreateTlsIdentity(paths, (message) => warnings.push(message))).toEqual(first)
    expect(warnings.length).toBe(1)
    expect(warnings[0]).toMatch(
      /^this server's identity was corrupt .* the previous files were moved to \S+\.damaged-/,
    )
    expect(loadOrCreateTlsIdentity(paths)).toEqual(first)
    expect(statSync(paths.identityCopy).mode & 0o777).toBe(0o600)
    expect(statSync(paths.identityKey).mode & 0o777).toBe(0o600)
  },
)

test('removing both files creates a new identity instead of restoring the copy', () => {
  const first = loadOrCreateTlsIdentity(paths)
  for (const file of [paths.identityKey, paths.identityCertificate]) rmSync(file)
  const second = loadOrCreateTlsIdentity(paths)
  expect(second.fingerprint).not.toBe(first.fingerprint)
  rmSync(paths.identityCertificate)
  expect(loadOrCreateTlsIdentity(paths).fingerprint).toBe(second.fingerprint)
})

test.each(corruptions)(
  'if %s and there is no copy, the error says what to do and no new identity is created',
  (_, corrupt) => {
    loadOrCreateTlsIdentity(paths)
    corrupt()
    rmSync(paths.identityCopy)
    for (const _again of [1, 2])
      expect(() => loadOrCreateTlsIdentity(paths)).toThrow(
        /^this server's identity is corrupt: \S+ and \S+ are missing, .* Nothing was changed\. Restore both files\. Alternatively, remove both, .*netq config ts add server/,
      )
  },
)

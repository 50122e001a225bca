import { mkdtempSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeEach, expect, test } from 'vitest'
import { readSecrets, readServiceSecrets } from '../../../../../src/base/config/secrets.ts'
import { type InstallPaths, resolvePaths } from '../../../../../src/base/platform/paths.ts'
import { ClusterKeyStore, openKeyFiles } from '../../../../../src/cluster/control/act/cluster-key-store.ts'
import {
  activateNextKey,
  addNextKey,
  describeKeyring,
  dropPreviousKey,
  recordHolders,
} from '../../../../../src/cluster/control/act/keyring-changes.ts'

const NEW_KEY = 'cd'.repeat(32)
let root: string
let paths: InstallPaths
let warnings: string[]

beforeEach(() => {
  root = mkdtempSync(join(tmpdir(), 'keys-'))
  paths = resolvePaths(join(root, 'a'))
  warnings = []
})
afterEach(() => rmSync(root, { recursive: true, force: true }))

const open = (at = paths) => new ClusterKeyStore(openKeyFiles(at, (message) => warnings.push(message)))

function openRotated(): ClusterKeyStore {
  const keys = open()
  keys.update(dropPreviousKey(activateNextKey(addNextKey(keys.keyring, NEW_KEY, 1))))
  return keys
}

test('a rotation changes the passwords, but neither the key prefix nor the file that 0.1.0 reads', () => {
  const before = open().secrets
  const { secrets } = openRotated()
  expect(secrets).toMatchObject({ key: NEW_KEY, prefix: before.prefix })
  expect(secrets.reader).not.toBe(before.reader)
  expect(readServiceSecrets(paths)).toMatchObject({ reader: secrets.reader, notifier: secrets.notifier })
  expect(readFileSync(paths.secrets, 'utf8')).toBe(`{"key":"${before.key}"}\n`)
  expect(statSync(paths.keyring).mode & 0o777).toBe(0o600)
  expect(open().secrets).toEqual(secrets)
})

test('a former member is reported until its key is no longer accepted', () => {
  const known = recordHolders(open().keyring, [{ server: '10.0.0.7', fingerprint: 'AB' }], [])
  const accepting = addNextKey(known, NEW_KEY, 1)
  const using = activateNextKey(accepting)
  const exposures = [known, accepting, using, dropPreviousKey(using)].map(
    (keyring) => describeKeyring(keyring, []).exposedTo,
  )
  expect(exposures).toEqual([['10.0.0.7'], ['10.0.0.7'], ['10.0.0.7'], []])
})

test('a joining server gets the current key and the prefix, and forgets both when it leaves', () => {
  const member = openRotated()
  const otherPaths = resolvePaths(join(root, 'b'))
  const other = open(otherPaths)
  other.join(member.share())
  expect(readSecrets(otherPaths)).toEqual(member.secrets)
  other.replace('ef'.repeat(32))
  expect(open(otherPaths).keyring.active.serial).toBe(0)
  expect(readSecrets(otherPaths)?.prefix).not.toBe(member.secrets.prefix)
})

test('a corrupt keyring is set aside, and the first key is due for rotation', () => {
  openRotated()
  writeFileSync(paths.keyring, '{"active":')
  expect(open().keyring.active).toMatchObject({ serial: 0, isRequested: true })
  expect(warnings).toEqual([expect.stringContaining(`${paths.keyring} was corrupt and was moved to`)])
})

test('ignores the keyring of a cluster that the server left while it was downgraded', () => {
  openRotated()
  const key = 'ef'.repeat(32)
  writeFileSync(paths.secrets, `{"key":"${key}"}\n`)
  expect(open().secrets.key).toBe(key)
  expect(warnings).toEqual([expect.stringContaining(`${paths.secretsKey} did not have this cluster's key`)])
})

import { X509Certificate } from 'node:crypto'
import { chmodSync, mkdtempSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { afterEach, beforeEach, expect, test } from 'vitest'
import { type Paths, resolvePaths } from '../../../../src/platform/paths.ts'
import { loadIdentity, type ServerIdentity } from '../../../../src/server/pki/identity.ts'
import {
  ensureHttpsCertificate,
  ensureRedisCertificate,
} from '../../../../src/server/pki/service-certificates.ts'

let paths: Paths
let identity: ServerIdentity
let told: string[]
beforeEach(() => {
  paths = resolvePaths(mkdtempSync(join(tmpdir(), 'dc-')))
  identity = loadIdentity(paths)
  told = []
})
afterEach(() => rmSync(paths.root, { recursive: true }))

const start = () => ensureHttpsCertificate(paths, loadIdentity(paths), (sentence) => told.push(sentence))
const modes = () => [paths.identityKey, paths.httpsCertificate].map((path) => statSync(path).mode & 0o777)
const holdsIdentity = () => readFileSync(paths.httpsCertificate, 'utf8').includes(identity.key)

test('netqd and the console get a key of their own, once, and that of the server stays with root', () => {
  const fingerprint = start()
  expect(fingerprint).toBe(new X509Certificate(readFileSync(paths.httpsCertificate)).fingerprint256)
  expect(holdsIdentity()).toBe(false)
  expect(modes()).toEqual([0o600, 0o640])
  expect(start()).toBe(fingerprint)
  expect(told).toEqual([])
})

test.each([
  ['is damaged', () => writeFileSync(paths.httpsCertificate, 'garbage')],
  [
    'is of another identity',
    () => [paths.identityKey, paths.identityCertificate].map((path) => rmSync(path)),
  ],
])('it is made again where it %s', (_, spoil) => {
  const before = start()
  spoil()
  expect(start()).not.toBe(before)
  const signer = new X509Certificate(loadIdentity(paths).certificate)
  expect(new X509Certificate(readFileSync(paths.httpsCertificate)).verify(signer.publicKey)).toBe(true)
})

test('a key that an operator has put back for all to read is not given to the services', () => {
  start()
  ensureRedisCertificate(paths, identity)
  rmSync(paths.httpsCertificate)
  chmodSync(paths.identityKey, 0o644)
  start()
  expect(holdsIdentity()).toBe(false)
  expect(modes()).toEqual([0o600, 0o640])
})

test('where it cannot be written that is said, and cts-auth goes on', () => {
  writeFileSync(dirname(paths.httpsCertificate), '')
  expect(start()).toBeUndefined()
  expect(told).toEqual([expect.stringMatching(/^netqd and the console have no certificate until /)])
})

test('a server of f0105f5 shows what its nodes know, and says so, until the operator ends that', () => {
  chmodSync(paths.identityKey, 0o640)
  expect([start(), start()]).toEqual([identity.fingerprint, identity.fingerprint])
  expect(modes()).toEqual([0o600, 0o640])
  expect(told).toEqual(
    Array(2).fill(expect.stringContaining(`remove ${paths.httpsCertificate} and restart cts-auth`)),
  )
  rmSync(paths.httpsCertificate)
  expect(start()).not.toBe(identity.fingerprint)
  expect(holdsIdentity()).toBe(false)
  expect(told).toHaveLength(2)
})

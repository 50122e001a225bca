import { X509Certificate } from 'node:crypto'
import { chmodSync, mkdtempSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { afterEach, beforeEach, expect, test } from 'vitest'
import { type InstallPaths, resolvePaths } from '../../../../src/base/platform/paths.ts'
import { loadOrCreateTlsIdentity, type ServerTlsIdentity } from '../../../../src/cluster/pki/identity.ts'
import {
  ensureHttpsCertificate,
  ensureRedisCertificate,
} from '../../../../src/cluster/pki/service-certificates.ts'

let paths: InstallPaths
let identity: ServerTlsIdentity
let warnings: string[]
beforeEach(() => {
  paths = resolvePaths(mkdtempSync(join(tmpdir(), 'dc-')))
  identity = loadOrCreateTlsIdentity(paths)
  warnings = []
})
afterEach(() => rmSync(paths.root, { recursive: true }))

const start = () =>
  ensureHttpsCertificate(paths, loadOrCreateTlsIdentity(paths), (message) => warnings.push(message))
const modes = () => [paths.identityKey, paths.httpsCertificate].map((path) => statSync(path).mode & 0o777)
const holdsIdentity = () => readFileSync(paths.httpsCertificate, 'utf8').includes(identity.key)

test('netqd and the console get their own key once, and the identity key stays private to root', () => {
  const fingerprint = start()
  expect(fingerprint).toBe(new X509Certificate(readFileSync(paths.httpsCertificate)).fingerprint256)
  expect(holdsIdentity()).toBe(false)
  expect(modes()).toEqual([0o600, 0o640])
  expect(start()).toBe(fingerprint)
  expect(warnings).toEqual([])
})

test.each([
  ['is corrupt', () => writeFileSync(paths.httpsCertificate, 'garbage')],
  [
    'was issued by another identity',
    () => [paths.identityKey, paths.identityCertificate].map((path) => rmSync(path)),
  ],
])('the certificate is reissued if it %s', (_, corrupt) => {
  const before = start()
  corrupt()
  expect(start()).not.toBe(before)
  const signer = new X509Certificate(loadOrCreateTlsIdentity(paths).certificate)
  expect(new X509Certificate(readFileSync(paths.httpsCertificate)).verify(signer.publicKey)).toBe(true)
})

test('a world-readable identity key is not given to the services', () => {
  start()
  ensureRedisCertificate(paths, identity)
  rmSync(paths.httpsCertificate)
  chmodSync(paths.identityKey, 0o644)
  start()
  expect(holdsIdentity()).toBe(false)
  expect(modes()).toEqual([0o600, 0o640])
})

test('a write failure is a warning and does not stop cts-auth', () => {
  writeFileSync(dirname(paths.httpsCertificate), '')
  expect(start()).toBeUndefined()
  expect(warnings).toEqual([
    expect.stringMatching(/^cannot write the HTTPS certificate for netqd and the console /),
  ])
})

test('the identity key that the first build of 0.1.0 left to the services is taken from them', () => {
  start()
  writeFileSync(paths.httpsCertificate, identity.key + identity.certificate)
  chmodSync(paths.identityKey, 0o640)
  expect(start()).not.toBe(identity.fingerprint)
  expect(holdsIdentity()).toBe(false)
  expect(modes()).toEqual([0o600, 0o640])
})

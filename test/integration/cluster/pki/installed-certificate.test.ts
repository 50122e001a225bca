import { execFileSync } from 'node:child_process'
import { X509Certificate } from 'node:crypto'
import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { afterAll, beforeAll, beforeEach, expect, test } from 'vitest'
import { type InstallPaths, resolvePaths } from '../../../../src/base/platform/paths.ts'
import type { PemFiles } from '../../../../src/cluster/pki/certificate-validation.ts'
import { InstalledCertificate } from '../../../../src/cluster/pki/installed-certificate.ts'
import { type IssuedCertificate, TestCa } from '../../../support/test-ca.ts'

const DAY_MS = 86_400_000
const NAMES = 'DNS:netq.example.net,IP:192.0.2.5'

let directory: string
let ca: TestCa
let first: IssuedCertificate
let second: IssuedCertificate
beforeAll(() => {
  directory = mkdtempSync(join(tmpdir(), 'ic-'))
  ca = new TestCa(join(directory, 'ca'))
  ;[first, second] = [ca.issue(NAMES), ca.issue(NAMES)]
})
afterAll(() => rmSync(directory, { recursive: true }))

let paths: InstallPaths
let warnings: string[]
let installed: InstalledCertificate
const start = () => {
  const ignore = () => {}
  const warning = (message: string) => void warnings.push(message)
  return new InstalledCertificate(paths, { debug: ignore, info: ignore, warning, error: warning })
}
beforeEach(() => {
  paths = resolvePaths(mkdtempSync(join(directory, 'server-')))
  warnings = []
  installed = start()
  installed.install(first, Date.now())
})

const toFingerprint = (pem: string) => new X509Certificate(pem).fingerprint256
const readServed = () => toFingerprint(readFileSync(paths.installedCertificate, 'utf8'))
const openssl = (input: string, line: string) =>
  execFileSync('openssl', line.split(' '), { input }).toString('latin1')
/** Changed files are loaded by the second poll that sees them. */
function pollTwice(now = Date.now()): void {
  installed.poll(now)
  installed.poll(now)
}

test('a certificate is installed with its key hidden from other users, and survives a restart', () => {
  const modes = [dirname(paths.operatorKey), paths.operatorKey, paths.installedCertificate]
  expect(modes.map((path) => statSync(path).mode & 0o777)).toEqual([0o700, 0o600, 0o640])
  installed = start()
  installed.poll(Date.now())
  expect(installed.details).toMatchObject({
    names: ['netq.example.net', '192.0.2.5'],
    issuer: 'CN=intermediate',
    fingerprint: toFingerprint(first.certificate),
  })
  expect(warnings).toEqual([])
})

const withCertificate = (change: (chain: string) => string) => () => ({
  key: second.key,
  certificate: change(second.certificate),
})
const withKey = (change: (key: string) => string) => () => ({
  key: change(second.key),
  certificate: second.certificate,
})
const toLeaf = (chain: string) => chain.replace(ca.intermediate, '')

test.each<[string, () => PemFiles, string]>([
  ['the key of another certificate', withKey(() => first.key), 'the key does not match'],
  ['a reversed chain', withCertificate((chain) => ca.intermediate + toLeaf(chain)), 'wrong order'],
  [
    'a chain that skips an issuer',
    withCertificate((chain) => toLeaf(chain) + readFileSync(ca.rootPath)),
    'certificate 2 in the file did not issue certificate 1',
  ],
  ['a chain cut in its second certificate', withCertificate((chain) => chain.slice(0, -200)), 'is truncated'],
  ['a chain cut in a BEGIN line', withCertificate((chain) => `${toLeaf(chain)}-----BEG`), 'is truncated'],
  ['a corrupt certificate', withCertificate((chain) => chain.replace(/\nMII/, '\nAAA')), 'is corrupt'],
  [
    'a DER certificate',
    withCertificate((chain) => openssl(chain, 'x509 -outform der')),
    'no PEM certificate',
  ],
  ['an empty certificate file', withCertificate(() => ''), 'no PEM certificate'],
  ['a huge file', withCertificate((chain) => chain + '\n'.repeat(64_000)), 'exceeds 64 kB'],
  ['a certificate in place of the key', withKey(() => second.certificate), 'no PEM private key'],
  ['a truncated key', withKey((key) => key.slice(0, 100)), 'truncated or corrupt'],
  ['an encrypted key', withKey((key) => openssl(key, 'pkey -aes256 -passout pass:abcd')), 'passphrase'],
  [
    'an encrypted key in the traditional format',
    withKey((key) => openssl(key, 'pkey -traditional -aes256 -passout pass:abcd')),
    'passphrase',
  ],
  ['a certificate without names', () => ca.issue(''), 'no subject alternative name'],
  [
    'a client certificate',
    () => ca.issue(NAMES, { extensions: ['extendedKeyUsage=clientAuth'] }),
    'serverAuth',
  ],
  ['a weak key', () => ca.issue(NAMES, { keyType: 'rsa:1024' }), 'key too small'],
])('%s never replaces a working certificate', (_, create, problem) => {
  const { certificate, key } = create()
  expect(() => installed.install({ certificate, key }, Date.now())).toThrow(problem)
  expect(readFileSync(paths.operatorCertificate, 'utf8')).toBe(first.certificate)
  writeFileSync(paths.operatorCertificate, certificate)
  writeFileSync(paths.operatorKey, key)
  pollTwice()
  pollTwice()
  expect(installed.problem).toContain(problem)
  expect(warnings).toEqual([expect.stringContaining(problem)])
  expect(readServed()).toBe(toFingerprint(first.certificate))
})

test('a certificate is refused outside of its dates and those of its chain', () => {
  const installAt = (files: PemFiles, days: number) => () =>
    installed.install(files, Date.now() + days * DAY_MS)
  expect(installAt(second, -1)).toThrow(/^the certificate is not valid before 2/)
  expect(installAt(second, 91)).toThrow(/^the certificate expired on 2/)
  expect(installAt(ca.issue(NAMES, { days: 2000 }), 1001)).toThrow(/^certificate 2 in the file expired on 2/)
  expect(readServed()).toBe(toFingerprint(first.certificate))
})

test('files that a renewal tool writes one by one are loaded once they are complete', () => {
  writeFileSync(paths.operatorKey, second.key)
  pollTwice()
  writeFileSync(paths.operatorCertificate, toLeaf(second.certificate))
  installed.poll(Date.now())
  expect(readServed()).toBe(toFingerprint(first.certificate))
  writeFileSync(paths.operatorCertificate, second.certificate)
  pollTwice()
  expect(readFileSync(paths.installedCertificate, 'utf8')).toBe(second.key + second.certificate)
  expect(installed.problem).toBeUndefined()
})

test("links into certbot's directory are followed, but never written or deleted through", () => {
  const link = () => {
    rmSync(dirname(paths.operatorKey), { recursive: true })
    mkdirSync(dirname(paths.operatorKey))
    symlinkSync(second.certificatePath, paths.operatorCertificate)
    symlinkSync(second.keyPath, paths.operatorKey)
  }
  link()
  pollTwice()
  expect(readServed()).toBe(toFingerprint(second.certificate))
  installed.install(first, Date.now())
  link()
  expect(installed.remove()).toBe(true)
  pollTwice()
  expect([installed.details, existsSync(paths.installedCertificate)]).toEqual([undefined, false])
  expect(installed.remove()).toBe(false)
  expect(readFileSync(second.keyPath, 'utf8')).toBe(second.key)
})

test('a restart keeps the working certificate if its files are gone, and repairs a corrupt copy', () => {
  writeFileSync(paths.installedCertificate, 'garbage')
  start().poll(Date.now())
  rmSync(paths.operatorKey)
  installed = start()
  installed.poll(Date.now())
  expect(installed.problem).toBe(`${paths.operatorKey} is missing`)
  expect(installed.details?.fingerprint).toBe(toFingerprint(first.certificate))
})

test('the log warns of the expiry once a day, but not before an ACME client would renew', () => {
  const pollOnDay = (day: number) => installed.poll(Date.now() + day * DAY_MS)
  pollOnDay(65)
  expect(warnings).toEqual([])
  for (const day of [70, 70.5, 71.1]) pollOnDay(day)
  installed = start()
  pollOnDay(91)
  expect(warnings.map((line) => /^the installed HTTPS certificate (\w+) on 2/.exec(line)?.[1])).toEqual([
    'expires',
    'expires',
    'expired',
  ])
})

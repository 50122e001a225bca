import { execSync } from 'node:child_process'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, expect, test } from 'vitest'
import { readPemFile } from '../../../../src/cli/core/pem-files.ts'
import { TestCa } from '../../../support/test-ca.ts'

const directory = mkdtempSync(join(tmpdir(), 'pem-'))
afterAll(() => rmSync(directory, { recursive: true }))
const ca = new TestCa(directory)
const { certificate, key } = ca.issue('DNS:netq.example.net')
const path = join(directory, 'given')

test('reads a certificate and a key, also from one file that Windows saved', () => {
  writeFileSync(path, `\ufeffBag Attributes\n${key}${certificate}`.replaceAll('\n', '\r\n'), 'utf16le')
  expect(readPemFile(path, 'certificate')).toContain(certificate)
  expect(readPemFile(path, 'key')).toContain(key)
})

const PKCS7 = 'crl2pkcs7 -nocrl -certfile leaf1.crt'

test.each<[string, 'certificate' | 'key']>([
  ['pkcs12 -export -in leaf1.crt -inkey leaf1.key -passout pass:abcd', 'certificate'],
  [PKCS7, 'certificate'],
  [`${PKCS7} | sed s/PKCS7/CERTIFICATE/`, 'certificate'],
  ['x509 -in leaf1.crt -outform der', 'certificate'],
  ['req -new -key leaf1.key -subj /CN=a', 'certificate'],
  ['pkey -in leaf1.key', 'certificate'],
  ['x509 -in leaf1.crt', 'key'],
  ['pkey -in leaf1.key -outform der', 'key'],
  ['pkey -in leaf1.key -aes256 -passout pass:abcd', 'key'],
])('refuses the output of %s as a %s, and names PEM', (create, wanted) => {
  execSync(`openssl ${create} > given`, { cwd: directory, stdio: 'pipe' })
  expect(() => readPemFile(path, wanted)).toThrow(
    new RegExp(`given does not contain a (private )?${wanted} in PEM format.*Nothing was changed`),
  )
})

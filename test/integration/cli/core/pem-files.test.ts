import { execSync } from 'node:child_process'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, expect, test } from 'vitest'
import type { PemContent } from '../../../../src/base/platform/net/certificate-formats.ts'
import { readPemFiles } from '../../../../src/cli/core/pem-files.ts'
import { combinePemFiles } from '../../../../src/cluster/pki/certificate-validation.ts'
import { TestCa } from '../../../support/test-ca.ts'

const directory = mkdtempSync(join(tmpdir(), 'pem-'))
afterAll(() => rmSync(directory, { recursive: true }))
const ca = new TestCa(directory)
const { certificate, key } = ca.issue('DNS:netq.example.net')
const path = join(directory, "the CA's file")
const run = (line: string) => execSync(line, { cwd: directory, stdio: 'pipe' })

function readAdvice(create: string, wanted: PemContent): string {
  run(`rm -f *.pem; openssl ${create} > "${path}"`)
  try {
    return readPemFiles([path, wanted]).join()
  } catch (error) {
    return (error as Error).message
  }
}

const PKCS12 = 'pkcs12 -export -in leaf1.crt -inkey leaf1.key -passout pass:abcd'
const PKCS7 = 'crl2pkcs7 -nocrl -certfile leaf1.crt'

test.each<[string, PemContent, string]>([
  [PKCS12, 'certificate', 'PKCS #12'],
  [PKCS12, 'key', 'PKCS #12'],
  [`${PKCS12} -legacy`, 'certificate', 'add -legacy'],
  [PKCS7, 'certificate', 'PKCS #7'],
  [`${PKCS7} -outform der`, 'certificate', 'PKCS #7'],
  [`${PKCS7} | sed s/PKCS7/CERTIFICATE/`, 'certificate', 'PKCS #7'],
  ['x509 -in leaf1.crt -outform der', 'certificate', 'DER certificate'],
  ['x509 -in leaf1.crt -addtrust serverAuth', 'certificate', 'trust settings'],
  ['pkey -in leaf1.key -outform der', 'key', 'DER key'],
  ['pkcs8 -topk8 -in leaf1.key -outform der -passout pass:abcd', 'key', 'encrypted DER key'],
])('the advised command converts the output of %s to a usable %s', (create, wanted, format) => {
  const advice = readAdvice(create, wanted)
  expect(advice).toContain(format)
  // An operator types the password at the prompt.
  const options = create.match(/-passout .*/)?.[0].replace('passout', 'passin') ?? ''
  run(`${advice.split('`')[1]} ${options}`)
  const [converted] = readPemFiles([`${path}.${wanted}.pem`, wanted])
  const chain = create.startsWith('x509') ? certificate.replace(ca.intermediate, '') : certificate
  expect(combinePemFiles({ certificate, key, [wanted]: converted })).toBe(key + chain)
})

test.each<[string, PemContent, string]>([
  [PKCS7, 'key', 'is a PKCS #7 bundle, and has no PEM private key'],
  ['req -new -key leaf1.key -subj /CN=a', 'certificate', 'is a signing request'],
  ['pkey -in leaf1.key', 'certificate', 'is a private key'],
])('no command is advised for the output of %s, which has no %s', (create, wanted, problem) => {
  const advice = readAdvice(create, wanted)
  expect(advice).toContain(problem)
  expect(advice).not.toContain('openssl')
})

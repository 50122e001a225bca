/** Validates an operator's certificate chain and key. No message quotes the content of either file. */
import { createPrivateKey, type KeyObject, X509Certificate } from 'node:crypto'
import { createSecureContext } from 'node:tls'
import { errorMessage } from '../../base/platform/log.ts'
import { toPrintable } from '../../base/text/format/table.ts'
import { formatIsoSeconds } from '../../base/text/parse/time.ts'
import type { CertificateValidity } from '../../protocol/cluster/installed-certificate.ts'
import { MAX_KEY_FILE_BYTES } from '../../protocol/cluster/local-api.ts'

const SERVER_AUTH_OID = '1.3.6.1.5.5.7.3.1'

/** The content of a certificate file and of its key file. */
export interface PemFiles {
  readonly certificate: string
  readonly key: string
}

/** The message says what is wrong with the files and what to do, without a final period. */
export class InvalidCertificateError extends Error {}

export interface CertificateDetails extends CertificateValidity {
  readonly subject: string
  readonly issuer: string
  /** The DNS names and IP addresses for which it is valid. */
  readonly names: readonly string[]
  readonly fingerprint: string
}

/**
 * Checks everything but the dates, and returns the key and the chain as one PEM text.
 * Throws InvalidCertificateError.
 */
export function combinePemFiles(files: PemFiles): string {
  for (const [name, text] of Object.entries(files))
    if (Buffer.byteLength(text) > MAX_KEY_FILE_BYTES)
      reject(`the ${name} file exceeds ${MAX_KEY_FILE_BYTES / 1000} kB`)
  const chain = parseChain(files.certificate)
  const key = parseKey(files.key)
  const [leaf] = chain
  if (!leaf.checkPrivateKey(key)) {
    if (chain.some((certificate) => certificate.checkPrivateKey(key)))
      reject("the chain is in the wrong order. Put the server's certificate first, followed by its issuers")
    reject('the key does not match the certificate')
  }
  for (const [index, issuer] of chain.slice(1).entries()) {
    const issued = chain[index]!
    if (issued.checkIssued(issuer) && issued.verify(issuer.publicKey)) continue
    reject(
      `certificate ${index + 2} in the file did not issue certificate ${index + 1}. Each certificate must be followed by its issuer`,
    )
  }
  if (listNames(leaf).length === 0)
    reject('the certificate has no subject alternative name, which browsers require. Have it reissued')
  if (leaf.keyUsage && !leaf.keyUsage.includes(SERVER_AUTH_OID))
    reject('the extended key usage of the certificate lacks serverAuth. Have it reissued')
  const pem = key.export({ type: 'pkcs8', format: 'pem' }) + chain.join('')
  try {
    createSecureContext({ key: pem, cert: pem })
  } catch (error) {
    reject(`TLS cannot use the certificate (${errorMessage(error)}). Have it reissued with a stronger key`)
  }
  return pem
}

/** Throws InvalidCertificateError unless every certificate of the chain is valid at this time. */
export function requireCurrentChain(pem: string, now: number): void {
  for (const [index, { validFromDate, validToDate }] of parseChain(pem).entries()) {
    const name = index === 0 ? 'the certificate' : `certificate ${index + 1} in the file`
    const from = validFromDate.getTime()
    const until = validToDate.getTime()
    if (from > now) reject(`${name} is not valid before ${formatIsoSeconds(from)}. Check this server's clock`)
    if (until <= now) reject(`${name} expired on ${formatIsoSeconds(until)}`)
  }
}

/** Describes the first certificate, with the dates of the whole chain. Throws InvalidCertificateError. */
export function describeCertificate(pem: string): CertificateDetails {
  const chain = parseChain(pem)
  const [leaf] = chain
  // A certificate may have an empty subject.
  const formatName = (name = '') => toPrintable(name.replaceAll('\n', ', '))
  return {
    subject: formatName(leaf.subject),
    issuer: formatName(leaf.issuer),
    names: listNames(leaf),
    fingerprint: leaf.fingerprint256,
    validFrom: Math.max(...chain.map(({ validFromDate }) => validFromDate.getTime())),
    validUntil: Math.min(...chain.map(({ validToDate }) => validToDate.getTime())),
  }
}

function parseChain(text: string): [X509Certificate, ...X509Certificate[]] {
  const blocks = text.match(/-----BEGIN CERTIFICATE-----[^-]*-----END CERTIFICATE-----/g) ?? []
  if (!text.includes('-----BEGIN CERTIFICATE-----'))
    reject('the certificate file contains no PEM certificate, which starts with -----BEGIN CERTIFICATE-----')
  const lastLine = text.trimEnd().split('\n').at(-1)!
  const isCutInBlock = text.split('-----BEGIN CERTIFICATE-----').length - 1 !== blocks.length
  if (isCutInBlock || '-----BEGIN CERTIFICATE-----'.startsWith(lastLine))
    reject('the certificate file is truncated')
  const [leaf, ...issuers] = blocks.map((block, index) => {
    try {
      return new X509Certificate(block)
    } catch {
      return reject(`certificate ${index + 1} in the file is corrupt`)
    }
  })
  return [leaf!, ...issuers]
}

function parseKey(text: string): KeyObject {
  if (/BEGIN ENCRYPTED PRIVATE KEY|Proc-Type: 4,ENCRYPTED/.test(text))
    reject('the key is protected by a passphrase. To remove it: openssl pkey -in <file> -out <new file>')
  if (!/-----BEGIN (\w+ )?PRIVATE KEY-----/.test(text)) reject('the key file contains no PEM private key')
  try {
    return createPrivateKey(text)
  } catch {
    return reject('the key file is truncated or corrupt')
  }
}

function listNames({ subjectAltName = '' }: X509Certificate): string[] {
  return subjectAltName.split(', ').flatMap((entry) => {
    const [, name] = /^(?:DNS|IP Address):(.+)$/.exec(entry) ?? []
    return name === undefined ? [] : toPrintable(name)
  })
}

function reject(problem: string): never {
  throw new InvalidCertificateError(problem)
}

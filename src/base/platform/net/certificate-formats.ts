/** Recognizes the files that operators give in place of PEM. No message quotes the content of a file. */

import { succeeds } from '../../attempt.ts'
import { quoteForShell } from '../install-location.ts'

export type PemContent = 'certificate' | 'key'

interface FileFormat {
  readonly name: string
  /** The openssl arguments that extract each content that the format can hold. */
  readonly extract: Readonly<Partial<Record<PemContent, string>>>
  readonly hint?: string
}

/** An ASN.1 sequence and its length, in hex. */
const SEQUENCE = '30(?:[0-7].|80|81..|82....|83......)'
const PKCS_OID = '06(?:09|0a)2a864886f70d01'
const PKCS12_START = new RegExp(`^${SEQUENCE}020103${SEQUENCE}${PKCS_OID}07`)
const PKCS7_START = new RegExp(`^${SEQUENCE}${PKCS_OID}0702`)
const ENCRYPTED_KEY_START = new RegExp(`^${SEQUENCE}${SEQUENCE}${PKCS_OID}(05|0c)`)

/**
 * Names the format of a file and says how to get PEM from it, without a final period. Returns undefined for
 * PEM with the wanted content, and for an unknown format.
 */
export function adviseOnFormat(path: string, bytes: Buffer, wanted: PemContent): string | undefined {
  const format = identifyBinary(bytes) ?? identifyText(bytes.toString('latin1'), wanted)
  if (!format) return undefined
  const { name, extract, hint } = format
  const ending = hint ? `. ${hint}` : ''
  if (!extract[wanted])
    return `${path} is ${name}, and has no PEM ${wanted === 'key' ? 'private key' : wanted}${ending}`
  const [input, output] = [path, `${path}.${wanted}.pem`].map(quoteForShell)
  return `${path} is ${name}. Convert it to PEM with \`openssl ${extract[wanted]} -in ${input} -out ${output}\`${ending}`
}

function identifyBinary(bytes: Buffer): FileFormat | undefined {
  const start = bytes.toString('hex', 0, 32)
  if (PKCS12_START.test(start))
    return {
      name: 'a PKCS #12 bundle',
      extract: { certificate: 'pkcs12 -nokeys', key: 'pkcs12 -nocerts -nodes' },
      hint: 'If its cipher is unsupported, add -legacy',
    }
  if (PKCS7_START.test(start))
    return { name: 'a PKCS #7 bundle', extract: { certificate: 'pkcs7 -print_certs -inform der' } }
  if (ENCRYPTED_KEY_START.test(start))
    return { name: 'an encrypted DER key', extract: { key: 'pkcs8 -inform der' } }
  if (start.startsWith('feedfeed'))
    return { name: 'a Java keystore', extract: {}, hint: 'Export it as PKCS #12 with keytool first' }
  if (start.startsWith('504b0304')) return { name: 'a ZIP archive', extract: {}, hint: 'Unpack it first' }
  if (!start.startsWith('30') || bytes.includes('-----BEGIN')) return undefined
  // An import would slow down the start of every command.
  const { createPrivateKey, X509Certificate } = process.getBuiltinModule('node:crypto')
  if (succeeds(() => new X509Certificate(bytes)))
    return { name: 'a DER certificate', extract: { certificate: 'x509 -inform der' } }
  const isKey = (['pkcs8', 'pkcs1', 'sec1'] as const).some((type) =>
    succeeds(() => createPrivateKey({ key: bytes, format: 'der', type })),
  )
  return isKey ? { name: 'a DER key', extract: { key: 'pkey -inform der' } } : undefined
}

function identifyText(text: string, wanted: PemContent): FileFormat | undefined {
  const labels = Array.from(text.matchAll(/-----BEGIN ([A-Z\d #]+)-----([^-]{0,64})/g), ([, label, body]) =>
    // A Windows CA labels its bundle as a certificate.
    PKCS7_START.test(Buffer.from(body!, 'base64').toString('hex')) ? 'PKCS7' : label!,
  )
  const hasKey = labels.some((label) => /^(?!OPENSSH).*PRIVATE KEY$/.test(label))
  if (wanted === 'key' ? hasKey : labels.includes('CERTIFICATE')) return undefined
  if (labels.includes('PKCS7'))
    return { name: 'a PKCS #7 bundle', extract: { certificate: 'pkcs7 -print_certs' } }
  if (labels.includes('TRUSTED CERTIFICATE'))
    return { name: 'a certificate with trust settings', extract: { certificate: 'x509' } }
  if (labels.some((label) => label.endsWith('REQUEST')))
    return { name: 'a signing request', extract: {}, hint: 'Your CA issues the certificate from it' }
  if (labels.includes('OPENSSH PRIVATE KEY')) return { name: 'an SSH key', extract: {} }
  if (labels.includes('CERTIFICATE')) return { name: 'a certificate', extract: {} }
  return hasKey ? { name: 'a private key', extract: {} } : undefined
}

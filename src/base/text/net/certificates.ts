import { X509Certificate } from 'node:crypto'
import { attempt } from '../../attempt.ts'

export const CERTIFICATE_PATTERN = /-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----/g

/** Returns the certificates in a PEM text, or undefined if it has none or an invalid one. */
export function parseCertificates(text: string): X509Certificate[] | undefined {
  return attempt(() => text.match(CERTIFICATE_PATTERN)?.map((pem) => new X509Certificate(pem)), undefined)
}

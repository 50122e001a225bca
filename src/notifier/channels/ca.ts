import { parseCertificates } from '../../base/text/net/certificates.ts'
import { toSingleLine } from '../page/format.ts'

/** Returns e.g. `CN=Example CA (expires 2030-01-01)`. */
export function describeCa(text: string): string {
  const certificates = parseCertificates(text) ?? []
  const [first] = certificates
  const name = toSingleLine(first?.subject?.split('\n').at(-1) ?? '')
  const more = certificates.length > 1 ? ` and ${certificates.length - 1} more` : ''
  return `${name} (expires ${first?.validToDate.toISOString().slice(0, 10)})${more}`
}

/** Returns advice to append to an error code that means an unknown issuer, or else ''. */
export function adviseOnUnknownCa(code: string): string {
  return /SELF_SIGNED|UNABLE_TO_(GET_ISSUER|VERIFY_LEAF)/.test(code)
    ? ": the certificate is not signed by a trusted CA; install the CA on all servers, or set the channel's `ca`"
    : ''
}

import type { z } from 'zod'
import { parseCertificates } from '../../platform/net/trusted-cas.ts'
import { PEM_MEDIA_TYPE } from '../../settings/framework/configuration.ts'
import { toSingleLine } from './format.ts'

const MAX_CA_CHARS = 32_000

/**
 * The `ca` setting: the only CAs that the integration trusts. It holds the certificates instead of a path, so
 * that it is replicated with the other settings and works on whichever server is the master.
 */
export function caSchema({ string }: typeof z) {
  const message = '`ca` must contain valid certificates in PEM format, from -----BEGIN CERTIFICATE----- on'
  return string(message)
    .max(MAX_CA_CHARS, { error: `\`ca\` must be at most ${MAX_CA_CHARS} characters`, abort: true })
    .refine((text) => !/^\S+\.(pem|crt|cer)$/.test(text), {
      error: `${message}, not a path. Paste the file, or give it to: netq config ts add notifier ... ca <file>`,
      abort: true,
    })
    .refine((text) => !text.includes('PRIVATE KEY-----'), {
      error: '`ca` must not contain a private key',
      abort: true,
    })
    .refine((text) => parseCertificates(text) !== undefined, { error: message })
    .meta({ contentMediaType: PEM_MEDIA_TYPE, description: 'the only CAs to trust' })
}

/** Returns true if `ca` is set although none of the URLs would use it. */
export const isCaUnused = (ca: string | undefined, ...urls: readonly string[]): boolean =>
  ca !== undefined && urls.every((url) => URL.parse(url)?.protocol === 'http:')

export const UNUSED_CA_ISSUE = {
  error: '`ca` has no effect without encryption: the URL must start with https://',
  path: ['ca'],
}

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
    ? ": the certificate is not signed by a trusted CA; install the CA on all servers, or set the integration's `ca`"
    : ''
}

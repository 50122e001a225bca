/** The schemas of the keys that several channel types share. */

import type { z } from 'zod'
import { strictMappingSchema } from '../../base/config/yaml-validation.ts'
import { parseCertificates } from '../../base/text/net/certificates.ts'
import { isHttpUrl } from '../../base/text/net/endpoint.ts'
import { parseProxyUrl } from '../../base/text/net/proxy-url.ts'
import { SEVERITIES, type Severity } from '../../protocol/alerts/notifications.ts'
import { PEM_MEDIA_TYPE } from '../framework/configuration.ts'
import { getDefaultSeverity } from './default-severity.ts'

/** Output names that are not integrations. */
const RESERVED_NAMES = ['ALL', 'None', 'syslog', 'syslog-server'] as const

/** Builds the schema of a `notifier-integrations` entry from the common keys and those of one type. */
export function integrationEntrySchema<Type extends string, Shape extends z.core.$ZodLooseShape>(
  zod: typeof z,
  type: Type,
  fields: Shape,
) {
  const shape = {
    name: nameSchema(zod),
    type: zod.literal(type),
    severity: severitySchema(zod, getDefaultSeverity(type)),
    ...fields,
    ca: caSchema(zod).optional(),
    corrections: zod.boolean('`corrections` must be True or False').optional(),
  }
  return strictMappingSchema(zod, shape, 'a channel must be a mapping with keys such as `name` and `type`')
}

function nameSchema({ string }: typeof z) {
  const message =
    'a channel requires a `name` of up to 64 letters, digits, dots, dashes and underscores, without spaces'
  return string(message)
    .regex(/^[a-z\d][\w.-]{0,63}$/i, message)
    .refine((name) => !RESERVED_NAMES.some((reserved) => reserved.toLowerCase() === name.toLowerCase()), {
      error: `these channel names are reserved: ${RESERVED_NAMES.join(', ')}`,
    })
}

/** The minimum severity to send, case-insensitive. */
function severitySchema({ string }: typeof z, fallback: Severity) {
  const message = `\`severity\` must be one of ${SEVERITIES.join(', ')}`
  return string(message)
    .meta({ examples: SEVERITIES, description: 'the lowest severity to send' })
    .transform((text) => text.toUpperCase())
    .refine((text): text is Severity => SEVERITIES.some((known) => known === text), { error: message })
    .default(fallback)
}

/** A required single-line string of up to 1,000 characters. */
export function singleLineTextSchema({ string }: typeof z, key: string, minLength = 1) {
  const lengthHint = minLength > 1 ? ` of at least ${minLength} characters` : ''
  const message = `\`${key}\` is required and must be a string${lengthHint}`
  return string(message)
    .min(minLength, message)
    .max(1000, `\`${key}\` must be at most 1000 characters`)
    .regex(/^[^\0-\x1f\x7f]*$/, `\`${key}\` must be a single line`)
}

/** Rejects URLs with credentials, because URLs appear in `show notifier`. */
export function httpUrlSchema(zod: typeof z, key: string) {
  return singleLineTextSchema(zod, key).refine(isHttpUrl, {
    error: `\`${key}\` must be an https:// or http:// URL without a username or password`,
  })
}

const MAX_CA_CHARS = 32_000

/**
 * The `ca` setting: the only CAs that the integration trusts. It holds the certificates instead of a path, so
 * that it is replicated with the other settings and works on whichever server is the master.
 */
function caSchema({ string }: typeof z) {
  const message = '`ca` must contain valid certificates in PEM format, from -----BEGIN CERTIFICATE----- on'
  return string(message)
    .max(MAX_CA_CHARS, { error: `\`ca\` must be at most ${MAX_CA_CHARS} characters`, abort: true })
    .refine((text) => !/^\S+\.(pem|crt|cer)$/.test(text), {
      error: `${message}, not a path. Paste the file, or give it to: netq add channel ... ca <file>`,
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

/** The `proxy` setting: a proxy URL, or `none` to connect directly. */
export function proxySchema(zod: typeof z) {
  return singleLineTextSchema(zod, 'proxy').refine((value) => value === 'none' || parseProxyUrl(value), {
    error: '`proxy` must be an http:// or https:// proxy URL such as http://10.0.0.1:3128, or none',
  })
}

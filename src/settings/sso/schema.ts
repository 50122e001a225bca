import { z } from 'zod'
import type { SchemaOutput } from '../../protocol/values/schemas.ts'
import { namedRecordSchema, type SettingStorage } from '../framework/named-setting.ts'

/** The name of the setting's only record. */
export const SSO_RECORD_NAME = 'oidc'

const MINUTE_MS = 60_000
const MAX_CA_CHARS = 32_000

/** Only literal addresses and `localhost` count: any other name could resolve to another host. */
const isLoopbackUrl = ({ hostname }: URL): boolean => /^(localhost|127(\.\d+){3}|\[::1\])$/.test(hostname)

/** Returns true if what is sent to the URL cannot be read on the network. */
export const isConfidentialUrl = (url: URL): boolean =>
  url.protocol === 'https:' || (url.protocol === 'http:' && isLoopbackUrl(url))

const text = (maxChars: number) =>
  z
    .string('is missing')
    .max(maxChars, `must be at most ${maxChars} characters`)
    .regex(/^[^\p{C}]+$/u, 'must not be empty or contain control characters')

const issuer = text(250)
  .refine((url) => /^[!-~]+$/.test(url) && !/[?#@]/.test(url) && URL.canParse(url), {
    error: 'must be a URL without credentials or a query, such as https://login.example.net/realms/main',
    abort: true,
  })
  .refine((url) => isConfidentialUrl(new URL(url)), 'must start with https://, unless it is on loopback')
  .refine((url) => !url.includes('/.well-known/'), 'must end before /.well-known/')

/** The console works only at the root of its origin. */
const consoleOrigin = z
  .string()
  .refine((url) => /^https:\/\/[\w.:[\]-]{1,260}\/?$/i.test(url) && URL.canParse(url), {
    error: 'must be https:// URLs without a path, such as https://netq.example.net:9443',
  })
  .transform((url) => new URL(url).origin)

const groups = z.array(text(256)).max(50, 'must be at most 50 groups').default([])
const LIFETIME_RULE = 'must be between 5m and 12h'

/** What an administrator sets. */
export const ssoOptionsSchema = z.object({
  issuer,
  clientId: text(256),
  /** Absent for a public client. */
  secret: text(1024).optional(),
  /** How the client authenticates. Default: as the provider advertises. */
  auth: z.enum(['basic', 'post', 'none']).optional(),
  /** The only CAs to trust for the provider, as PEM. Default: those of the system. */
  ca: z.string().max(MAX_CA_CHARS).optional(),
  scopes: z
    .array(z.string().regex(/^[!#-[\]-~]{1,200}$/, 'must be names separated by commas'))
    .max(20)
    .default(['openid', 'profile', 'email']),
  groupsClaim: text(200).default('groups'),
  /** Default: `preferred_username`, or else `email`. */
  nameClaim: text(200).optional(),
  administrators: groups,
  operators: groups,
  readers: groups,
  /** The console's origins, in addition to the servers' addresses. */
  urls: z.array(consoleOrigin).max(10).default([]),
  lifetimeMs: z
    .number(LIFETIME_RULE)
    .min(5 * MINUTE_MS, LIFETIME_RULE)
    .max(720 * MINUTE_MS, LIFETIME_RULE)
    .default(480 * MINUTE_MS),
})
export type SsoOptions = SchemaOutput<typeof ssoOptionsSchema>

const ssoRecordSchema = namedRecordSchema.extend({
  ...ssoOptionsSchema.shape,
  /** New at every change. A session is valid only with the revision under which it began. */
  revision: z.uuid(),
})
export type SsoSetting = SchemaOutput<typeof ssoRecordSchema>

export const ssoSetting: SettingStorage<SsoSetting> = {
  noun: 'sso',
  key: 'sso',
  restore: 'never',
  schema: ssoRecordSchema,
  maxRecords: 1,
  compare: () => 0,
}

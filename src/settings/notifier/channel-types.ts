/** The keys of each type of channel. src/notifier/channels has the code that sends to it. */

import { isIP } from 'node:net'
import type { z } from 'zod'
import {
  httpUrlSchema,
  integrationEntrySchema,
  isCaUnused,
  proxySchema,
  singleLineTextSchema,
  UNUSED_CA_ISSUE,
} from './field-schemas.ts'

function slackSchema(zod: typeof z) {
  return integrationEntrySchema(zod, 'slack', {
    webhook: httpUrlSchema(zod, 'webhook').describe("the URL of Slack's incoming webhook"),
    tag: singleLineTextSchema(zod, 'tag').describe('appended to every message, such as @netops').optional(),
    url: httpUrlSchema(zod, 'url').describe('a relay to post to instead').optional(),
    proxy: proxySchema(zod).optional(),
  }).refine(({ ca, url, webhook }) => !isCaUnused(ca, url ?? webhook), UNUSED_CA_ISSUE)
}

function pagerdutySchema(zod: typeof z) {
  return integrationEntrySchema(zod, 'pagerduty', {
    api_integration_key: singleLineTextSchema(zod, 'api_integration_key').describe(
      "the service's routing key",
    ),
    /** Accepted for compatibility with NetQ files and never sent: API v2 needs only the integration key. */
    api_access_key: singleLineTextSchema(zod, 'api_access_key').describe('not needed').optional(),
    url: httpUrlSchema(zod, 'url').default('https://events.pagerduty.com/v2/enqueue'),
    proxy: proxySchema(zod).optional(),
  }).refine(({ ca, url }) => !isCaUnused(ca, url), UNUSED_CA_ISSUE)
}

function webhookSchema(zod: typeof z) {
  return integrationEntrySchema(zod, 'webhook', {
    url: httpUrlSchema(zod, 'url'),
    secret: singleLineTextSchema(zod, 'secret', 16).describe('the HMAC key, of 16 or more characters'),
    proxy: proxySchema(zod).optional(),
  }).refine(({ ca, url }) => !isCaUnused(ca, url), UNUSED_CA_ISSUE)
}

const SECURITY_MODES = ['starttls', 'tls', 'none'] as const

function emailSchema(zod: typeof z) {
  const { array, literal } = zod
  const security = literal(SECURITY_MODES, `\`security\` must be one of ${SECURITY_MODES.join(', ')}`)
  return integrationEntrySchema(zod, 'email', {
    server: singleLineTextSchema(zod, 'server'),
    port: portSchema(zod),
    /** `starttls` upgrades the connection (ports 25 and 587); `tls` encrypts from the start (465). */
    security: security.default('starttls'),
    user: singleLineTextSchema(zod, 'user').optional(),
    password: singleLineTextSchema(zod, 'password').optional(),
    from: addressSchema(zod, 'from'),
    to: array(addressSchema(zod, 'to'), '`to` must be a list of email addresses')
      .min(1, '`to` must be a list of email addresses')
      .max(100, '`to` must have at most 100 addresses'),
  })
    .refine(({ user, password }) => (user === undefined) === (password === undefined), {
      error: '`user` and `password` must be set together',
    })
    .refine((mail) => mail.password === undefined || mail.security !== 'none' || isLoopback(mail.server), {
      error: '`password` would be sent unencrypted: `security` must be starttls or tls',
      path: ['password'],
    })
    .refine(({ ca, security }) => ca === undefined || security !== 'none', {
      error: '`ca` has no effect without encryption: `security` must be starttls or tls',
      path: ['ca'],
    })
}

function portSchema({ number }: typeof z) {
  const message = '`port` must be an integer from 1 to 65535'
  return number(message).int(message).min(1, message).max(65535, message).default(25)
}

function addressSchema(zod: typeof z, key: string) {
  return singleLineTextSchema(zod, key).regex(/^[^\s<>,;:@"()[\]\\]+@[^\s<>,;:@"()[\]\\]+$/, {
    error: `\`${key}\` has an invalid email address: expected a value such as noc@example.net`,
  })
}

const isLoopback = (server: string) =>
  server === 'localhost' || server === '::1' || (isIP(server) === 4 && server.startsWith('127.'))

const MAX_ALERTMANAGER_URLS = 10

function alertmanagerSchema(zod: typeof z) {
  const urlsError = `\`urls\` must be a list of 1 to ${MAX_ALERTMANAGER_URLS} URLs`
  return integrationEntrySchema(zod, 'alertmanager', {
    /** Every member of an Alertmanager cluster, because they do not pass alerts on to each other. */
    urls: zod
      .array(httpUrlSchema(zod, 'urls'), urlsError)
      .min(1, urlsError)
      .max(MAX_ALERTMANAGER_URLS, urlsError),
    user: singleLineTextSchema(zod, 'user')
      .regex(/^[^:]*$/, '`user` must not contain a colon')
      .optional(),
    password: singleLineTextSchema(zod, 'password').optional(),
    token: zod
      .string('`token` must be a string')
      .regex(/^[\x21-\x7e]{1,4000}$/, '`token` must be up to 4000 ASCII characters without spaces')
      .optional(),
    proxy: proxySchema(zod).optional(),
  })
    .refine(({ user, password }) => (user === undefined) === (password === undefined), {
      error: '`user` and `password` must be set together',
    })
    .refine(({ user, token }) => user === undefined || token === undefined, {
      error: '`token` cannot be combined with `user` and `password`',
    })
    .refine(({ ca, urls }) => !isCaUnused(ca, ...urls), UNUSED_CA_ISSUE)
}

interface ChannelType<Schema extends z.ZodObject> {
  readonly type: z.infer<Schema>['type']
  schema(zod: typeof z): Schema
  /** The keys whose values are redacted in all output. */
  readonly secrets: readonly (keyof z.infer<Schema> & string)[]
}

/** Returns its argument. It exists only to infer the schema, so that the secrets must be among its keys. */
function defineChannelType<Schema extends z.ZodObject>(definition: ChannelType<Schema>): ChannelType<Schema> {
  return definition
}

/** The netq.yml schema and the redaction of secrets are derived from this list. */
const CHANNEL_TYPES = [
  defineChannelType({ type: 'slack', schema: slackSchema, secrets: ['webhook', 'url'] }),
  defineChannelType({
    type: 'pagerduty',
    schema: pagerdutySchema,
    secrets: ['api_access_key', 'api_integration_key'],
  }),
  defineChannelType({ type: 'webhook', schema: webhookSchema, secrets: ['url', 'secret'] }),
  defineChannelType({ type: 'email', schema: emailSchema, secrets: ['password'] }),
  defineChannelType({ type: 'alertmanager', schema: alertmanagerSchema, secrets: ['password', 'token'] }),
]

type IntegrationSchema = ReturnType<(typeof CHANNEL_TYPES)[number]['schema']>

/** A validated `notifier-integrations` entry, with the keys used in the file. */
export type Integration = z.infer<IntegrationSchema>
export type IntegrationOfType<Type extends Integration['type']> = Extract<Integration, { type: Type }>

/** The schema of one `notifier-integrations` entry of any type. */
export function integrationSchema(zod: typeof z) {
  const schemas = CHANNEL_TYPES.map(({ schema }) => schema(zod)) as unknown as [IntegrationSchema]
  return zod.discriminatedUnion('type', schemas, {
    error: `a channel requires a \`type\`, one of ${CHANNEL_TYPES.map(({ type }) => type).join(', ')}`,
  })
}

export const listSecretKeys = (type: unknown): readonly string[] =>
  CHANNEL_TYPES.find((candidate) => candidate.type === type)?.secrets ?? []

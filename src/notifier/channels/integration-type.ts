import type { z } from 'zod'
import { strictMappingSchema } from '../../config/yaml-validation.ts'
import type { ProxyEnvironment } from '../../http/client/proxy.ts'
import type { Logger } from '../../platform/log.ts'
import { isHttpUrl } from '../../text/net/http-url.ts'
import { caSchema } from './ca.ts'
import { type Channel, SEVERITIES, type Severity } from './types.ts'

export interface ChannelContext {
  /** The hostname of this telemetry server. */
  readonly server: string
  readonly log: Logger
  /** The path of the notifier's log file. */
  readonly logFile: string
  /** The timeout of one request to the receiver. */
  readonly timeoutMs: number
  /** The proxy variables, if not those of this process. */
  readonly proxyEnvironment?: ProxyEnvironment | undefined
}

/** Declares an integration type: the schema of its netq.yml entries and how to create its channel. */
export interface IntegrationType<Type extends string, Schema extends z.ZodObject> {
  readonly type: Type
  /** The keys whose values are redacted in all output. */
  readonly secrets: readonly (keyof z.infer<Schema> & string)[]
  /**
   * Set if the receiver keeps incidents open until they are resolved. It then gets every recovery event
   * regardless of its minimum severity, because recoveries are INFO.
   */
  readonly tracksIncidents?: true
  schema(zod: typeof z): Schema
  createChannel(integration: z.infer<Schema>, context: ChannelContext): Channel
}

/** Returns its argument. It exists only to infer the type parameters. */
export function defineIntegration<const Type extends string, Schema extends z.ZodObject>(
  definition: IntegrationType<Type, Schema>,
): IntegrationType<Type, Schema> {
  return definition
}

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
    severity: severitySchema(zod),
    ...fields,
    ca: caSchema(zod).optional(),
    corrections: zod.boolean('`corrections` must be True or False').optional(),
  }
  return strictMappingSchema(
    zod,
    shape,
    'an integration must be a mapping with keys such as `name` and `type`',
  )
}

function nameSchema({ string }: typeof z) {
  const message =
    'an integration requires a `name` of up to 64 letters, digits, dots, dashes and underscores, without spaces'
  return string(message)
    .regex(/^[a-z\d][\w.-]{0,63}$/i, message)
    .refine((name) => !RESERVED_NAMES.some((reserved) => reserved.toLowerCase() === name.toLowerCase()), {
      error: `these integration names are reserved: ${RESERVED_NAMES.join(', ')}`,
    })
}

/** The minimum severity to send, case-insensitive. The default, INFO, sends everything. */
function severitySchema({ string }: typeof z) {
  const message = `\`severity\` must be one of ${SEVERITIES.join(', ')}`
  return string(message)
    .meta({ examples: SEVERITIES, description: 'the lowest severity to send' })
    .transform((text) => text.toUpperCase())
    .refine((text): text is Severity => SEVERITIES.some((known) => known === text), { error: message })
    .default('INFO')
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

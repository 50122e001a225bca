import type { z } from 'zod'
import { sectionSchema } from '../../config/yml-file.ts'
import type { Log } from '../../platform/log.ts'
import type { Channel } from './types.ts'
import { SEVERITIES, type Severity } from './types.ts'

/** What a channel gets from the process that it is in. */
export interface ChannelContext {
  /** The host name of this telemetry server. */
  readonly server: string
  readonly log: Log
  /** The log file of the notifier. */
  readonly logFile: string
  /** How long a receiver may take for one request, in milliseconds. */
  readonly timeoutMs: number
}

/** A kind of integration: the keys of its entries in netq.yml, and how to send to one. */
export interface IntegrationType<Type extends string, Schema extends z.ZodObject> {
  readonly type: Type
  /** The keys whose values are shown to nobody. */
  readonly secrets: readonly (keyof z.infer<Schema> & string)[]
  /**
   * It keeps troubles open until it is told of their end. So it is told of every end, even of one whose
   * severity is below the integration's own, as that of an end is INFO.
   */
  readonly tracksIncidents?: true
  schema(zod: typeof z): Schema
  createChannel(integration: z.infer<Schema>, context: ChannelContext): Channel
}

/** Lets the compiler find the types of a kind. */
export function defineIntegrationType<const Type extends string, Schema extends z.ZodObject>(
  definition: IntegrationType<Type, Schema>,
): IntegrationType<Type, Schema> {
  return definition
}

/** Names that an output has besides those of the integrations. */
const RESERVED_NAMES = ['ALL', 'None', 'syslog', 'syslog-server'] as const

/** An entry of `notifier-integrations`: the keys that every kind has, and its own. */
export function integrationEntrySchema<Type extends string, Shape extends z.core.$ZodLooseShape>(
  zod: typeof z,
  type: Type,
  extraFields: Shape,
) {
  const shape = {
    name: nameSchema(zod),
    type: zod.literal(type),
    severity: severitySchema(zod),
    ...extraFields,
  }
  return sectionSchema(zod, shape, 'an integration must be a mapping with keys such as `name` and `type`')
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

/** The least severity that is sent, in capitals or not; INFO, which is all, where it is not given. */
function severitySchema({ string }: typeof z) {
  const message = `\`severity\` must be one of ${SEVERITIES.join(', ')}`
  return string(message)
    .transform((requiredStringSchema) => requiredStringSchema.toUpperCase())
    .refine(
      (requiredStringSchema): requiredStringSchema is Severity =>
        SEVERITIES.some((known) => known === requiredStringSchema),
      { error: message },
    )
    .default('INFO')
}

/** A text that must be there, of up to 1,000 printable characters; digits alone need quotes in YAML. */
export function requiredStringSchema({ string }: typeof z, key: string, minLength = 1) {
  const lengthHint = minLength > 1 ? ` of at least ${minLength} characters` : ''
  const message = `\`${key}\` is required and must be a string${lengthHint} (quote it if it is all digits)`
  return string(message)
    .min(minLength, message)
    .max(1000, `\`${key}\` must be at most 1000 characters`)
    .regex(/^[^\0-\x1f\x7f]*$/, `\`${key}\` must be a single line`)
}

/** An address of a receiver. Node's fetch refuses one with a password in it, so that is told here. */
export function httpUrlSchema(zod: typeof z, key: string) {
  return requiredStringSchema(zod, key).refine(isHttpUrl, {
    error: `\`${key}\` must be an https:// or http:// URL without a username or password`,
  })
}

function isHttpUrl(address: string): boolean {
  const url = URL.parse(address)
  return url !== null && /^https?:$/.test(url.protocol) && url.username === '' && url.password === ''
}

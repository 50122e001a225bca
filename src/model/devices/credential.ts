import { z } from 'zod'
import { namedRecordSchema } from '../settings/named-setting.ts'
import { SNMP_AUTH_PROTOCOLS, SNMP_PRIVACY_PROTOCOLS } from './login-types.ts'

export const MAX_CREDENTIALS = 1000

const secretSchema = z.string().min(1).max(255)
/** RFC 3414 requires eight characters. */
const passphraseSchema = z.string().min(8).max(255)

/** The secret part of a credential. It is never shown or logged. */
export const loginSchema = z.discriminatedUnion('type', [
  z.object({ type: z.literal('snmp-v2c'), community: secretSchema }),
  z.object({
    type: z.literal('snmp-v3'),
    user: z.string().min(1).max(32),
    context: z.string().max(32).optional(),
    auth: z.object({ protocol: z.enum(SNMP_AUTH_PROTOCOLS), passphrase: passphraseSchema }).optional(),
    /** Requires `auth`. */
    privacy: z.object({ protocol: z.enum(SNMP_PRIVACY_PROTOCOLS), passphrase: passphraseSchema }).optional(),
  }),
])
export type Login = z.infer<typeof loginSchema>

/** A record of the Redis hash `c:credentials`. */
export const credentialSchema = namedRecordSchema.extend({ login: loginSchema })
export type Credential = z.infer<typeof credentialSchema>

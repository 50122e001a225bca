import { z } from 'zod'
import { namedRecordSchema } from '../framework/named-setting.ts'
import { SNMP_AUTH_PROTOCOLS, SNMP_PRIVACY_PROTOCOLS } from './login-types.ts'
import { PRIVATE_KEY_PATTERN } from './private-key.ts'

export const MAX_CREDENTIALS = 1000

const secretSchema = z.string().min(1).max(255)
/** RFC 3414 requires eight characters. */
const passphraseSchema = z.string().min(8).max(255)
/** HTTP's Basic scheme ends the user at a colon. */
const userSchema = z.string().regex(/^[^\s:\p{C}]{1,64}$/u)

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
  z.object({
    type: z.literal('password'),
    user: userSchema,
    password: secretSchema,
    enable: secretSchema.optional(),
  }),
  z.object({
    type: z.literal('ssh-key'),
    user: userSchema,
    key: z.string().max(16_000).regex(PRIVATE_KEY_PATTERN),
    passphrase: secretSchema.optional(),
  }),
])
export type Login = z.infer<typeof loginSchema>
export type SnmpLogin = Extract<Login, { type: `snmp-${string}` }>
export type PasswordLogin = Extract<Login, { type: 'password' }>
/** A login for show commands. */
export type UserLogin = Exclude<Login, SnmpLogin>

export const isSnmpLogin = (login: Login): login is SnmpLogin => login.type.startsWith('snmp-')

/** A record of the Redis hash `c:credentials`. */
export const credentialSchema = namedRecordSchema.extend({ login: loginSchema })
export type Credential = z.infer<typeof credentialSchema>

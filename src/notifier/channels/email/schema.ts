import { isIP } from 'node:net'
import type { z } from 'zod'
import { integrationEntrySchema, requiredStringSchema } from '../schema-fields.ts'

const SECURITY_MODES = ['starttls', 'tls', 'none'] as const

export function emailSchema(zod: typeof z) {
  const { array, literal } = zod
  const security = literal(SECURITY_MODES, `\`security\` must be one of ${SECURITY_MODES.join(', ')}`)
  return integrationEntrySchema(zod, 'email', {
    server: requiredStringSchema(zod, 'server'),
    port: portSchema(zod),
    /** Encrypted from `STARTTLS` on (as on ports 25 and 587), from the first byte (465), or not at all. */
    security: security.default('starttls'),
    user: requiredStringSchema(zod, 'user').optional(),
    password: requiredStringSchema(zod, 'password').optional(),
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
}

export type EmailSettings = z.infer<ReturnType<typeof emailSchema>>

function portSchema({ number }: typeof z) {
  const message = '`port` must be an integer from 1 to 65535'
  return number(message).int(message).min(1, message).max(65535, message).default(25)
}

function addressSchema(zod: typeof z, key: string) {
  return requiredStringSchema(zod, key).regex(/^[^\s<>,;:@"()[\]\\]+@[^\s<>,;:@"()[\]\\]+$/, {
    error: `\`${key}\` has an invalid email address: expected a value such as noc@example.net`,
  })
}

const isLoopback = (server: string) =>
  server === 'localhost' || server === '::1' || (isIP(server) === 4 && server.startsWith('127.'))

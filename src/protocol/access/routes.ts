/** The admin API's routes for security, HTTPS certificates, new nodes and console logins. */

import { MAX_KEY_FILE_BYTES } from '../cluster/local-api.ts'
import type { AdminRoute, Zod } from '../core/route.ts'

const DAY_MS = 86_400_000

export const showSecurityRoute = { path: '/v1/security/show', role: 'reader' } satisfies AdminRoute

/** The client reads the files with its user's rights and sends their content. cts-auth is given no path. */
export const addCertificateRoute = {
  path: '/v1/certificate/add',
  role: 'administrator',
  auditName: 'netq config ts add certificate',
  schema: (z) => z.object({ certificate: z.string(), privateKey: z.string() }),
  invalid: 'invalid certificate request',
  // Two files, in which JSON may need six bytes for each one.
  maxBodyBytes: 13 * MAX_KEY_FILE_BYTES,
} satisfies AdminRoute

export const deleteCertificateRoute = {
  path: '/v1/certificate/delete',
  role: 'administrator',
  auditName: 'netq config ts del certificate',
} satisfies AdminRoute

export const showCertificateRoute = { path: '/v1/certificate/show', role: 'reader' } satisfies AdminRoute

/** `hostname` may be a pattern. */
export const decommissionRoute = {
  path: '/v1/decommission',
  role: 'administrator',
  auditName: 'netq decommission',
  schema: (z) => z.object({ hostname: z.string().min(1) }),
  invalid: { code: 'host-missing', facts: {} },
} satisfies AdminRoute

/** Creates the line that installs an agent. `forMs` is its lifetime. */
export const installLineRoute = {
  path: '/v1/setup/node',
  role: 'administrator',
  auditName: 'netq setup node',
  schema: (z) =>
    z.object({
      address: z.union([z.ipv4(), z.ipv6()]).optional(),
      forMs: z
        .int()
        .min(1)
        .max(366 * DAY_MS)
        .default(DAY_MS),
    }),
} satisfies AdminRoute

/** The console passes on the request of packaging/netq-downloads/install.sh. */
export const checkEnrollmentTokenRoute = {
  path: '/v1/setup/check-token',
  role: 'service',
  auditName: 'enrollment token check',
  schema: (z) => z.object({ token: z.string() }).catch({ token: '' }),
} satisfies AdminRoute

/** netqd and the console report a client that has exceeded a limit on their ports. */
export const reportThrottledRoute = {
  path: '/v1/crowded',
  role: 'service',
  schema: (z) => z.object({ ip: z.string() }).catch({ ip: '' }),
} satisfies AdminRoute

/** Takes a user and a password, or the answer to a prompt from the address that started the login. */
export const logInRoute = {
  path: '/v1/log-in',
  role: 'service',
  auditName: 'console login',
  schema(z) {
    const text = z.string().optional().catch(undefined)
    return z.object({ user: text, password: text, conversation: text, answer: text }).catch({})
  },
} satisfies AdminRoute

const buildSessionSchema = (z: Zod) => z.object({ session: z.string() }).catch({ session: '' })

export const lookUpSessionRoute = {
  path: '/v1/log-in/session',
  role: 'service',
  auditName: 'console session lookup',
  schema: buildSessionSchema,
} satisfies AdminRoute

/** Revokes the session on all servers. */
export const logOutRoute = {
  path: '/v1/log-in/end',
  role: 'service',
  auditName: 'console logout',
  schema: buildSessionSchema,
} satisfies AdminRoute

export const loginMethodsRoute = {
  path: '/v1/log-in/methods',
  role: 'service',
  auditName: 'console login methods',
} satisfies AdminRoute

export const startSsoRoute = {
  path: '/v1/log-in/sso/start',
  role: 'service',
  auditName: 'console login',
  schema: (z) =>
    z.preprocess(
      Object,
      z.object({
        origin: z.string().catch(''),
        /** A path on the console's own origin, short enough for the cookie. */
        returnTo: z
          .string()
          .regex(/^\/(?!\/)[!#-[\]-~]{0,1500}$/)
          .catch('/'),
      }),
    ),
} satisfies AdminRoute

export const finishSsoRoute = {
  path: '/v1/log-in/sso/finish',
  role: 'service',
  auditName: 'console login',
  schema: (z) =>
    z.preprocess(Object, z.object({ pending: z.string().catch(''), query: z.string().catch('') })),
} satisfies AdminRoute

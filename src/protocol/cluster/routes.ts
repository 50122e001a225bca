/** The admin API's routes that change the members of the cluster, and report their state. */

import { FINGERPRINT_PATTERN } from '../../base/text/net/fingerprint.ts'
import type { AdminRoute } from '../core/route.ts'
import { MAX_JOIN_LINE_MS } from './server-join.ts'

export const addServersRoute = {
  path: '/v1/servers',
  role: 'administrator',
  auditName: 'netq config ts add server',
  hasDryRun: true,
  contactsOthers: true,
  schema: (z) => z.object({ addresses: z.array(z.string()) }),
  invalid: { code: 'addresses-missing', facts: {} },
} satisfies AdminRoute

/** The fingerprint may be a prefix. The handler explains what is wrong with either value. */
export const trustServerRoute = {
  path: '/v1/servers/trust',
  role: 'administrator',
  auditName: 'netq config ts trust server',
  contactsOthers: true,
  schema: (z) => z.object({ server: z.unknown().optional(), fingerprint: z.unknown().optional() }).catch({}),
} satisfies AdminRoute

export const deleteServersRoute = {
  path: '/v1/servers/delete',
  role: 'administrator',
  auditName: 'netq config ts del server',
} satisfies AdminRoute

export const cancelChangesRoute = {
  path: '/v1/cancel',
  role: 'administrator',
  auditName: 'netq config ts cancel',
} satisfies AdminRoute

export const stepDownRoute = {
  path: '/v1/step-down',
  role: 'administrator',
  auditName: 'netq config ts step-down',
} satisfies AdminRoute

export const resetClusterRoute = {
  path: '/v1/reset',
  role: 'administrator',
  auditName: 'netq config ts reset-cluster',
} satisfies AdminRoute

export const repairDataRoute = {
  path: '/v1/repair',
  role: 'administrator',
  auditName: 'netq config ts repair data',
} satisfies AdminRoute

export const rotateKeyRoute = {
  path: '/v1/key/rotate',
  role: 'administrator',
  auditName: 'netq config ts rotate key',
} satisfies AdminRoute

export const renewIdentityRoute = {
  path: '/v1/identity/renew',
  role: 'administrator',
  auditName: 'netq config ts renew identity',
} satisfies AdminRoute

/** Creates the lines that new servers paste. `forMs` is their lifetime. */
export const joinLineRoute = {
  path: '/v1/setup/join',
  role: 'administrator',
  auditName: 'netq setup join',
  contactsOthers: true,
  schema: (z) =>
    z.object({
      addresses: z.array(z.string().max(100)).max(10),
      forMs: z.int().min(1).default(MAX_JOIN_LINE_MS),
    }),
} satisfies AdminRoute

/** The console passes on the request of packaging/netq-downloads/join.sh, on the server that issued it. */
export const joinTokenRoute = {
  path: '/v1/setup/join-token',
  role: 'service',
  auditName: 'join token check',
  schema: (z) =>
    z.object({
      token: z.string().max(100),
      hostname: z.string().regex(/^\w[\w.-]{0,252}$/),
      /** The SHA-1 of the secret of the machine's agent, or `-` if it has none. */
      agent: z.string().regex(/^(-|[0-9a-f]{40})$/),
      /** The identity of the installed server. Without it, the token is only checked. */
      fingerprint: z.string().regex(FINGERPRINT_PATTERN).optional(),
    }),
} satisfies AdminRoute

/**
 * packaging/netq-downloads/join.sh gives the joining server the members' fingerprints. `invited` are the
 * other listed servers, which have not presented their tokens yet.
 */
export const joinPinsRoute = {
  path: '/v1/setup/pins',
  role: 'administrator',
  auditName: 'pins of a join line',
  schema(z) {
    const server = z.union([z.ipv4(), z.ipv6()], 'Invalid IP address')
    const fingerprint = z.string().regex(FINGERPRINT_PATTERN)
    return z.object({
      pins: z.array(z.object({ server, fingerprint })).max(2),
      invited: z.array(server).max(2).default([]),
    })
  },
} satisfies AdminRoute

/** With `address`, the details of one server. */
export const showServersRoute = {
  path: '/v1/servers/show',
  role: 'public',
  schema: (z) => z.object({ address: z.string().optional() }).nullish(),
} satisfies AdminRoute

export const showServerConfigRoute = { path: '/v1/servers/config', role: 'reader' } satisfies AdminRoute

export const checkClusterRoute = { path: '/v1/check', role: 'public' } satisfies AdminRoute

export const failoverHistoryRoute = { path: '/v1/history', role: 'reader' } satisfies AdminRoute

export const consoleOverviewRoute = { path: '/v1/console', role: 'reader' } satisfies AdminRoute

/** Responds with CompletionNames. */
export const completionNamesRoute = { path: '/v1/names', role: 'reader' } satisfies AdminRoute

/** Lists the other members of the cluster. */
export const otherServersRoute = { path: '/v1/others', role: 'reader' } satisfies AdminRoute

/** The state of the cluster, for the other daemons on this server. */
export const clusterViewRoute = {
  path: '/v1/view',
  role: 'reader',
  schema: (z) =>
    z
      .object({
        /** While the cluster rests, accepts the control loop's last view, which is a few seconds old. */
        acceptsResting: z.boolean().optional(),
      })
      .catch({}),
} satisfies AdminRoute

/** Responds when the cluster stops resting, at once if it does not rest, and else after MAX_VIEW_WAIT_MS. */
export const viewChangeRoute = { path: '/v1/view/change', role: 'service' } satisfies AdminRoute

/** Responds once a majority of the servers has on disk what the notifier has written. */
export const flushMajorityRoute = {
  path: '/v1/notifier/flush',
  role: 'service',
  auditName: 'notifier flush request',
} satisfies AdminRoute

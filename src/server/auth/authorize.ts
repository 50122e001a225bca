import type { Server, Socket } from 'node:net'
import type { FastifyInstance } from 'fastify'
import { ApiError, apiErrors } from '../../model/messages/errors.ts'
import { NAMED_SETTINGS } from '../../model/settings/registry.ts'
import type { Logger } from '../../platform/log.ts'
import type { PeerCredentials } from '../../platform/native/ffi.ts'
import type { CallerResolver } from './caller-resolver.ts'

/** Routes open to every local user. Any route that is not listed requires an administrator. */
const READ_ONLY_ROUTES: Readonly<Record<string, (body: unknown) => boolean>> = {
  '/v1/backups/show': () => true,
  '/v1/blueprint/show': () => true,
  '/v1/certificate/show': () => true,
  '/v1/check': () => true,
  '/v1/checks/show': () => true,
  '/v1/console': () => true,
  '/v1/enrolment/show': () => true,
  '/v1/clear-text/show': () => true,
  '/v1/history': () => true,
  '/v1/limits/show': () => true,
  '/v1/names': () => true,
  '/v1/notifier/explain': () => true,
  '/v1/notifier/service': (body) => (body as { do?: unknown } | null)?.do === 'status',
  '/v1/notifier/names': () => true,
  '/v1/notifier/show': () => true,
  '/v1/others': () => true,
  '/v1/probes/show': () => true,
  '/v1/read-access/show': () => true,
  '/v1/security/show': () => true,
  '/v1/servers/config': () => true,
  '/v1/servers/show': () => true,
  '/v1/view': () => true,
  ...Object.fromEntries(
    NAMED_SETTINGS.map(({ key, readAccess }) => [`/v1/${key}/show`, () => readAccess === 'everyone']),
  ),
}

/**
 * Routes for netq's own services, not for users: the notifier flushes the store and records deliveries, the
 * console authenticates users, netq-history and netq-stats-pushd backfill from peers (up to 100 MB through
 * cts-auth), and listeners report throttled clients.
 */
export const INTERNAL_SERVICE_ROUTES: readonly string[] = [
  ...['/v1/notifier/record', '/v1/log-in', '/v1/log-in/session', '/v1/log-in/end'],
  ...['/v1/past/ask', '/v1/stats/ask', '/v1/crowded', '/v1/notifier/flush', '/v1/tokens/used'],
]

/** Names under which privileged routes appear in the audit log. */
export const AUDIT_LOG_NAME_BY_ROUTE: Readonly<Record<string, string>> = {
  '/v1/decommission': 'netq decommission',
  '/v1/enrolment/accept': 'netq config ts accept agent',
  '/v1/enrolment/set': 'netq config ts set enrollment',
  '/v1/harden': 'netq config ts harden',
  '/v1/read-access/set': 'netq config ts set read-access',
  '/v1/probes/set': 'netq config ts set probes',
  '/v1/clear-text/set': 'netq config ts set clear-text',
  '/v1/enrolment/tokens/add': 'netq config ts add enrollment-token',
  '/v1/enrolment/tokens/delete': 'netq config ts del enrollment-token',
  '/v1/backup': 'netq config ts backup',
  '/v1/blueprint/add': 'netq config ts add blueprint',
  '/v1/blueprint/delete': 'netq config ts del blueprint',
  '/v1/certificate/add': 'netq config ts add certificate',
  '/v1/certificate/delete': 'netq config ts del certificate',
  '/v1/servers/trust': 'netq config ts trust server',
  '/v1/cancel': 'netq config ts cancel',
  '/v1/key/rotate': 'netq config ts rotate key',
  '/v1/limits/set': 'netq config ts set limit',
  '/v1/log-in': 'console login',
  '/v1/log-in/end': 'console logout',
  '/v1/log-in/session': 'console session lookup',
  '/v1/notifier/edit': 'netq config ts add|del notifier',
  '/v1/notifier/flush': 'notifier flush request',
  '/v1/notifier/service': 'netq config ts start|stop|restart notifier',
  '/v1/notifier/test': 'netq config ts notifier test',
  '/v1/past/ask': 'peer history request',
  '/v1/stats/ask': 'peer statistics request',
  '/v1/reset': 'netq config ts reset-cluster',
  '/v1/restore': 'netq config ts restore',
  '/v1/servers': 'netq config ts add server',
  '/v1/servers/delete': 'netq config ts del server',
  '/v1/step-down': 'netq config ts step-down',
  ...Object.fromEntries(
    NAMED_SETTINGS.flatMap(({ key, noun }) => [
      [`/v1/${key}/add`, `netq config ts add ${noun}`],
      [`/v1/${key}/delete`, `netq config ts del ${noun}`],
    ]),
  ),
}

/**
 * Restricts changes to clients of the admin socket, whose file mode the kernel enforces, and to console
 * requests with an administrator's session. Changes and denials are logged with the caller, but without the
 * request body, which may contain a secret.
 * @param adminServer serves the same routes as `api.server`, on the admin socket
 * @param serviceUid the UID of netq's services
 */
export function requireAdminForWrites(
  api: FastifyInstance,
  adminServer: Server,
  callers: CallerResolver,
  log: Logger,
  serviceUid: number | undefined,
): void {
  const peers = new WeakMap<Socket, { name: string; isService: boolean; isAdmin: boolean }>()
  for (const server of [api.server, adminServer]) {
    server.on('connection', (socket: Socket) => {
      const peer = callers.peerOf(socket)
      const isService = peer !== undefined && peer.uid === serviceUid
      peers.set(socket, { name: describePeer(peer), isService, isAdmin: server === adminServer })
    })
  }
  api.addHook('preHandler', async (request) => {
    const path = request.routeOptions.url ?? request.url
    if (READ_ONLY_ROUTES[path]?.(request.body)) return
    const command = AUDIT_LOG_NAME_BY_ROUTE[path] ?? path
    const peer = peers.get(request.raw.socket)
    if (peer?.isService && INTERNAL_SERVICE_ROUTES.includes(path)) return
    if (peer?.isAdmin) return log.info(`${command}, by ${peer.name}`)
    if (peer?.isService && request.headers.authorization !== undefined) {
      const user = await callers.requireConsoleAdmin(request.raw, command)
      return log.info(`${command}, by ${user} in the console`)
    }
    log.warning(`denied ${command} to ${peer?.name}: not in the netq group`)
    throw new ApiError(apiErrors.create('not-an-administrator', { command }))
  })
}

const describePeer = (peer: PeerCredentials | undefined) =>
  peer ? `uid ${peer.uid} (pid ${peer.pid})` : 'unknown user'

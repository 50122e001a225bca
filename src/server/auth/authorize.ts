import type { Server, Socket } from 'node:net'
import type { FastifyInstance, FastifyRequest } from 'fastify'
import { TOKEN_CHANGE_GATE_PATH } from '../../contracts/change-gate/requests.ts'
import { VIEW_CHANGE_PATH } from '../../contracts/cluster/cluster-view-schema.ts'
import type { AuditActor } from '../../contracts/events/audit.ts'
import { ApiError, apiErrors } from '../../contracts/messages/errors.ts'
import { AGENT_LOGIN_PATH } from '../../contracts/protocol/agent-login.ts'
import { TOKEN_ACKNOWLEDGMENT_PATH } from '../../contracts/protocol/alert-acknowledgment.ts'
import { SSO_FINISH_PATH, SSO_METHODS_PATH, SSO_START_PATH } from '../../contracts/protocol/login.ts'
import { INSTALL_LINE_PATH, TOKEN_CHECK_PATH } from '../../contracts/protocol/node-setup.ts'
import { JOIN_LINE_PATH, JOIN_PINS_PATH, JOIN_TOKEN_PATH } from '../../contracts/protocol/server-join.ts'
import { TOKEN_SILENCE_PATH } from '../../contracts/protocol/silences.ts'
import { OPERATOR_GROUP } from '../../platform/accounts.ts'
import type { Logger } from '../../platform/log.ts'
import type { PeerCredentials } from '../../platform/native/ffi.ts'
import { APPLY_PATH, EXPORT_PATH, TOKEN_CONFIGURATION_PATH } from '../../settings/framework/configuration.ts'
import { LISTED_SETTINGS } from '../../settings/framework/registry.ts'
import { decodeScalarValue, nameSetCommand } from '../../settings/framework/scalar-setting.ts'
import { SCALAR_SETTINGS } from '../../settings/framework/scalar-settings.ts'
import { maskArguments } from '../audit/mask-arguments.ts'
import type { AuditRecorder, CommandOutcome } from '../audit/recorder.ts'
import { noteAuditActor } from '../audit/request-actor.ts'
import { observeResponse } from '../audit/response-outcome.ts'
import type { CallerResolver } from './caller-resolver.ts'

/** Routes open to every local user. Any route that no list names requires an administrator. */
const READ_ONLY_ROUTES: Readonly<Record<string, (body: unknown) => boolean>> = {
  '/v1/audit-syslog/show': () => true,
  '/v1/backups/show': () => true,
  '/v1/blueprint/show': () => true,
  '/v1/certificate/show': () => true,
  '/v1/check': () => true,
  '/v1/checks/show': () => true,
  '/v1/console': () => true,
  '/v1/credentials/show': () => true,
  '/v1/history': () => true,
  '/v1/intent/show': () => true,
  '/v1/limits/show': () => true,
  '/v1/names': () => true,
  '/v1/notifier/explain': () => true,
  '/v1/notifier/service': (body) => (body as { do?: unknown } | null)?.do === 'status',
  '/v1/notifier/names': () => true,
  '/v1/notifier/show': () => true,
  '/v1/others': () => true,
  '/v1/security/show': () => true,
  '/v1/servers/config': () => true,
  '/v1/servers/show': () => true,
  '/v1/sso/show': () => true,
  '/v1/view': () => true,
  ...Object.fromEntries(SCALAR_SETTINGS.map(({ wire }) => [wire.showPath, () => true])),
  ...Object.fromEntries(
    LISTED_SETTINGS.map(({ key, readAccess }) => [`/v1/${key}/show`, () => readAccess === 'everyone']),
  ),
}

/** Routes open to operators too. None of them changes netq's configuration. */
export const OPERATOR_ROUTES: readonly string[] = [
  ...['/v1/alerts/ack', '/v1/alerts/unack', '/v1/alerts/accept', '/v1/baseline/accept'],
  ...['/v1/silences/add', '/v1/silences/delete', '/v1/moments/add', '/v1/moments/delete'],
  ...['/v1/change/begin', '/v1/change/end', '/v1/change/delete'],
]

/**
 * Routes for netq's own services, not for users: the notifier waits, flushes and records deliveries, the
 * console authenticates users, netq-history and netq-stats-pushd backfill from peers (up to 100 MB through
 * cts-auth), listeners report throttled clients, and netqd passes on logins and the REST API's writes.
 */
export const INTERNAL_SERVICE_ROUTES: readonly string[] = [
  ...['/v1/notifier/record', '/v1/log-in', '/v1/log-in/session', '/v1/log-in/end'],
  ...['/v1/past/ask', '/v1/stats/ask', '/v1/crowded', '/v1/notifier/flush', '/v1/tokens/used'],
  ...[SSO_METHODS_PATH, SSO_START_PATH, SSO_FINISH_PATH],
  VIEW_CHANGE_PATH,
  AGENT_LOGIN_PATH,
  TOKEN_ACKNOWLEDGMENT_PATH,
  TOKEN_SILENCE_PATH,
  TOKEN_CHANGE_GATE_PATH,
  TOKEN_CHECK_PATH,
  JOIN_TOKEN_PATH,
  TOKEN_CONFIGURATION_PATH,
]

/** Names under which privileged routes appear in the audit log. */
export const AUDIT_LOG_NAME_BY_ROUTE: Readonly<Record<string, string>> = {
  '/v1/alerts/accept': 'netq accept alert',
  '/v1/alerts/ack': 'netq ack alert',
  '/v1/alerts/unack': 'netq unack alert',
  [TOKEN_ACKNOWLEDGMENT_PATH]: 'acknowledgment by API token',
  '/v1/audit-syslog/set': 'netq config ts set audit-syslog',
  '/v1/audit-syslog/delete': 'netq config ts del audit-syslog',
  '/v1/change/begin': 'netq change begin',
  '/v1/change/end': 'netq change end',
  '/v1/change/delete': 'netq change delete',
  [TOKEN_CHANGE_GATE_PATH]: 'change by API token',
  [APPLY_PATH]: 'netq apply',
  [EXPORT_PATH]: 'netq export',
  [TOKEN_CONFIGURATION_PATH]: 'configuration by API token',
  '/v1/credentials/add': 'netq add credential',
  '/v1/credentials/delete': 'netq del credential',
  '/v1/devices/accept': 'netq accept device',
  '/v1/devices/accept-jump-host': 'netq accept jump-host',
  '/v1/devices/test-profile': 'netq test profile',
  '/v1/devices/add': 'netq add device',
  '/v1/devices/delete': 'netq del device',
  '/v1/devices/import': 'netq add devices',
  '/v1/devices/record': 'netq record device',
  '/v1/decommission': 'netq decommission',
  '/v1/enrolment/accept': 'netq config ts accept agent',
  '/v1/enrolment/revoke': 'netq config ts revoke agent',
  [AGENT_LOGIN_PATH]: 'agent login request',
  [INSTALL_LINE_PATH]: 'netq setup node',
  [TOKEN_CHECK_PATH]: 'enrollment token check',
  [JOIN_LINE_PATH]: 'netq setup join',
  [JOIN_TOKEN_PATH]: 'join token check',
  [JOIN_PINS_PATH]: 'pins of a join line',
  '/v1/harden': 'netq config ts harden',
  '/v1/enrolment/tokens/add': 'netq config ts add enrollment-token',
  '/v1/enrolment/tokens/delete': 'netq config ts del enrollment-token',
  '/v1/backup': 'netq config ts backup',
  '/v1/baseline/accept': 'netq config ts accept loss',
  '/v1/baseline/learn': 'netq config ts learn baseline',
  '/v1/blueprint/add': 'netq config ts add blueprint',
  '/v1/blueprint/delete': 'netq config ts del blueprint',
  '/v1/intent/add': 'netq config ts add intent',
  '/v1/intent/delete': 'netq config ts del intent',
  '/v1/certificate/add': 'netq config ts add certificate',
  '/v1/certificate/delete': 'netq config ts del certificate',
  '/v1/servers/trust': 'netq config ts trust server',
  '/v1/cancel': 'netq config ts cancel',
  '/v1/identity/renew': 'netq config ts renew identity',
  '/v1/key/rotate': 'netq config ts rotate key',
  '/v1/labels/add': 'netq config ts add label',
  '/v1/labels/delete': 'netq config ts del label',
  '/v1/labels/import': 'netq config ts import labels',
  '/v1/labels/delete-imported': 'netq config ts del imported-labels',
  '/v1/limits/set': 'netq config ts set limit',
  '/v1/log-in': 'console login',
  '/v1/log-in/end': 'console logout',
  '/v1/log-in/session': 'console session lookup',
  [SSO_METHODS_PATH]: 'console login methods',
  [SSO_START_PATH]: 'console login',
  [SSO_FINISH_PATH]: 'console login',
  '/v1/notifier/edit': 'netq config ts add|del notifier',
  '/v1/notifier/flush': 'notifier flush request',
  '/v1/notifier/service': 'netq config ts start|stop|restart notifier',
  '/v1/notifier/test': 'netq config ts notifier test',
  '/v1/past/ask': 'peer history request',
  '/v1/stats/ask': 'peer statistics request',
  '/v1/repair': 'netq config ts repair data',
  '/v1/reset': 'netq config ts reset-cluster',
  '/v1/restore': 'netq config ts restore',
  '/v1/restore/settings': 'netq config ts restore replace-settings',
  '/v1/restore/drill': 'netq config ts restore drill',
  '/v1/drill/delete': 'netq config ts del drill',
  '/v1/servers': 'netq config ts add server',
  '/v1/servers/delete': 'netq config ts del server',
  '/v1/silences/add': 'netq silence',
  '/v1/silences/delete': 'netq unsilence',
  [TOKEN_SILENCE_PATH]: 'silence by API token',
  '/v1/sso/set': 'netq config ts set sso',
  '/v1/sso/delete': 'netq config ts del sso',
  '/v1/sites/set': 'netq config ts set site',
  '/v1/thresholds/add': 'netq add tca',
  '/v1/thresholds/delete': 'netq del tca',
  '/v1/step-down': 'netq config ts step-down',
  ...Object.fromEntries(SCALAR_SETTINGS.map((setting) => [setting.wire.setPath, nameSetCommand(setting)])),
  ...Object.fromEntries(
    LISTED_SETTINGS.flatMap(({ key, noun }) => [
      [`/v1/${key}/add`, `netq config ts add ${noun}`],
      [`/v1/${key}/delete`, `netq config ts del ${noun}`],
    ]),
  ),
}

/** Routes that change nothing if the request has `dryRun`. On any other route, the flag proves nothing. */
const DRY_RUN_ROUTES: readonly string[] = ['/v1/servers', '/v1/harden', '/v1/devices/import']

/** Routes that serve several commands, and the names that the request's `do` selects. */
const COMMAND_BY_ROUTE_AND_VERB: Readonly<Record<string, (verb: string) => string | undefined>> = {
  '/v1/notifier/edit': (verb) => `netq config ts ${verb.startsWith('del') ? 'del' : 'add'} notifier`,
  '/v1/notifier/service': (verb) =>
    ['start', 'stop', 'restart'].includes(verb) ? `netq config ts ${verb} notifier` : undefined,
}

/**
 * Restricts changes to clients of the admin socket, whose file mode the kernel enforces, and to console
 * requests with an administrator's session. Operators, known by their session or by the groups of their
 * process, may use OPERATOR_ROUTES. Every change and every denial is recorded in the audit log.
 * @param adminServer serves the same routes as `api.server`, on the admin socket
 */
export function requireAdminForWrites(
  api: FastifyInstance,
  adminServer: Server,
  callers: CallerResolver,
  log: Logger,
  audit: Pick<AuditRecorder, 'record' | 'begin'>,
): void {
  const peers = new WeakMap<Socket, { credentials: PeerCredentials | undefined; isAdmin: boolean }>()
  for (const server of [api.server, adminServer]) {
    server.on('connection', (socket: Socket) => {
      peers.set(socket, { credentials: callers.peerOf(socket), isAdmin: server === adminServer })
    })
  }
  const running = new WeakMap<FastifyRequest, (outcome: CommandOutcome) => Promise<void>>()
  api.addHook('preHandler', async (request) => {
    const path = request.routeOptions.url ?? request.url
    if (READ_ONLY_ROUTES[path]?.(request.body)) return
    const command = AUDIT_LOG_NAME_BY_ROUTE[path] ?? path
    const { credentials, isAdmin = false } = peers.get(request.raw.socket) ?? {}
    const isService = credentials !== undefined && credentials.uid === callers.serviceUid
    if (isService && INTERNAL_SERVICE_ROUTES.includes(path)) return
    const isConsole = !isAdmin && isService && request.headers.authorization !== undefined
    const actor = isConsole
      ? callers.identifyConsoleActor(request.raw)
      : callers.identifyLocalActor(credentials)
    const subject = isConsole ? callers.findSsoSubject(request.raw) : undefined
    const event = describeRequest(request, actor, command, subject)
    const isForOperators = OPERATOR_ROUTES.includes(path)
    try {
      if (isConsole) {
        const role = isForOperators ? 'operator' : 'administrator'
        log.info(
          `${command}, by ${await callers.requireConsoleRole(request.raw, command, role)} in the console`,
        )
      } else if (isAdmin || (isForOperators && callers.isLocalOperator(request.raw.socket)))
        log.info(`${command}, by ${describePeer(credentials)}`)
      else {
        log.warning(`denied ${command} to ${describePeer(credentials)}: not in the netq group`)
        throw new ApiError(
          apiErrors.create('not-an-administrator', {
            command,
            ...(isForOperators && { group: OPERATOR_GROUP }),
          }),
        )
      }
    } catch (error) {
      audit.record({
        ...event,
        result: 'denied',
        code: error instanceof ApiError ? error.reason.code : 'failed',
      })
      throw error
    }
    noteAuditActor(request, actor)
    if (mayChangeState(request, path)) running.set(request, await audit.begin(event))
  })
  api.addHook('onSend', async (request, reply, payload) => {
    const finish = running.get(request)
    return finish && running.delete(request) ? observeResponse(reply, payload, finish) : payload
  })
}

function describeRequest(
  { body, routeOptions: { url } }: FastifyRequest,
  actor: AuditActor,
  command: string,
  subject: string | undefined,
) {
  if (url === undefined) return { ...actor, action: 'unknown command' }
  const setting = SCALAR_SETTINGS.find(({ wire }) => wire.setPath === url)
  const action = setting
    ? nameSetCommand(setting, decodeScalarValue(setting.values, setting.wire.toRequest, body))
    : (COMMAND_BY_ROUTE_AND_VERB[url]?.(String((body as { do?: unknown } | null)?.do)) ?? command)
  // First, so that it is never cut off, and last, so that the request cannot replace it.
  const person = subject === undefined ? {} : { subject }
  return { ...actor, action, arguments: { ...person, ...maskArguments(body), ...person } }
}

function mayChangeState({ body, is404 }: FastifyRequest, path: string): boolean {
  const isDryRun = DRY_RUN_ROUTES.includes(path) && (body as { dryRun?: unknown } | null)?.dryRun === true
  return !is404 && !isDryRun && !path.endsWith('/show')
}

const describePeer = (peer: PeerCredentials | undefined) =>
  peer ? `${peer.uid === 0 ? 'root' : `uid ${peer.uid}`} (pid ${peer.pid})` : 'unknown user'

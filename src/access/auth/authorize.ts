import type { Server, Socket } from 'node:net'
import type { FastifyInstance, FastifyRequest } from 'fastify'
import { OPERATOR_GROUP } from '../../base/platform/accounts.ts'
import type { Logger } from '../../base/platform/log.ts'
import type { PeerCredentials } from '../../base/platform/native/ffi.ts'
import { findDeclaration } from '../../http/serve-route.ts'
import type { AuditActor } from '../../protocol/access/audit-events.ts'
import type { AdminRoute } from '../../protocol/core/route.ts'
import { ApiError, apiErrors } from '../../protocol/messages/errors.ts'
import { maskArguments } from '../audit/mask-arguments.ts'
import type { AuditRecorder, CommandOutcome } from '../audit/recorder.ts'
import { noteAuditActor } from '../audit/request-actor.ts'
import { observeResponse } from '../audit/response-outcome.ts'
import type { CallerResolver } from './caller-resolver.ts'

/**
 * Enforces the role that each route declares, and records every change and its denial in the audit log.
 * Administrators are the clients of the admin socket, whose file mode the kernel enforces, and console users
 * with that role. Operators and readers are known by their session, or by the groups of their process.
 * @param adminServer serves the same routes as `api.server`, on the admin socket
 */
export function authorizeRoutes(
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
    const route = findDeclaration(request)
    const body: Record<string, unknown> = Object(request.body)
    if (route?.role === 'public') return
    const { credentials, isAdmin = false } = peers.get(request.raw.socket) ?? {}
    const isService = credentials !== undefined && credentials.uid === callers.serviceUid
    if (route?.role === 'reader' || route?.isReaderRequest?.(body)) {
      // The console, a service, has checked its user's session.
      if (!isAdmin && !isService) callers.requireLocalReader(request.raw.socket)
      return
    }
    // Only an administrator learns that a path does not exist.
    const command = route ? (route.auditName ?? route.path) : request.url
    if (isService && route?.role === 'service') return
    const isConsole = !isAdmin && isService && request.headers.authorization !== undefined
    const actor = isConsole
      ? callers.identifyConsoleActor(request.raw)
      : callers.identifyLocalActor(credentials)
    const subject = isConsole ? callers.findSsoSubject(request.raw) : undefined
    const event = route
      ? describeRequest(route.selectAuditName?.(body) ?? command, body, actor, subject)
      : { ...actor, action: 'unknown command' }
    const isForOperators = route?.role === 'operator'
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
    if (route && mayChangeState(route, body)) running.set(request, await audit.begin(event))
  })
  api.addHook('onSend', async (request, reply, payload) => {
    const finish = running.get(request)
    return finish && running.delete(request) ? observeResponse(reply, payload, finish) : payload
  })
}

function describeRequest(action: string, body: object, actor: AuditActor, subject: string | undefined) {
  // First, so that it is never cut off, and last, so that the request cannot replace it.
  const person = subject === undefined ? {} : { subject }
  return { ...actor, action, arguments: { ...person, ...maskArguments(body), ...person } }
}

function mayChangeState({ isReadOnly, hasDryRun }: AdminRoute, { dryRun }: Record<string, unknown>): boolean {
  return !isReadOnly && !(hasDryRun && dryRun === true)
}

const describePeer = (peer: PeerCredentials | undefined) =>
  peer ? `${peer.uid === 0 ? 'root' : `uid ${peer.uid}`} (pid ${peer.pid})` : 'unknown user'

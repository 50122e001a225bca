import type { IncomingMessage } from 'node:http'
import { isIP, type Socket } from 'node:net'
import {
  isOperator,
  isReader,
  OPERATOR_GROUP,
  readServiceAccount,
  readUserName,
} from '../../base/platform/accounts.ts'
import type { Logger } from '../../base/platform/log.ts'
import type { PeerCredentials } from '../../base/platform/native/ffi.ts'
import type { InstallPaths } from '../../base/platform/paths.ts'
import { normalizeIp } from '../../base/text/net/ip.ts'
import { createReaderRefusal } from '../../http/reader-refusal.ts'
import type { AuditActor } from '../../protocol/access/audit-events.ts'
import { CLIENT_ADDRESS_HEADER } from '../../protocol/access/login.ts'
import { addServersRoute, rotateKeyRoute } from '../../protocol/cluster/routes.ts'
import { ApiError, apiErrors } from '../../protocol/messages/errors.ts'
import { hasRole, isSsoUser, type UserRole } from '../../protocol/values/roles.ts'
import { identifyLocalActor } from '../audit/local-actor.ts'
import { fetchAccountRole } from './pam-helper.ts'
import type { SessionManager } from './sessions.ts'

/** Commands that rotate the cluster key, which ends the console sessions. */
const KEY_ROTATING_COMMANDS = [addServersRoute.auditName, rotateKeyRoute.auditName]

export interface CallerResolverDeps {
  readonly paths: InstallPaths
  readonly sessions: SessionManager
  readonly log: Logger
  /** Returns the credentials of the process at the other end of a Unix socket. */
  peerOf(socket: Socket): PeerCredentials | undefined
  /** Returns that process's group IDs, as the kernel recorded them when it connected. */
  groupsOf?(socket: Socket): readonly number[] | undefined
}

/** Identifies the callers of cts-auth: local users, and users logged in to the console. */
export class CallerResolver {
  readonly peerOf: CallerResolverDeps['peerOf']
  /** The UID of netq's services. */
  readonly serviceUid: number | undefined
  private readonly deps: CallerResolverDeps
  private readonly consoleUsers = new WeakMap<IncomingMessage, string>()

  constructor(deps: CallerResolverDeps) {
    this.deps = deps
    this.peerOf = deps.peerOf
    this.serviceUid = readServiceAccount(deps.paths)?.uid ?? process.getuid?.()
  }

  /**
   * Returns the IP address of the browser for which the console made the request. Returns undefined if the
   * request has no valid address, or does not come from the service user: anyone else could invent one. Call
   * it while the connection is open.
   */
  resolveClientAddress(request: IncomingMessage): string | undefined {
    const address = request.headers[CLIENT_ADDRESS_HEADER]
    if (typeof address !== 'string' || isIP(address) === 0) return undefined
    const peer = this.peerOf(request.socket)
    if (peer === undefined || peer.uid !== this.serviceUid) return undefined
    // The zone of a link-local address is free text, and means nothing on another server.
    return normalizeIp(address.replace(/%.*/, ''))
  }

  identifyLocalActor(peer: PeerCredentials | undefined): AuditActor {
    return identifyLocalActor(peer, this.deps.paths)
  }

  /** Identifies the user of the session that accompanies a request, whatever rights it has. */
  identifyConsoleActor(request: IncomingMessage): AuditActor {
    const user = this.deps.sessions.findUser(readSession(request), Date.now()) ?? '(no session)'
    return { user, source: 'console', address: this.resolveClientAddress(request) }
  }

  /** Returns the name of the account that made the request. */
  resolveUser(request: IncomingMessage): string {
    const peer = this.peerOf(request.socket)
    return this.consoleUsers.get(request) ?? (peer ? readUserName(peer.uid, this.deps.paths) : 'unknown user')
  }

  /** Like `resolveUser`, but under sudo it names the account that logged in, as the audit log does. */
  resolvePerson(request: IncomingMessage): string {
    return this.consoleUsers.get(request) ?? this.identifyLocalActor(this.peerOf(request.socket)).user
  }

  /** Returns true if the process at the other end of an open Unix socket is in the operators' group. */
  isLocalOperator(socket: Socket): boolean {
    return isOperator(this.deps.groupsOf?.(socket) ?? [], this.deps.paths)
  }

  /** Throws ApiError unless the process at the other end of an open Unix socket may read. */
  requireLocalReader(socket: Socket): void {
    const { paths, groupsOf } = this.deps
    const peer = this.peerOf(socket)
    if (!peer || !isReader(peer.uid, groupsOf?.(socket) ?? [], paths))
      throw createReaderRefusal(peer?.uid, paths)
  }

  /** Returns the provider's ID of the person, if a single sign-on session accompanies the request. */
  findSsoSubject(request: IncomingMessage): string | undefined {
    return this.deps.sessions.verify(readSession(request))?.sso?.subject
  }

  /**
   * Returns the user whose console session accompanies the request. Throws unless they have the role.
   * @param command the request's name in the audit log
   */
  async requireConsoleRole(request: IncomingMessage, command: string, required: UserRole): Promise<string> {
    const { sessions, log } = this.deps
    const session = readSession(request)
    const user = sessions.findUser(session, Date.now())
    const role = user === undefined ? undefined : await this.fetchRole(session, user)
    if (user === undefined || role === undefined) {
      log.warning(`denied ${command} to the console: no valid session`)
      throw new ApiError(apiErrors.create('not-logged-in'))
    }
    if (!hasRole(role, required)) {
      log.warning(
        `denied ${command} to console user ${user}: ${role === 'reader' ? 'read-only' : role} access`,
      )
      throw new ApiError(
        role === 'reader' && !isSsoUser(user)
          ? apiErrors.create('may-only-look', {
              user,
              command,
              ...(required === 'operator' && { group: OPERATOR_GROUP }),
            })
          : apiErrors.create('role-required', { user, role, command, required }),
      )
    }
    // The key may have changed during the lookup.
    if (KEY_ROTATING_COMMANDS.includes(command) && sessions.verify(session))
      sessions.keepThroughRotation(session)
    this.consoleUsers.set(request, user)
    return user
  }

  /** A PAM login has the lower of its role at login on this server, and the account's role now. */
  private async fetchRole(session: string, user: string): Promise<UserRole | undefined> {
    const { paths, sessions } = this.deps
    const sso = sessions.verify(session)?.sso
    if (sso) return (await sessions.isGrantCurrent(sso)) ? sso.role : undefined
    const granted = sessions.getGrantedRole(session)
    if (granted === 'reader') return granted
    // The monitor decides whether an account without a role has lost its groups, or only its directory.
    const current = (await fetchAccountRole(user, paths)) ?? 'reader'
    return hasRole(current, granted) ? granted : current
  }
}

const readSession = ({ headers }: IncomingMessage) => (headers.authorization ?? '').split('Bearer ')[1] ?? ''

import type { Socket } from 'node:net'
import { TLSSocket } from 'node:tls'
import { isAdministrator } from '../../base/platform/accounts.ts'
import type { PeerAccount } from '../../base/platform/native/ffi.ts'
import type { InstallPaths } from '../../base/platform/paths.ts'
import type { QueryRequest } from '../../protocol/cluster/local-api.ts'
import { READ_ONLY_USER_PREFIX } from '../../protocol/cluster/local-api.ts'
import { ApiError, apiErrors } from '../../protocol/messages/errors.ts'
import { builtinQueries, INTERNAL_QUERIES } from '../../protocol/query/specs.ts'
import { DEFAULT_TOKEN_SCOPES, TOKEN_SCOPES, type TokenScope } from '../../settings/api-tokens/scopes.ts'

/** Decides who may read the audit log without an API token. It names accounts and their addresses. */
export class AuditAccessPolicy {
  private readonly paths: InstallPaths
  private readonly readPeer: (socket: Socket) => PeerAccount | undefined

  constructor(paths: InstallPaths, readPeer: (socket: Socket) => PeerAccount | undefined) {
    this.paths = paths
    this.readPeer = readPeer
  }

  /** Returns the scopes of a REST client on the unix socket, where `bearer` is a name and not a token. */
  listLocalScopes(bearer: string, socket: Socket): readonly TokenScope[] {
    return this.mayRead(socket) && !bearer.startsWith(READ_ONLY_USER_PREFIX)
      ? TOKEN_SCOPES
      : DEFAULT_TOKEN_SCOPES
  }

  /** The service user can read the store anyway, and the console checks the user for whom it asks. */
  private mayRead(socket: Socket): boolean {
    const peer = socket instanceof TLSSocket ? undefined : this.readPeer(socket)
    if (!peer) return false
    return peer.uid === process.getuid?.() || isAdministrator(peer.uid, peer.groups, this.paths)
  }

  /** Throws ApiError if the query reads the audit log or is internal, and the client may not run it. */
  requireAccess({ question }: QueryRequest, socket: Socket): void {
    if (question === builtinQueries.audit.name && !this.mayRead(socket))
      throw new ApiError(apiErrors.create('audit-restricted'))
    // Another client would take results away from the notifier, or hold up its checks.
    if (INTERNAL_QUERIES.has(question) && !this.mayRead(socket))
      throw new ApiError(apiErrors.create('unknown-question', { question }))
  }
}

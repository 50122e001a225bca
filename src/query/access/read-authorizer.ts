import { hash } from 'node:crypto'
import type { IncomingMessage } from 'node:http'
import { formatAgentFingerprint } from '../../base/text/net/fingerprint.ts'
import { getRemoteAddress } from '../../http/connection-limiter.ts'
import {
  NODE_IDENTITY_HEADER,
  NODE_KEY_HEADER,
  parseNodeHostname,
} from '../../protocol/access/read-access.ts'
import type { QueryRequest } from '../../protocol/cluster/local-api.ts'
import { ApiError, apiErrors } from '../../protocol/messages/errors.ts'
import type { StoreHandle } from '../../store/client/local-connection.ts'
import { readLoginOwner } from '../../store/read/acceptance.ts'
import { readReadAccess } from '../../store/settings/scalar.ts'
import type { TokenAuthenticator } from '../service/token-authenticator.ts'

/** A Redis that hangs counts as down after this long, well before a node gives up on this server. */
const STORE_TIMEOUT_MS = 1000

type StoreRead = <T>(operation: (handle: StoreHandle) => Promise<T>) => Promise<T>
type TokenCheck = Pick<TokenAuthenticator, 'authenticate' | 'authorize'>

/** Applies the read-access setting to the queries that arrive from the network. */
export class ReadAuthorizer {
  private readonly read: StoreRead
  private readonly tokens: TokenCheck

  constructor(read: StoreRead, tokens: TokenCheck) {
    this.read = read
    this.tokens = tokens
  }

  /** Rejects unless the client may run the query. A token that is presented decides alone, in every mode. */
  async authorize(incoming: IncomingMessage, request: QueryRequest): Promise<void> {
    const { headers, socket } = incoming
    if (headers.authorization !== undefined)
      return this.tokens.authorize(incoming, await this.tokens.authenticate(incoming), request)
    const hostname = parseNodeHostname(String(headers[NODE_IDENTITY_HEADER] ?? '')) ?? ''
    const keyHash = hash('sha256', String(headers[NODE_KEY_HEADER] ?? ''))
    const [mode, owner] =
      (await this.readIfUp((store) =>
        Promise.all([readReadAccess(store), readLoginOwner(store, hostname, keyHash)]),
      )) ?? []
    if (mode === undefined) throw new ApiError(apiErrors.create('read-access-unknown'))
    if (mode === 'token') throw new ApiError(apiErrors.create('reader-needs-token'))
    if (!owner)
      throw new ApiError(apiErrors.create('reader-not-enrolled', { address: getRemoteAddress(socket) }))
    if (owner.isAccepted) return
    const fingerprint = formatAgentFingerprint(owner.digest)
    throw new ApiError(apiErrors.create('reader-not-accepted', { hostname, fingerprint }))
  }

  /** Resolves to undefined while Redis is down, which the control loop reports. */
  private readIfUp<T>(operation: (handle: StoreHandle) => Promise<T>): Promise<T | undefined> {
    const { promise, resolve } = Promise.withResolvers<T | undefined>()
    const timer = setTimeout(() => resolve(undefined), STORE_TIMEOUT_MS)
    this.read(operation).then(resolve, () => resolve(undefined))
    return promise.finally(() => clearTimeout(timer))
  }
}

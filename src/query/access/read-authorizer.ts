import type { IncomingMessage } from 'node:http'
import {
  NODE_IDENTITY_HEADER,
  NODE_KEY_HEADER,
  parseNodeIdentity,
} from '../../access/definitions/read-access.ts'
import { getRemoteAddress } from '../../base/http/connection-limiter.ts'
import { ApiError, apiErrors } from '../../base/messages/errors.ts'
import type { QueryRequest } from '../../base/protocol/local-api.ts'
import type { ReadAccessMode } from '../../settings/read-access/modes.ts'
import { readReadAccess } from '../../store/settings/scalar.ts'
import type { TokenAuthenticator } from '../service/token-authenticator.ts'
import { AnonymousReaderLog } from './anonymous-reader-log.ts'
import { NodeRecognizer, type StoreRead } from './node-recognizer.ts'

/** A Redis that hangs counts as down after this long, well before a node gives up on this server. */
const SETTING_TIMEOUT_MS = 1000

type TokenCheck = Pick<TokenAuthenticator, 'authenticate' | 'authorize'>

/** Applies the read-access setting to the queries that arrive from the network. */
export class ReadAuthorizer {
  readonly anonymousReaders: AnonymousReaderLog
  private readonly read: StoreRead
  private readonly tokens: TokenCheck
  private readonly nodes: NodeRecognizer
  private lastKnownMode: ReadAccessMode | undefined

  constructor(read: StoreRead, tokens: TokenCheck) {
    this.read = read
    this.tokens = tokens
    this.nodes = new NodeRecognizer(read)
    this.anonymousReaders = new AnonymousReaderLog(this.nodes)
  }

  /** Rejects unless the client may run the query. A token that is presented decides alone, in every mode. */
  async authorize(incoming: IncomingMessage, request: QueryRequest): Promise<void> {
    const { headers, socket } = incoming
    if (headers.authorization !== undefined)
      return this.tokens.authorize(incoming, await this.tokens.authenticate(incoming), request)
    const address = getRemoteAddress(socket)
    const node = parseNodeIdentity(String(headers[NODE_IDENTITY_HEADER] ?? ''))
    const client = { address, node, readKey: String(headers[NODE_KEY_HEADER] ?? '') }
    switch (await this.fetchMode()) {
      case undefined:
        throw new ApiError(apiErrors.create('read-access-unknown'))
      case 'open':
        // The stored tokens of other sites must not open those to everyone.
        if (request.site !== undefined && !(await this.nodes.isEnrolled(client)))
          throw new ApiError(apiErrors.create('sites-need-identity'))
        return void this.anonymousReaders.observe(client)
      case 'token':
        throw new ApiError(apiErrors.create('reader-needs-token'))
      case 'enrolled':
        if (!(await this.nodes.isEnrolled(client)))
          throw new ApiError(apiErrors.create('reader-not-enrolled', { address }))
    }
  }

  /** Renews the last known setting, for a server that gets no queries. It has no deadline. */
  async poll(): Promise<number> {
    await this.fetchMode()
    return Infinity
  }

  /** Returns the last known setting while Redis is down, and undefined if there is none. */
  private async fetchMode(): Promise<ReadAccessMode | undefined> {
    const { promise: settled, resolve } = Promise.withResolvers<void>()
    const timer = setTimeout(resolve, SETTING_TIMEOUT_MS)
    this.read(readReadAccess)
      .then((mode) => {
        this.lastKnownMode = mode
      })
      // The control loop reports a Redis that is down.
      .catch(() => {})
      .finally(resolve)
    await settled
    clearTimeout(timer)
    return this.lastKnownMode
  }
}

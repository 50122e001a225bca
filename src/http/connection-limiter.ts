import type { IncomingMessage, RequestListener, ServerResponse } from 'node:http'
import type { Server, Socket } from 'node:net'
import type { Logger } from '../base/platform/log.ts'
import type { PeerCredentials } from '../base/platform/native/ffi.ts'
import { createProblem, PROBLEM_CONTENT_TYPE } from '../protocol/messages/problem.ts'
import { ClientRateLimit } from './client-rate-limit.ts'
import { TokenBucket } from './token-bucket.ts'

export interface ConnectionLimits {
  /** Concurrent connections, in total and per client. */
  readonly maxConnections: number
  readonly maxConnectionsPerClient: number
  /** New connections per second: per client, and for all untrusted clients combined. */
  readonly connectsPerClientPerSecond: number
  readonly anonymousConnectsPerSecond: number
  /** Requests per second for each untrusted client, across all of its connections. */
  readonly requestsPerSecond: number
  /** Selects the clients exempt from the request rate and the combined connection rate. Default: none. */
  readonly isTrusted?: (address: string) => boolean
  /** Returns the client ID for a connection, or undefined to reject it. Default: the remote address. */
  readonly identifyClient?: (socket: Socket) => string | undefined
}

/**
 * Value for `connectionsCheckingInterval`. With Node's default, a silent connection would survive for 30 s
 * regardless of the request timeout.
 */
export const SLOW_REQUEST_CHECK_INTERVAL_MS = 1000

/** Each rate limit allows a burst of this many seconds' worth. */
const BURST_SECONDS = 2
/** Duration of the ban for a client that exceeds the request rate. */
const BAN_SECONDS = 10
/** A banned client is disconnected after this long, even if it has not read the 503. */
const BAN_NOTICE_TIMEOUT_MS = 1000

/**
 * Applies per-client and total limits to a server that any host on the network can reach.
 * The connection rate is limited because each TLS handshake costs 1 to 2 ms on the main thread. When the
 * total or per-client connection limit is reached, the longest-idle connection is closed, so silent or slow
 * sockets cannot lock out other clients.
 * A client that exceeds the request rate gets a single 503, loses its connections and is briefly banned. One
 * connection can pipeline thousands of requests, and rejecting each would cost as much as serving it.
 * @param server must already have its request listeners, which from now on receive only admitted requests
 */
export function limitConnections(server: Server, limits: ConnectionLimits): void {
  const {
    maxConnections,
    maxConnectionsPerClient,
    connectsPerClientPerSecond,
    anonymousConnectsPerSecond,
    requestsPerSecond,
    isTrusted = () => false,
  } = limits
  const identifyClient = limits.identifyClient ?? ((socket: Socket) => getRemoteAddress(socket) || undefined)
  const connectRate = new ClientRateLimit(
    BURST_SECONDS * connectsPerClientPerSecond,
    connectsPerClientPerSecond,
  )
  const anonymousRate = new AnonymousRateLimit(anonymousConnectsPerSecond)
  const requestRate = new ClientRateLimit(BURST_SECONDS * requestsPerSecond, requestsPerSecond)
  const slots = new ConnectionSlots()
  server.on('connection', (socket: Socket) => {
    const clientId = identifyClient(socket)
    const now = performance.now()
    const isWithinRate =
      clientId !== undefined &&
      !slots.isBanned(clientId, now) &&
      connectRate.tryTake(clientId, now, isTrusted(clientId))
    const isAdmitted =
      isWithinRate &&
      (isTrusted(clientId) || anonymousRate.tryTake(clientId, now)) &&
      (slots.countFor(clientId) < maxConnectionsPerClient || slots.evict(clientId)) &&
      (slots.size < maxConnections || slots.evict())
    // Report only clients that exceeded their own limit, not those rejected because the server is full.
    if (clientId !== undefined && (!isWithinRate || slots.countFor(clientId) >= maxConnectionsPerClient))
      server.emit(THROTTLED_EVENT, clientId)
    if (isAdmitted) slots.add(socket, clientId)
    else socket.destroy()
  })
  const admitRequest = (request: IncomingMessage, response: ServerResponse): boolean => {
    const slot = slots.find(request.socket)
    const now = performance.now()
    // An earlier pipelined request has already closed the connection or caused a ban.
    if (!slot || slot.socket.destroyed || slots.isBanned(slot.clientId, now)) return false
    if (isTrusted(slot.clientId) || requestRate.tryTake(slot.clientId, now)) {
      response.once('close', slots.markBusy(slot))
      return true
    }
    server.emit(THROTTLED_EVENT, slot.clientId)
    slots.ban(slot, now)
    sendBanNotice(response)
    return false
  }
  const listeners = server.listeners('request') as RequestListener[]
  server.removeAllListeners('request')
  server.on('request', (request: IncomingMessage, response: ServerResponse) => {
    if (admitRequest(request, response)) for (const listener of listeners) listener(request, response)
  })
  // Node would otherwise reply to `Expect` requests itself, bypassing the rate limit.
  server.on('checkExpectation', (request: IncomingMessage, response: ServerResponse) => {
    if (admitRequest(request, response)) response.writeHead(417).end()
  })
}

const THROTTLED_EVENT = 'throttled'

/**
 * Logs clients that exceed the limits of `limitConnections`, at most once a minute so as not to fill the
 * disk.
 * @param endpoint name for the log line, such as `port 9003`
 * @param onThrottled called for each logged client
 */
export function logThrottledClients(
  server: Server,
  endpoint: string,
  log: Pick<Logger, 'warning'>,
  onThrottled?: (clientId: string) => void,
): void {
  const logRate = new TokenBucket(1, 1 / 60)
  server.on(THROTTLED_EVENT, (clientId: string) => {
    if (!logRate.tryTake('', Math.round(performance.now()))) return
    log.warning(
      `${clientId} exceeded its connection or request limit on ${endpoint}; rejecting excess requests`,
    )
    onThrottled?.(clientId)
  })
}

/**
 * Limits the combined connection rate of untrusted clients. Half of the rate is reserved for clients that
 * connect at most once a second, so that a host with many addresses cannot starve the others.
 */
class AnonymousRateLimit {
  private readonly slowClientRate = new ClientRateLimit(BURST_SECONDS, 1)
  private readonly reservedRate: TokenBucket
  private readonly sharedRate: TokenBucket

  constructor(perSecond: number) {
    this.reservedRate = new TokenBucket((BURST_SECONDS * perSecond) / 2, perSecond / 2)
    this.sharedRate = new TokenBucket((BURST_SECONDS * perSecond) / 2, perSecond / 2)
  }

  tryTake(clientId: string, now: number): boolean {
    return (
      (this.slowClientRate.tryTake(clientId, now) && this.reservedRate.tryTake('', now)) ||
      this.sharedRate.tryTake('', now)
    )
  }
}

function sendBanNotice(response: ServerResponse): void {
  const detail = `Request rate limit exceeded. This client is blocked for ${BAN_SECONDS} s.`
  const problem = createProblem(503, 'busy', detail)
  const headers = {
    'content-type': PROBLEM_CONTENT_TYPE,
    'retry-after': String(BAN_SECONDS),
    connection: 'close',
  }
  response.writeHead(503, headers).end(`${JSON.stringify(problem)}\n`)
}

const UNIX_SOCKET_LIMITS = {
  maxConnections: 4096,
  maxConnectionsPerClient: 256,
  connectsPerClientPerSecond: 500,
  anonymousConnectsPerSecond: 1000,
}
const SERVICE_CLIENT_PREFIX = 'service pid '

/**
 * Applies `limitConnections` per user on a unix socket that is open to all local users, so that one user
 * cannot exhaust the daemon's descriptors or time. Each netq service process gets its own limits, because it
 * makes requests for many users.
 * @param serviceUid the user that the netq services run as
 * @param requestsPerSecond limit per user
 */
export function limitConnectionsPerUser(
  server: Server,
  readPeer: (socket: Socket) => PeerCredentials | undefined,
  serviceUid: number | undefined,
  requestsPerSecond: number,
): void {
  const identifyClient = (socket: Socket) => {
    const peer = readPeer(socket)
    return peer && (peer.uid === serviceUid ? `${SERVICE_CLIENT_PREFIX}${peer.pid}` : `uid ${peer.uid}`)
  }
  const isTrusted = (name: string) => name.startsWith(SERVICE_CLIENT_PREFIX)
  limitConnections(server, { ...UNIX_SOCKET_LIMITS, requestsPerSecond, isTrusted, identifyClient })
}

/** Returns the client's address, or '' if it is gone. A dual-stack listener reports IPv4 as IPv4-mapped. */
export const getRemoteAddress = ({ remoteAddress = '' }: Socket): string =>
  remoteAddress.replace(/^::ffff:(?=[\d.]+$)/, '')

const clientIds = new WeakMap<Socket, string>()

/** Returns the ID under which the client of a connection is rate-limited and queued. */
export const getClientId = (socket: Socket): string =>
  clientIds.get(socket) ?? (getRemoteAddress(socket) || 'unknown')

/** An open connection and its client. */
interface Slot {
  readonly socket: Socket
  readonly clientId: string
}

class ConnectionSlots {
  private readonly byKey = new Map<unknown, Slot>()
  /** Connections with no request in progress, longest idle first. */
  private readonly idle = new Set<Slot>()
  private readonly counts = new Map<string, number>()
  /** Ban expiry per client, in performance.now() time, earliest first. */
  private readonly bannedUntil = new Map<string, number>()

  get size(): number {
    return this.byKey.size
  }

  countFor(clientId: string): number {
    return this.counts.get(clientId) ?? 0
  }

  add(socket: Socket, clientId: string): void {
    const key = toSocketKey(socket)
    const slot = { socket, clientId }
    clientIds.set(socket, clientId)
    this.counts.set(clientId, this.countFor(clientId) + 1)
    this.byKey.set(key, slot)
    this.idle.add(slot)
    socket.once('close', () => {
      if (this.byKey.get(key) === slot) this.byKey.delete(key)
      this.idle.delete(slot)
      const remaining = this.countFor(clientId) - 1
      if (remaining > 0) this.counts.set(clientId, remaining)
      else this.counts.delete(clientId)
    })
  }

  /** Returns the slot for a request's socket, or undefined if the connection has closed. */
  find(socket: Socket): Slot | undefined {
    return this.byKey.get(toSocketKey(socket))
  }

  /**
   * Closes the longest-idle connection. If all are waiting for responses, which they may never read, closes
   * one of the client with the most connections.
   * @param clientId consider only the idle connections of this client
   * @returns true if a connection was closed
   */
  evict(clientId?: string): boolean {
    const slot =
      clientId === undefined
        ? (this.idle.values().next().value ?? this.findSlotOfLargestClient())
        : [...this.idle].find((candidate) => candidate.clientId === clientId)
    if (!slot) return false
    this.idle.delete(slot)
    slot.socket.destroy()
    return true
  }

  private findSlotOfLargestClient(): Slot | undefined {
    const [largest] = [...this.counts].sort(([, a], [, b]) => b - a)
    if (!largest || largest[1] < 2) return undefined
    return [...this.byKey.values()].find(
      ({ clientId, socket }) => clientId === largest[0] && !socket.destroyed,
    )
  }

  /** Marks a request as in progress. Returns the callback to run when its response has ended. */
  markBusy(slot: Slot): () => void {
    this.idle.delete(slot)
    return () => {
      if (!slot.socket.destroyed) this.idle.add(slot)
    }
  }

  isBanned(clientId: string, now: number): boolean {
    return now < (this.bannedUntil.get(clientId) ?? 0)
  }

  /** Bans the client and closes its connections. The offending one stays open briefly to deliver the 503. */
  ban(offending: Slot, now: number): void {
    const { clientId } = offending
    for (const slot of this.byKey.values())
      if (slot.clientId === clientId && slot !== offending) slot.socket.destroy()
    setTimeout(() => offending.socket.destroy(), BAN_NOTICE_TIMEOUT_MS).unref()
    this.bannedUntil.delete(clientId)
    this.bannedUntil.set(clientId, now + BAN_SECONDS * 1000)
    for (const [bannedId, until] of this.bannedUntil) {
      if (until > now) break
      this.bannedUntil.delete(bannedId)
    }
  }
}

/**
 * Returns a key that a TCP socket shares with the TLS socket on top of it: the remote endpoint. A unix socket
 * has neither an endpoint nor TLS, so it is its own key.
 */
const toSocketKey = (socket: Socket): unknown =>
  socket.remotePort === undefined ? socket : `${socket.remoteAddress} ${socket.remotePort}`

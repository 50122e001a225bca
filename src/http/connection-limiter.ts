import type { IncomingMessage, RequestListener, ServerResponse } from 'node:http'
import type { Server, Socket } from 'node:net'
import { createProblem, PROBLEM_CONTENT_TYPE } from '../model/messages/problem.ts'
import type { Log } from '../platform/log.ts'
import type { PeerCredentials } from '../platform/native/ffi.ts'
import { TokenBucket } from './token-bucket.ts'

export interface ConnectionLimits {
  /** Connections at a time, of all addresses and of each. */
  readonly maxConnections: number
  readonly maxConnectionsPerClient: number
  /** New connections a second of each address, and of all that are not `known` together. */
  readonly connectsPerClientPerSecond: number
  readonly anonymousConnectsPerSecond: number
  /** Questions a second of each that is not `known`, on all of its connections. */
  readonly requestsPerSecond: number
  /** Addresses that are expected, and have as much to ask as they have. Absent: none is. */
  readonly isTrusted?: (address: string) => boolean
  /** Who has a share, where that is not an address. Undefined: nobody who has one. */
  readonly identifyClient?: (socket: Socket) => string | undefined
}

/**
 * How often a server looks whether a question comes in too slowly, in milliseconds. Node's own 30 s would let
 * a silent connection stay for that long, whatever its time limit is.
 */
export const SLOW_REQUEST_CHECK_INTERVAL_MS = 1000

/** What an address may do at once, in seconds of what it may do for ever. */
const BURST_SECONDS = 2
/** For so long nothing is taken of an address that has asked more than that, in seconds. */
const BAN_SECONDS = 10
/** Who does not read that within this loses the connection anyway, in milliseconds. */
const BAN_NOTICE_TIMEOUT_MS = 1000

/**
 * Shares the connections of a server to which everybody on the network may connect. An address that connects
 * too often gets no more: a TLS handshake costs 1 to 2 ms of the one thread that has other things to do. When
 * all places are taken, or all of an address, the connection goes that has been without a question for
 * longest, so that sockets that say nothing, or trickle, keep out nobody who asks. (256 silent sockets of one
 * host closed the port to load balancers and nodes.)
 *
 * Who asks more than its share is told so once (503), loses its connections, and gets no other for a while: a
 * connection can bring thousands of questions at once, and to refuse each would cost as much as to answer it.
 * @param server with the listener for its questions, which from now on gets those that are let in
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
  const identifyClient = limits.identifyClient ?? (({ remoteAddress }: Socket) => remoteAddress)
  const connectRate = new TokenBucket(BURST_SECONDS * connectsPerClientPerSecond, connectsPerClientPerSecond)
  const anonymousRate = new AnonymousRateLimit(anonymousConnectsPerSecond)
  const requestRate = new TokenBucket(BURST_SECONDS * requestsPerSecond, requestsPerSecond)
  const slots = new ConnectionSlots()
  server.on('connection', (socket: Socket) => {
    const clientId = identifyClient(socket)
    const now = performance.now()
    const isWithinRate =
      clientId !== undefined && !slots.isBanned(clientId, now) && connectRate.tryTake(clientId, now)
    const isAdmitted =
      isWithinRate &&
      (isTrusted(clientId) || anonymousRate.tryTake(clientId, now)) &&
      (slots.countFor(clientId) < maxConnectionsPerClient || slots.evict(clientId)) &&
      (slots.size < maxConnections || slots.evict())
    // Not who is refused because others have taken all.
    if (clientId !== undefined && (!isWithinRate || slots.countFor(clientId) >= maxConnectionsPerClient))
      server.emit(THROTTLED_EVENT, clientId)
    if (isAdmitted) slots.add(socket, clientId)
    else socket.destroy()
  })
  const admitRequest = (request: IncomingMessage, response: ServerResponse): boolean => {
    const slot = slots.find(request.socket)
    const now = performance.now()
    // It was ended by a question before, which came in the same piece.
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
  // Node would answer them by itself, as many as there are.
  server.on('checkExpectation', (request: IncomingMessage, response: ServerResponse) => {
    if (admitRequest(request, response)) response.writeHead(417).end()
  })
}

const THROTTLED_EVENT = 'crowded'

/**
 * Has the log name who goes beyond its share of such a server; once a minute, or it would fill the disk.
 * @param endpoint as it reads in a sentence: `port 9003`
 * @param onThrottled is told the same
 */
export function logThrottledClients(
  server: Server,
  endpoint: string,
  log: Pick<Log, 'warning'>,
  onThrottled?: (clientId: string) => void,
): void {
  const logRate = new TokenBucket(1, 1 / 60)
  server.on(THROTTLED_EVENT, (clientId: string) => {
    if (!logRate.tryTake('', Math.round(performance.now()))) return
    log.warning(`${clientId} exceeded its connection or request limit on ${endpoint}; rejecting the excess`)
    onThrottled?.(clientId)
  })
}

/**
 * New connections of all strangers. Half of them are for who opens one a second at most: a host that has many
 * addresses would leave the others nothing.
 */
class AnonymousRateLimit {
  private readonly slowClientRate = new TokenBucket(BURST_SECONDS, 1)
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

/** What users of this machine have of a unix socket. */
const UNIX_SOCKET_LIMITS = {
  maxConnections: 4096,
  maxConnectionsPerClient: 256,
  connectsPerClientPerSecond: 500,
  anonymousConnectsPerSecond: 1000,
}
const SERVICE_CLIENT_PREFIX = 'service pid '

/**
 * The same for a unix socket to which every user of this machine may connect: one of them could take all that
 * its daemon can have open, or answer. The services' processes have a share each, as they ask for many.
 * @param readPeer see peerReader
 * @param serviceUid the user that the services run as, by number
 * @param requestsPerSecond of each user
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
  limitConnections(server, {
    ...UNIX_SOCKET_LIMITS,
    requestsPerSecond,
    isTrusted: isTrusted,
    identifyClient: identifyClient,
  })
}

const clientIds = new WeakMap<Socket, string>()

/** Who is at the other end of the connection of a question: whose turn it is, and whose share. */
export const getClientId = (socket: Socket): string =>
  clientIds.get(socket) ?? socket.remoteAddress ?? 'unknown'

/** A connection, and whose it is. */
interface Slot {
  readonly socket: Socket
  readonly clientId: string
}

class ConnectionSlots {
  private readonly byKey = new Map<unknown, Slot>()
  /** Those without a question that is being answered, the longest first. */
  private readonly idle = new Set<Slot>()
  private readonly counts = new Map<string, number>()
  /** Until when each is shut out (performance.now()); who comes in again first is the first. */
  private readonly bannedUntil = new Map<string, number>()

  get size(): number {
    return this.byKey.size
  }

  countFor(clientId: string): number {
    return this.counts.get(clientId) ?? 0
  }

  add(socket: Socket, clientId: string): void {
    const [key, slot] = [toSocketKey(socket), { socket, who: clientId }]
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

  /** That of a question; undefined if its connection has ended. */
  find(socket: Socket): Slot | undefined {
    return this.byKey.get(toSocketKey(socket))
  }

  /**
   * Ends the connection that has been without a question for longest. Where all wait for their answers, which
   * they may never read, it is one of who has most.
   * @param clientId whose; undefined: anybody's
   * @returns whether there was one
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

  /** The connection has a question. @returns what to call when that is answered */
  markBusy(slot: Slot): () => void {
    this.idle.delete(slot)
    return () => {
      if (!slot.socket.destroyed) this.idle.add(slot)
    }
  }

  isBanned(clientId: string, now: number): boolean {
    return now < (this.bannedUntil.get(clientId) ?? 0)
  }

  /** Ends all connections of who has this one, and takes none for a while; this one may say why. */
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
 * What is the same of a connection and of that above TLS, on which its questions come: where it is from. A
 * unix socket is from nowhere, and has none above it.
 */
const toSocketKey = (socket: Socket): unknown =>
  socket.remotePort === undefined ? socket : `${socket.remoteAddress} ${socket.remotePort}`

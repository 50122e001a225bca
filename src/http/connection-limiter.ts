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
const BURST_S = 2
/** For so long nothing is taken of an address that has asked more than that, in seconds. */
const SHUT_OUT_S = 10
/** Who does not read that within this loses the connection anyway, in milliseconds. */
const TELL_MS = 1000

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
  const whoIs = limits.identifyClient ?? (({ remoteAddress }: Socket) => remoteAddress)
  const ofEach = new TokenBucket(BURST_S * connectsPerClientPerSecond, connectsPerClientPerSecond)
  const strangers = new Strangers(anonymousConnectsPerSecond)
  const questions = new TokenBucket(BURST_S * requestsPerSecond, requestsPerSecond)
  const places = new Places()
  server.on('connection', (socket: Socket) => {
    const who = whoIs(socket)
    const now = performance.now()
    const isWithin = who !== undefined && !places.isShutOut(who, now) && ofEach.tryTake(who, now)
    const may =
      isWithin &&
      (isTrusted(who) || strangers.take(who, now)) &&
      (places.of(who) < maxConnectionsPerClient || places.makeRoom(who)) &&
      (places.taken < maxConnections || places.makeRoom())
    // Not who is refused because others have taken all.
    if (who !== undefined && (!isWithin || places.of(who) >= maxConnectionsPerClient))
      server.emit(CROWDED, who)
    if (may) places.take(socket, who)
    else socket.destroy()
  })
  const isLetIn = (call: IncomingMessage, reply: ServerResponse): boolean => {
    const place = places.at(call.socket)
    const now = performance.now()
    // It was ended by a question before, which came in the same piece.
    if (!place || place.socket.destroyed || places.isShutOut(place.who, now)) return false
    if (isTrusted(place.who) || questions.tryTake(place.who, now)) {
      reply.once('close', places.busy(place))
      return true
    }
    server.emit(CROWDED, place.who)
    places.shutOut(place, now)
    tellTooMany(reply)
    return false
  }
  const answer = server.listeners('request') as RequestListener[]
  server.removeAllListeners('request')
  server.on('request', (call: IncomingMessage, reply: ServerResponse) => {
    if (isLetIn(call, reply)) for (const listener of answer) listener(call, reply)
  })
  // Node would answer them by itself, as many as there are.
  server.on('checkExpectation', (call: IncomingMessage, reply: ServerResponse) => {
    if (isLetIn(call, reply)) reply.writeHead(417).end()
  })
}

const CROWDED = 'crowded'

/**
 * Has the log name who goes beyond its share of such a server; once a minute, or it would fill the disk.
 * @param where as it reads in a sentence: `port 9003`
 * @param tell is told the same
 */
export function logThrottledClients(
  server: Server,
  where: string,
  log: Pick<Log, 'warning'>,
  tell?: (who: string) => void,
): void {
  const seldom = new TokenBucket(1, 1 / 60)
  server.on(CROWDED, (who: string) => {
    if (!seldom.tryTake('', Math.round(performance.now()))) return
    log.warning(`${who} exceeded its connection or request limit on ${where}; rejecting the excess`)
    tell?.(who)
  })
}

/**
 * New connections of all strangers. Half of them are for who opens one a second at most: a host that has many
 * addresses would leave the others nothing.
 */
class Strangers {
  private readonly seldom = new TokenBucket(BURST_S, 1)
  private readonly ofSeldom: TokenBucket
  private readonly ofAll: TokenBucket

  constructor(perSecond: number) {
    this.ofSeldom = new TokenBucket((BURST_S * perSecond) / 2, perSecond / 2)
    this.ofAll = new TokenBucket((BURST_S * perSecond) / 2, perSecond / 2)
  }

  take(who: string, now: number): boolean {
    return (this.seldom.tryTake(who, now) && this.ofSeldom.tryTake('', now)) || this.ofAll.tryTake('', now)
  }
}

function tellTooMany(reply: ServerResponse): void {
  const why = `Request rate limit exceeded. This client is blocked for ${SHUT_OUT_S} s.`
  const problem = createProblem(503, 'busy', why)
  const headers = {
    'content-type': PROBLEM_CONTENT_TYPE,
    'retry-after': String(SHUT_OUT_S),
    connection: 'close',
  }
  reply.writeHead(503, headers).end(`${JSON.stringify(problem)}\n`)
}

/** What users of this machine have of a unix socket. */
const OF_USERS = {
  maxConnections: 4096,
  maxConnectionsPerClient: 256,
  connectsPerClientPerSecond: 500,
  anonymousConnectsPerSecond: 1000,
}
const SERVICE = 'service pid '

/**
 * The same for a unix socket to which every user of this machine may connect: one of them could take all that
 * its daemon can have open, or answer. The services' processes have a share each, as they ask for many.
 * @param peerOf see peerReader
 * @param services the user that the services run as, by number
 * @param requestsPerSecond of each user
 */
export function limitConnectionsPerUser(
  server: Server,
  peerOf: (socket: Socket) => PeerCredentials | undefined,
  services: number | undefined,
  requestsPerSecond: number,
): void {
  const who = (socket: Socket) => {
    const peer = peerOf(socket)
    return peer && (peer.uid === services ? `${SERVICE}${peer.pid}` : `uid ${peer.uid}`)
  }
  const known = (name: string) => name.startsWith(SERVICE)
  limitConnections(server, {
    ...OF_USERS,
    requestsPerSecond,
    isTrusted: known,
    identifyClient: who,
  })
}

const names = new WeakMap<Socket, string>()

/** Who is at the other end of the connection of a question: whose turn it is, and whose share. */
export const getClientId = (socket: Socket): string => names.get(socket) ?? socket.remoteAddress ?? 'unknown'

/** A connection, and whose it is. */
interface Place {
  readonly socket: Socket
  readonly who: string
}

class Places {
  private readonly byKey = new Map<unknown, Place>()
  /** Those without a question that is being answered, the longest first. */
  private readonly idle = new Set<Place>()
  private readonly counts = new Map<string, number>()
  /** Until when each is shut out (performance.now()); who comes in again first is the first. */
  private readonly out = new Map<string, number>()

  get taken(): number {
    return this.byKey.size
  }

  of(who: string): number {
    return this.counts.get(who) ?? 0
  }

  take(socket: Socket, who: string): void {
    const [key, place] = [keyOf(socket), { socket, who }]
    names.set(socket, who)
    this.counts.set(who, this.of(who) + 1)
    this.byKey.set(key, place)
    this.idle.add(place)
    socket.once('close', () => {
      if (this.byKey.get(key) === place) this.byKey.delete(key)
      this.idle.delete(place)
      const left = this.of(who) - 1
      if (left > 0) this.counts.set(who, left)
      else this.counts.delete(who)
    })
  }

  /** That of a question; undefined if its connection has ended. */
  at(socket: Socket): Place | undefined {
    return this.byKey.get(keyOf(socket))
  }

  /**
   * Ends the connection that has been without a question for longest. Where all wait for their answers, which
   * they may never read, it is one of who has most.
   * @param who whose; undefined: anybody's
   * @returns whether there was one
   */
  makeRoom(who?: string): boolean {
    const place =
      who === undefined
        ? (this.idle.values().next().value ?? this.firstOfMost())
        : [...this.idle].find((one) => one.who === who)
    if (!place) return false
    this.idle.delete(place)
    place.socket.destroy()
    return true
  }

  private firstOfMost(): Place | undefined {
    const [most] = [...this.counts].sort(([, a], [, b]) => b - a)
    if (!most || most[1] < 2) return undefined
    return [...this.byKey.values()].find(({ who, socket }) => who === most[0] && !socket.destroyed)
  }

  /** The connection has a question. @returns what to call when that is answered */
  busy(place: Place): () => void {
    this.idle.delete(place)
    return () => {
      if (!place.socket.destroyed) this.idle.add(place)
    }
  }

  isShutOut(who: string, now: number): boolean {
    return now < (this.out.get(who) ?? 0)
  }

  /** Ends all connections of who has this one, and takes none for a while; this one may say why. */
  shutOut(last: Place, now: number): void {
    const { who } = last
    for (const place of this.byKey.values()) if (place.who === who && place !== last) place.socket.destroy()
    setTimeout(() => last.socket.destroy(), TELL_MS).unref()
    this.out.delete(who)
    this.out.set(who, now + SHUT_OUT_S * 1000)
    for (const [other, until] of this.out) {
      if (until > now) break
      this.out.delete(other)
    }
  }
}

/**
 * What is the same of a connection and of that above TLS, on which its questions come: where it is from. A
 * unix socket is from nowhere, and has none above it.
 */
const keyOf = (socket: Socket): unknown =>
  socket.remotePort === undefined ? socket : `${socket.remoteAddress} ${socket.remotePort}`

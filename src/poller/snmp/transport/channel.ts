import { createSocket, type RemoteInfo, type Socket } from 'node:dgram'
import { isIPv6 } from 'node:net'
import snmp, { type LibraryError, type Session, type Varbind } from 'net-snmp'
import type { SnmpLogin } from '../../../settings/devices/credential.ts'
import { type Envelope, PDU, readEnvelope, SECURITY, VERSION } from './envelope.ts'
import { LibrarySocket } from './library-socket.ts'
import { getSecurity, toLibraryUser, waitForKeyTurn } from './usm.ts'

export interface SnmpRequest {
  readonly oids: readonly string[]
  /** Makes it a GetBulk request. */
  readonly repetitions?: number
  readonly vlan?: number | undefined
}

/** No outcome holds the library's error text, which may quote the community. */
export type Outcome =
  /** A list for each OID. A GetBulk response may have fewer. */
  | { readonly kind: 'answer'; readonly lists: readonly (readonly Varbind[])[] }
  | { readonly kind: 'error-status'; readonly status: number }
  | { readonly kind: 'undecodable' }
  | { readonly kind: 'refused'; readonly reason: string }
  /** The device has another SNMPv3 engine ID or clock. The next request has the new ones. */
  | { readonly kind: 'out-of-sync' }
  | ({ readonly kind: 'silence' } & Readonly<Signs>)

/** What happened in place of a response. */
interface Signs {
  /** The device answered an earlier request. */
  isLate?: boolean
  /** The device answered the discovery of its SNMPv3 engine. */
  isDiscovered?: boolean
  /** A response came from this other address. */
  otherAddress?: string
  /** The code of a local error. */
  sendError?: string
}

interface Exchange {
  readonly to: string
  readonly waitsMs: readonly number[]
  readonly signs: Signs
  readonly finish: (outcome: Outcome) => void
  sent?: Envelope | undefined
  received?: Envelope
  messages: number
  timer?: NodeJS.Timeout
}

/** By the number of the usmStats counter. */
const REFUSALS: Readonly<Record<number, string>> = {
  1: "the device refused the security level; check the user's authentication and privacy",
  3: 'the device does not know the SNMPv3 user',
  5: 'the device refused the authentication protocol or passphrase',
  6: 'the device refused the privacy protocol or passphrase',
}
const CONTEXT_REFUSAL = 'the device refused the SNMPv3 request; check the context'
/** Not in the time window, and unknown engine ID. */
const OUT_OF_SYNC_REPORTS: readonly (number | undefined)[] = [2, 4]

/** Discovery, learning the time, and the request. The library would answer reports without a time forever. */
const MAX_MESSAGES_PER_EXCHANGE = 3
const CANCELED = new Error('canceled')
/** The channel times requests itself. */
const LIBRARY_TIMEOUT_MS = 3_600_000
const REMEMBERED_IDS = 4

/** A UDP socket and a net-snmp session, for one request at a time. */
export class SnmpChannel {
  private readonly login: SnmpLogin
  private readonly port: number
  private readonly librarySocket = new LibrarySocket((message) => this.onLibrarySend(message))
  private socket: Socket | undefined
  private socketAddress: string | undefined
  private session: Session | undefined
  private current: Exchange | undefined
  private unansweredIds: (number | undefined)[] = []

  constructor(login: SnmpLogin, port: number) {
    this.login = login
    this.port = port
  }

  /**
   * Never rejects. An abort ends it in silence.
   * @param to an IP address in canonical form
   * @param waitsMs the wait after each transmission
   */
  exchange(
    to: string,
    request: SnmpRequest,
    waitsMs: readonly number[],
    signal: AbortSignal,
  ): Promise<Outcome> {
    if (this.socketAddress !== to) {
      this.close()
      this.replaceSocket(to)
    }
    const session = this.prepareSession(to, request.vlan)
    return new Promise((resolve) => {
      const onAbort = () => finish({ kind: 'silence' })
      const finish = (outcome: Outcome) => {
        if (this.current !== exchange) return
        this.current = undefined
        clearTimeout(exchange.timer)
        signal.removeEventListener('abort', onAbort)
        if (outcome.kind !== 'answer') session.cancelRequests(CANCELED)
        if (outcome.kind === 'silence')
          this.unansweredIds = [exchange.sent?.id, ...this.unansweredIds].slice(0, REMEMBERED_IDS)
        resolve(outcome)
      }
      const exchange: Exchange = { to, waitsMs, signs: {}, finish, messages: 0 }
      this.current = exchange
      signal.addEventListener('abort', onAbort)
      const { oids, repetitions } = request
      if (repetitions === undefined)
        session.get(oids, (error, answer) =>
          finish(error ? this.classify(error) : { kind: 'answer', lists: answer.map((one) => [one]) }),
        )
      else
        session.getBulk(oids, 0, repetitions, (error, lists) =>
          finish(error ? this.classify(error) : { kind: 'answer', lists }),
        )
    })
  }

  /** Makes the next SNMPv3 request discover the engine again. */
  resetSession(): void {
    this.session = undefined
  }

  close(): void {
    this.current?.finish({ kind: 'silence' })
    this.socket?.close()
    this.socket = this.socketAddress = this.session = undefined
  }

  private replaceSocket(to: string): void {
    this.socket?.close()
    const socket = createSocket(isIPv6(to) ? 'udp6' : 'udp4')
    socket.on('message', (message, from) => this.onMessage(message, from))
    // The socket could not be bound. The next request opens another.
    socket.on('error', (error: NodeJS.ErrnoException) => {
      if (this.socket !== socket) return
      this.socketAddress = undefined
      if (this.current && error.code) this.current.signs.sendError = error.code
    })
    socket.unref()
    this.socket = socket
    this.socketAddress = to
  }

  private prepareSession(to: string, vlan: number | undefined): Session {
    const { login } = this
    const options = { dgramModule: this.librarySocket.dgramModule, timeout: LIBRARY_TIMEOUT_MS, retries: 0 }
    if (login.type === 'snmp-v2c') {
      this.session ??= snmp.createSession(to, login.community, { ...options, version: VERSION.v2c })
      this.session.community = vlan === undefined ? login.community : `${login.community}@${vlan}`
    } else {
      this.session ??= snmp.createV3Session(to, toLibraryUser(login), { ...options, version: VERSION.v3 })
      this.session.context = vlan === undefined ? (login.context ?? '') : `vlan-${vlan}`
    }
    return this.session
  }

  private onLibrarySend(message: Buffer): void {
    const exchange = this.current
    if (!exchange) return
    if (++exchange.messages > MAX_MESSAGES_PER_EXCHANGE) {
      // The library registers its request after this call, and only then can it be canceled.
      queueMicrotask(() => exchange.finish({ kind: 'out-of-sync' }))
      return
    }
    exchange.sent = readEnvelope(message)
    clearTimeout(exchange.timer)
    this.transmit(exchange, message, 0)
  }

  private transmit(exchange: Exchange, message: Buffer, attempt: number): void {
    this.socket?.send(message, this.port, exchange.to, (error: NodeJS.ErrnoException | null) => {
      if (error?.code) exchange.signs.sendError = error.code
    })
    const timer = setTimeout(() => {
      // After a stall of this process, timers run before the socket is read.
      setImmediate(() => {
        if (this.current !== exchange || exchange.timer !== timer) return
        if (attempt + 1 < exchange.waitsMs.length) this.transmit(exchange, message, attempt + 1)
        else exchange.finish({ kind: 'silence', ...exchange.signs })
      })
    }, exchange.waitsMs[attempt])
    exchange.timer = timer
  }

  private onMessage(message: Buffer, from: RemoteInfo): void {
    const exchange = this.current
    const sent = exchange?.sent
    if (!exchange || !sent) return
    const envelope = readEnvelope(message)
    const isFromDevice = from.address === exchange.to
    if (!envelope) {
      if (!isFromDevice || from.port !== this.port) return
      // Garbage has no request ID, so on this socket its repetition would fail the next request too.
      this.replaceSocket(exchange.to)
      exchange.finish({ kind: 'undecodable' })
      return
    }
    if (envelope.version !== sent.version || envelope.id === undefined) return
    if (envelope.id !== sent.id) {
      if (isFromDevice && this.unansweredIds.includes(envelope.id)) exchange.signs.isLate = true
      return
    }
    const security = getSecurity(this.login)
    // Some devices answer from another of their addresses. Only a digest proves that it is the same device.
    if (!isFromDevice && !(security & SECURITY.auth)) {
      exchange.signs.otherAddress = from.address
      return
    }
    // A report has no data, and cannot be authenticated if it states that the key is wrong.
    if (envelope.pdu !== PDU.report && envelope.security !== security) return
    this.accept(exchange, envelope, message, from)
  }

  private accept(exchange: Exchange, envelope: Envelope, message: Buffer, from: RemoteInfo): void {
    const { sent, signs, finish } = exchange
    const deliver = () => {
      if (this.current !== exchange || exchange.sent !== sent) return
      exchange.received = envelope
      if (!this.librarySocket.deliver(message, from)) finish({ kind: 'undecodable' })
    }
    const isDiscovery = sent?.usm?.engineId.length === 0
    const isReport = envelope.pdu === PDU.report
    if (isDiscovery) {
      signs.isDiscovered = isReport && Boolean(envelope.usm?.engineId.length)
      if (signs.isDiscovered) void waitForKeyTurn().then(deliver)
      else finish({ kind: 'undecodable' })
    } else if (isReport && !OUT_OF_SYNC_REPORTS.includes(envelope.report))
      // The library would send the refused login again.
      finish({ kind: 'refused', reason: REFUSALS[envelope.report ?? 0] ?? CONTEXT_REFUSAL })
    else deliver()
  }

  private classify(error: LibraryError): Outcome {
    if (error.status !== undefined) return { kind: 'error-status', status: error.status }
    const codes = snmp.ResponseInvalidCode
    if (error.code === codes.ENotInTimeWindow) {
      // The device has lost its boot counter, and the session would never accept a lower one.
      this.resetSession()
      return { kind: 'out-of-sync' }
    }
    if (error.code === codes.EUnexpectedReport) return { kind: 'refused', reason: CONTEXT_REFUSAL }
    return {
      kind: OUT_OF_SYNC_REPORTS.includes(this.current?.received?.report) ? 'out-of-sync' : 'undecodable',
    }
  }
}

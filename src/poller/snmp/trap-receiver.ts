import { timingSafeEqual } from 'node:crypto'
import { createSocket, type RemoteInfo, type Socket } from 'node:dgram'
import { once } from 'node:events'
import { isIPv6 } from 'node:net'
import snmp from 'net-snmp'
import { describeError, errorMessage, type Logger } from '../../base/platform/log.ts'
import type { SnmpLogin } from '../../settings/devices/credential.ts'
import { toCanonicalAddress } from './transport/address.ts'
import { type Envelope, PDU, readEnvelope, VERSION } from './transport/envelope.ts'
import { LibrarySocket } from './transport/library-socket.ts'
import { getSecurity, toLibraryUser } from './transport/usm.ts'

/** The same on all servers, because some devices must be given the engine ID to which they send informs. */
const ENGINE_ID = Buffer.concat([Buffer.from('8000000004', 'hex'), Buffer.from('netq')])

/** What one sender may have decoded in a second. The first trap of a burst has already caused the poll. */
const SENDER_BUDGET = { messages: 100, bytes: 100_000 }
const NOTIFICATIONS: readonly (number | undefined)[] = [PDU.trapV1, PDU.trap, PDU.inform]

export interface TrapReceiverOptions {
  /** With `::`, it also receives IPv4. */
  readonly address: string
  readonly port: number
  readonly log: Logger
  /** Gets the address as `setSenders` spelled it. */
  readonly onTrap: (sourceAddress: string) => void
}

interface Sender {
  readonly address: string
  readonly login: SnmpLogin
  /** The community or the user. */
  readonly principal: Buffer
  spent: { readonly since: number; messages: number; bytes: number }
  decode?: (message: Buffer, from: RemoteInfo) => void
}

/** Receives traps and informs. Their contents are ignored: they only indicate which device to poll. */
export class TrapReceiver {
  private readonly options: TrapReceiverOptions
  private senders = new Map<string, Sender>()
  private socket: Socket | undefined

  constructor(options: TrapReceiverOptions) {
    this.options = options
  }

  /** The port that it listens on. */
  get port(): number | undefined {
    return this.socket?.address().port
  }

  /** Rejects if the port cannot be bound, and may then be called again. */
  async listen(): Promise<void> {
    const { address, port, log } = this.options
    const socket = createSocket(isIPv6(address) ? 'udp6' : 'udp4')
    this.socket = socket
    socket.on('message', (message, from) => this.onMessage(message, from))
    const closed = new AbortController()
    socket.once('close', () => closed.abort())
    try {
      await once(socket.bind(port, address), 'listening', { signal: closed.signal })
    } catch (error) {
      if (this.socket === socket) this.close()
      throw error
    }
    socket.on('error', (error) => log.warning(`cannot receive SNMP traps: ${errorMessage(error)}`))
  }

  /** Replaces all senders. The keys are IP addresses; a DNS name matches nothing. */
  setSenders(loginsByAddress: ReadonlyMap<string, SnmpLogin>): void {
    this.senders = new Map()
    for (const [address, login] of loginsByAddress)
      this.senders.set(toCanonicalAddress(address), {
        address,
        login,
        principal: Buffer.from(login.type === 'snmp-v2c' ? login.community : login.user),
        spent: { since: performance.now(), messages: 0, bytes: 0 },
      })
  }

  close(): void {
    this.socket?.close()
    this.socket = undefined
  }

  private onMessage(message: Buffer, from: RemoteInfo): void {
    const sender = this.senders.get(from.address.replace(/^::ffff:(?=.*\.)/, ''))
    // No reply can go to port 0.
    const envelope = sender && from.port > 0 ? readEnvelope(message) : undefined
    if (!sender || !envelope || !isAcceptable(message, envelope, sender) || !spend(sender, message)) return
    // The library answers only a Get with its engine ID, and would take an inform without a login.
    if (envelope.usm?.engineId.length === 0) message[envelope.pduOffset!] = PDU.get
    sender.decode ??= this.createDecoder(sender)
    sender.decode(message, from)
  }

  /** Each sender has a library receiver of its own, which knows only its login. */
  private createDecoder({ address, login }: Sender): NonNullable<Sender['decode']> {
    const { log, onTrap } = this.options
    let source: RemoteInfo
    const socket = new LibrarySocket((reply) =>
      this.socket?.send(reply, source.port, source.address, () => {}),
    )
    const options = { dgramModule: socket.dgramModule, engineID: ENGINE_ID }
    const authorizer = snmp
      .createReceiver(options, (failure) => {
        if (failure) return
        try {
          onTrap(address)
        } catch (error) {
          log.error(`cannot handle a trap from ${address}: ${describeError(error)}`)
        }
      })
      .getAuthorizer()
    if (login.type === 'snmp-v2c') authorizer.addCommunity(login.community)
    else authorizer.addUser(toLibraryUser(login))
    return (message, from) => {
      source = from
      socket.deliver(message, from)
    }
  }
}

/** The library would answer a wrong login with a report, and decrypt before it authenticates. */
function isAcceptable(message: Buffer, envelope: Envelope, { login, principal }: Sender): boolean {
  const { version, pdu, security, usm } = envelope
  if ((version === VERSION.v3) !== (login.type === 'snmp-v3')) return false
  // Before its first SNMPv3 inform, a device requests the engine ID without a login.
  if (usm?.engineId.length === 0)
    return (pdu === PDU.get || pdu === PDU.inform) && security === 0 && envelope.principal.length === 0
  if (envelope.principal.length !== principal.length || !timingSafeEqual(envelope.principal, principal))
    return false
  if (security !== getSecurity(login) || (pdu !== undefined && !NOTIFICATIONS.includes(pdu))) return false
  if (!usm || login.type !== 'snmp-v3' || !login.auth) return true
  const { protocol, passphrase } = login.auth
  return snmp.Authentication.isAuthentic(
    message,
    snmp.AuthProtocols[protocol],
    passphrase,
    usm.engineId,
    usm.digest,
  )
}

function spend(sender: Sender, message: Buffer): boolean {
  const now = performance.now()
  if (now - sender.spent.since >= 1000) sender.spent = { since: now, messages: 0, bytes: 0 }
  const { spent } = sender
  if (spent.messages >= SENDER_BUDGET.messages || spent.bytes >= SENDER_BUDGET.bytes) return false
  spent.messages++
  spent.bytes += message.length
  return true
}

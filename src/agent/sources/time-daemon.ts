import { randomInt } from 'node:crypto'
import { on, once } from 'node:events'
import { SocketAddress } from 'node:net'
import { openLoopbackUdpSocket } from '../../base/platform/native/vrf.ts'
import { DIRECT_TIME_QUERY_PATTERN, type TimeDaemonReply } from '../../collect/linux/host/ntp.ts'

const TIMEOUT_MS = 3000

/** Sends a datagram to the daemon and returns the first one that `isReply` accepts. */
type Exchange = (request: Buffer, isReply: (packet: Buffer) => boolean) => Promise<Buffer>

const PROTOCOLS = {
  ntp: { port: 123, query: queryNtpd },
  chrony: { port: 323, query: queryChronyd },
}

/**
 * Queries the daemon that the output of the ntp script names, if any, and appends its reply. ntpq and chronyc
 * cannot select a VRF, and `ip vrf exec` needs BPF and a writable cgroup, which the agent's sandbox denies.
 */
export async function appendTimeDaemonReply(output: string, signal: AbortSignal): Promise<string> {
  const [, daemon, vrf] = DIRECT_TIME_QUERY_PATTERN.exec(output) ?? []
  if (daemon === undefined) return output
  const reply = await queryTimeDaemon(daemon as keyof typeof PROTOCOLS, vrf, signal)
  return reply ? `${output}${JSON.stringify(reply)}\n` : output
}

/** Returns undefined unless the daemon sends a valid reply on 127.0.0.1 in the VRF. */
export async function queryTimeDaemon(
  daemon: keyof typeof PROTOCOLS,
  vrf: string | undefined,
  stopSignal: AbortSignal,
  port = PROTOCOLS[daemon].port,
): Promise<TimeDaemonReply | undefined> {
  const signal = AbortSignal.any([stopSignal, AbortSignal.timeout(TIMEOUT_MS)])
  const socket = await openLoopbackUdpSocket(vrf).catch(() => undefined)
  if (!socket) return undefined
  const exchange: Exchange = async (request, isReply) => {
    const packets = on(socket, 'message', { signal }) as AsyncIterable<[Buffer]>
    socket.send(request)
    for await (const [packet] of packets) if (isReply(packet)) return packet
    throw new Error('the socket was closed')
  }
  try {
    socket.on('error', () => {}).connect(port, '127.0.0.1')
    await once(socket, 'connect', { signal })
    return await PROTOCOLS[daemon].query(exchange)
  } catch {
    // Includes the RangeError from reading a truncated packet.
    return undefined
  } finally {
    socket.close()
  }
}

/** NTP control messages (mode 6) are defined in RFC 9327. */
const NTP_HEADER_BYTES = 12
const NTP_VERSION_2_MODE_6 = 0x16
const NTP_READ_VARIABLES = 2
const NTP_RESPONSE_BIT = 0x80
const UNSYNCHRONIZED: TimeDaemonReply = { server: null, stratum: 16 }

async function queryNtpd(exchange: Exchange): Promise<TimeDaemonReply> {
  const [peer] = await readNtpVariables(exchange, 0, ['peer'])
  if (toInteger(peer) === 0) return UNSYNCHRONIZED
  const names = ['srcadr', 'refid', 'stratum', 'reach']
  const [server, refid, stratum, reach] = await readNtpVariables(exchange, toInteger(peer), names)
  return { server: server!, refid: refid!, stratum: toInteger(stratum) + 1, reach: toInteger(reach) }
}

/** Returns the values in the order of `names`. Association 0 is the system. */
async function readNtpVariables(exchange: Exchange, association: number, names: string[]): Promise<string[]> {
  const list = names.join()
  const sequence = randomInt(1, 2 ** 16)
  const request = Buffer.alloc(NTP_HEADER_BYTES + 4 * Math.ceil(list.length / 4))
  request.set([NTP_VERSION_2_MODE_6, NTP_READ_VARIABLES])
  request.writeUInt16BE(sequence, 2)
  request.writeUInt16BE(association, 6)
  request.writeUInt16BE(list.length, 10)
  request.write(list, NTP_HEADER_BYTES)
  const reply = await exchange(request, (packet) => packet.readUInt16BE(2) === sequence)
  // So few variables fit in one fragment, so any further flag means an error.
  if (reply[1] !== (NTP_RESPONSE_BIT | NTP_READ_VARIABLES)) throw new Error('ntpd refused the request')
  const text = reply.toString('latin1', NTP_HEADER_BYTES, NTP_HEADER_BYTES + reply.readUInt16BE(10))
  return names.map((name) => {
    const value = new RegExp(`\\b${name}=([^,\\s]*)`).exec(text)?.[1]
    if (value === undefined) throw new Error(`ntpd did not report ${name}`)
    return value
  })
}

function toInteger(text = ''): number {
  if (!/^(\d+|0x[\da-f]+)$/i.test(text)) throw new Error(`"${text}" is not a number`)
  return Number(text)
}

/** The `tracking` command in version 6 of chronyd's command protocol, which it has used since 1.29. */
const CHRONY_REQUEST_HEADER = [6, 1, 0, 0, 0, 33]
const CHRONY_TRACKING_REPLY = 5
/** chronyd ignores a request that is shorter than its reply. */
const CHRONY_TRACKING_BYTES = 104
const CHRONY_REPLY_OFFSETS = {
  type: 6,
  status: 8,
  sequence: 16,
  refid: 28,
  address: 32,
  family: 48,
  stratum: 52,
  leap: 54,
  setAtSeconds: 60,
  updateInterval: 100,
}
const CHRONY_LEAP_UNSYNCHRONIZED = 3
const CHRONY_LOCAL_REFID = 0x7f7f0101

async function queryChronyd(exchange: Exchange): Promise<TimeDaemonReply> {
  const at = CHRONY_REPLY_OFFSETS
  const sequence = randomInt(2 ** 32)
  const request = Buffer.alloc(CHRONY_TRACKING_BYTES)
  request.set(CHRONY_REQUEST_HEADER)
  request.writeUInt32BE(sequence, 8)
  const reply = await exchange(request, (packet) => packet.readUInt32BE(at.sequence) === sequence)
  if (reply.readUInt16BE(at.status) !== 0 || reply.readUInt16BE(at.type) !== CHRONY_TRACKING_REPLY)
    throw new Error('chronyd refused the request')
  const isLocalClock = reply.readUInt32BE(at.refid) === CHRONY_LOCAL_REFID
  if (isLocalClock || reply.readUInt16BE(at.leap) === CHRONY_LEAP_UNSYNCHRONIZED) return UNSYNCHRONIZED
  return {
    server: formatChronySource(reply),
    stratum: reply.readUInt16BE(at.stratum),
    ageSeconds: Math.round(Date.now() / 1000 - reply.readUInt32BE(at.setAtSeconds)),
    pollSeconds: decodeChronyFloat(reply.readInt32BE(at.updateInterval)),
  }
}

/** Returns the server's address or, for a reference clock, its name. */
function formatChronySource(reply: Buffer): string {
  const { address, family, refid } = CHRONY_REPLY_OFFSETS
  const bytes = reply.subarray(address, address + 16)
  if (reply.readUInt16BE(family) === 1) return bytes.subarray(0, 4).join('.')
  if (reply.readUInt16BE(family) !== 2)
    return reply.toString('latin1', refid, refid + 4).replace(/[^!-~]/g, '')
  return new SocketAddress({ family: 'ipv6', address: bytes.toString('hex').match(/.{4}/g)!.join(':') })
    .address
}

/** The format is a signed 7-bit exponent, then a signed 25-bit coefficient. */
const decodeChronyFloat = (bits: number) => ((bits << 7) >> 7) * 2 ** ((bits >> 25) - 25)

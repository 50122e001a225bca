import { closeSync, readFileSync, readSync, writeSync } from 'node:fs'
import { setImmediate as yieldToEventLoop } from 'node:timers/promises'
import { loadSocketCalls } from './ffi.ts'

/** From linux/netlink.h, sock_diag.h and inet_diag.h; identical on x86-64 and arm64. */
const AF_INET = 2
const AF_INET6 = 10
const AF_NETLINK = 16
const SOCK_RAW = 3
export const NETLINK_SOCK_DIAG = 4
const IPPROTO_TCP = 6
const SOCK_DIAG_BY_FAMILY = 20
const NLMSG_ERROR = 2
const NLMSG_DONE = 3
const NLM_F_REQUEST_DUMP = 0x301
const HEADER_BYTES = 16
const REQUEST_BYTES = 72
const MAX_READ_BYTES = 32_768
/** Of `struct inet_diag_msg`, after the header. */
const OFFSETS = { localPort: 20, remotePort: 22, local: 24, remote: 40, id: 60, queued: 76, attributes: 88 }
/** The attribute that has a listener's option `IPV6_V6ONLY`. */
const INET_DIAG_SKV6ONLY = 11
/** The attribute that has `struct tcp_info`. */
const INET_DIAG_INFO = 2
/** Of `struct tcp_info`. Linux 4.19 added `bytesRetrans` and `dsackDups`, and 5.4 `sndWnd`. */
const INFO_OFFSETS = {
  retransmits: 2,
  probes: 3,
  sndMss: 16,
  retrans: 36,
  rtt: 68,
  totalRetrans: 100,
  notsentBytes: 144,
  minRtt: 148,
  dataSegsOut: 156,
  bytesRetrans: 208,
  dsackDups: 216,
  sndWnd: 228,
}

/** Masks of TCP states. A connection that is closing has worked, and stays in TIME-WAIT for a minute. */
export const TCP_STATES = {
  listening: 1 << 10,
  connected: (1 << 1) | (1 << 5) | (1 << 6),
  /** ESTABLISHED, FIN-WAIT-1, CLOSE-WAIT and LAST-ACK, in which data can be under way. */
  sending: (1 << 1) | (1 << 4) | (1 << 8) | (1 << 9),
}

/** The sending side of a connection, as `ss -ti` shows it. Its counters run from its start. */
export interface TcpInfo {
  /** Unique among the sockets of this host. */
  readonly id: number
  /** Those with data, including retransmissions. */
  readonly sentSegments: number
  /** Includes repeated SYNs, but no probes of a closed window. */
  readonly retransmittedSegments: number
  readonly retransmittedBytes: number
  readonly retransmissionsInFlight: number
  /** Retransmissions that were not needed, as the receiver reported by DSACK. */
  readonly duplicateSegments: number
  /** Retransmission timeouts since data was last acknowledged. */
  readonly timeouts: number
  /** Not yet acknowledged, whether sent or not. */
  readonly queuedBytes: number
  readonly unsentBytes: number
  /** True if the receiver has no room for a segment. */
  readonly isWindowClosed: boolean
  readonly rttUs: number
  readonly minRttUs: number
}

/** Valid only during the call that receives it. An address is its 4 or 16 bytes, as Latin-1 text. */
export interface TcpSocket {
  readonly localPort: number
  readonly remotePort: number
  readAddress(side: 'local' | 'remote'): string
  /** True for a listener on `::` that takes no IPv4. */
  isIpv6Only(): boolean
  /** Undefined unless the dump is `withInfo`. Throws if the kernel is older than Linux 4.19. */
  readInfo(): TcpInfo | undefined
}

/** Returns the number of segments that this network namespace has retransmitted. */
export function readRetransmittedSegments(): number {
  const [names = [], values = []] = readFileSync('/proc/net/snmp', 'latin1')
    .split('\n')
    .filter((line) => line.startsWith('Tcp:'))
    .map((line) => line.split(' '))
  const value = values[names.indexOf('RetransSegs')]
  if (value === undefined) throw new Error('/proc/net/snmp has no counter RetransSegs')
  return Number(value)
}

/** Visits the TCP sockets of this network namespace. Rejects if the kernel lacks `tcp_diag`. */
export async function visitTcpSockets(
  states: number,
  visit: (socket: TcpSocket) => void,
  { withInfo = false } = {},
): Promise<void> {
  const { ffi, open } = await loadSocketCalls()
  const fd = open(AF_NETLINK, SOCK_RAW, NETLINK_SOCK_DIAG)
  if (fd < 0) throw new Error(`cannot open a netlink socket (errno ${ffi.errno()})`)
  try {
    const buffer = Buffer.alloc(MAX_READ_BYTES)
    for (const family of [AF_INET, AF_INET6]) {
      writeSync(fd, buildRequest(family, states, withInfo))
      // The kernel queues the next part of a dump during each read.
      while (visitMessages(buffer.subarray(0, readSync(fd, buffer)), family, visit)) await yieldToEventLoop()
    }
  } finally {
    closeSync(fd)
  }
}

function buildRequest(family: number, states: number, withInfo: boolean): Buffer {
  const request = Buffer.alloc(REQUEST_BYTES)
  request.writeUInt32LE(REQUEST_BYTES, 0)
  request.writeUInt16LE(SOCK_DIAG_BY_FAMILY, 4)
  request.writeUInt16LE(NLM_F_REQUEST_DUMP, 6)
  request.set([family, IPPROTO_TCP, withInfo ? 1 << (INET_DIAG_INFO - 1) : 0], HEADER_BYTES)
  request.writeUInt32LE(states, HEADER_BYTES + 4)
  return request
}

/** Returns false at the end of the dump. */
function visitMessages(bytes: Buffer, family: number, visit: (socket: TcpSocket) => void): boolean {
  let at = 0
  const readAddress = (side: 'local' | 'remote') => {
    const start = at + OFFSETS[side]
    if (family === AF_INET) return bytes.toString('latin1', start, start + 4)
    const isMapped = bytes.readUInt32BE(start + 8) === 0xffff && bytes.readDoubleBE(start) === 0
    return bytes.toString('latin1', isMapped ? start + 12 : start, start + 16)
  }
  const isIpv6Only = () => {
    const isWildcard = family === AF_INET6 && !/[^\0]/.test(readAddress('local'))
    const attribute = findAttribute(bytes, at, INET_DIAG_SKV6ONLY)
    return isWildcard && attribute !== undefined && bytes[attribute + 4] === 1
  }
  const readInfo = () => parseInfo(bytes, at)
  const socket = { localPort: 0, remotePort: 0, readAddress, isIpv6Only, readInfo }
  for (; at < bytes.length; at += (bytes.readUInt32LE(at) + 3) & ~3) {
    const type = bytes.readUInt16LE(at + 4)
    if (type === NLMSG_DONE || type === NLMSG_ERROR) {
      const errno = -bytes.readInt32LE(at + HEADER_BYTES)
      if (errno > 0) throw new Error(`the kernel does not list TCP sockets (errno ${errno}); load tcp_diag`)
      return false
    }
    socket.localPort = bytes.readUInt16BE(at + OFFSETS.localPort)
    socket.remotePort = bytes.readUInt16BE(at + OFFSETS.remotePort)
    visit(socket)
  }
  return true
}

/** Returns the offset of an attribute, which has its length, its type and its value, padded to four bytes. */
function findAttribute(bytes: Buffer, message: number, type: number): number | undefined {
  const end = message + bytes.readUInt32LE(message)
  for (
    let at = message + OFFSETS.attributes;
    at + 4 < end;
    at += Math.max(4, (bytes.readUInt16LE(at) + 3) & ~3)
  )
    if (bytes.readUInt16LE(at + 2) === type) return at
  return undefined
}

function parseInfo(bytes: Buffer, message: number): TcpInfo | undefined {
  const attribute = findAttribute(bytes, message, INET_DIAG_INFO)
  if (attribute === undefined) return undefined
  const start = attribute + 4
  const length = bytes.readUInt16LE(attribute) - 4
  if (length <= INFO_OFFSETS.dsackDups) throw new Error('the TCP counters need Linux 4.19 or later')
  const read32 = (at: number) => bytes.readUInt32LE(at)
  const read64 = (at: number) => read32(at) + read32(at + 4) * 2 ** 32
  return {
    id: read64(message + OFFSETS.id),
    sentSegments: read32(start + INFO_OFFSETS.dataSegsOut),
    retransmittedSegments: read32(start + INFO_OFFSETS.totalRetrans),
    retransmittedBytes: read64(start + INFO_OFFSETS.bytesRetrans),
    retransmissionsInFlight: read32(start + INFO_OFFSETS.retrans),
    duplicateSegments: read32(start + INFO_OFFSETS.dsackDups),
    timeouts: bytes[start + INFO_OFFSETS.retransmits]!,
    queuedBytes: read32(message + OFFSETS.queued),
    unsentBytes: read32(start + INFO_OFFSETS.notsentBytes),
    isWindowClosed:
      length > INFO_OFFSETS.sndWnd
        ? read32(start + INFO_OFFSETS.sndWnd) < read32(start + INFO_OFFSETS.sndMss)
        : bytes[start + INFO_OFFSETS.probes]! > 0,
    rttUs: read32(start + INFO_OFFSETS.rtt),
    minRttUs: read32(start + INFO_OFFSETS.minRtt),
  }
}

import { closeSync, readSync, writeSync } from 'node:fs'
import { setImmediate as yieldToEventLoop } from 'node:timers/promises'
import { loadSocketCalls } from './ffi.ts'

/** From linux/netlink.h, sock_diag.h and inet_diag.h; identical on x86-64 and arm64. */
const [AF_INET, AF_INET6, AF_NETLINK, SOCK_RAW, NETLINK_SOCK_DIAG, IPPROTO_TCP] = [2, 10, 16, 3, 4, 6]
const [SOCK_DIAG_BY_FAMILY, NLMSG_ERROR, NLMSG_DONE, NLM_F_REQUEST_DUMP] = [20, 2, 3, 0x301]
const [HEADER_BYTES, REQUEST_BYTES, MAX_READ_BYTES] = [16, 72, 32_768]
/** Of `struct inet_diag_msg`, after the header. */
const OFFSETS = { localPort: 20, remotePort: 22, local: 24, remote: 40, attributes: 88 }
/** The attribute that has a listener's option `IPV6_V6ONLY`. */
const INET_DIAG_SKV6ONLY = 11

/** Masks of TCP states. A connection that is closing has worked, and stays in TIME-WAIT for a minute. */
export const TCP_STATES = { listening: 1 << 10, connected: (1 << 1) | (1 << 5) | (1 << 6) }

/** Valid only during the call that receives it. An address is its 4 or 16 bytes, as Latin-1 text. */
export interface TcpSocket {
  readonly localPort: number
  readonly remotePort: number
  readAddress(side: 'local' | 'remote'): string
  /** True for a listener on `::` that takes no IPv4. */
  isIpv6Only(): boolean
}

/** Visits the TCP sockets of this network namespace. Rejects if the kernel lacks `tcp_diag`. */
export async function visitTcpSockets(states: number, visit: (socket: TcpSocket) => void): Promise<void> {
  const { ffi, open } = await loadSocketCalls()
  const fd = open(AF_NETLINK, SOCK_RAW, NETLINK_SOCK_DIAG)
  if (fd < 0) throw new Error(`cannot open a netlink socket (errno ${ffi.errno()})`)
  try {
    const buffer = Buffer.alloc(MAX_READ_BYTES)
    for (const family of [AF_INET, AF_INET6]) {
      writeSync(fd, buildRequest(family, states))
      // The kernel queues the next part of a dump during each read.
      while (visitMessages(buffer.subarray(0, readSync(fd, buffer)), family, visit)) await yieldToEventLoop()
    }
  } finally {
    closeSync(fd)
  }
}

function buildRequest(family: number, states: number): Buffer {
  const request = Buffer.alloc(REQUEST_BYTES)
  request.writeUInt32LE(REQUEST_BYTES, 0)
  request.writeUInt16LE(SOCK_DIAG_BY_FAMILY, 4)
  request.writeUInt16LE(NLM_F_REQUEST_DUMP, 6)
  request.set([family, IPPROTO_TCP], HEADER_BYTES)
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
    const attributes = bytes.subarray(at + OFFSETS.attributes, at + bytes.readUInt32LE(at))
    return isWildcard && readByteAttribute(attributes, INET_DIAG_SKV6ONLY) === 1
  }
  const socket = { localPort: 0, remotePort: 0, readAddress, isIpv6Only }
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

/** Each netlink attribute has its length, its type and its value, and is padded to four bytes. */
function readByteAttribute(attributes: Buffer, type: number): number | undefined {
  for (let at = 0; at + 4 < attributes.length; at += Math.max(4, (attributes.readUInt16LE(at) + 3) & ~3))
    if (attributes.readUInt16LE(at + 2) === type) return attributes[at + 4]
  return undefined
}

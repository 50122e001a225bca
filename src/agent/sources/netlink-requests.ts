import { readSync, writeSync } from 'node:fs'
import { getSystemErrorMessage, getSystemErrorName } from 'node:util'

/** From the Linux headers. */
const HEADER_BYTES = 16
const NLM_F_REQUEST = 0x1
const NLM_F_MULTI = 0x2
const NLM_F_DUMP_INTR = 0x10
const NLM_F_DUMP = 0x300
const NLMSG_ERROR = 2
const NLMSG_DONE = 3
const NLA_TYPE_MASK = 0x3fff
const RTM_GETLINK = 18
const RTM_GETQDISC = 38
const RTM_GETNSID = 90
const TCMSG_BYTES = 20
const TCMSG_HANDLE_OFFSET = 8
const IFINFOMSG_BYTES = 16
const IFLA = { name: 3, mtu: 4, link: 5, master: 10, linkInfo: 18, linkNamespace: 37 }
const IFLA_INFO_KIND = 1
const NETNSA_NSID = 1
const NETNSA_FD = 3
const SOCK_DIAG_BY_FAMILY = 20
const INET_DIAG_REQUEST_BYTES = 56
const INET_DIAG_OFFSETS = { states: 4, local: 8, remote: 10 }
/** AF_INET and AF_INET6. */
const IP_FAMILIES = [2, 10]
const IPPROTO_TCP = 6
/** A local port counts in LISTEN, and a remote one in ESTABLISHED and SYN-SENT. */
const TCP_STATES_BY_SIDE = { local: 1 << 10, remote: (1 << 1) | (1 << 2) }
const NFT_MSG_GETTABLE = (10 << 8) | 1
const IPSET_CMD_LIST = (6 << 8) | 7
/** An nfgenmsg, IPSET_ATTR_PROTOCOL 6, and IPSET_ATTR_FLAGS with IPSET_FLAG_LIST_SETNAME. */
const IPSET_NAMES_REQUEST = Buffer.from('02000000' + '0500010006000000' + '0800064000000002', 'hex')
/** A dump that a change interrupts may lack entries. */
const MAX_DUMP_ATTEMPTS = 5

const buffer = Buffer.alloc(64 << 10)

/** An interface, with what it takes to find the other end of a veth pair. */
export interface KernelLink {
  readonly index: number
  readonly name: string
  /** Such as `veth`. Undefined for a physical interface. */
  readonly kind: string | undefined
  readonly mtu: number | undefined
  readonly masterIndex: number | undefined
  readonly peerIndex: number | undefined
  /** The number by which this namespace knows that of the peer. Undefined if they are the same. */
  readonly peerNamespaceId: number | undefined
}

/** @param fd an rtnetlink socket */
export function requestLinks(fd: number): KernelLink[] {
  return request(fd, RTM_GETLINK, NLM_F_DUMP, Buffer.alloc(IFINFOMSG_BYTES)).map((message) => {
    const attributes = parseAttributes(message.subarray(IFINFOMSG_BYTES))
    const getNumber = (type: number) => attributes.get(type)?.readInt32LE()
    return {
      index: message.readInt32LE(4),
      name: toText(attributes.get(IFLA.name)) ?? '',
      kind: toText(parseAttributes(attributes.get(IFLA.linkInfo)).get(IFLA_INFO_KIND)),
      mtu: getNumber(IFLA.mtu),
      masterIndex: getNumber(IFLA.master),
      peerIndex: getNumber(IFLA.link),
      peerNamespaceId: getNumber(IFLA.linkNamespace),
    }
  })
}

/** Returns the number by which the socket's namespace knows another, or -1. It assigns none. */
export function requestNamespaceId(fd: number, namespaceFd: number): number {
  const body = Buffer.alloc(12)
  body.writeUInt16LE(8, 4)
  body.writeUInt16LE(NETNSA_FD, 6)
  body.writeUInt32LE(namespaceFd, 8)
  const [reply] = request(fd, RTM_GETNSID, 0, body)
  return parseAttributes(reply?.subarray(4)).get(NETNSA_NSID)?.readInt32LE() ?? -1
}

/** @param fd a netfilter socket */
export function countNftablesTables(fd: number): number {
  return request(fd, NFT_MSG_GETTABLE, NLM_F_DUMP, Buffer.alloc(4)).length
}

/** @param fd a netfilter socket */
export function countIpsets(fd: number): number {
  return request(fd, IPSET_CMD_LIST, NLM_F_DUMP, IPSET_NAMES_REQUEST).length
}

/**
 * Counts the qdiscs other than the kernel's defaults, whose handle is 0.
 * @param fd an rtnetlink socket
 */
export function countConfiguredQdiscs(fd: number): number {
  const qdiscs = request(fd, RTM_GETQDISC, NLM_F_DUMP, Buffer.alloc(TCMSG_BYTES))
  return qdiscs.filter((message) => message.readUInt32LE(TCMSG_HANDLE_OFFSET) !== 0).length
}

/**
 * True if a socket listens on a TCP port, or connects to it. The kernel filters the sockets.
 * @param fd a sock_diag socket
 */
export function isTcpPortInUse(fd: number, port: number): boolean {
  const hasSocket = (family: number, side: 'local' | 'remote') => {
    const body = Buffer.alloc(INET_DIAG_REQUEST_BYTES)
    body.set([family, IPPROTO_TCP])
    body.writeUInt32LE(TCP_STATES_BY_SIDE[side], INET_DIAG_OFFSETS.states)
    body.writeUInt16BE(port, INET_DIAG_OFFSETS[side])
    return request(fd, SOCK_DIAG_BY_FAMILY, NLM_F_DUMP, body).length > 0
  }
  return IP_FAMILIES.some((family) => hasSocket(family, 'local') || hasSocket(family, 'remote'))
}

export function createSystemError(action: string, errno: number): NodeJS.ErrnoException {
  const error = new Error(`${action} failed: ${getSystemErrorMessage(-errno)}`)
  return Object.assign(error, { code: getSystemErrorName(-errno) })
}

/** Returns the bodies of the replies. The kernel produces them during these calls, so nothing waits. */
function request(fd: number, type: number, flags: number, body: Buffer): Buffer[] {
  const header = Buffer.alloc(HEADER_BYTES)
  header.writeUInt32LE(HEADER_BYTES + body.length)
  header.writeUInt16LE(type, 4)
  header.writeUInt16LE(NLM_F_REQUEST | flags, 6)
  for (let attempt = 0; attempt < MAX_DUMP_ATTEMPTS; attempt++) {
    writeSync(fd, Buffer.concat([header, body]))
    const { bodies, wasInterrupted } = readReplies(fd)
    if (!wasInterrupted) return bodies
  }
  throw new Error('the interfaces changed during every attempt to list them')
}

function readReplies(fd: number): { bodies: Buffer[]; wasInterrupted: boolean } {
  const bodies: Buffer[] = []
  let wasInterrupted = false
  for (;;) {
    let rest = Buffer.from(buffer.subarray(0, readSync(fd, buffer)))
    while (rest.length >= HEADER_BYTES) {
      const length = rest.readUInt32LE()
      const type = rest.readUInt16LE(4)
      const flags = rest.readUInt16LE(6)
      const body = rest.subarray(HEADER_BYTES, length)
      const isEnd = type === NLMSG_ERROR || type === NLMSG_DONE
      if (isEnd && body.readInt32LE() < 0) throw createSystemError('a netlink request', -body.readInt32LE())
      wasInterrupted ||= (flags & NLM_F_DUMP_INTR) !== 0
      if (!isEnd) bodies.push(body)
      if (isEnd || (flags & NLM_F_MULTI) === 0) return { bodies, wasInterrupted }
      rest = rest.subarray(align(length))
    }
  }
}

function parseAttributes(bytes: Buffer = Buffer.alloc(0)): Map<number, Buffer> {
  const attributes = new Map<number, Buffer>()
  for (let at = 0; at + 4 <= bytes.length; ) {
    const length = Math.max(4, bytes.readUInt16LE(at))
    attributes.set(bytes.readUInt16LE(at + 2) & NLA_TYPE_MASK, bytes.subarray(at + 4, at + length))
    at += align(length)
  }
  return attributes
}

const align = (length: number): number => (length + 3) & ~3
const toText = (bytes: Buffer | undefined) => bytes?.toString('utf8', 0, bytes.indexOf(0))

import type { JsonObject, KernelEvent, KernelObjectKind } from '../../tables/core/source.ts'

/**
 * A decoded rtnetlink message: a bare trigger, an event with the object's new state, or `needsDump` if the
 * change cannot be decoded here.
 */
export type NetlinkMessage =
  | { readonly changed: string }
  | KernelEvent
  | { readonly needsDump: KernelObjectKind }

/** Resolves kernel numbers to the names that iproute2 prints. */
export interface NetlinkNameResolver {
  /** Returns undefined if the interface no longer exists. */
  interface(index: number): string | undefined
  protocol(number: number): string | undefined
  table(number: number): string
}

/** RTM_NEW* types (linux/rtnetlink.h) that only act as triggers. Each RTM_DEL* type is one higher. */
const TRIGGER_BY_MESSAGE_TYPE: Readonly<Record<number, string>> = {
  16: 'link',
  20: 'address',
  32: 'rule',
  104: 'nexthop',
}
const RTM_NEWROUTE = 24
const RTM_NEWNEIGH = 28
const AF_BRIDGE = 7
const AF_INET = 2
const AF_INET6 = 10
const NLM_F_REPLACE = 0x100

export function* decodeNetlinkMessages(bytes: Buffer, names: NetlinkNameResolver): Generator<NetlinkMessage> {
  for (let offset = 0; offset + 16 <= bytes.length; ) {
    const length = bytes.readUInt32LE(offset)
    if (length < 16) return
    const type = bytes.readUInt16LE(offset + 4)
    const isDelete = (type & 1) === 1
    const op = isDelete ? 'gone' : bytes.readUInt16LE(offset + 6) & NLM_F_REPLACE ? 'replaced' : 'added'
    const body = bytes.subarray(offset + 16, offset + length)
    const changed = TRIGGER_BY_MESSAGE_TYPE[type & ~1]
    const message =
      changed !== undefined
        ? { changed }
        : (type & ~1) === RTM_NEWROUTE
          ? decodeRoute(body, op, names)
          : (type & ~1) === RTM_NEWNEIGH
            ? decodeNeighbor(body, op, names)
            : undefined
    if (message) yield message
    // The kernel sends no events for the IPv4 routes that are removed with a next hop.
    if (changed === 'nexthop' && isDelete) yield { needsDump: 'ipv4-route' }
    offset += (length + 3) & ~3
  }
}

const ROUTE_TYPES = [
  ...['none', 'unicast', 'local', 'broadcast', 'anycast', 'multicast', 'blackhole', 'unreachable'],
  ...['prohibit', 'throw', 'nat'],
]
const ROUTE_SCOPES: Readonly<Record<number, string>> = {
  0: 'global',
  200: 'site',
  253: 'link',
  254: 'host',
  255: 'nowhere',
}
/** Route attributes that are decoded or that do not affect forwarding. */
const RTA_DST = 1
const RTA_SRC = 2
const RTA_OIF = 4
const RTA_GATEWAY = 5
const RTA_PRIORITY = 6
const RTA_PREFSRC = 7
const RTA_MULTIPATH = 9
const RTA_TABLE = 15
const RTA_VIA = 18
const RTA_NH_ID = 30
const RTA_METRICS = 8
const RTA_CACHEINFO = 12
const RTA_PREF = 20
const RTA_EXPIRES = 23
const RTA_PAD = 29
const SUPPORTED_ROUTE_ATTRIBUTES = new Set([
  ...[
    RTA_DST,
    RTA_SRC,
    RTA_OIF,
    RTA_GATEWAY,
    RTA_PRIORITY,
    RTA_PREFSRC,
    RTA_MULTIPATH,
    RTA_TABLE,
    RTA_VIA,
    RTA_NH_ID,
  ],
  ...[RTA_METRICS, RTA_CACHEINFO, RTA_PREF, RTA_EXPIRES, RTA_PAD],
])

function decodeRoute(
  body: Buffer,
  op: KernelEvent['op'],
  names: NetlinkNameResolver,
): NetlinkMessage | undefined {
  const [family = 0, dstLength = 0, srcLength = 0, tos = 0] = body
  const [table = 0, protocol = 0, scope = 0, type = 0] = body.subarray(4)
  if (family !== AF_INET && family !== AF_INET6) return undefined
  const kind: KernelObjectKind = family === AF_INET ? 'ipv4-route' : 'ipv6-route'
  const attributes = decodeAttributes(body, 12)
  const protocolName = names.protocol(protocol)
  const hops = attributes.get(RTA_MULTIPATH)
  const nexthops = hops === undefined ? [] : decodeMultipath(hops, names)
  const nexthop = decodeNexthop(attributes, body.readUInt32LE(8), names)
  const isSupported = [...attributes.keys()].every((attribute) => SUPPORTED_ROUTE_ATTRIBUTES.has(attribute))
  // TOS names are in another iproute2 file, which is not read.
  if (!isSupported || tos !== 0 || protocolName === undefined || !nexthops || !nexthop)
    return { needsDump: kind }
  const src = attributes.get(RTA_SRC)
  const prefsrc = attributes.get(RTA_PREFSRC)
  const item: JsonObject = {
    type: ROUTE_TYPES[type] ?? String(type),
    dst: formatPrefix(attributes.get(RTA_DST), dstLength, family),
    ...(src === undefined ? {} : { from: formatPrefix(src, srcLength, family) }),
    ...(attributes.has(RTA_NH_ID) ? { nhid: attributes.get(RTA_NH_ID)!.readUInt32LE() } : {}),
    ...nexthop,
    table: names.table(attributes.get(RTA_TABLE)?.readUInt32LE() ?? table),
    protocol: protocolName,
    scope: ROUTE_SCOPES[scope] ?? String(scope),
    ...(prefsrc === undefined ? {} : { prefsrc: formatIpAddress(prefsrc) }),
    ...(attributes.has(RTA_PRIORITY) ? { metric: attributes.get(RTA_PRIORITY)!.readUInt32LE() } : {}),
    ...(nexthops.length === 0 ? {} : { nexthops }),
  }
  return { kind, op, item }
}

function formatPrefix(address: Buffer | undefined, length: number, family: number): string {
  if (address === undefined) return length === 0 ? 'default' : `0/${length}`
  const text = formatIpAddress(address)
  return length === (family === AF_INET ? 32 : 128) ? text : `${text}/${length}`
}

/** Decodes ECMP next hops. Returns undefined if one of them has an unsupported attribute. */
function decodeMultipath(bytes: Buffer, names: NetlinkNameResolver): JsonObject[] | undefined {
  const hops: JsonObject[] = []
  for (let offset = 0; offset + 8 <= bytes.length; ) {
    const length = bytes.readUInt16LE(offset)
    if (length < 8) break
    const attributes = decodeAttributes(bytes.subarray(offset, offset + length), 8)
    attributes.set(RTA_OIF, bytes.subarray(offset + 4, offset + 8))
    const nexthop = decodeNexthop(attributes, bytes[offset + 2]!, names)
    if (
      !nexthop ||
      ![...attributes.keys()].every((attribute) => [RTA_OIF, RTA_GATEWAY, RTA_VIA].includes(attribute))
    )
      return undefined
    hops.push({ ...nexthop, weight: bytes[offset + 3]! + 1 })
    offset += (length + 3) & ~3
  }
  return hops
}

const NEXTHOP_FLAGS: readonly (readonly [number, string])[] = [
  [1, 'dead'],
  [2, 'pervasive'],
  [4, 'onlink'],
  [8, 'offload'],
  [16, 'linkdown'],
  [32, 'unresolved'],
]

/** Returns undefined if the next hop's interface no longer exists. */
function decodeNexthop(
  attributes: ReadonlyMap<number, Buffer>,
  flags: number,
  names: NetlinkNameResolver,
): JsonObject | undefined {
  const gateway = attributes.get(RTA_GATEWAY)
  const via = attributes.get(RTA_VIA)
  const index = attributes.get(RTA_OIF)?.readInt32LE()
  const dev = index === undefined ? undefined : names.interface(index)
  if (index !== undefined && dev === undefined) return undefined
  return {
    ...(gateway === undefined ? {} : { gateway: formatIpAddress(gateway) }),
    ...(via === undefined ? {} : { via: { host: formatIpAddress(via.subarray(2)) } }),
    ...(dev === undefined ? {} : { dev }),
    flags: NEXTHOP_FLAGS.filter(([bit]) => flags & bit).map(([, name]) => name),
  }
}

/** Attributes of neighbors and FDB entries. */
const NDA_DST = 1
const NDA_LLADDR = 2
const NDA_VLAN = 5
const NDA_MASTER = 9
const NDA_SRC_VNI = 11
const NDA_NH_ID = 13
const NTF_PROXY = 0x08
const NEIGHBOR_STATES: readonly (readonly [number, string])[] = [
  [0x01, 'INCOMPLETE'],
  [0x02, 'REACHABLE'],
  [0x04, 'STALE'],
  [0x08, 'DELAY'],
  [0x10, 'PROBE'],
  [0x20, 'FAILED'],
  [0x40, 'NOARP'],
  [0x80, 'PERMANENT'],
]
const FDB_FLAGS: readonly (readonly [number, string])[] = [
  [0x02, 'self'],
  [0x10, 'extern_learn'],
  [0x20, 'offload'],
  [0x40, 'sticky'],
]
const FDB_STATES: Readonly<Record<number, string>> = { 4: 'stale', 64: 'static', 128: 'permanent' }
const NTF_EXT_LEARNED = 0x10

function decodeNeighbor(
  body: Buffer,
  op: KernelEvent['op'],
  names: NetlinkNameResolver,
): NetlinkMessage | undefined {
  const family = body[0]
  if (family !== AF_BRIDGE && family !== AF_INET && family !== AF_INET6) return undefined
  const kind: KernelObjectKind = family === AF_BRIDGE ? 'fdb' : 'neighbor'
  const state = body.readUInt16LE(8)
  const flags = body[10]!
  if (flags & NTF_PROXY) return undefined
  const attributes = decodeAttributes(body, 12)
  const dev = names.interface(body.readInt32LE(4))
  if (dev === undefined) return { needsDump: kind }
  const dst = attributes.get(NDA_DST)
  const address = attributes.get(NDA_LLADDR)
  if (kind === 'neighbor') {
    if (dst === undefined) return undefined
    const item: JsonObject = {
      dst: formatIpAddress(dst),
      dev,
      ...(address === undefined ? {} : { lladdr: formatLinkAddress(address) }),
      ...(flags & NTF_EXT_LEARNED ? { extern_learn: null } : {}),
      state: NEIGHBOR_STATES.filter(([bit]) => state & bit).map(([, name]) => name),
    }
    return { kind, op, item }
  }
  if (address === undefined) return undefined
  const master = attributes.get(NDA_MASTER)?.readInt32LE()
  const bridge = master === undefined ? undefined : names.interface(master)
  if (master !== undefined && bridge === undefined) return { needsDump: kind }
  const numbers = {
    vlan: attributes.get(NDA_VLAN)?.readUInt16LE(),
    src_vni: attributes.get(NDA_SRC_VNI)?.readUInt32LE(),
  }
  const item: JsonObject = {
    mac: formatLinkAddress(address),
    ifname: dev,
    ...(dst === undefined ? {} : { dst: formatIpAddress(dst) }),
    ...Object.fromEntries(Object.entries(numbers).filter(([, number]) => number !== undefined)),
    ...(attributes.has(NDA_NH_ID) ? { nhid: attributes.get(NDA_NH_ID)!.readUInt32LE() } : {}),
    flags: FDB_FLAGS.filter(([bit]) => flags & bit).map(([, name]) => name),
    ...(bridge === undefined ? {} : { master: bridge }),
    state: FDB_STATES[state] ?? '',
  }
  return { kind, op, item }
}

/** Returns the attributes keyed by type, with the flag bits masked off. */
function decodeAttributes(bytes: Buffer, start: number): Map<number, Buffer> {
  const attributes = new Map<number, Buffer>()
  for (let offset = start; offset + 4 <= bytes.length; ) {
    const length = bytes.readUInt16LE(offset)
    if (length < 4) break
    attributes.set(bytes.readUInt16LE(offset + 2) & 0x3fff, bytes.subarray(offset + 4, offset + length))
    offset += (length + 3) & ~3
  }
  return attributes
}

/** On a tunnel, the link-layer address is an IP address. */
function formatLinkAddress(bytes: Buffer): string {
  if (bytes.length === 4 || bytes.length === 16) return formatIpAddress(bytes)
  return [...bytes].map((byte) => byte.toString(16).padStart(2, '0')).join(':')
}

/** Formats like inet_ntop(3): the first longest run of zero groups becomes `::`. */
function formatIpAddress(bytes: Buffer): string {
  if (bytes.length === 4) return bytes.join('.')
  const groups = Array.from({ length: 8 }, (_, i) => bytes.readUInt16BE(2 * i))
  let longest = { start: 0, length: 1 }
  for (let start = 0; start < 8; start++) {
    let length = 0
    while (start + length < 8 && groups[start + length] === 0) length++
    if (length > longest.length) longest = { start, length }
  }
  const { start, length } = longest
  const hasIpv4 = start === 0 && (length === 6 || (length === 5 && groups[5] === 0xffff))
  const hextets = groups.map((group) => group.toString(16))
  if (hasIpv4) hextets.splice(6, 2, bytes.subarray(12).join('.'))
  if (length === 1) return hextets.join(':')
  return `${hextets.slice(0, start).join(':')}::${hextets.slice(start + length).join(':')}`
}

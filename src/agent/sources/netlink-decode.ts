import type { JsonObject, KernelEvent, KernelObjectKind } from '../../tables/core/source-definitions.ts'

/** A bare trigger, an event with the object's new state, or `needsDump` if the change cannot be decoded. */
export type NetlinkMessage =
  | { readonly changed: string }
  | KernelEvent
  | { readonly needsDump: KernelObjectKind }

/** Netlink attributes, keyed by type. */
type Attributes = Map<number, Buffer>

/** Resolves kernel numbers to the names that iproute2 prints. */
export interface KernelNameResolver {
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
  36: 'tc',
  44: 'tc',
  80: 'netconf',
  104: 'nexthop',
}
/** RTM_NEWROUTE and RTM_NEWNEIGH. */
const OBJECT_DECODERS: Readonly<Record<number, typeof decodeRoute>> = { 24: decodeRoute, 28: decodeNeighbor }
const AF_BRIDGE = 7
const AF_INET = 2
const AF_INET6 = 10
const NLM_F_REPLACE = 0x100

export function* decodeNetlinkMessages(bytes: Buffer, names: KernelNameResolver): Generator<NetlinkMessage> {
  for (let offset = 0; offset + 16 <= bytes.length; ) {
    const length = bytes.readUInt32LE(offset)
    if (length < 16) return
    const type = bytes.readUInt16LE(offset + 4)
    const isDelete = (type & 1) === 1
    const op = isDelete ? 'gone' : bytes.readUInt16LE(offset + 6) & NLM_F_REPLACE ? 'replaced' : 'added'
    const body = bytes.subarray(offset + 16, offset + length)
    const changed = TRIGGER_BY_MESSAGE_TYPE[type & ~1]
    const decodeObject = OBJECT_DECODERS[type & ~1]
    const message = changed === undefined ? decodeObject?.(body, op, names) : { changed }
    if (message) yield message
    // The kernel sends no events for the IPv4 routes that are removed with a next hop.
    if (changed === 'nexthop' && isDelete) yield { needsDump: 'ipv4-route' }
    offset += (length + 3) & ~3
  }
}

/** NFT_MSG_DELRULE. Lower types concern tables, chains and rules; higher ones sets and other objects. */
const LAST_NFT_RULE_TYPE = 8

/** A message starts with its table's name, after the headers of netlink, netfilter and the attribute. */
const NFT_TABLE_OFFSET = 24
const KUBE_PROXY_TABLE = 'kube-proxy\0'

/**
 * Returns true if nftables messages report more than set elements, which can change constantly. The elements
 * of kube-proxy count, because they are its services.
 */
export function hasRulesetChange(bytes: Buffer): boolean {
  for (let offset = 0; offset + 16 <= bytes.length; ) {
    if ((bytes.readUInt16LE(offset + 4) & 0xff) <= LAST_NFT_RULE_TYPE) return true
    const start = offset + NFT_TABLE_OFFSET
    if (bytes.toString('latin1', start, start + KUBE_PROXY_TABLE.length) === KUBE_PROXY_TABLE) return true
    offset += Math.max(16, (bytes.readUInt32LE(offset) + 3) & ~3)
  }
  return false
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
const RTA = {
  DST: 1,
  SRC: 2,
  OIF: 4,
  GATEWAY: 5,
  PRIORITY: 6,
  PREFSRC: 7,
  METRICS: 8,
  MULTIPATH: 9,
  TABLE: 15,
  VIA: 18,
  NH_ID: 30,
}
/** The metrics of a route that affect forwarding, by their names in iproute2. */
const RTAX = { mtu: 2, hoplimit: 10 }
/** Route attributes that do not affect forwarding. */
const IGNORED_RTA = { CACHEINFO: 12, PREF: 20, EXPIRES: 23, PAD: 29 }
/** A route or next hop with any other attribute needs a dump. */
const ROUTE_ATTRIBUTES = new Set(Object.values({ ...RTA, ...IGNORED_RTA }))
const NEXTHOP_ATTRIBUTES = new Set([RTA.OIF, RTA.GATEWAY, RTA.VIA])

function decodeRoute(
  body: Buffer,
  op: KernelEvent['op'],
  names: KernelNameResolver,
): NetlinkMessage | undefined {
  const [family = 0, dstLength = 0, srcLength = 0, tos = 0] = body
  const [table = 0, protocol = 0, scope = 0, type = 0] = body.subarray(4)
  if (family !== AF_INET && family !== AF_INET6) return undefined
  const kind: KernelObjectKind = family === AF_INET ? 'ipv4-route' : 'ipv6-route'
  const attributes = decodeAttributes(body, 12)
  const protocolName = names.protocol(protocol)
  const hops = attributes.get(RTA.MULTIPATH)
  const nexthops = hops === undefined ? [] : decodeMultipath(hops, names)
  const nexthop = decodeNexthop(attributes, body.readUInt32LE(8), names)
  const isSupported = [...attributes.keys()].every((type) => ROUTE_ATTRIBUTES.has(type))
  // TOS names are in another iproute2 file, which is not read.
  if (!isSupported || tos !== 0 || protocolName === undefined || !nexthops || !nexthop)
    return { needsDump: kind }
  const src = attributes.get(RTA.SRC)
  const prefsrc = attributes.get(RTA.PREFSRC)
  const metrics = decodeMetrics(attributes.get(RTA.METRICS))
  const item: JsonObject = {
    type: ROUTE_TYPES[type] ?? String(type),
    dst: formatPrefix(attributes.get(RTA.DST), dstLength, family),
    ...(src === undefined ? {} : { from: formatPrefix(src, srcLength, family) }),
    ...(attributes.has(RTA.NH_ID) ? { nhid: attributes.get(RTA.NH_ID)!.readUInt32LE() } : {}),
    ...nexthop,
    table: names.table(attributes.get(RTA.TABLE)?.readUInt32LE() ?? table),
    protocol: protocolName,
    scope: ROUTE_SCOPES[scope] ?? String(scope),
    ...(prefsrc === undefined ? {} : { prefsrc: formatIpAddress(prefsrc) }),
    ...(attributes.has(RTA.PRIORITY) ? { metric: attributes.get(RTA.PRIORITY)!.readUInt32LE() } : {}),
    ...(metrics ? { metrics: [metrics] } : {}),
    ...(nexthops.length === 0 ? {} : { nexthops }),
  }
  return { kind, op, item }
}

function decodeMetrics(payload: Buffer | undefined): JsonObject | undefined {
  if (!payload) return undefined
  const attributes = decodeAttributes(payload, 0)
  const metrics = Object.entries(RTAX).flatMap(([name, type]) => {
    const value = attributes.get(type)?.readUInt32LE()
    return value ? [[name, value] as const] : []
  })
  return metrics.length > 0 ? Object.fromEntries(metrics) : undefined
}

function formatPrefix(address: Buffer | undefined, length: number, family: number): string {
  if (address === undefined) return length === 0 ? 'default' : `0/${length}`
  const text = formatIpAddress(address)
  return length === (family === AF_INET ? 32 : 128) ? text : `${text}/${length}`
}

/** Decodes ECMP next hops. Returns undefined if one of them has an unsupported attribute. */
function decodeMultipath(bytes: Buffer, names: KernelNameResolver): JsonObject[] | undefined {
  const hops: JsonObject[] = []
  for (let offset = 0; offset + 8 <= bytes.length; ) {
    const length = bytes.readUInt16LE(offset)
    if (length < 8) break
    const attributes = decodeAttributes(bytes.subarray(offset, offset + length), 8)
    attributes.set(RTA.OIF, bytes.subarray(offset + 4, offset + 8))
    const nexthop = decodeNexthop(attributes, bytes[offset + 2]!, names)
    if (!nexthop || ![...attributes.keys()].every((type) => NEXTHOP_ATTRIBUTES.has(type))) return undefined
    hops.push({ ...nexthop, weight: bytes[offset + 3]! + 1 })
    offset += (length + 3) & ~3
  }
  return hops
}

const NEXTHOP_FLAGS = { dead: 1, pervasive: 2, onlink: 4, offload: 8, linkdown: 16, unresolved: 32 }

/** Returns the names of the flags that are set in `bits`. */
const decodeFlags = (bits: number, masks: Readonly<Record<string, number>>) =>
  Object.keys(masks).filter((name) => bits & masks[name]!)

/** Returns undefined if the next hop's interface no longer exists. */
function decodeNexthop(
  attributes: Attributes,
  flags: number,
  names: KernelNameResolver,
): JsonObject | undefined {
  const gateway = attributes.get(RTA.GATEWAY)
  const via = attributes.get(RTA.VIA)
  const index = attributes.get(RTA.OIF)?.readInt32LE()
  const dev = index === undefined ? undefined : names.interface(index)
  if (index !== undefined && dev === undefined) return undefined
  return {
    ...(gateway === undefined ? {} : { gateway: formatIpAddress(gateway) }),
    ...(via === undefined ? {} : { via: { host: formatIpAddress(via.subarray(2)) } }),
    ...(dev === undefined ? {} : { dev }),
    flags: decodeFlags(flags, NEXTHOP_FLAGS),
  }
}

/** Attributes of neighbors and FDB entries. */
const NDA = { DST: 1, LLADDR: 2, VLAN: 5, MASTER: 9, SRC_VNI: 11, NH_ID: 13 }
const NTF_PROXY = 0x08
const NEIGHBOR_STATES = {
  INCOMPLETE: 0x01,
  REACHABLE: 0x02,
  STALE: 0x04,
  DELAY: 0x08,
  PROBE: 0x10,
  FAILED: 0x20,
  NOARP: 0x40,
  PERMANENT: 0x80,
}
const FDB_FLAGS = { self: 0x02, extern_learn: 0x10, offload: 0x20, sticky: 0x40 }
const FDB_STATES: Readonly<Record<number, string>> = { 4: 'stale', 64: 'static', 128: 'permanent' }

function decodeNeighbor(
  body: Buffer,
  op: KernelEvent['op'],
  names: KernelNameResolver,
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
  const dst = attributes.get(NDA.DST)
  const address = attributes.get(NDA.LLADDR)
  if (kind === 'neighbor') {
    if (dst === undefined) return undefined
    const item: JsonObject = {
      dst: formatIpAddress(dst),
      dev,
      ...(address === undefined ? {} : { lladdr: formatLinkAddress(address) }),
      ...(flags & FDB_FLAGS.extern_learn ? { extern_learn: null } : {}),
      state: decodeFlags(state, NEIGHBOR_STATES),
    }
    return { kind, op, item }
  }
  if (address === undefined) return undefined
  const master = attributes.get(NDA.MASTER)?.readInt32LE()
  const bridge = master === undefined ? undefined : names.interface(master)
  if (master !== undefined && bridge === undefined) return { needsDump: kind }
  const item: JsonObject = {
    mac: formatLinkAddress(address),
    ifname: dev,
    ...(dst === undefined ? {} : { dst: formatIpAddress(dst) }),
    ...(attributes.has(NDA.VLAN) ? { vlan: attributes.get(NDA.VLAN)!.readUInt16LE() } : {}),
    ...(attributes.has(NDA.SRC_VNI) ? { src_vni: attributes.get(NDA.SRC_VNI)!.readUInt32LE() } : {}),
    ...(attributes.has(NDA.NH_ID) ? { nhid: attributes.get(NDA.NH_ID)!.readUInt32LE() } : {}),
    flags: decodeFlags(flags, FDB_FLAGS),
    ...(bridge === undefined ? {} : { master: bridge }),
    state: FDB_STATES[state] ?? '',
  }
  return { kind, op, item }
}

/** Masks off the flag bits of each attribute's type. */
function decodeAttributes(bytes: Buffer, start: number): Attributes {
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

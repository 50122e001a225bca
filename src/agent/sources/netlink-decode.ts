import type { JsonObject, KernelEvent, KernelObjectKind } from '../../tables/core/table.ts'

/**
 * What a message of rtnetlink says: that something of a kind changed, or of which object, and how it is now.
 * `unclear`: it has something in it that is not read here.
 */
export type NetlinkMessage =
  | { readonly changed: string }
  | KernelEvent
  | { readonly unclear: KernelObjectKind }

/** The names that the programs print for the kernel's numbers. */
export interface NetlinkNameResolver {
  /** Undefined: there is no such interface any more. */
  interface(index: number): string | undefined
  protocol(number: number): string | undefined
  table(number: number): string
}

/** Types of messages (linux/rtnetlink.h) of which only the kind counts; that of the end is one more. */
const changes: Readonly<Record<number, string>> = { 16: 'link', 20: 'address', 32: 'rule', 104: 'nexthop' }
const ROUTE = 24
const NEIGHBOR = 28
const AF_BRIDGE = 7
const AF_INET = 2
const AF_INET6 = 10
const NLM_F_REPLACE = 0x100

/** What the messages say that stand one after the other in these bytes. */
export function* decodeNetlinkMessages(bytes: Buffer, names: NetlinkNameResolver): Generator<NetlinkMessage> {
  for (let at = 0; at + 16 <= bytes.length; ) {
    const length = bytes.readUInt32LE(at)
    if (length < 16) return
    const type = bytes.readUInt16LE(at + 4)
    const gone = (type & 1) === 1
    const op = gone ? 'gone' : bytes.readUInt16LE(at + 6) & NLM_F_REPLACE ? 'replaced' : 'added'
    const body = bytes.subarray(at + 16, at + length)
    const changed = changes[type & ~1]
    const said =
      changed !== undefined
        ? { changed }
        : (type & ~1) === ROUTE
          ? routeIn(body, op, names)
          : (type & ~1) === NEIGHBOR
            ? neighborIn(body, op, names)
            : undefined
    if (said) yield said
    // Of the IPv4 routes that go with it the kernel says nothing.
    if (changed === 'nexthop' && gone) yield { unclear: 'ipv4-route' }
    at += (length + 3) & ~3
  }
}

const routeTypes = [
  ...['none', 'unicast', 'local', 'broadcast', 'anycast', 'multicast', 'blackhole', 'unreachable'],
  ...['prohibit', 'throw', 'nat'],
]
const scopes: Readonly<Record<number, string>> = {
  0: 'global',
  200: 'site',
  253: 'link',
  254: 'host',
  255: 'nowhere',
}
/** Attributes of a route, of those that are read or change nothing about where it leads to. */
const DST = 1
const SRC = 2
const OIF = 4
const GATEWAY = 5
const PRIORITY = 6
const PREFSRC = 7
const MULTIPATH = 9
const TABLE = 15
const VIA = 18
const NH_ID = 30
const METRICS = 8
const CACHEINFO = 12
const PREF = 20
const EXPIRES = 23
const PAD = 29
const readOfRoutes = new Set([
  ...[DST, SRC, OIF, GATEWAY, PRIORITY, PREFSRC, MULTIPATH, TABLE, VIA, NH_ID],
  ...[METRICS, CACHEINFO, PREF, EXPIRES, PAD],
])

function routeIn(
  body: Buffer,
  op: KernelEvent['op'],
  names: NetlinkNameResolver,
): NetlinkMessage | undefined {
  const [family = 0, dstLength = 0, srcLength = 0, tos = 0] = body
  const [table = 0, protocol = 0, scope = 0, type = 0] = body.subarray(4)
  if (family !== AF_INET && family !== AF_INET6) return undefined
  const kind: KernelObjectKind = family === AF_INET ? 'ipv4-route' : 'ipv6-route'
  const has = attributesIn(body, 12)
  const protocolName = names.protocol(protocol)
  const hops = has.get(MULTIPATH)
  const nexthops = hops === undefined ? [] : hopsIn(hops, names)
  const way = wayOf(has, body.readUInt32LE(8), names)
  const isRead = [...has.keys()].every((attribute) => readOfRoutes.has(attribute))
  // The name of a TOS is in one more file of names.
  if (!isRead || tos !== 0 || protocolName === undefined || !nexthops || !way) return { unclear: kind }
  const src = has.get(SRC)
  const prefsrc = has.get(PREFSRC)
  const item: JsonObject = {
    type: routeTypes[type] ?? String(type),
    dst: prefixText(has.get(DST), dstLength, family),
    ...(src === undefined ? {} : { from: prefixText(src, srcLength, family) }),
    ...(has.has(NH_ID) ? { nhid: has.get(NH_ID)!.readUInt32LE() } : {}),
    ...way,
    table: names.table(has.get(TABLE)?.readUInt32LE() ?? table),
    protocol: protocolName,
    scope: scopes[scope] ?? String(scope),
    ...(prefsrc === undefined ? {} : { prefsrc: addressText(prefsrc) }),
    ...(has.has(PRIORITY) ? { metric: has.get(PRIORITY)!.readUInt32LE() } : {}),
    ...(nexthops.length === 0 ? {} : { nexthops }),
  }
  return { kind, op, item }
}

function prefixText(address: Buffer | undefined, length: number, family: number): string {
  if (address === undefined) return length === 0 ? 'default' : `0/${length}`
  const text = addressText(address)
  return length === (family === AF_INET ? 32 : 128) ? text : `${text}/${length}`
}

/** The next hops of a route that has several; undefined if one of them has what is not read. */
function hopsIn(bytes: Buffer, names: NetlinkNameResolver): JsonObject[] | undefined {
  const hops: JsonObject[] = []
  for (let at = 0; at + 8 <= bytes.length; ) {
    const length = bytes.readUInt16LE(at)
    if (length < 8) break
    const has = attributesIn(bytes.subarray(at, at + length), 8)
    has.set(OIF, bytes.subarray(at + 4, at + 8))
    const way = wayOf(has, bytes[at + 2]!, names)
    if (!way || ![...has.keys()].every((attribute) => [OIF, GATEWAY, VIA].includes(attribute)))
      return undefined
    hops.push({ ...way, weight: bytes[at + 3]! + 1 })
    at += (length + 3) & ~3
  }
  return hops
}

const hopFlags: readonly (readonly [number, string])[] = [
  [1, 'dead'],
  [2, 'pervasive'],
  [4, 'onlink'],
  [8, 'offload'],
  [16, 'linkdown'],
  [32, 'unresolved'],
]

/** Where a next hop leads to; undefined if its interface has no name any more. */
function wayOf(
  has: ReadonlyMap<number, Buffer>,
  flags: number,
  names: NetlinkNameResolver,
): JsonObject | undefined {
  const gateway = has.get(GATEWAY)
  const via = has.get(VIA)
  const index = has.get(OIF)?.readInt32LE()
  const dev = index === undefined ? undefined : names.interface(index)
  if (index !== undefined && dev === undefined) return undefined
  return {
    ...(gateway === undefined ? {} : { gateway: addressText(gateway) }),
    ...(via === undefined ? {} : { via: { host: addressText(via.subarray(2)) } }),
    ...(dev === undefined ? {} : { dev }),
    flags: hopFlags.filter(([bit]) => flags & bit).map(([, name]) => name),
  }
}

/** Attributes of neighbours and forwarding entries. */
const NDA_DST = 1
const NDA_LLADDR = 2
const NDA_VLAN = 5
const NDA_MASTER = 9
const NDA_SRC_VNI = 11
const NDA_NH_ID = 13
const NTF_PROXY = 0x08
const neighborStates: readonly (readonly [number, string])[] = [
  [0x01, 'INCOMPLETE'],
  [0x02, 'REACHABLE'],
  [0x04, 'STALE'],
  [0x08, 'DELAY'],
  [0x10, 'PROBE'],
  [0x20, 'FAILED'],
  [0x40, 'NOARP'],
  [0x80, 'PERMANENT'],
]
const entryFlags: readonly (readonly [number, string])[] = [
  [0x02, 'self'],
  [0x10, 'extern_learn'],
  [0x20, 'offload'],
  [0x40, 'sticky'],
]
const entryStates: Readonly<Record<number, string>> = { 4: 'stale', 64: 'static', 128: 'permanent' }
const EXTERN_LEARN = 0x10

function neighborIn(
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
  const has = attributesIn(body, 12)
  const dev = names.interface(body.readInt32LE(4))
  if (dev === undefined) return { unclear: kind }
  const dst = has.get(NDA_DST)
  const address = has.get(NDA_LLADDR)
  if (kind === 'neighbor') {
    if (dst === undefined) return undefined
    const item: JsonObject = {
      dst: addressText(dst),
      dev,
      ...(address === undefined ? {} : { lladdr: hardwareText(address) }),
      ...(flags & EXTERN_LEARN ? { extern_learn: null } : {}),
      state: neighborStates.filter(([bit]) => state & bit).map(([, name]) => name),
    }
    return { kind, op, item }
  }
  if (address === undefined) return undefined
  const master = has.get(NDA_MASTER)?.readInt32LE()
  const bridge = master === undefined ? undefined : names.interface(master)
  if (master !== undefined && bridge === undefined) return { unclear: kind }
  const numbers = { vlan: has.get(NDA_VLAN)?.readUInt16LE(), src_vni: has.get(NDA_SRC_VNI)?.readUInt32LE() }
  const item: JsonObject = {
    mac: hardwareText(address),
    ifname: dev,
    ...(dst === undefined ? {} : { dst: addressText(dst) }),
    ...Object.fromEntries(Object.entries(numbers).filter(([, number]) => number !== undefined)),
    ...(has.has(NDA_NH_ID) ? { nhid: has.get(NDA_NH_ID)!.readUInt32LE() } : {}),
    flags: entryFlags.filter(([bit]) => flags & bit).map(([, name]) => name),
    ...(bridge === undefined ? {} : { master: bridge }),
    state: entryStates[state] ?? '',
  }
  return { kind, op, item }
}

/** The attributes that follow in the bytes of a message, by their type without its flags. */
function attributesIn(bytes: Buffer, from: number): Map<number, Buffer> {
  const attributes = new Map<number, Buffer>()
  for (let at = from; at + 4 <= bytes.length; ) {
    const length = bytes.readUInt16LE(at)
    if (length < 4) break
    attributes.set(bytes.readUInt16LE(at + 2) & 0x3fff, bytes.subarray(at + 4, at + length))
    at += (length + 3) & ~3
  }
  return attributes
}

/** An address on a link; on a tunnel it is an IP address. */
function hardwareText(bytes: Buffer): string {
  if (bytes.length === 4 || bytes.length === 16) return addressText(bytes)
  return [...bytes].map((byte) => byte.toString(16).padStart(2, '0')).join(':')
}

/** An IP address as the C library writes it: its first longest run of zeros is `::`. */
function addressText(bytes: Buffer): string {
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
  const words = groups.map((group) => group.toString(16))
  if (hasIpv4) words.splice(6, 2, bytes.subarray(12).join('.'))
  if (length === 1) return words.join(':')
  return `${words.slice(0, start).join(':')}::${words.slice(start + length).join(':')}`
}

import { isIP } from 'node:net'
import { parsePrefix, toNetworkAddress } from '../../base/text/net/ip.ts'
import { memoizeText } from '../../base/text/text-cache.ts'
import { type Mark, NO_MARK } from './marks.ts'
import {
  type Condition,
  type FilterPacket,
  isArp,
  matchAny,
  type NatAction,
  type Port,
  type RuleAction,
  type Truth,
  UNKNOWN_CONDITION,
} from './rule.ts'

/** Something that rules select on. A value that it cannot parse gives an unknown condition. */
export interface Field {
  /** @param value also a range `a-b`, a prefix or a wildcard, where the field has them */
  equals(value: string): Condition
  /** Set for a number. */
  readonly read?: (packet: FilterPacket) => Interval | undefined
}

type Interval = readonly [low: bigint, high: bigint]

const toPoint = (value: number | undefined): Interval | undefined =>
  value === undefined ? undefined : [BigInt(value), BigInt(value)]

function isWithin(value: Interval | undefined, [low, high]: Interval): Truth {
  if (!value) return undefined
  if (value[1] < low || value[0] > high) return false
  return (value[0] >= low && value[1] <= high) || undefined
}

const parseNumber = (text: string) => (/^(\d{1,10}|0x[\da-f]{1,8})$/.test(text) ? Number(text) : undefined)

function defineRangeField(
  read: NonNullable<Field['read']>,
  parse: (text: string) => Interval | undefined = (text) => toPoint(parseNumber(text)),
): Field {
  return {
    read,
    equals(value) {
      const [low, high] = value.split('-').map(parse)
      const range = parse(value) ?? (low && high && ([low[0], high[1]] as const))
      return range ? (packet) => isWithin(read(packet), range) : UNKNOWN_CONDITION
    },
  }
}

const defineNamedField = (
  read: (packet: FilterPacket) => number | undefined,
  names: Record<string, number>,
) =>
  defineRangeField(
    (packet) => toPoint(read(packet)),
    (text) => toPoint(Object.hasOwn(names, text) ? names[text] : parseNumber(text)),
  )

/** For a field whose other values all differ from those that a traced packet can have. */
const defineWordField = (read: (packet: FilterPacket) => string | undefined): Field => ({
  equals: (value) =>
    /^[a-z]/.test(value)
      ? (packet) => (read(packet) === undefined ? undefined : read(packet) === value)
      : UNKNOWN_CONDITION,
})

export function parseAddresses(text: string): Interval | undefined {
  const prefix = parsePrefix(text)
  if (!prefix) return undefined
  const low = toNetworkAddress(prefix)
  return [low, low + (1n << BigInt((prefix.version === 4 ? 32 : 128) - prefix.length)) - 1n]
}

const readAddress = memoizeText(parseAddresses)
const defineAddressField = (side: 'source' | 'destination') =>
  defineRangeField((packet) => (packet[side] ? readAddress(packet[side]) : undefined), parseAddresses)

export const PROTOCOLS = { icmp: 1, tcp: 6, udp: 17, icmpv6: 58 } as const
const PROTOCOL_NAMES = {
  ...{ ...PROTOCOLS, 'ipv6-icmp': 58, igmp: 2, ipencap: 4, ipv6: 41, gre: 47, esp: 50, ah: 51, dccp: 33 },
  ...{ ospf: 89, pim: 103, vrrp: 112, l2tp: 115, sctp: 132, udplite: 136, comp: 108 },
}

const definePortField = (name: 'sourcePort' | 'destinationPort') =>
  defineRangeField(({ [name]: port }) => (port === 'ephemeral' ? [1024n, 65535n] : toPoint(port)))

const defineInterfaceField = (side: 'input' | 'output'): Field => ({
  equals(value) {
    const name = value.replaceAll('"', '')
    // An index stands for an interface that no longer exists, and several stars for a masked name.
    if (/^\d+$/.test(value) || /\\|\*./.test(name)) return UNKNOWN_CONDITION
    const matches = (other: string) =>
      name.endsWith('*') ? other.startsWith(name.slice(0, -1)) : other === name
    return ({ [side]: names }) =>
      names?.every(matches) ? true : names?.some(matches) === false ? false : undefined
  },
})

const isMulticast = (ip = '') => /^(ff..:|2(2[4-9]|3\d)\.)/.test(ip)

const defineAddressTypeField = (side: 'source' | 'destination') =>
  defineWordField(({ [side]: ip, isLocal }) =>
    isMulticast(ip) ? 'multicast' : choose(ip ? isLocal(ip) : undefined, 'local', 'unicast'),
  )

const choose = <T>(truth: Truth, yes: T, no: T) => (truth === undefined ? undefined : truth ? yes : no)

const icmpNumber = defineRangeField(({ isReply, version, resolution, message }) => {
  if (resolution) return toPoint(resolution === 'reply' ? 136 : 135)
  if (message === 'too-big') return toPoint(version === 4 ? 3 : 2)
  return toPoint(version === 4 ? choose(isReply, 0, 8) : choose(isReply, 129, 128))
})
const icmpName = defineWordField(({ isReply, version, resolution, message }) => {
  if (resolution) return resolution === 'reply' ? 'nd-neighbor-advert' : 'nd-neighbor-solicit'
  if (message === 'too-big') return version === 4 ? 'destination-unreachable' : 'packet-too-big'
  return choose(isReply, 'echo-reply', 'echo-request')
})

/** nft prints a code by the name that it has in a `destination-unreachable`, whatever the type. */
const ICMP_CODES = {
  'net-unreachable': 0,
  'host-unreachable': 1,
  'prot-unreachable': 2,
  'port-unreachable': 3,
  'frag-needed': 4,
  'net-prohibited': 9,
  'host-prohibited': 10,
  'admin-prohibited': 13,
}
const icmpCode = defineNamedField(
  ({ message, version }) => (message === 'too-big' && version === 4 ? ICMP_CODES['frag-needed'] : 0),
  ICMP_CODES,
)

const readEtherType = (packet: FilterPacket) => (isArp(packet) ? 'arp' : packet.version === 4 ? 'ip' : 'ip6')

const matchPacketType =
  (value: string): Condition =>
  (packet) => {
    if (packet.resolution === 'request') return value === (isArp(packet) ? 'broadcast' : 'multicast')
    return /^(broad|multi)cast$/.test(value) ? false : undefined
  }

/** Rules that read or write the connection do nothing to a packet without one. */
export const hasConnection: Condition = ({ state }) => state && state !== 'invalid' && state !== 'untracked'

const isAnswer = (state: FilterPacket['state']): boolean => state === 'established' || state === 'related'

function matchStatus(value: string): Condition {
  if (value !== 'dnat' && value !== 'snat') return UNKNOWN_CONDITION
  const side = value === 'dnat' ? 'destination' : 'source'
  return (packet) => hasConnection(packet) && packet.translations.some((one) => one.side === side)
}

const NEIGHBOR_DISCOVERY_TTL = 255

export const fields = {
  source: defineAddressField('source'),
  destination: defineAddressField('destination'),
  sourceType: defineAddressTypeField('source'),
  destinationType: defineAddressTypeField('destination'),
  sourcePort: definePortField('sourcePort'),
  destinationPort: definePortField('destinationPort'),
  protocol: defineNamedField(({ protocol }) => protocol, PROTOCOL_NAMES),
  version: defineNamedField((packet) => (isArp(packet) ? 0 : packet.version), { ipv4: 4, ipv6: 6 }),
  etherType: defineWordField(readEtherType),
  outerEtherType: defineWordField((packet) => (packet.isTagged ? undefined : readEtherType(packet))),
  packetType: { equals: matchPacketType },
  size: defineRangeField(({ size }) => toPoint(size)),
  ipv6PayloadSize: defineRangeField(({ size }) => toPoint(size && size - 40)),
  ttl: defineRangeField(({ resolution, readTtl }) =>
    toPoint(resolution ? NEIGHBOR_DISCOVERY_TTL : readTtl?.()),
  ),
  input: defineInterfaceField('input'),
  output: defineInterfaceField('output'),
  icmpType: { equals: (value) => (/^\d/.test(value) ? icmpNumber : icmpName).equals(value) },
  icmpCode,
  arpOperation: defineWordField(({ resolution }) => resolution),
  state: defineWordField(({ state }) => state),
  direction: defineWordField(({ state }) => state && (isAnswer(state) ? 'reply' : 'original')),
  status: { equals: matchStatus },
  unknown: { equals: () => UNKNOWN_CONDITION },
} satisfies Record<string, Field>

/** A traced packet has no extension headers, and is not a fragment. */
export const hasExtension: Condition = ({ protocol }) => (protocol === undefined ? undefined : false)

export const defineMarkField = (read: (packet: FilterPacket) => Mark): Field =>
  defineRangeField((packet) => {
    const { value, unknownBits } = read(packet)
    return [BigInt(value), BigInt(value + unknownBits)]
  })

/** A number that the kernel picks from `values`, at random or in turn. */
export const defineChoiceField = (values: readonly number[]): Field =>
  defineRangeField((packet) => toPoint(values[packet.choose(values, values.length) ?? -1]))

export const matchReverseRoute =
  (isStrict: boolean, usesMark: boolean): Condition =>
  (packet) =>
    packet.hasReverseRoute(isStrict, usesMark ? packet.mark : NO_MARK)

const OTHER_SIDE = { source: 'destination', destination: 'source' } as const

/** Returns an address or a port of the connection's tuple in one direction, instead of the packet's own. */
export function defineTupleField(direction: string, side: NatAction['side'], isPort: boolean): Field {
  const requestSide = direction === 'original' ? side : OTHER_SIDE[side]
  const field = isPort ? fields.sourcePort : fields.source
  const toView = (packet: FilterPacket): FilterPacket => {
    const own = isAnswer(packet.state) ? OTHER_SIDE[requestSide] : requestSide
    const translation = packet.translations.find((one) => one.side === requestSide)
    const { ip, port } = translation?.[direction === 'original' ? 'from' : 'to'] ?? {
      ip: packet[own],
      port: packet[`${own}Port`],
    }
    return { ...packet, source: ip, sourcePort: port }
  }
  return defineRangeField((packet) => field.read!(toView(packet)), isPort ? undefined : parseAddresses)
}

export function equalsAny(field: Field, values: readonly string[]): Condition {
  const conditions = values.map((value) => field.equals(value))
  return (packet) => matchAny(conditions, packet)
}

export function compareField({ read }: Field, operator: string, value: string): Condition {
  const bound = (toPoint(parseNumber(value)) ?? parseAddresses(value))?.[0]
  if (!read || bound === undefined) return UNKNOWN_CONDITION
  const margin = operator.endsWith('=') ? 0n : 1n
  const range: Interval = operator.startsWith('<') ? [0n, bound - margin] : [bound + margin, 1n << 128n]
  return (packet) => isWithin(read(packet), range)
}

const TCP_FLAGS = new Map(
  Object.entries({ fin: 1, syn: 2, rst: 4, psh: 8, ack: 16, urg: 32, all: 63, none: 0, '0x0': 0 }),
)

/** True if, of the flags in `mask`, exactly those of `expected` are set. */
export function matchTcpFlags(mask: readonly string[], expected: readonly string[]): Condition {
  if (![...mask, ...expected].every((name) => TCP_FLAGS.has(name))) return UNKNOWN_CONDITION
  const toBits = (names: readonly string[]) => names.reduce((bits, name) => bits | TCP_FLAGS.get(name)!, 0)
  const maskBits = toBits(mask)
  const bits = toBits(expected)
  const matches = (...flags: string[]) => (toBits(flags) & maskBits) === bits
  const isData = matches('ack')
  const isSynAck = matches('syn', 'ack')
  const isSyn = matches('syn')
  return ({ isReply, message }) => (message === 'data' ? isData : choose(isReply, isSynAck, isSyn))
}

/**
 * Parses `10.0.0.1`, `10.0.0.1:80`, `[fd00::1]:80` or `:80`. The kernel chooses from a range as it likes.
 * @param fallback the address if the text has none
 */
export function parseNatTarget(
  side: NatAction['side'],
  text: string,
  isRandom: boolean,
  fallback?: 'interface',
): RuleAction {
  const [, address = text, ports] = isIP(text) ? [] : (/^\[?(.*?)\]?(?::([\d-]+))?$/.exec(text) ?? [])
  const isEphemeral = ports === undefined ? isRandom && side === 'source' : /^\d+-/.test(ports)
  const isKnownRange = side === 'source' && Number.parseInt(ports ?? '1024', 10) >= 1024
  if ((address !== '' && !isIP(address)) || (isEphemeral && !isKnownRange)) return { type: 'rewrite' }
  const port: Port = isEphemeral ? 'ephemeral' : ports === undefined ? undefined : Number(ports)
  return { type: 'nat', side, ip: address || fallback, port }
}

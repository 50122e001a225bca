import {
  compareField,
  defineChoiceField,
  defineMarkField,
  defineTupleField,
  equalsAny,
  type Field,
  fields,
  hasConnection,
  hasExtension,
  matchReverseRoute,
  matchTcpFlags,
  parseNatTarget,
} from './fields.ts'
import { type IpsetLookup, matchIpset } from './ipsets.ts'
import { maskMark, toMark, UNKNOWN_MARK, xorMarks } from './marks.ts'
import {
  type Condition,
  matchAll,
  matchAny,
  negate,
  type PacketUpdate,
  type Rule,
  type RuleAction,
  UNKNOWN_CONDITION,
} from './rule.ts'

type OptionParser = (values: readonly string[]) => Condition

const toList = (text = '') => text.toLowerCase().split(',')
const matchValue =
  (field: Field): OptionParser =>
  ([value = '']) =>
    field.equals(value)
const matchList =
  (field: Field): OptionParser =>
  ([list]) =>
    equalsAny(
      field,
      toList(list).map((value) => value.replace(':', '-')),
    )
/** The kernel compares only the routed interface. Cumulus Linux also compares the port beneath it. */
const matchName =
  (side: 'input' | 'output'): OptionParser =>
  ([name = '']) => {
    const condition = fields[side].equals(`"${name.replace(/\+$/, '*')}"`)
    return (packet) => {
      const truth = condition(packet)
      if (truth !== false) return truth
      const ports = packet.listSwitchPorts(packet[side]?.[0] ?? '')
      return ports.length === 0 || condition({ ...packet, [side]: ports }) === false ? false : undefined
    }
  }
const matchEither =
  (...parsers: readonly OptionParser[]): OptionParser =>
  (values) => {
    const conditions = parsers.map((parse) => parse(values))
    return (packet) => matchAny(conditions, packet)
  }

const matchState = matchList({
  equals: (value) => (value === 'dnat' || value === 'snat' ? fields.status : fields.state).equals(value),
})
const matchIcmpType: OptionParser = ([value = '']) => {
  const [type = '', code] = value.split('/')
  const conditions = [
    ...(type === 'any' ? [] : [fields.icmpType.equals(type)]),
    ...(code === undefined ? [] : [fields.icmpCode.equals(code)]),
  ]
  return (packet) => matchAll(conditions, packet)
}
const matchSourcePort = matchList(fields.sourcePort)
const matchDestinationPort = matchList(fields.destinationPort)

const matchMark =
  (name: 'mark' | 'connectionMark'): OptionParser =>
  ([text = '']) => {
    const [value = '', mask = '-1'] = text.split('/')
    return defineMarkField((packet) => maskMark(packet[name], Number(mask))).equals(value)
  }
const matchSometimes = (isAlways: boolean, isNever = false): Condition =>
  defineChoiceField(isAlways ? [1] : isNever ? [0] : [1, 0]).equals('1')
/** Which port of a bridge a routed packet has come through is not followed. */
const matchBridgePort =
  (side: 'input' | 'output'): OptionParser =>
  (values) => {
    const condition = matchName(side)(values)
    return (packet) => {
      if (packet.bridgePorts) return condition({ ...packet, [side]: [packet.bridgePorts[side]] })
      return side === 'input' ? undefined : false
    }
  }
const ALWAYS: OptionParser = () => () => true
const TUPLE_OPTIONS = ['orig', 'repl'].flatMap((direction) =>
  ['src', 'dst', 'srcport', 'dstport'].map((part) => {
    const side = part.startsWith('src') ? 'source' : 'destination'
    const field = defineTupleField(direction === 'orig' ? 'original' : 'reply', side, part.endsWith('port'))
    return [
      `conntrack --ct${direction}${part}`,
      (part.endsWith('port') ? matchList : matchValue)(field),
    ] as const
  }),
)
const TTL_OPTIONS = ['ttl --ttl', 'hl --hl'].flatMap((option): [string, OptionParser][] => [
  [`${option}-eq`, matchValue(fields.ttl)],
  [`${option}-lt`, ([value = '']) => compareField(fields.ttl, '<', value)],
  [`${option}-gt`, ([value = '']) => compareField(fields.ttl, '>', value)],
])

/** The options that are understood, by match extension. */
const OPTIONS = new Map<string, OptionParser>([
  ['-s', matchValue(fields.source)],
  ['-d', matchValue(fields.destination)],
  ['-i', matchName('input')],
  ['-o', matchName('output')],
  ['-p', matchValue(fields.protocol)],
  ...['tcp', 'udp'].flatMap((name) => [
    [`${name} --sport`, matchSourcePort] as const,
    [`${name} --dport`, matchDestinationPort] as const,
  ]),
  ['tcp --tcp-flags', ([mask, bits]) => matchTcpFlags(toList(mask), toList(bits))],
  ['multiport --sports', matchSourcePort],
  ['multiport --dports', matchDestinationPort],
  ['multiport --ports', matchEither(matchSourcePort, matchDestinationPort)],
  ['iprange --src-range', matchValue(fields.source)],
  ['iprange --dst-range', matchValue(fields.destination)],
  ['icmp --icmp-type', matchIcmpType],
  ['icmp6 --icmpv6-type', matchIcmpType],
  ['length --length', matchList(fields.size)],
  ['state --state', matchState],
  ['conntrack --ctstate', matchState],
  ['addrtype --src-type', matchList(fields.sourceType)],
  ['addrtype --dst-type', matchList(fields.destinationType)],
  ['pkttype --pkt-type', matchList(fields.packetType)],
  ...TUPLE_OPTIONS,
  ['conntrack --ctproto', matchValue(fields.protocol)],
  ['conntrack --ctdir', matchList(fields.direction)],
  ['mark --mark', matchMark('mark')],
  ['connmark --mark', matchMark('connectionMark')],
  ...TTL_OPTIONS,
  ['physdev --physdev-in', matchBridgePort('input')],
  ['physdev --physdev-out', matchBridgePort('output')],
  ['physdev --physdev-is-bridged', () => (packet) => packet.bridgePorts !== undefined],
  ['statistic --probability', ([share]) => matchSometimes(Number(share) >= 1, Number(share) === 0)],
  ['statistic --every', ([count]) => matchSometimes(count === '1')],
  ['-f', () => hasExtension],
  // These count or remember a packet, and match every one.
  ...['nfacct --nfacct-name', ...['set', 'name', 'mask', 'rsource'].map((name) => `recent --${name}`)].map(
    (key) => [key, ALWAYS] as const,
  ),
  ...['statistic --mode', 'statistic --packet', 'comment --comment'].map((key) => [key, ALWAYS] as const),
])
const KNOWN_EXTENSIONS = new Set(['set', ...OPTIONS.keys().map((key) => key.split(' ')[0])])
const HEADER_EXTENSIONS: readonly string[] = ['rt', 'frag', 'hbh', 'dst']

/** The targets after which a packet goes on to the next rule, with the same addresses and ports. */
const PASSIVE_TARGETS =
  /^(N?FLOG|U?LOG|(CONN)?SECMARK|TCPMSS|TOS|DSCP|CLASSIFY|CHECKSUM|TRACE|AUDIT|SET|TTL|HL|TEE|SETCLASS)$/

/**
 * Parses a rule as `iptables-save` prints it, after `-A <chain>`. A rule that decides nothing yields none.
 */
export function parseIptablesRule(
  text: string,
  hasChain: (name: string) => boolean,
  findIpset: IpsetLookup,
): Rule[] {
  const words: string[] = text.match(/"(?:\\.|[^"\\])*"|\S+/g) ?? []
  const conditions: Condition[] = []
  let extension = ''
  while (words.length > 0) {
    const isNegated = words[0] === '!' && words.shift() !== undefined
    const option = words.shift() ?? ''
    if (option === '-j' || option === '-g') {
      const [name = '', ...options] = words
      const type = option === '-j' ? 'jump' : 'goto'
      if (name === 'POLICE' && !hasChain(name)) return parsePolicer(text, conditions, options)
      const action: RuleAction | undefined = hasChain(name)
        ? { type, chain: name }
        : parseTarget(name, options)
      if (name === 'CONNMARK') conditions.push(hasConnection)
      return action ? [{ text, conditions, action }] : []
    }
    // The text of a comment may look like an option.
    const end = option === '--comment' ? 1 : words.findIndex((word) => /^(!$|-)/.test(word))
    const values = words.splice(0, end < 0 ? words.length : end)
    if (option === '-m') {
      extension = values[0] ?? ''
      if (extension === 'rpfilter') conditions.push(takeReversePathMatch(words))
      else if (HEADER_EXTENSIONS.includes(extension)) conditions.push(hasExtension)
      else if (!KNOWN_EXTENSIONS.has(extension)) conditions.push(UNKNOWN_CONDITION)
      continue
    }
    const key = option.startsWith('--') ? `${extension} ${option}` : option
    if (/^(connmark|conntrack --ct(?!state))/.test(key)) conditions.push(hasConnection)
    const condition =
      key === 'set --match-set'
        ? matchIpset(values[0] ?? '', toList(values[1]), findIpset)
        : (OPTIONS.get(key)?.(values) ?? UNKNOWN_CONDITION)
    conditions.push(isNegated ? negate(condition) : condition)
  }
  return []
}

/** Removes the options of `-m rpfilter`. */
function takeReversePathMatch(words: string[]): Condition {
  const end = words.findIndex((word) => !word.startsWith('--'))
  const options = words.splice(0, end < 0 ? words.length : end)
  const condition = matchReverseRoute(!options.includes('--loose'), options.includes('--validmark'))
  return options.includes('--invert') ? negate(condition) : condition
}

/**
 * The policers of Cumulus Linux's input hook guard the CPU, and pass what stays within their rate. The ASIC
 * then skips the following rules, and the kernel may not.
 */
function parsePolicer(text: string, conditions: readonly Condition[], options: readonly string[]): Rule[] {
  const hasRate = Number(options[options.indexOf('--set-rate') + 1]) > 0
  const mayDrop: Condition = ({ hook }) => hook !== 'input' || !hasRate
  return [
    { text, conditions: [...conditions, mayDrop], action: { type: 'opaque' } },
    { text, conditions: [...conditions, UNKNOWN_CONDITION], action: { type: 'accept' } },
  ]
}

/** `iptables-save` prints every way to set a mark as `--set-xmark`. */
function parseMarkUpdate(target: string, [option, ...rest]: readonly string[]): PacketUpdate {
  const name = target === 'MARK' || option === '--restore-mark' ? 'mark' : 'connectionMark'
  const readMask = (flag: string) => (rest.includes(flag) ? Number(rest[rest.indexOf(flag) + 1]) : -1)
  const masks = { mark: readMask('--nfmask'), connectionMark: readMask('--ctmask') }
  const other = name === 'mark' ? 'connectionMark' : 'mark'
  const [value = 0, mask = -1] = (rest[0] ?? '').split('/').map(Number)
  const isCopy = /^--(save|restore)-mark$/.test(option ?? '') && !rest.some((word) => word.includes('shift'))
  return (packet) => {
    const mark = isCopy
      ? xorMarks(maskMark(packet[name], ~masks[name]), maskMark(packet[other], masks[other]))
      : xorMarks(maskMark(packet[name], ~mask), option === '--set-xmark' ? toMark(value) : UNKNOWN_MARK)
    return { ...packet, [name]: mark }
  }
}

function parseTarget(name: string, options: readonly string[]): RuleAction | undefined {
  const index = options.findIndex((option) => option.startsWith('--to'))
  const target = index < 0 ? '' : (options[index + 1] ?? '')
  const isRandom = options.some((option) => option.startsWith('--random'))
  switch (name) {
    case 'ACCEPT':
      return { type: 'accept' }
    case 'DROP':
    case 'REJECT':
      return { type: 'drop' }
    case 'RETURN':
      return { type: 'return' }
    case 'SNAT':
    case 'DNAT':
      return parseNatTarget(name === 'SNAT' ? 'source' : 'destination', target, isRandom)
    case 'MASQUERADE':
    case 'REDIRECT':
      return parseNatTarget(
        name === 'REDIRECT' ? 'destination' : 'source',
        target && `:${target}`,
        isRandom,
        'interface',
      )
    case 'MARK':
    case 'CONNMARK':
      return { type: 'set', update: parseMarkUpdate(name, options), rest: [] }
    case 'CT':
    case 'NOTRACK':
      if (options.some((option) => option.startsWith('--zone'))) return { type: 'opaque' }
      if (name === 'CT' && !options.includes('--notrack')) return undefined
      return { type: 'set', update: (packet) => ({ ...packet, isUntracked: true }), rest: [] }
    case 'NETMAP':
    case 'TPROXY':
      return { type: 'rewrite' }
    default:
      return PASSIVE_TARGETS.test(name) ? undefined : { type: 'opaque' }
  }
}

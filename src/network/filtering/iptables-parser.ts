import { equalsAny, type Field, fields, matchTcpFlags, parseNatTarget } from './fields.ts'
import { type Condition, matchAny, negate, type Rule, type RuleAction, UNKNOWN_CONDITION } from './rule.ts'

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
  const [type = '', code = '0'] = value.split('/')
  return type === 'any' ? () => true : code === '0' ? fields.icmpType.equals(type) : () => false
}
const [matchSourcePort, matchDestinationPort] = [
  matchList(fields.sourcePort),
  matchList(fields.destinationPort),
]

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
  ['comment --comment', () => () => true],
])
const KNOWN_EXTENSIONS = new Set(OPTIONS.keys().map((key) => key.split(' ')[0]))

/** The targets after which a packet goes on to the next rule, with the same addresses and ports. */
const PASSIVE_TARGETS =
  /^(N?FLOG|U?LOG|(CONN)?(SEC)?MARK|TCPMSS|TOS|DSCP|CLASSIFY|CHECKSUM|TRACE|AUDIT|SET|TTL|HL|TEE|SETCLASS)$/

/**
 * Parses a rule as `iptables-save` prints it, after `-A <chain>`. A rule that decides nothing yields none.
 */
export function parseIptablesRule(text: string, hasChain: (name: string) => boolean): Rule[] {
  const words: string[] = text.match(/"(?:\\.|[^"\\])*"|\S+/g) ?? []
  const conditions: Condition[] = []
  let extension = ''
  while (words.length > 0) {
    const isNegated = words[0] === '!' && words.shift() !== undefined
    const option = words.shift() ?? ''
    if (option === '-j' || option === '-g') {
      const [name = '', ...options] = words
      const type = option === '-j' ? 'jump' : 'goto'
      const action: RuleAction | undefined = hasChain(name)
        ? { type, chain: name }
        : parseTarget(name, options)
      return action ? [{ text, conditions, action }] : []
    }
    // The text of a comment may look like an option.
    const end = option === '--comment' ? 1 : words.findIndex((word) => /^(!$|-)/.test(word))
    const values = words.splice(0, end < 0 ? words.length : end)
    if (option === '-m') {
      extension = values[0] ?? ''
      if (!KNOWN_EXTENSIONS.has(extension)) conditions.push(UNKNOWN_CONDITION)
      continue
    }
    const parse = OPTIONS.get(option.startsWith('--') ? `${extension} ${option}` : option)
    const condition = parse?.(values) ?? UNKNOWN_CONDITION
    conditions.push(isNegated ? negate(condition) : condition)
  }
  return []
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
    case 'NETMAP':
    case 'TPROXY':
      return { type: 'rewrite' }
    default:
      return PASSIVE_TARGETS.test(name) ? undefined : { type: 'opaque' }
  }
}

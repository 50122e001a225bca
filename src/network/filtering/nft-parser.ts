import { compareField, equalsAny, type Field, fields, matchTcpFlags, parseNatTarget } from './fields.ts'
import {
  type Condition,
  matchAll,
  matchAny,
  negate,
  type Rule,
  type RuleAction,
  UNKNOWN_CONDITION,
} from './rule.ts'

/** Returns the elements of a named set or map; undefined if they are not known. */
export type SetLookup = (name: string) => readonly string[] | undefined

/** A field, and what a packet must be to have it. */
type Selector = readonly [Field, ...Condition[]]

const [IPV4, IPV6] = [fields.version.equals('4'), fields.version.equals('6')]
const isProtocol = fields.protocol.equals
const toEntries = (names: string, selector: Selector) =>
  names.split(',').map((name) => [name, selector] as const)
/** `th` reads the same bytes of a packet that has no ports. */
const PORT_FIELDS = [['sport', fields.sourcePort] as const, ['dport', fields.destinationPort] as const]

const SELECTORS = new Map<string, Selector>([
  ['ip saddr', [fields.source, IPV4]],
  ['ip daddr', [fields.destination, IPV4]],
  ['ip protocol', [fields.protocol, IPV4]],
  ['ip length', [fields.size, IPV4]],
  ['ip6 saddr', [fields.source, IPV6]],
  ['ip6 daddr', [fields.destination, IPV6]],
  ['ip6 nexthdr', [fields.protocol, IPV6]],
  ['ip6 length', [fields.ipv6PayloadSize, IPV6]],
  ...PORT_FIELDS.flatMap(([name, field]) => [
    ...['tcp', 'udp', 'sctp', 'dccp', 'udplite'].flatMap((protocol) =>
      toEntries(`${protocol} ${name}`, [field, isProtocol(protocol)]),
    ),
    ...toEntries(`th ${name}`, [field]),
  ]),
  ['icmp type', [fields.icmpType, isProtocol('icmp')]],
  ['icmpv6 type', [fields.icmpType, isProtocol('icmpv6')]],
  ['meta l4proto', [fields.protocol]],
  ['meta nfproto', [fields.version]],
  ['meta length', [fields.size]],
  ...toEntries('meta protocol', [fields.etherType]),
  ...toEntries('meta pkttype,pkttype', [fields.packetType]),
  ...toEntries('iif,iifname,meta iif,meta iifname', [fields.input]),
  ...toEntries('oif,oifname,meta oif,meta oifname', [fields.output]),
  ['ct state', [fields.state]],
  ['ct status', [fields.status]],
  ['ct direction', [fields.direction]],
  ['fib saddr type', [fields.sourceType]],
  ['fib daddr type', [fields.destinationType]],
  ...toEntries('meta mark,ct mark,meta skuid,meta skgid,ether saddr,ether daddr', [fields.unknown]),
  ...toEntries('ip ttl,ip dscp', [fields.unknown, IPV4]),
  ...toEntries('ip6 hoplimit,ip6 dscp', [fields.unknown, IPV6]),
])

const LOG_OPTIONS = ['prefix', 'level', 'group', 'snaplen', 'queue-threshold', 'flags']
const NAT_WORDS = ['snat', 'dnat', 'masquerade', 'redirect']
const NAT_FLAGS = /^((fully-)?random|persistent|,)+$/
const OPERATORS = ['==', '!=', '<', '<=', '>', '>=']

/** A string, an anonymous set, or a word. */
const tokenize = (text: string): string[] => text.match(/"[^"]*"|\{(?:"[^"]*"|[^"}])*\}|\S+/g) ?? []

/** Parses a rule as `nft list ruleset` prints it. A rule that decides nothing yields none. */
export function parseNftRule(text: string, findSet: SetLookup): Rule[] {
  const words = tokenize(text.replace(/(^| )comment "[^"]*"/g, ''))
  const conditions: Condition[] = []
  const finish = (action: RuleAction | undefined) => (action ? [{ text, conditions, action }] : [])
  while (words.length > 0) {
    const rest = [...words]
    const action = parseVerdict(words) ?? parseNat(words, conditions)
    if (action) return finish(action)
    if (skipStatement(words, conditions) || parseTcpFlags(words, conditions)) continue
    const selectors = takeSelectors(words)
    const keyFields = selectors.map(([field]) => field)
    conditions.push(...selectors.flatMap(([, ...required]) => required))
    if (selectors.length > 0 && words[0] === 'vmap') {
      const elements = listElements(words[1] ?? '', findSet)
      if (!elements) return finish({ type: 'opaque' })
      return elements.flatMap((element) => {
        const [key = '', verdict = ''] = element.split(' : ')
        const mapped =
          verdict === 'continue'
            ? undefined
            : (parseVerdict(tokenize(verdict)) ?? { type: 'opaque' as const })
        return mapped
          ? { text, conditions: [...conditions, matchElement(keyFields, key)], action: mapped }
          : []
      })
    }
    const condition = selectors.length > 0 ? takeComparison(keyFields, words, findSet) : undefined
    conditions.push(condition ?? UNKNOWN_CONDITION)
    if (!condition) return finish(findUnparsedAction(rest))
  }
  return []
}

function parseVerdict([word, chain = '']: readonly string[]): RuleAction | undefined {
  if (word === 'accept' || word === 'drop' || word === 'return') return { type: word }
  if (word === 'jump' || word === 'goto') return { type: word, chain: chain.replaceAll('"', '') }
  return word === 'reject' ? { type: 'drop' } : undefined
}

function parseNat([word = '', ...rest]: readonly string[], conditions: Condition[]): RuleAction | undefined {
  if (!NAT_WORDS.includes(word)) return undefined
  if (rest[0] === 'ip' || rest[0] === 'ip6') conditions.push(rest.shift() === 'ip' ? IPV4 : IPV6)
  const target = rest[0] === 'to' ? (rest.splice(0, 2)[1] ?? '') : ''
  if (!rest.every((flag) => NAT_FLAGS.test(flag))) return { type: 'rewrite' }
  const side = word === 'snat' || word === 'masquerade' ? 'source' : 'destination'
  const isRandom = rest.some((flag) => flag.includes('random'))
  return parseNatTarget(side, target, isRandom, word.endsWith('nat') ? undefined : 'interface')
}

/** Removes a statement that leaves the packet alone. */
function skipStatement(words: string[], conditions: Condition[]): boolean {
  const [first] = words
  if (first === 'counter') words.splice(0, words[1] === 'name' && words[3] !== 'map' ? 3 : 1)
  else if (first === 'log') {
    words.shift()
    while (LOG_OPTIONS.includes(words[0] ?? '')) words.splice(0, 2)
  } else if (first === 'limit' && /^\d+\/\w+$/.test(words[2] ?? '')) {
    words.splice(0, words[3] === 'burst' ? 6 : 3)
    conditions.push(UNKNOWN_CONDITION)
  } else return false
  return true
}

/** Removes `tcp flags syn`, `tcp flags syn / syn,ack` or `tcp flags & (syn | ack) == syn`. */
function parseTcpFlags(words: string[], conditions: Condition[]): boolean {
  if (words[0] !== 'tcp' || words[1] !== 'flags') return false
  conditions.push(isProtocol('tcp'))
  const text = `${words.slice(2).join(' ')} `
  const found =
    /^& \(?(?<mask>\w+(?: \| \w+)*)\)? (?<operator>[!=]=) (?<bits>\w+(?: \| \w+)*) /.exec(text) ??
    /^(?:(?<operator>!=) )?(?<bits>[\w,]+) \/ (?<mask>[\w,]+) /.exec(text) ??
    /^(?<mask>syn|ack|rst|fin) (?![|/])/.exec(text)
  if (!found) return false
  const { mask = '', operator, bits = mask } = found.groups!
  const condition = matchTcpFlags(mask.split(/\W+/), bits.split(/\W+/))
  conditions.push(operator === '!=' ? negate(condition) : condition)
  words.splice(0, 2 + found[0].trim().split(' ').length)
  return true
}

/** Removes a selector, or a concatenation of them. Returns none if one is not known. */
function takeSelectors(words: string[]): Selector[] {
  const selectors: Selector[] = []
  do {
    const length = [3, 2, 1].find((n) => n <= words.length && SELECTORS.has(words.slice(0, n).join(' ')))
    if (length === undefined) return []
    selectors.push(SELECTORS.get(words.splice(0, length).join(' '))!)
  } while (words[0] === '.' && words.shift())
  return selectors
}

/**
 * Removes an operator and its value. Returns undefined for anything else, such as a mask or an assignment.
 */
function takeComparison(
  keyFields: readonly Field[],
  words: string[],
  findSet: SetLookup,
): Condition | undefined {
  const operator = OPERATORS.includes(words[0] ?? '') ? words.shift()! : ''
  const value = words.shift() ?? ''
  const isSet = /^[{@]/.test(value)
  if (!isSet && (keyFields.length > 1 || !/^["\w:]/.test(value) || value === 'set' || value === 'map'))
    return undefined
  if (/^[|&^/.]$/.test(words[0] ?? '')) return undefined
  if (/^[<>]/.test(operator)) return compareField(keyFields[0]!, operator, value)
  // With an operator, a list of flags is one value, and not a choice.
  if (!isSet && operator !== '' && value.includes(',')) return UNKNOWN_CONDITION
  if (!isSet && operator !== '' && keyFields[0] === fields.status) return UNKNOWN_CONDITION
  const elements = isSet
    ? listElements(value, findSet)?.map((one) => matchElement(keyFields, one))
    : undefined
  const inSet: Condition = elements ? (packet) => matchAny(elements, packet) : UNKNOWN_CONDITION
  const condition = isSet
    ? inSet
    : equalsAny(keyFields[0]!, value.startsWith('"') ? [value] : value.split(','))
  return operator === '!=' ? negate(condition) : condition
}

function listElements(word: string, findSet: SetLookup): readonly string[] | undefined {
  if (word.startsWith('@')) return findSet(word.slice(1))
  return word.startsWith('{')
    ? word
        .slice(1, -1)
        .split(', ')
        .map((one) => one.trim())
    : undefined
}

function matchElement(keyFields: readonly Field[], element: string): Condition {
  const values = element.replace(/ counter$/, '').split(' . ')
  if (values.length !== keyFields.length || values.some((value) => /^\*$| /.test(value)))
    return UNKNOWN_CONDITION
  const parts = keyFields.map((field, i) => field.equals(values[i]!))
  return parts.length === 1 ? parts[0]! : (packet) => matchAll(parts, packet)
}

/** Finds what the rest of a rule may do, from its first expression that is not understood. */
function findUnparsedAction(words: readonly string[]): RuleAction | undefined {
  const text = words.filter((word) => !word.startsWith('"')).join(' ')
  if (
    /(^| )(snat|dnat|masquerade|redirect|tproxy|fwd)( |$)|(addr|port|protocol|nexthdr|@\w+,\d+,\d+) set /.test(
      text,
    )
  )
    return { type: 'rewrite' }
  // `xt target` and `#` stand for an extension of iptables.
  if (/(^| )(vmap|queue|synproxy|notrack|xt target|#)/.test(text)) return { type: 'opaque' }
  return words.map((_, i) => parseVerdict(words.slice(i, i + 2))).find(Boolean)
}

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
import { type Mark, maskMark, toMark, UNKNOWN_MARK, xorMarks } from './marks.ts'
import {
  type Condition,
  type FilterPacket,
  isArp,
  matchAll,
  matchAny,
  negate,
  type PacketUpdate,
  type Rule,
  type RuleAction,
  UNKNOWN_CONDITION,
} from './rule.ts'

/** Returns the elements of a named set or map; undefined if they are not known. */
export type SetLookup = (name: string) => readonly string[] | undefined

/** A field, and what a packet must be to have it. */
type Selector = readonly [Field, ...Condition[]]

const IPV4 = fields.version.equals('4')
const IPV6 = fields.version.equals('6')
const IS_IP = negate(isArp)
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
    ...toEntries(`th ${name}`, [field, IS_IP]),
  ]),
  ['icmp type', [fields.icmpType, isProtocol('icmp')]],
  ['icmp code', [fields.icmpCode, isProtocol('icmp')]],
  ['icmpv6 type', [fields.icmpType, isProtocol('icmpv6')]],
  ['meta l4proto', [fields.protocol, IS_IP]],
  ['meta nfproto', [fields.version]],
  ['meta length', [fields.size]],
  ['meta protocol', [fields.etherType]],
  ['ether type', [fields.outerEtherType]],
  ...toEntries('meta pkttype,pkttype', [fields.packetType]),
  ...toEntries('iif,iifname,meta iif,meta iifname', [fields.input]),
  ...toEntries('oif,oifname,meta oif,meta oifname', [fields.output]),
  ['ct state', [fields.state]],
  ['ct status', [fields.status, hasConnection]],
  ['ct direction', [fields.direction, hasConnection]],
  ...['original', 'reply'].flatMap((direction) =>
    (['source', 'destination'] as const).flatMap((side) => {
      const address = defineTupleField(direction, side, false)
      const port = defineTupleField(direction, side, true)
      return [
        ...toEntries(`ct ${direction} ip ${side[0]}addr`, [address, hasConnection, IPV4]),
        ...toEntries(`ct ${direction} ip6 ${side[0]}addr`, [address, hasConnection, IPV6]),
        ...toEntries(`ct ${direction} proto-${side === 'source' ? 'src' : 'dst'}`, [port, hasConnection]),
      ]
    }),
  ),
  ...toEntries('ct protocol,ct original protocol,ct reply protocol', [fields.protocol, hasConnection]),
  ['fib saddr type', [fields.sourceType]],
  ['fib daddr type', [fields.destinationType]],
  ['arp operation', [fields.arpOperation, isArp]],
  ['arp saddr ip', [fields.source, isArp]],
  ['arp daddr ip', [fields.destination, isArp]],
  ['ip ttl', [fields.ttl, IPV4]],
  ['ip6 hoplimit', [fields.ttl, IPV6]],
  ['ip dscp', [fields.unknown, IPV4]],
  ['ip6 dscp', [fields.unknown, IPV6]],
  ['rt type', [fields.unknown, hasExtension]],
  ...toEntries('meta skuid,meta skgid,ether saddr,ether daddr', [fields.unknown]),
])

const LOG_OPTIONS = ['prefix', 'level', 'group', 'snaplen', 'queue-threshold', 'flags']
const NAT_WORDS = ['snat', 'dnat', 'masquerade', 'redirect']
const NAT_FLAGS = /^((fully-)?random|persistent|,)+$/
const MARK_EXPRESSION = /^(meta|ct) mark((?: [&|^] 0x[\da-f]+)*) /
/** Of a larger range of random numbers, only those around the numbers in the rule are followed. */
const MAX_RANDOM_VALUES = 64
const OPERATORS = ['==', '!=', '<', '<=', '>', '>=']

/** A string, an anonymous set, or a word. */
const tokenize = (text: string): string[] => text.match(/"[^"]*"|\{(?:"[^"]*"|[^"}])*\}|\S+/g) ?? []

/** Parses a rule as `nft list ruleset` prints it. A rule that decides nothing yields none. */
export const parseNftRule = (text: string, findSet: SetLookup): Rule[] =>
  parseStatements(text, tokenize(text.replace(/(^| )comment "[^"]*"/g, '')), findSet)

function parseStatements(text: string, words: string[], findSet: SetLookup): Rule[] {
  const conditions: Condition[] = []
  const finish = (action: RuleAction | undefined) => (action ? [{ text, conditions, action }] : [])
  const parseRest = (rest: string[]) => parseStatements(text, rest, findSet)
  while (words.length > 0) {
    const rest = [...words]
    const mapped = expandMap(words, conditions, findSet)
    if (mapped)
      return mapped.flatMap(([key, statements]) =>
        parseRest(statements).map((rule) => ({
          ...rule,
          conditions: [...conditions, key, ...rule.conditions],
        })),
      )
    const update = takeUpdate(words, conditions)
    if (update) return finish({ type: 'set', update, rest: parseRest(words) })
    // nft hides the match of the IP version that such a reject implies.
    const version = /^reject with icmp(v6)? /.exec(words.join(' '))
    if (version) conditions.push(version[1] ? IPV6 : IPV4)
    if (words.slice(0, 4).join(' ') === 'reject with tcp reset') conditions.push(isProtocol('tcp'))
    const action = parseVerdict(words) ?? parseNat(words, conditions)
    if (action) return finish(action)
    if (skipStatement(words, conditions) || parseTcpFlags(words, conditions) || parseFib(words, conditions))
      continue
    const keyFields = takeSelectors(words, conditions)
    if (keyFields.length > 0 && words[0] === 'vmap') {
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
    const condition = keyFields.length > 0 ? takeComparison(keyFields, words, findSet) : undefined
    conditions.push(condition ?? UNKNOWN_CONDITION)
    if (condition) continue
    const unparsed = finish(findUnparsedAction(rest))
    const marks = [...rest.join(' ').matchAll(/(ct )?mark set /g)].map(([, isSaved]) =>
      isSaved ? 'connectionMark' : 'mark',
    )
    const unknown = Object.fromEntries(marks.map((name) => [name, UNKNOWN_MARK]))
    if (marks.length === 0) return unparsed
    const doubtful = unparsed.map((rule) => ({ ...rule, conditions: [UNKNOWN_CONDITION] }))
    return finish({ type: 'set', update: (packet) => ({ ...packet, ...unknown }), rest: doubtful })
  }
  return []
}

/** For NAT or a mark whose value comes from a map, returns the key and the statements of each element. */
function expandMap(
  words: readonly string[],
  conditions: Condition[],
  findSet: SetLookup,
): (readonly [Condition, string[]])[] | undefined {
  const lead = /^(?:[sd]nat (?:ip6? )?(?:addr \. port )?to|(?:meta|ct) mark set) /.exec(words.join(' '))?.[0]
  const rest = words.slice(tokenize(lead ?? '').length)
  const required: Condition[] = []
  const keyFields = lead ? takeSelectors(rest, required) : []
  const elements = keyFields.length > 0 && rest[0] === 'map' && listElements(rest[1] ?? '', findSet)
  // A mark that one element sets would select the next.
  if (!elements || /mark set .*mark.* map /.test(words.join(' '))) return undefined
  conditions.push(...required)
  return elements.map((element) => {
    const [key = '', value = ''] = element.split(' : ')
    const statement = `${lead!.replace('addr . port ', '')}${value.replace(/^(.*) \. /, '[$1]:')}`
    return [matchElement(keyFields, key), [...tokenize(statement), ...rest.slice(2)]]
  })
}

/** Removes a mark with the operations on it, such as `meta mark & 0xff | 0x1`. */
function takeMark(words: string[], conditions: Condition[]): ((packet: FilterPacket) => Mark) | undefined {
  const [found, owner, operations = ''] = MARK_EXPRESSION.exec(`${words.join(' ')} `) ?? []
  if (!found) return undefined
  words.splice(0, tokenize(found).length)
  if (owner === 'ct') conditions.push(hasConnection)
  const steps = [...operations.matchAll(/(\S) (\w+)/g)].map(([, sign, bits]) => [sign, Number(bits)] as const)
  return (packet) =>
    steps.reduce(
      (mark, [sign, bits]) =>
        sign === '&'
          ? maskMark(mark, bits)
          : xorMarks(sign === '|' ? maskMark(mark, ~bits) : mark, toMark(bits)),
      owner === 'ct' ? packet.connectionMark : packet.mark,
    )
}

/** Removes `notrack`, or a statement that sets a mark to a number or to another mark. */
function takeUpdate(words: string[], conditions: Condition[]): PacketUpdate | undefined {
  if (words[0] === 'notrack' && words.shift()) return (packet) => ({ ...packet, isUntracked: true })
  if (!/^(meta|ct) mark set$/.test(words.slice(0, 3).join(' '))) return undefined
  const isSaved = words[0] === 'ct'
  const rest = words.slice(3)
  const number = /^0x[\da-f]+$/.test(rest[0] ?? '') ? toMark(Number(rest.shift())) : undefined
  const read = number ? () => number : takeMark(rest, conditions)
  if (!read || /^([&|^.]|<<|>>|map)$/.test(rest[0] ?? '')) return undefined
  words.splice(0, words.length - rest.length)
  if (!isSaved) return (packet) => ({ ...packet, mark: read(packet) })
  return (packet) => (hasConnection(packet) === false ? packet : { ...packet, connectionMark: read(packet) })
}

/** Removes a test of the reverse path, such as `fib saddr . iif oif missing`. */
function parseFib(words: string[], conditions: Condition[]): boolean {
  const [found, mark, input, isPresent] =
    /^fib saddr( \. mark)?( \. iif)? oif (?:missing|0|(exists|!= 0)) /.exec(`${words.join(' ')} `) ?? []
  if (!found) return false
  words.splice(0, tokenize(found).length)
  const condition = matchReverseRoute(input !== undefined, mark !== undefined)
  conditions.push(isPresent ? condition : negate(condition))
  return true
}

/** Removes `numgen random mod 10` or the like. */
function takeRandom(words: string[]): Field | undefined {
  const text = `${words.join(' ')} `
  const [found, count, offset = '0'] = /^numgen \w+ mod (\d+)(?: offset (\d+))? /.exec(text) ?? []
  if (!found) return undefined
  words.splice(0, tokenize(found).length)
  const low = Number(offset)
  const length = Number(count)
  if (length <= MAX_RANDOM_VALUES) return defineChoiceField(Array.from({ length }, (_, i) => low + i))
  const near = (text.match(/\d+/g) ?? []).map(Number).flatMap((value) => [value - 1, value, value + 1])
  const values = new Set([low, ...near].filter((value) => value >= low && value < low + length))
  return text.includes('@') ? fields.unknown : defineChoiceField([...values])
}

function parseVerdict([word, chain = '']: readonly string[]): RuleAction | undefined {
  if (word === 'accept' || word === 'drop' || word === 'return') return { type: word }
  if (word === 'jump' || word === 'goto')
    return chain === '{' ? { type: 'opaque' } : { type: word, chain: chain.replaceAll('"', '') }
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

/**
 * Removes a selector, or a concatenation of them, and adds what a packet must be to have them. Returns none
 * if one is not known.
 */
function takeSelectors(words: string[], conditions: Condition[]): Field[] {
  const keyFields: Field[] = []
  do {
    const length = [4, 3, 2, 1].find((n) => n <= words.length && SELECTORS.has(words.slice(0, n).join(' ')))
    const mark = words[2] === 'set' ? undefined : takeMark(words, conditions)
    const [field, ...required] = length
      ? SELECTORS.get(words.splice(0, length).join(' '))!
      : [mark ? defineMarkField(mark) : takeRandom(words)]
    if (!field) return []
    keyFields.push(field)
    conditions.push(...required)
  } while (words[0] === '.' && words.shift())
  return keyFields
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

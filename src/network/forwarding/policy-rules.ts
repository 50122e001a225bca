import { containsSubnet, type IpPrefix, parsePrefix } from '../../base/text/net/ip.ts'
import type { Row } from '../../tables/core/table.ts'
import type { Mark } from '../filtering/marks.ts'
import { getIpVersion, getTransport, type Packet, type RoutingPoint } from './packet.ts'
import { LOCAL_TABLE, MAIN_TABLE, type ResolvedRoute, type RoutingTables } from './route-lookup.ts'

/** The source of a packet whose sender has not chosen one yet. No `from` selector matches it. */
export const UNBOUND_SOURCE = 'unbound'

/** A parsed row of the `rule` table. */
export interface PolicyRule {
  readonly priority: number
  /** As `ip rule` prints it, without the priority. */
  readonly text: string
  /** The part of `text` that selects packets. */
  readonly packets: string
  readonly isInverted: boolean
  readonly selectors: readonly Selector[]
  /** `lookup`, `goto`, `nop`, or a discard type such as `blackhole`. */
  readonly action: string
  /** For `lookup`: the table's name in the `route` table, or `L3MDEV_TABLE`. */
  readonly table: string
  /** For `goto`: the position of the rule to continue at, or -1 if it does not exist. */
  readonly target: number
  /** For `lookup`: routes up to this prefix length are ignored. */
  readonly suppressedLength: number
}

interface Selector {
  readonly field: string
  readonly value: string
  /** For `from` and `to`. */
  readonly prefix?: IpPrefix | undefined
}

/** The outcome of a node's rules: a route, a rule that discards or cannot be evaluated, or nothing. */
export type RuleOutcome =
  | ResolvedRoute
  | { readonly discardedBy: PolicyRule }
  /** `branches` has the outcomes that are possible, unless they are too many. */
  | { readonly undecidedBy: PolicyRule; readonly branches?: readonly RuleOutcome[] }
  | undefined

/** The route types and rule actions that drop a packet. */
export const DISCARD_TYPES: readonly string[] = ['blackhole', 'unreachable', 'prohibit']

/** Stands for the table of the packet's VRF. */
const L3MDEV_TABLE = '[l3mdev-table]'

/**
 * For agents that report no rules. Switches move `local` behind the VRFs, so that an address of the default
 * VRF does not capture the packets of another.
 */
const DEFAULT_RULES = [L3MDEV_TABLE, 'local', 'main', 'default'].map((table, priority) =>
  parseRule({ priority, packets: 'from all', action: `lookup ${table}` }, new Map(), new Map()),
)

/** A vendor's VRF never falls back on the global table. */
export const POLLED_RULES = parseRules(
  [
    { priority: 0, packets: 'from all', action: `lookup ${L3MDEV_TABLE}` },
    { priority: 1, packets: 'from all l3mdev set', action: 'unreachable' },
    { priority: 2, packets: 'from all', action: 'lookup local' },
    { priority: 3, packets: 'from all', action: 'lookup main' },
  ],
  new Map(),
)

/** @param vrfs the names of the node's VRFs, by their names and table IDs */
export function parseRules(rows: readonly Row[], vrfs: ReadonlyMap<string, string>): readonly PolicyRule[] {
  if (rows.length === 0) return DEFAULT_RULES
  const sorted = rows.toSorted((a, b) => Number(a.priority) - Number(b.priority))
  // Of several rules with one priority, `goto` continues at the first.
  const positions = new Map(sorted.map(({ priority }, i) => [Number(priority), i] as const).reverse())
  return sorted.map((row) => parseRule(row, vrfs, positions))
}

function parseRule(
  { priority, packets, action }: Row,
  vrfs: ReadonlyMap<string, string>,
  positions: ReadonlyMap<number, number>,
): PolicyRule {
  const words = String(packets).split(' ')
  const isInverted = words[0] === 'not'
  const selectors: Selector[] = []
  for (let i = Number(isInverted); i < words.length; i += 2) {
    const [field = '', value = ''] = words.slice(i)
    const isAddress = field === 'from' || field === 'to'
    if (!isAddress) selectors.push({ field, value })
    else if (value !== 'all') selectors.push({ field, value, prefix: parsePrefix(value) })
  }
  const [verb = '', argument = '', option, optionValue] = String(action).split(' ')
  const isSuppressing = option === 'suppress_prefixlength'
  if (option !== undefined && !isSuppressing) selectors.push({ field: option, value: '' })
  const fixedTables: Record<string, string> = {
    local: LOCAL_TABLE,
    main: MAIN_TABLE,
    [L3MDEV_TABLE]: L3MDEV_TABLE,
  }
  return {
    priority: Number(priority),
    text: `${packets} ${action}`,
    packets: String(packets),
    isInverted,
    selectors,
    action: verb,
    table: Object.hasOwn(fixedTables, argument)
      ? fixedTables[argument]!
      : (vrfs.get(argument) ?? `table-${argument}`),
    target: positions.get(Number(argument)) ?? -1,
    suppressedLength: isSuppressing ? Number(optionValue) : -1,
  }
}

/** What rules are matched against. */
export interface RuleInput {
  readonly packet: Packet
  readonly at: RoutingPoint
  readonly tables: RoutingTables
  readonly mark: Mark
  /** Set for the lookup of `rp_filter`, whose `iif` is the interface that the packet is about to leave by. */
  readonly isReverse: boolean
}

/** Each rule that cannot be evaluated doubles the work. */
const MAX_UNDECIDED_RULES = 6
const NO_ASSUMPTIONS: ReadonlyMap<string, boolean> = new Map()

/**
 * Evaluates the rules in order, as the kernel does. A rule that may or may not match is harmless if the
 * packet takes the same route either way.
 * @param assumed whether the selectors of the undecided rules so far are taken to match
 */
export function applyRules(
  rules: readonly PolicyRule[],
  input: RuleInput,
  start = 0,
  assumed: ReadonlyMap<string, boolean> = NO_ASSUMPTIONS,
): RuleOutcome {
  for (let i = start; i < rules.length; i++) {
    const rule = rules[i]!
    const isMatch = matchRule(rule, input) ?? assumed.get(rule.packets)
    if (isMatch === false || rule.action === 'nop') continue
    const outcome = rule.action === 'goto' ? undefined : applyAction(rule, input)
    const next = rule.action === 'goto' ? rule.target : -1
    // The kernel ignores a `goto` whose target does not exist.
    if (!outcome && next <= i) continue
    if (isMatch && outcome) return outcome
    if (isMatch) {
      i = next - 1
      continue
    }
    if (assumed.size >= MAX_UNDECIDED_RULES) return { undecidedBy: rule }
    const assume = (matches: boolean) => new Map(assumed).set(rule.packets, matches)
    const matched = outcome ?? applyRules(rules, input, next, assume(true))
    const skipped = applyRules(rules, input, i + 1, assume(false))
    if (getAction(matched) && getAction(matched) === getAction(skipped)) return matched
    const all = [matched, skipped].flatMap((one) => (one && 'undecidedBy' in one && one.branches) || [one])
    const branches = [...new Map(all.map((one) => [getAction(one) ?? one, one])).values()]
    return branches.some((one) => one && 'undecidedBy' in one)
      ? { undecidedBy: rule }
      : { undecidedBy: rule, branches }
  }
  return undefined
}

/** The selectors that depend only on where a packet is routed, and on its IP version. */
const PLACE_FIELDS: readonly string[] = ['iif', 'oif', 'l3mdev']

/**
 * Lists the tables that every packet at a routing point is looked up in first. It stops at the first rule
 * that does anything else, or that tells packets apart.
 */
export function listLeadingTables(rules: readonly PolicyRule[], input: RuleInput): string[] {
  const tables: string[] = []
  for (const rule of rules) {
    const isPlaceRule = rule.selectors.every(({ field }) => PLACE_FIELDS.includes(field))
    const isMatch = isPlaceRule ? matchRule(rule, input) : undefined
    if (isMatch === false) continue
    if (!isMatch || rule.action !== 'lookup' || rule.suppressedLength >= 0) break
    if (rule.table !== L3MDEV_TABLE) tables.push(rule.table)
    else if (input.at.vrf !== 'default') tables.push(input.at.vrf)
  }
  return tables
}

/** True for a rule that looks up a table or discards, for all packets of a VRF alike. */
export const isPlainRule = ({ selectors, action, suppressedLength }: PolicyRule): boolean =>
  selectors.every(({ field }) => field === 'l3mdev') &&
  (action === 'lookup' ? suppressedLength < 0 : DISCARD_TYPES.includes(action))

const getAction = (outcome: RuleOutcome) => (outcome && 'action' in outcome ? outcome.action : undefined)

function applyAction(rule: PolicyRule, { packet, at, tables }: RuleInput): RuleOutcome {
  if (rule.action !== 'lookup')
    return DISCARD_TYPES.includes(rule.action) ? { discardedBy: rule } : { undecidedBy: rule }
  if (rule.table === L3MDEV_TABLE && at.vrf === 'default') return undefined
  const table = rule.table === L3MDEV_TABLE ? at.vrf : rule.table
  const route = tables.lookUp(table, packet.destination, packet.prefixLength)
  if (!route || route.prefix.length > rule.suppressedLength) return route
  // A discard route fails the lookup before it can be suppressed.
  return DISCARD_TYPES.includes(route.action.type) ? route : undefined
}

/** Returns undefined if the collected data cannot tell. */
function matchRule({ selectors, isInverted }: PolicyRule, input: RuleInput): boolean | undefined {
  let isKnown = true
  for (const selector of selectors) {
    const isMatch = matchSelector(selector, input)
    if (isMatch === false) return isInverted
    isKnown &&= isMatch === true
  }
  return isKnown ? !isInverted : undefined
}

const PROTOCOL_NAMES = { tcp: ['tcp', '6'], udp: ['udp', '17'], icmp: ['icmp', '1', 'ipv6-icmp', '58'] }

function matchSelector({ field, value, prefix }: Selector, input: RuleInput): boolean | undefined {
  const { packet, at } = input
  const { source } = packet
  switch (field) {
    case 'from':
      return source === UNBOUND_SOURCE ? false : matchAddress(prefix, source)
    case 'to':
      return matchAddress(prefix, packet.destination)
    case 'iif':
      return matchIngress(value, input)
    case 'l3mdev':
      return at.vrf !== 'default'
    case 'oif':
      return at.ingress === undefined && at.vrf !== 'default' && value === at.vrf
    case 'ipproto': {
      const { protocol } = getTransport(packet)
      return protocol === 'any' ? undefined : PROTOCOL_NAMES[protocol].includes(value.replace('ipproto-', ''))
    }
    case 'dport':
    case 'sport': {
      const { protocol, [field === 'dport' ? 'destinationPort' : 'sourcePort']: port } = getTransport(packet)
      return protocol === 'icmp' ? false : typeof port === 'number' ? matchRange(value, port) : undefined
    }
    case 'tos':
    case 'dscp':
      return value === 'default' || Number(value) === 0
    case 'fwmark':
      return matchMark(value, input.mark)
    case 'uidrange':
      // Forwarded packets count as root's.
      return at.ingress === undefined ? undefined : matchRange(value, 0)
    default:
      return undefined
  }
}

/**
 * In a VRF, `iif` matches the VRF's device or, for IPv4, the interface. Which of the two depends on the
 * kernel's version, and a rule is taken to be written for its kernel.
 */
function matchIngress(name: string, { packet, at, isReverse }: RuleInput): boolean | undefined {
  const { vrf, ingress } = at
  if (isReverse) return (vrf !== 'default' && name === vrf) || undefined
  if (ingress === undefined) return name === 'lo'
  if (vrf === 'default') return name === ingress
  return name === vrf || (name === ingress && getIpVersion(packet.destination) === 4)
}

function matchAddress(prefix: IpPrefix | undefined, ip: string | undefined): boolean | undefined {
  const address = prefix && ip !== undefined ? parsePrefix(ip) : undefined
  return address && containsSubnet(prefix!, address)
}

function matchMark(selector: string, mark: Mark): boolean | undefined {
  const [value = 0, mask = -1] = selector.split('/').map(Number)
  if (((value ^ mark.value) & mask & ~mark.unknownBits) !== 0) return false
  return (mask & mark.unknownBits) === 0 || undefined
}

function matchRange(range: string, value: number): boolean | undefined {
  const [low, high = low] = range.split('-').map(Number)
  return Number.isNaN(low! + high!) ? undefined : low! <= value && value <= high!
}

/** True if a rule selects on one of these fields. */
export const selectsOn = (rules: readonly PolicyRule[], ...fields: readonly string[]): boolean =>
  rules.some(({ selectors }) => selectors.some(({ field }) => fields.includes(field)))

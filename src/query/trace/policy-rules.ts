import type { Row } from '../../tables/core/table.ts'
import { containsSubnet, type IpPrefix, parsePrefix } from '../../text/net/ip.ts'
import type { Packet, RoutingPoint } from './packet.ts'
import { LOCAL_TABLE, MAIN_TABLE, type ResolvedRoute, type RoutingTables } from './route-lookup.ts'

/** The source of a packet whose sender has not chosen one yet. No `from` selector matches it. */
export const UNBOUND_SOURCE = 'unbound'

/** A parsed row of the `rule` table. */
export interface PolicyRule {
  readonly priority: number
  /** As `ip rule` prints it, without the priority. */
  readonly text: string
  readonly isInverted: boolean
  readonly selectors: readonly Selector[]
  /** `lookup`, `goto`, `nop`, or a discard type such as `blackhole`. */
  readonly action: string
  /** For `lookup`: the table's name in the `route` table, or `L3MDEV_TABLE`. */
  readonly table: string
  /** For `goto`: the priority to continue at. */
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
  | { readonly undecidedBy: PolicyRule }
  | undefined

/** Stands for the table of the packet's VRF. */
const L3MDEV_TABLE = '[l3mdev-table]'

/**
 * For agents that report no rules. Switches move `local` behind the VRFs, so that an address of the default
 * VRF does not capture the packets of another.
 */
const DEFAULT_RULES = [L3MDEV_TABLE, 'local', 'main', 'default'].map((table, priority) =>
  parseRule({ priority, packets: 'from all', action: `lookup ${table}` }, new Map()),
)

/** @param vrfs the names of the node's VRFs, by their names and table IDs */
export function parseRules(rows: readonly Row[], vrfs: ReadonlyMap<string, string>): readonly PolicyRule[] {
  if (rows.length === 0) return DEFAULT_RULES
  return rows.map((row) => parseRule(row, vrfs)).sort((a, b) => a.priority - b.priority)
}

function parseRule({ priority, packets, action }: Row, vrfs: ReadonlyMap<string, string>): PolicyRule {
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
    isInverted,
    selectors,
    action: verb,
    table: Object.hasOwn(fixedTables, argument)
      ? fixedTables[argument]!
      : (vrfs.get(argument) ?? `table-${argument}`),
    target: Number(argument),
    suppressedLength: isSuppressing ? Number(optionValue) : -1,
  }
}

/** What rules are matched against. */
export interface RuleInput {
  readonly packet: Packet
  readonly at: RoutingPoint
  readonly tables: RoutingTables
  /** False only if the node is known to have no packet filter. */
  readonly mayMark: boolean
}

/** Each rule that cannot be evaluated doubles the work. */
const MAX_UNDECIDED_RULES = 6

/**
 * Evaluates the rules in order, as the kernel does. A rule that may or may not match is harmless if the
 * packet takes the same route either way.
 */
export function applyRules(
  rules: readonly PolicyRule[],
  input: RuleInput,
  start = 0,
  depth = 0,
): RuleOutcome {
  for (let i = start; i < rules.length; i++) {
    const rule = rules[i]!
    const isMatch = matchRule(rule, input)
    if (isMatch === false || rule.action === 'nop') continue
    const outcome = rule.action === 'goto' ? undefined : applyAction(rule, input)
    const next = rule.action === 'goto' ? rules.findIndex(({ priority }) => priority === rule.target) : -1
    // The kernel ignores a `goto` whose target does not exist.
    if (!outcome && next <= i) continue
    if (isMatch && outcome) return outcome
    if (isMatch) {
      i = next - 1
      continue
    }
    if (depth >= MAX_UNDECIDED_RULES) return { undecidedBy: rule }
    const matched = outcome ?? applyRules(rules, input, next, depth + 1)
    const skipped = applyRules(rules, input, i + 1, depth + 1)
    return getAction(matched) && getAction(matched) === getAction(skipped) ? matched : { undecidedBy: rule }
  }
  return undefined
}

const getAction = (outcome: RuleOutcome) => (outcome && 'action' in outcome ? outcome.action : undefined)

function applyAction(rule: PolicyRule, { packet, at, tables }: RuleInput): RuleOutcome {
  if (rule.action !== 'lookup')
    return ['blackhole', 'unreachable', 'prohibit'].includes(rule.action)
      ? { discardedBy: rule }
      : { undecidedBy: rule }
  if (rule.table === L3MDEV_TABLE && at.vrf === 'default') return undefined
  const route = tables.lookUp(rule.table === L3MDEV_TABLE ? at.vrf : rule.table, packet.destination)
  return route && route.prefix.length > rule.suppressedLength ? route : undefined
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

const PROTOCOL_NAMES = { udp: ['udp', '17'], ping: ['icmp', '1', 'ipv6-icmp', '58'] }

function matchSelector({ field, value, prefix }: Selector, input: RuleInput): boolean | undefined {
  const { packet, at } = input
  const { source, udpPort } = packet
  switch (field) {
    case 'from':
      return source === UNBOUND_SOURCE ? false : matchAddress(prefix, source)
    case 'to':
      return matchAddress(prefix, packet.destination)
    case 'iif':
      // A packet that enters a VRF is received again on the VRF's device.
      return value === (at.ingress === undefined ? 'lo' : at.vrf === 'default' ? at.ingress : at.vrf)
    case 'oif':
      return at.ingress === undefined && at.vrf !== 'default' && value === at.vrf
    case 'ipproto':
      return PROTOCOL_NAMES[udpPort === undefined ? 'ping' : 'udp'].includes(value.replace('ipproto-', ''))
    case 'dport':
      return udpPort !== undefined && matchRange(value, udpPort)
    case 'sport':
      // A tunnel's source port is a hash of the inner flow.
      return udpPort === undefined ? false : undefined
    case 'tos':
    case 'dscp':
      return Number(value) === 0
    case 'fwmark':
      return input.mayMark ? undefined : Number(value.split('/')[0]) === 0
    case 'uidrange':
      // Forwarded packets count as root's.
      return at.ingress === undefined ? undefined : matchRange(value, 0)
    default:
      return undefined
  }
}

function matchAddress(prefix: IpPrefix | undefined, ip: string | undefined): boolean | undefined {
  const address = prefix && ip !== undefined ? parsePrefix(ip) : undefined
  return address && containsSubnet(prefix!, address)
}

function matchRange(range: string, value: number): boolean | undefined {
  const [low, high = low] = range.split('-').map(Number)
  return Number.isNaN(low! + high!) ? undefined : low! <= value && value <= high!
}

/** True if a rule selects on one of these fields. */
export const selectsOn = (rules: readonly PolicyRule[], ...fields: readonly string[]): boolean =>
  rules.some(({ selectors }) => selectors.some(({ field }) => fields.includes(field)))

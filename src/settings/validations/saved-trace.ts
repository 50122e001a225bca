import { isKubeServiceName } from '../../base/text/net/hostname.ts'
import { normalizeIp } from '../../base/text/net/ip.ts'
import { parseTypedMac } from '../../base/text/net/typed-address.ts'
import { findPlaceholderType } from '../../protocol/grammar/placeholder-types.ts'
import { builtinQueries } from '../../protocol/query/specs.ts'
import { getStringArgument } from '../../tables/core/filters.ts'
import type { QueryArguments } from '../../tables/core/table.ts'
import type { ForeignStorage, NamedSettingRecord } from '../framework/named-setting.ts'
import {
  INTENT_PROTOCOLS,
  type IntentRule,
  parseTraceRules,
  TRACE_RULE_PREFIX,
  type TraceDetails,
} from '../intent/schema.ts'

/** The `check` under which the validations list a scheduled trace. */
export const TRACE_CHECK = 'trace'

/** The arguments of `netq trace` that select the paths, without those for the time and the output. */
export const SAVED_TRACE_USAGE = builtinQueries.trace.usage
  .replace('trace ', '')
  .replace(/ \[(around|strict|json)[^\]]*\]/g, '')

const TOKENS = SAVED_TRACE_USAGE.match(/<[^>]*>|[\w-]+/g)!
/** The one keyword that is mandatory, and so sets no flag. */
const FROM_KEYWORD = 'from'
const toArgumentName = (token: string) => token.replace(/[<>]/g, '')

export const TRACE_ARGUMENT_NAMES = TOKENS.filter((token) => token !== FROM_KEYWORD).map(toArgumentName)

/** Formats the arguments as they were typed: `10.0.0.5 from leaf01 vrf red`. */
export function formatTraceArguments(args: QueryArguments): string {
  return TOKENS.flatMap((token) => {
    const value = args[toArgumentName(token)]
    if (token.startsWith('<')) return typeof value === 'string' ? value : []
    return token === FROM_KEYWORD || value !== undefined ? token : []
  }).join(' ')
}

/** Returns true if the arguments have both a destination and a source. */
export const hasTraceEndpoints = (args: QueryArguments) =>
  typeof args.source === 'string' && !formatTraceArguments(args).startsWith(`${FROM_KEYWORD} `)

/** Returns why `netq trace` would refuse the arguments, if it would. */
export function findTraceProblem(args: QueryArguments): string | undefined {
  for (const [name, value] of Object.entries(args)) {
    const type = TOKENS.includes(`<${name}>`) && findPlaceholderType(name)
    if (type && !type.accepts(String(value))) return `The value of \`${name}\` must be ${type.expected}`
  }
  const protocol = getStringArgument(args, 'ip-protocol')?.toLowerCase()
  const hasPort = (args['dst-port'] ?? args['src-port']) !== undefined
  if (args.mac === undefined)
    return protocol === 'icmp' && hasPort ? 'ICMP has no ports. Use protocol tcp or udp' : undefined
  if (args['1-4096'] === undefined) return 'A trace to a MAC address needs its VLAN'
  const hasPacket = hasPort || (protocol ?? args['packet-size']) !== undefined
  return hasPacket ? 'A trace to a MAC address takes no protocol, port or size' : undefined
}

/** A rule as `netq add trace` declares it, and as the validations list it. */
export interface ScheduledTrace extends NamedSettingRecord, Pick<TraceDetails, 'every' | 'args'> {
  readonly check: string
}

/** Requires arguments in which `findTraceProblem` finds nothing. */
export function toTraceRule({ name, created, by, every, args }: ScheduledTrace): IntentRule {
  const read = (key: string) => getStringArgument(args, key)
  const port = Number(read('dst-port'))
  const sourcePort = Number(read('src-port'))
  const size = Number(read('packet-size'))
  const mac = parseTypedMac(read('mac') ?? '')
  const target = mac ?? normalizeIp(read('ip') ?? read('target')!)
  const vrf = read('vrf')
  const typed = INTENT_PROTOCOLS.find((one) => one === read('ip-protocol')?.toLowerCase())
  // A frame has no protocol, and a service has its own.
  const protocol = mac || isKubeServiceName(target) ? typed : (typed ?? (port || sourcePort ? 'tcp' : 'icmp'))
  const packet = { ...(sourcePort && { sourcePort }), ...(size && { size }) }
  return {
    name: TRACE_RULE_PREFIX + name,
    kind: 'reach',
    sources: [normalizeIp(read('source')!)],
    targets: [target],
    ...(mac && { vlan: Number(read('1-4096')) }),
    ...(vrf && { vrf }),
    ...(protocol && { protocol }),
    ...(port && { ports: [String(port)] }),
    since: created,
    trace: { isOneWay: args.bidir !== true, ...packet, every, by, args },
  }
}

export function toScheduledTrace({ name, since, trace }: IntentRule): ScheduledTrace {
  const { by, every, args } = trace!
  return { name: name.slice(TRACE_RULE_PREFIX.length), created: since!, by, check: TRACE_CHECK, every, args }
}

/** A scheduled trace is stored as its rule, in the intent. */
export const traceStorage: ForeignStorage<ScheduledTrace> = {
  hash: 'intent',
  fieldPrefix: TRACE_RULE_PREFIX,
  toStored: (record) => (record.check === TRACE_CHECK ? toTraceRule(record) : undefined),
  listRecords: (hash) => parseTraceRules(hash).map(toScheduledTrace),
}

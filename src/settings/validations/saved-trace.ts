import { isKubeServiceName } from '../../base/text/net/hostname.ts'
import { normalizeIp } from '../../base/text/net/ip.ts'
import { builtinQueries } from '../../protocol/query/specs.ts'
import { getStringArgument } from '../../tables/core/filters.ts'
import type { QueryArguments } from '../../tables/core/table.ts'
import { INTENT_PROTOCOLS, type IntentRule } from '../intent/schema.ts'

/** The `check` of a validation that runs a trace. */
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

/** Returns the flow of a scheduled trace; none for one to a MAC address, or with an invalid packet. */
export function toTraceRules(saved: { name: string; created: number; args: QueryArguments }): IntentRule[] {
  const read = (name: string) => getStringArgument(saved.args, name)
  const source = read('source')
  const target = read('ip') ?? read('target')
  const vrf = read('vrf')
  const numbers = ['dst-port', 'src-port', 'packet-size']
    .map(read)
    .map((one) => (one ? Number(one) : undefined))
  const [port, sourcePort, size] = numbers
  const name = read('ip-protocol')?.toLowerCase() ?? (port || sourcePort ? 'tcp' : 'icmp')
  const protocol = INTENT_PROTOCOLS.find((one) => one === name)
  if (!source || !target || !protocol || numbers.some(Number.isNaN)) return []
  // A Kubernetes service is a flow already.
  if (isKubeServiceName(target)) return []
  return [
    {
      name: `${TRACE_CHECK}/${saved.name}`,
      kind: 'reach',
      sources: [normalizeIp(source)],
      targets: [normalizeIp(target)],
      ...(vrf && { vrf }),
      protocol,
      ...(port && { ports: [String(port)] }),
      since: saved.created,
      trace: { isOneWay: saved.args.bidir !== true, sourcePort, size },
    },
  ]
}

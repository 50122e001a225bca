/**
 * Plans the rules for MAC addresses and Kubernetes services. The graphs know no frames, and the address of a
 * service depends on the source. So each pair is a trace.
 */

import { parsePrefix } from '../../../base/text/net/ip.ts'
import { findKubeTarget, INTENT_PROTOCOLS, type IntentRule } from '../../../settings/intent/schema.ts'
import type { ForwardingView } from '../../forwarding/forwarding-view.ts'
import { getIpVersion } from '../../forwarding/packet.ts'
import { untraceableReasons } from '../../forwarding/path-outcomes.ts'
import { listServiceEndpoints, selectServiceAddress } from '../../forwarding/target-service.ts'
import { selectSourcePort } from './rule-packets.ts'
import type { RuleGap, RuleSource, RuleTrace } from './rule-parts.ts'

/** Unlike a graph, a trace is not kept from one evaluation to the next. */
const MAX_TRACES_PER_RULE = 256

interface TracePlan {
  /** For a service, it has the protocol and the port. */
  readonly rule: IntentRule
  readonly sources: readonly RuleSource[]
  readonly traces: readonly RuleTrace[]
  readonly endpoints: readonly string[]
  readonly gaps: readonly RuleGap[]
}

/** @param from the source as `netq trace` takes it */
type Sender = { readonly source: RuleSource; readonly from: string }

export const isTracedRule = (rule: IntentRule): boolean =>
  rule.vlan !== undefined || findKubeTarget(rule) !== undefined

/** @param items the sources of the rule */
export function planTraces(
  network: ForwardingView,
  declared: IntentRule,
  items: readonly string[],
  listSources: (rule: IntentRule, item: string) => readonly RuleSource[],
): TracePlan {
  const rule = addServicePort(network, declared, items[0] ?? '')
  const all = items.flatMap((item) =>
    listSources(rule, item).map((source) => ({
      source,
      from: parsePrefix(item) ? source.ip : source.hostname,
    })),
  )
  // A node is listed once for each IP version, and a host without an agent for each of its gateways.
  const senders = [...Map.groupBy(all, ({ from }) => from).values()].map(([first]) => first!)
  const pairs = senders
    .values()
    .flatMap((sender) => rule.targets.map((target) => ({ sender, target })))
    .take(MAX_TRACES_PER_RULE)
  const traces: RuleTrace[] = []
  const gaps: RuleGap[] = []
  for (const { sender, target } of pairs) {
    const planned =
      rule.vlan === undefined
        ? planServiceTrace(network, declared, sender, target)
        : planFrameTrace(sender, target, rule.vlan)
    if ('request' in planned) traces.push(planned)
    else gaps.push(planned)
  }
  if (senders.length * rule.targets.length > MAX_TRACES_PER_RULE)
    gaps.push({ item: '', reason: `it has over ${MAX_TRACES_PER_RULE} pairs to trace`, isLimit: true })
  const service = findKubeTarget(rule)
  const endpoints = service ? listServiceEndpoints(network, service) : []
  return { rule, sources: senders.map(({ source }) => source), traces, endpoints, gaps }
}

/** A scheduled trace may have a protocol or a port of its own. */
function addServicePort(network: ForwardingView, rule: IntentRule, from: string): IntentRule {
  const name = findKubeTarget(rule)
  const service = name && selectServiceAddress(network, name, from)
  if (!service || !('ip' in service)) return rule
  const { protocol = INTENT_PROTOCOLS.find((one) => one === service.protocol), ports = [`${service.port}`] } =
    rule
  return protocol && protocol !== 'icmp' ? { ...rule, protocol, ports } : rule
}

function planFrameTrace({ source, from }: Sender, mac: string, vlan: number): RuleTrace {
  const destination = { target: mac, ip: mac, version: source.version, attached: [], repliers: [] }
  return { source, destination, request: { from, to: { mac, vlan }, vrf: source.vrf } }
}

function planServiceTrace(
  network: ForwardingView,
  declared: IntentRule,
  { source, from }: Sender,
  target: string,
): RuleTrace | RuleGap {
  const service = selectServiceAddress(network, target, from)
  if (!('ip' in service)) return { item: target, reason: untraceableReasons.format(service) }
  const rule = addServicePort(network, declared, from)
  const { protocol, ports, trace } = rule
  if (!protocol) return { item: target, reason: `${target} uses ${service.protocol}, which is not traced` }
  const { ip } = service
  const transport = {
    protocol,
    ...(ports && { sourcePort: selectSourcePort(rule), destinationPort: Number(ports[0]) }),
    size: trace?.size,
  }
  const destination = { target, ip, version: getIpVersion(ip), attached: [], repliers: [] }
  return { source, destination, request: { from, to: { ip }, vrf: source.vrf, packet: { transport } } }
}

/** Turns the flows of the baseline into rules. */

import { formatEndpoint } from '../../../base/text/net/endpoint.ts'
import { formatIp, isLinkLocal, isPrivate, isRoutable } from '../../../base/text/net/ip.ts'
import type { IntentRule } from '../../../settings/intent/schema.ts'
import type { ForwardingView } from '../../forwarding/forwarding-view.ts'
import { listExitsTo } from '../../forwarding/gaps.ts'
import { findPaths } from '../../graph/path-model.ts'
import type { NetworkState } from '../../state/network-state.ts'
import { INTERNET_ADDRESSES } from '../agentless-endpoints.ts'
import { Baseline, type Expectation } from '../baseline.ts'
import { type BaselineSource, type FlowKey, getSourceHost, toOutsideKey } from '../baseline-keys.ts'
import { OUTSIDE_SAMPLES } from '../socket-usage.ts'
import { getOwnName } from './rule-pairs.ts'
import type { RuleDestination, RuleSource } from './rule-parts.ts'
import { type RulePlan, RulePlanner } from './rule-plan.ts'

/** A server may admit only listed clients. Each range has two bounds. */
const MAX_BOUND_SAMPLES = 16

export const listLearnedFlows = (baseline: Baseline): (readonly [FlowKey, Expectation])[] => [
  ...baseline.list('flow'),
  ...baseline.list('service'),
]

/** No declared rule can have such a name. */
export const nameLearnedFlow = ({ kind, vrf, ip, port }: FlowKey): string =>
  `${kind === 'service' ? 'outside/' : ''}${formatEndpoint(ip, port)}${vrf === 'default' ? '' : `@${vrf}`}`

export class FlowPlanner {
  readonly rules: RulePlanner
  private readonly network: ForwardingView
  private readonly baseline: Baseline

  constructor(snapshot: NetworkState) {
    this.network = findPaths(snapshot).network
    this.rules = new RulePlanner(snapshot, this.network)
    this.baseline = Baseline.of(snapshot.baseline)
  }

  /** The plan lacks the clients that no longer have their address, and a server that has left. */
  plan(key: FlowKey, { sources: clients, origins, address, since }: Expectation): RulePlan {
    const { vrf, ip, port } = key
    const server = this.rules.locate(ip)
    const isThere =
      (key.kind === 'flow' && origins.length === 0) || server.repliers.some(({ isOutside }) => !isOutside)
    const sources =
      key.kind === 'service'
        ? this.listOutside(server)
        : [...clients].flatMap((one) => this.findClient(one, vrf))
    const target = getOwnName(server) ?? ip
    const rule: IntentRule = {
      name: nameLearnedFlow(key),
      kind: 'reach',
      sources: key.kind === 'service' ? ['outside'] : [...new Set(clients.values().map(getSourceHost))],
      targets: [target],
      ...(vrf !== 'default' && { vrf }),
      protocol: 'tcp',
      ports: [String(port)],
      ...(since !== undefined && { since }),
    }
    const destinations = isThere && sources.length > 0 ? [{ ...server, target, ip: address ?? ip }] : []
    const outside = key.kind === 'service' && { isFromOutside: true as const, witnesses: [...clients] }
    return { rule, sources, destinations, entrances: [], gaps: [], learned: key, ...outside }
  }

  /** Lists the addresses by which clients from outside may reach a server. */
  listPublicAddresses(ip: string): string[] {
    const entrances = this.rules.listEntrances([], [this.rules.locate(ip)]).map((one) => one.ip)
    const all = [ip, ...entrances].filter((one) => !isPrivate(one))
    // Otherwise a router without an agent translates it.
    return all.length > 0 ? all : [ip, ...entrances]
  }

  private findClient(client: BaselineSource, vrf: string): RuleSource[] {
    if (typeof client === 'string' || client.kind !== 'client') return []
    const own = this.rules.nodes.listAll(client.hostname)
    return own.filter((one) => one.ip === client.ip && one.vrf === vrf).slice(0, 1)
  }

  /** Samples the Internet at each exit, also where the filters at both ends allow some addresses. */
  private listOutside({ version, owner }: RuleDestination): RuleSource[] {
    const { network, rules } = this
    const name = version === 4 ? '0.0.0.0/0' : '::/0'
    const current = listExitsTo(network, INTERNET_ADDRESSES[version])
    const exits =
      current.length > 0
        ? current
        : (this.baseline.expectations.get(toOutsideKey(name))?.attachment?.exits ?? [])
    const named = [...exits, ...(owner ? [owner] : [])].flatMap(({ hostname }) =>
      (network.getFilter(hostname)?.ruleset.listAllowedBounds() ?? [])
        .values()
        .filter((bits) => (version === 4 ? bits < 2n ** 32n : bits >> 125n === 1n))
        .map((bits) => ({ version, bits, length: version === 4 ? 32 : 128 }))
        .filter((one) => isRoutable(one) && rules.nodes.listAttached(one).length === 0)
        .map(formatIp)
        .filter((ip) => !isPrivate(ip) && !isLinkLocal(ip))
        .take(MAX_BOUND_SAMPLES)
        .toArray(),
    )
    const samples = [...new Set([...OUTSIDE_SAMPLES[version], ...named])]
    return exits.flatMap((exit) => samples.map((ip) => rules.toOutsideSource(exit, ip, name)))
  }
}

/** Tells from the plan alone what happens behind a router without an agent. Nothing here asks netq. */

import { isInSubnet } from '../../../src/base/text/net/ip.ts'
import { UPLINK_PREFIXES } from '../network/features/provider.ts'
import { type NetworkPlan, toHostName, toRouterName } from '../network/plan.ts'
import type { Change, Probe, Trial } from '../recording.ts'
import { listEnds } from './packets.ts'

type Network = Pick<Trial, 'plan' | 'facts'>

/**
 * True if every lost probe has to pass such a router. A change that loses none is hidden if neither its node
 * nor the router of that node has an agent.
 */
export function isBehindHiddenRouter(network: Network, { node }: Change, lost: readonly Probe[]): boolean {
  if (lost.length > 0) return lost.every((probe) => needsHiddenRouter(network, probe))
  return isHiddenNode(network, node)
}

/** True if the sender of a probe or of its reply has no agent, and is or uses a router without one. */
export const hasHiddenEnd = (network: Network, probe: Probe): boolean =>
  listEnds(network.facts, probe).some((name) => isHiddenNode(network, name))

const isHiddenNode = (network: Network, name: string): boolean =>
  [name, findRouter(network, name)].every((one) => network.plan.withoutAgent.includes(one))

/** True if such a router is on each of the shortest paths. */
function needsHiddenRouter(network: Network, probe: Probe): boolean {
  const { plan, facts } = network
  const [from, to] = listEnds(facts, probe).map((name) => findRouter(network, name))
  return countLinks(plan, from!, to!, plan.withoutAgent) > countLinks(plan, from!, to!, [])
}

/** Returns the gateway of a host, the exit to the provider, or a router itself. */
function findRouter({ plan, facts }: Network, name: string): string {
  const host = plan.hosts.find(({ id }) => toHostName(id) === name)
  if (host) return toRouterName(host.router)
  if (!facts.nodes.find((node) => node.name === name)!.isOutside) return name
  const isOnUplink = (ip: string) => UPLINK_PREFIXES.some((prefix) => isInSubnet(prefix, ip))
  return facts.nodes.find((node) => !node.isOutside && node.otherAddresses.some(isOnUplink))!.name
}

function countLinks({ links }: NetworkPlan, from: string, to: string, avoided: readonly string[]): number {
  const cables = links.map((ends) => ends.map(toRouterName))
  const distances = new Map(avoided.includes(from) ? [] : [[from, 0]])
  for (const [router, distance] of distances)
    for (const next of cables.filter((ends) => ends.includes(router)).flat())
      if (!distances.has(next) && !avoided.includes(next)) distances.set(next, distance + 1)
  return distances.get(to) ?? Infinity
}

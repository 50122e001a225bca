import { containsSubnet, parsePrefix } from '../../../base/text/net/ip.ts'
import { listNatEntrances, listServiceEntrances, type NatEntrance } from '../../filtering/nat-entrances.ts'
import type { ForwardingView } from '../../forwarding/forwarding-view.ts'
import { getIpVersion } from '../../forwarding/packet.ts'
import type { NodeAddresses } from './node-addresses.ts'
import type { RuleDestination } from './rule-parts.ts'

/** An address whose packets a node may translate, in one step or several, to the destination of a rule. */
export interface RuleEntrance extends NatEntrance {
  readonly hostname: string
  readonly destination: RuleDestination
}

type NodeEntrance = Omit<RuleEntrance, 'destination'>

/** The nodes of a cluster have the same services, so the first with a way to an endpoint stands for all. */
function listClusterEntrances(network: ForwardingView, nodes: NodeAddresses): NodeEntrance[] {
  const found = new Map<string, NodeEntrance>()
  for (const hostname of nodes.hostnames) {
    const ruleset = network.getFilter(hostname)?.ruleset
    for (const entrance of ruleset ? listServiceEntrances(ruleset) : []) {
      const key = `${entrance.ip} ${entrance.targets}`
      if (!found.has(key)) found.set(key, { ...entrance, hostname })
    }
  }
  return [...found.values()]
}

/** Finds the entrances to destinations, such as the addresses on which a container's ports are published. */
export class EntranceIndex {
  /** By the address that they may become; undefined for any. */
  private readonly byTarget: ReadonlyMap<string | undefined, readonly { entrance: NodeEntrance }[]>

  constructor(network: ForwardingView, nodes: NodeAddresses) {
    const all = nodes.hostnames.flatMap((hostname) => {
      const ruleset = network.getFilter(hostname)?.ruleset
      return (ruleset?.hasNat ? ([4, 6] as const) : []).flatMap((version) => {
        const own = nodes.listAll(hostname).flatMap((one) => (one.version === version ? one.ip : []))
        return listNatEntrances(ruleset!, version, own).map((entrance) => ({ ...entrance, hostname }))
      })
    })
    const pairs = [...all, ...listClusterEntrances(network, nodes)].flatMap((entrance) =>
      entrance.targets.map((target) => ({ target, entrance })),
    )
    this.byTarget = Map.groupBy(pairs, ({ target }) => target)
  }

  list(destinations: readonly RuleDestination[]): RuleEntrance[] {
    if (this.byTarget.size === 0) return []
    return [...Map.groupBy(destinations, ({ target, version }) => `${version} ${target}`).values()].flatMap(
      (parts) => {
        const [first] = parts as [RuleDestination]
        const isWithin = (ip: string | undefined) => ip && containsSubnet(first.prefix!, parsePrefix(ip)!)
        const targets = first.prefix
          ? [...this.byTarget.keys().filter(isWithin)].map((ip) => ({ ...first, ip: ip! }))
          : parts
        return [...targets.flatMap((target) => this.walk(target, target.ip)), ...this.walk(first, undefined)]
      },
    )
  }

  private walk(destination: RuleDestination, start: string | undefined): RuleEntrance[] {
    const found = new Map<string, RuleEntrance>()
    const reached = new Set([start])
    for (const ip of reached)
      for (const { entrance } of this.byTarget.get(ip) ?? []) {
        if (getIpVersion(entrance.ip) !== destination.version) continue
        reached.add(entrance.ip)
        found.set(entrance.ip, found.get(entrance.ip) ?? { ...entrance, destination })
      }
    return [...found.values()]
  }
}

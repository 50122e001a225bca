import { containsSubnet, parsePrefix } from '../../../text/net/ip.ts'
import { listNatEntrances, type NatEntrance } from '../../filtering/nat-entrances.ts'
import type { ForwardingView } from '../../forwarding/forwarding-view.ts'
import type { NodeAddresses } from './node-addresses.ts'
import type { RuleDestination } from './rule-plan.ts'

/** An address whose packets a node may translate, in one step or several, to the destination of a rule. */
export interface RuleEntrance extends NatEntrance {
  readonly hostname: string
  readonly destination: RuleDestination
}

/** Lists the entrances to these destinations, such as the addresses on which a container's ports are published. */
export function listEntrances(
  network: ForwardingView,
  nodes: NodeAddresses,
  destinations: readonly RuleDestination[],
): RuleEntrance[] {
  return [...Map.groupBy(destinations, ({ version }) => version)].flatMap(([version, some]) => {
    const all = nodes.hostnames.flatMap((hostname) => {
      const ruleset = network.getFilter(hostname)?.ruleset
      if (!ruleset?.hasNat) return []
      const own = nodes.listAll(hostname).flatMap((one) => (one.version === version ? one.ip : []))
      return listNatEntrances(ruleset, version, own).map((entrance) => ({ ...entrance, hostname }))
    })
    const pairs = all.flatMap((entrance) => entrance.targets.map((target) => ({ target, entrance })))
    const byTarget = Map.groupBy(pairs, ({ target }) => target)
    const addresses = [...byTarget.keys()].flatMap((ip) => (ip ? { ip, prefix: parsePrefix(ip)! } : []))
    return [...Map.groupBy(some, ({ target }) => target).values()].flatMap((parts) => {
      const [first] = parts as [RuleDestination]
      const within = addresses.filter(({ prefix }) => first.prefix && containsSubnet(first.prefix, prefix))
      const targets = first.prefix ? within.map(({ ip }) => ({ ...first, ip })) : parts
      const walk = (destination: RuleDestination, start: string | undefined) => {
        const [found, reached] = [new Map<string, RuleEntrance>(), new Set([start])]
        for (const ip of reached)
          for (const { entrance } of byTarget.get(ip) ?? []) {
            reached.add(entrance.ip)
            found.set(entrance.ip, found.get(entrance.ip) ?? { ...entrance, destination })
          }
        return [...found.values()]
      }
      return [...targets.flatMap((target) => walk(target, target.ip)), ...walk(first, undefined)]
    })
  })
}

import type { ForwardingView } from './forwarding-view.ts'
import { chainSteps, type FilterStep } from './node-filter.ts'
import type { Packet } from './packet.ts'
import type { PartialPath } from './path.ts'
import type { Underlay } from './vxlan-tunnel.ts'

/** A port on the path of a frame that has chains of the `netdev` family. */
export interface FilteredPort {
  readonly hostname: string
  readonly hook: 'ingress' | 'egress'
  readonly port: string
  readonly hopIndex: number
}

/** Notes on each path which cables it crosses inside the tunnel, where filters see only the outer packet. */
export const markTunneledCables = (underlay: Underlay): Underlay =>
  function* route(vrf, packet, path, ...rest) {
    for (const outer of underlay(vrf, packet, path, ...rest)) {
      const cables = outer ? [...outer.hops.keys()].slice(path.hops.length - 1, -1) : []
      yield outer && {
        ...outer,
        packet: path.packet,
        tunneledCables: [...(path.tunneledCables ?? []), ...cables],
      }
    }
  }

/** Lists the filtered ports at both ends of the cables from the hop `start` on. */
export function listFilteredPorts(network: ForwardingView, path: PartialPath, start: number): FilteredPort[] {
  const ports: FilteredPort[] = []
  const add = (hopIndex: number, hook: FilteredPort['hook']) => {
    const { hostname, [hook === 'ingress' ? 'inPort' : 'outPort']: port } = path.hops[hopIndex]!
    const chains = port === null ? undefined : network.getFilter(hostname)?.ruleset.hooks.get(hook)
    if (chains?.some(({ devices }) => devices.includes(port!)))
      ports.push({ hostname, hook, port: port!, hopIndex })
  }
  for (let i = start; i < path.hops.length - 1; i++) {
    if (path.tunneledCables?.includes(i)) continue
    add(i, 'egress')
    add(i + 1, 'ingress')
  }
  return ports
}

/** `last` is the port that drops the packet, if one does. */
export function crossPorts(
  network: ForwardingView,
  ports: readonly FilteredPort[],
  packet: Packet,
): FilterStep & { readonly last?: FilteredPort } {
  let step: FilterStep = { packet, warnings: [] }
  for (const last of ports) {
    step = chainSteps(step, (next) => network.getFilter(last.hostname)!.crossPort(last.hook, last.port, next))
    if (step.stop) return { ...step, last }
  }
  return step
}

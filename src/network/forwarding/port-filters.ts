import { linkTable } from '../../tables/link/link.ts'
import { isMarked, type Mark } from '../filtering/marks.ts'
import { type BridgeCrossing, crossBridge, findBridgeCrossing } from './bridge-filters.ts'
import type { ForwardingView } from './forwarding-view.ts'
import { chainSteps, type FilterStep } from './node-filter.ts'
import type { Packet } from './packet.ts'
import { type PartialPath, updateLastHop } from './path.ts'
import type { Underlay } from './vxlan-tunnel.ts'

/**
 * A place on the path of a frame at which a node's rules apply: a port with chains of the `netdev` family, a
 * bridge, or the end of a tunnel, where the frame takes on the mark of the outer packet.
 */
export type FilteredPort = { readonly hostname: string; readonly hopIndex: number } & (
  | { readonly hook: 'ingress' | 'egress'; readonly port: string; readonly isTagged: boolean }
  | ({ readonly hook: 'bridge' } & BridgeCrossing)
  | { readonly hook: 'tunnel'; readonly mark: Mark }
)

/** Notes on each path which cables it crosses inside the tunnel, where filters see only the outer packet. */
export const markTunneledCables = (underlay: Underlay): Underlay =>
  function* route(vrf, packet, path, ...rest) {
    for (const outer of underlay(vrf, packet, path, ...rest)) {
      const cables = outer ? [...outer.hops.keys()].slice(path.hops.length - 1, -1) : []
      const { hostname, mark } = outer?.packet?.nodeMark ?? {}
      const isLast = outer?.hops.at(-1)?.hostname === hostname
      yield outer && {
        ...outer,
        // It is the outer packet that has left, and not its content.
        end:
          'exit' in outer.end
            ? { verdict: outer.end.verdict, reason: outer.end.reason, outerExit: outer.end.exit }
            : outer.end,
        tunnelMark: mark && isLast && isMarked(mark) ? { hopIndex: outer.hops.length - 1, mark } : undefined,
        packet: path.packet,
        tunneledCables: [...(path.tunneledCables ?? []), ...cables],
      }
    }
  }

/**
 * Lists the filtered ports of a frame from the hop `start` on.
 * @param withDoubtful false to leave out the bridges that are not known to pass frames to any chain
 */
export function listFilteredPorts(
  network: ForwardingView,
  path: PartialPath,
  start: number,
  withDoubtful = false,
): FilteredPort[] {
  const { hops, tunneledCables = [], tunnelMark } = path
  const ports: FilteredPort[] = []
  for (let hopIndex = start; hopIndex < hops.length; hopIndex++) {
    const hop = hops[hopIndex]!
    const { hostname } = hop
    const hooks = network.getFilter(hostname)?.ruleset.hooks
    if (!hooks || network.findBlocker(hostname, linkTable)) continue
    const isTunneled = (i: number) => i >= start && tunneledCables.includes(i)
    const isFromTunnel = isTunneled(hopIndex - 1)
    const isToTunnel = isTunneled(hopIndex)
    // The first hop has received the frame only if it comes from a sender without an agent.
    const isReceived =
      hopIndex > start || (hop.outRouterIf === null && (hop.outTunnel === null || isToTunnel))
    const findTunnel = (vni: number | null) => {
      const mapping = vni === null ? undefined : network.vnis(hostname).find((one) => one.vni === vni)
      const port = mapping && network.links(hostname).get(mapping.interface)
      return port && { name: port.name, tag: mapping.vlan === port.pvid ? null : mapping.vlan }
    }
    const toEnd = (name: string | null, tag: number | null) => (name === null ? undefined : { name, tag })
    const input = isFromTunnel
      ? findTunnel(hop.inTunnel)
      : isReceived
        ? toEnd(hop.inPort, hop.inVlan)
        : undefined
    const output = isToTunnel ? findTunnel(hop.outTunnel) : toEnd(hop.outPort, hop.outVlan)
    const add = (hook: 'ingress' | 'egress', end: typeof input) => {
      if (end && hooks.get(hook)?.some(({ devices }) => devices.includes(end.name)))
        ports.push({ hostname, hopIndex, hook, port: end.name, isTagged: end.tag !== null })
    }
    if (tunnelMark?.hopIndex === hopIndex && hopIndex > start)
      ports.push({ hostname, hopIndex, hook: 'tunnel', mark: tunnelMark.mark })
    add('ingress', input)
    const crossing = findBridgeCrossing(network, hostname, input, output, withDoubtful)
    if (crossing) ports.push({ hostname, hopIndex, hook: 'bridge', ...crossing })
    add('egress', output)
  }
  return ports
}

/** `last` is the port that drops the packet, if one does. It arrives without the mark of its sender. */
export function crossPorts(
  network: ForwardingView,
  ports: readonly FilteredPort[],
  packet: Packet,
): FilterStep & { readonly last?: FilteredPort } {
  let step: FilterStep = { packet, warnings: [] }
  for (const last of ports) {
    step = chainSteps(step, (next) => crossPort(network, last, next))
    if (step.stop) return { ...step, last }
  }
  const isKept = packet.nodeMark !== undefined && step.packet.nodeMark === packet.nodeMark
  return isKept ? { ...step, packet: { ...step.packet, nodeMark: undefined } } : step
}

export function crossPort(network: ForwardingView, port: FilteredPort, packet: Packet): FilterStep {
  const { hostname } = port
  if (port.hook === 'tunnel')
    return { packet: { ...packet, nodeMark: { hostname, mark: port.mark } }, warnings: [] }
  const filter = network.getFilter(hostname)!
  if (port.hook === 'bridge') return crossBridge(filter, port, packet)
  const at = { hostname, vrf: 'default', ingress: port.hook === 'ingress' ? port.port : undefined }
  return filter.run([port.hook], { at, egress: { interface: port.port }, isTagged: port.isTagged }, packet)
}

/** Removes what follows the hop that drops a frame. */
export function cutPath(path: PartialPath, hopIndex: number, hasLeft = false): PartialPath {
  const tunnels = path.tunnels.filter((tunnel) => tunnel.hopIndex < hopIndex)
  const cut = { ...path, hops: path.hops.slice(0, hopIndex + 1), tunnels }
  return hasLeft ? cut : updateLastHop(cut, { outPort: null, outVlan: null, outTunnel: null })
}

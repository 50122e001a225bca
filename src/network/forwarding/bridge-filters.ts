import { toListItems } from '../../tables/core/table.ts'
import { MAX_STACK_DEPTH } from '../../tables/link/link.ts'
import type { ForwardingView } from './forwarding-view.ts'
import { chainSteps, type FilterStep, type NodeFilter } from './node-filter.ts'
import { getIpVersion, type NodeRule, type Packet } from './packet.ts'
import { pathWarnings } from './path-outcomes.ts'

/** An interface, and the VLAN tag of a frame on it. */
interface TaggedPort {
  readonly name: string
  readonly tag: number | null
}

/** A frame's way through a bridge. Without `input` the node sends it, and without `output` receives it. */
export interface BridgeCrossing {
  readonly bridge: string
  readonly input: string | undefined
  readonly output: string | undefined
  readonly isTagged: boolean
  /** The families, `ip` and `ip6`, whose chains see the frame. */
  readonly families: readonly string[]
  /** True if the others may see it: an ASIC applies them, and old stored rows do not tell. */
  readonly isDoubtful: boolean
}

const TRANSIT_HOOKS = ['prerouting', 'forward', 'postrouting'] as const

/** Returns undefined unless a bridge of the node passes a frame between these ports to a chain. */
export function findBridgeCrossing(
  network: ForwardingView,
  hostname: string,
  from: TaggedPort | undefined,
  to: TaggedPort | undefined,
  withDoubtful: boolean,
): BridgeCrossing | undefined {
  const input = from && findBridgePort(network, hostname, from)
  const output = to && findBridgePort(network, hostname, to)
  const bridge = (input ?? output)?.bridge
  if (bridge === undefined) return undefined
  const { hooks } = network.getFilter(hostname)!.ruleset
  const isTagged = [input, output].some((port) => port && port.tag !== null)
  const crossing = {
    bridge,
    input: input?.name,
    output: output?.name,
    isTagged,
    families: [],
    isDoubtful: false,
  }
  const hasBridgeChains = hooks.keys().some((hook) => hook.startsWith('bridge-'))
  if (!input || !output || !TRANSIT_HOOKS.some((hook) => hooks.has(hook)))
    return hasBridgeChains ? crossing : undefined
  const { bridgeNetfilter } = network.settings.get(hostname, bridge)
  const enabled = toListItems(bridgeNetfilter)
  const families =
    isTagged && !enabled.includes('vlan') ? [] : enabled.filter((name) => name.startsWith('ip'))
  // A frame that gets its tag in the bridge passes only some of the hooks.
  const isPartial = input.tag === null && families.length === 0 && enabled.length > 0 && isTagged
  const isDoubtful =
    withDoubtful &&
    (!Array.isArray(bridgeNetfilter) ||
      isPartial ||
      network.settings.listSwitchPorts(hostname, bridge).length > 0)
  return hasBridgeChains || isDoubtful || families.length > 0
    ? { ...crossing, families, isDoubtful }
    : undefined
}

/** Climbs from a port, through subinterfaces and bonds, to the port of a bridge. */
function findBridgePort(
  network: ForwardingView,
  hostname: string,
  { name, tag }: TaggedPort,
  depth = 0,
): (TaggedPort & { readonly bridge: string }) | undefined {
  const links = network.links(hostname)
  const master = links.get(links.get(name)?.master ?? '')
  const [subinterface] = tag === null ? [] : network.findVlanInterfaces(hostname, name, tag)
  const upper = subinterface
    ? { name: subinterface.name, tag: null }
    : master?.type === 'bond' && { name: master.name, tag }
  if (upper) return depth < MAX_STACK_DEPTH ? findBridgePort(network, hostname, upper, depth + 1) : undefined
  return master?.type === 'bridge' ? { name, tag, bridge: master.name } : undefined
}

/** Runs the chains of the `bridge` family and, as br_netfilter does, the IP chains after each. */
export function crossBridge(
  filter: NodeFilter,
  { hostname, bridge, input, output, isTagged, families, isDoubtful }: BridgeCrossing & { hostname: string },
  first: Packet,
): FilterStep {
  const version = getIpVersion(first.destination)
  const isCertain = families.includes(version === 4 ? 'ip' : 'ip6')
  const bridgePorts = input !== undefined && output !== undefined ? { input, output } : undefined
  const hasIpChains = (isCertain || isDoubtful) && !(first.resolution && version === 4)
  const local =
    input === undefined ? (['output', 'postrouting'] as const) : (['prerouting', 'input'] as const)
  let step: FilterStep = { packet: first, warnings: [] }
  for (const hook of bridgePorts ? TRANSIT_HOOKS : local) {
    const toPlace = (ingress: string | undefined, name: string | undefined) => ({
      at: { hostname, vrf: 'default', ingress },
      egress: hook === 'prerouting' || name === undefined ? undefined : { interface: name },
    })
    step = chainSteps(step, (packet) =>
      filter.run([`bridge-${hook}`], { ...toPlace(input, output), isTagged }, packet),
    )
    if (hasIpChains)
      step = chainSteps(step, (packet) => {
        const next = filter.run([hook], { ...toPlace(bridge, bridge), bridgePorts }, packet)
        // A new destination sends the frame another way, which is not followed.
        return isCertain && next.packet.destination === packet.destination
          ? next
          : doubtStep(packet, next, isCertain)
      })
  }
  return step
}

/** Turns a drop or a translation into a warning. The node may still have tracked the connection. */
function doubtStep(
  before: Packet,
  { packet, stop, warnings }: FilterStep,
  isRedirected: boolean,
): FilterStep {
  const translation = warnings.find(({ code }) => code === 'translated')
  const reversed =
    packet.destination === before.destination
      ? undefined
      : before.request?.translations.findLast(({ to }) => to.ip === before.destination)
  const facts =
    ((stop?.reason ?? translation)?.facts as NodeRule | undefined) ??
    (reversed && { ...reversed.by, hostname: reversed.hostname })
  const rule = facts && { hostname: facts.hostname, chain: facts.chain, rule: facts.rule }
  const doubts = rule && isRedirected ? { doubts: { destination: rule, ...before.doubts } } : {}
  return {
    packet: { ...before, trackedBy: packet.trackedBy ?? [], ...doubts },
    warnings: rule ? [pathWarnings.create('filter-unverified', rule)] : warnings,
  }
}

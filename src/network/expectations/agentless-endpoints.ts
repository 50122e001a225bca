import { parsePrefix } from '../../base/text/net/ip.ts'
import { linkTable } from '../../tables/link/link.ts'
import { listExitsTo } from '../forwarding/gaps.ts'
import type { FlowEndpoint } from '../graph/endpoints.ts'
import type { NetworkPaths } from '../graph/path-model.ts'
import type { AgentlessGateway, Attachment } from '../state/edge-memory.ts'
import type { NetworkState } from '../state/network-state.ts'
import type { Baseline } from './baseline.ts'
import type { DestinationKey } from './baseline-keys.ts'
import { getExampleAddress } from './route-paths.ts'

/**
 * The addresses that stand for the Internet in the model. No packet is sent to them. They are IANA's, since
 * an exit may filter those for documentation.
 */
export const INTERNET_ADDRESSES = { 4: '192.0.43.8', 6: '2001:500:88:200::8' }

export type AgentlessKey = DestinationKey<'endpoint' | 'outside'>

/** What is known of the hosts, prefixes and gateways without an agent. */
export interface AgentlessNetwork {
  readonly places: ReadonlyMap<AgentlessKey, Place>
  readonly gateways: readonly AgentlessGateway[]
}

export interface Place {
  readonly attachment: Attachment
  readonly origins: readonly string[]
  /** True if it is only remembered. */
  readonly isAbsent?: boolean
}

/** A host without an agent, or a prefix outside. */
export interface AgentlessEndpoint extends FlowEndpoint, Place {
  readonly key: AgentlessKey
  /** Where its packets enter the monitored network: at its gateway, or at each exit that leads to it. */
  readonly entries: readonly FlowEndpoint[]
  /** False if it is behind a router without an agent. */
  readonly isAttached: boolean
}

export function recallAgentless(
  { network }: Pick<NetworkPaths, 'network'>,
  baseline: Baseline,
): AgentlessNetwork {
  const entries = [...baseline.list('endpoint'), ...baseline.list('outside')]
  return {
    places: new Map(
      entries.map(([key, { attachment, origins }]) => [key, { attachment: attachment!, origins }]),
    ),
    gateways: network.recall().gateways,
  }
}

/** Leaves out the hosts that are switched off or have got an agent, and the prefixes that are withdrawn. */
export function listAgentlessEndpoints(
  snapshot: NetworkState,
  { network }: Pick<NetworkPaths, 'network'>,
  { places, gateways }: AgentlessNetwork,
): AgentlessEndpoint[] {
  const endpoints = [...places].flatMap(([key, place]) => {
    const { attachment, origins } = place
    const name = key.kind === 'endpoint' ? key.ip : key.prefix
    const ip = key.kind === 'endpoint' ? name : getExampleAddress(parsePrefix(name)!, INTERNET_ADDRESSES)
    if (network.findPortsByIp(ip).length > 0 || isSwitchedOff(snapshot, attachment)) return []
    const vrf = 'vrf' in key ? key.vrf : 'default'
    const isAttached = attachment.gateways.length > 0
    const gateway =
      attachment.gateways.find((one) => network.findInterface(one)?.isUp) ?? attachment.gateways[0]
    const entries = (gateway ? [gateway] : listExitsTo(network, ip, gateways)).map((port) => {
      const portVrf = network.findInterface(port)?.vrf ?? vrf
      return { hostname: port.hostname, vrf: portVrf, ip, name, ingress: port.interface }
    })
    // `Expected Routes` decides whether a prefix that is no longer announced is a loss.
    if (
      attachment.isLearned &&
      !name.endsWith('/0') &&
      ![...entries, ...origins.map((hostname) => ({ hostname, vrf, ip }))].some((at) =>
        hasExactRoute(network, at, name),
      )
    )
      return []
    return {
      ...place,
      key,
      hostname: gateway?.hostname ?? origins[0] ?? '',
      vrf,
      ip,
      name,
      entries,
      isAttached,
    }
  })
  return endpoints.sort((a, b) => (a.key.text < b.key.text ? -1 : 1))
}

function hasExactRoute(
  network: NetworkPaths['network'],
  { hostname, vrf, ip }: FlowEndpoint,
  prefix: string,
): boolean {
  return network.getRoutes(hostname)?.lookUp(vrf, ip)?.prefix.text === prefix
}

/**
 * A port that has no carrier, or has gone with its container, has no host. One that is shut down, or a
 * deleted bond, may have one.
 */
function isSwitchedOff(snapshot: NetworkState, { ports, isCabled }: Attachment): boolean {
  return (
    ports.length > 0 &&
    ports.every(({ hostname, interface: name }) => {
      const link = snapshot.findLink(hostname, name)
      if (!link) return !isCabled && snapshot.rows(linkTable, hostname) !== undefined
      return link.state !== 'up' && link.adminState !== 'down'
    })
  )
}

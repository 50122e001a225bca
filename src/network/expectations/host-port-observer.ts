import { linkTable } from '../../tables/link/link.ts'
import { formatPort, type PortRef } from '../cabling/ports.ts'
import { BRIDGE_TYPES } from '../forwarding/bridge-ports.ts'
import type { ForwardingView } from '../forwarding/forwarding-view.ts'
import type { NetworkState } from '../state/network-state.ts'
import type { AgentlessNetwork } from './agentless-endpoints.ts'
import { type Baseline, type Loss, NO_SOURCES } from './baseline.ts'
import { type DestinationKey, isMacText, toPortKey, toVacantKey } from './baseline-keys.ts'
import type { Observations } from './baseline-learner.ts'
import { findHostPort, groupHostsByPort, type PortHost } from './host-ports.ts'

interface Sighting {
  readonly key: PortHost
  /** False for the port of a container or a VM, of which the baseline keeps nothing. */
  readonly isKept: boolean
  /** True if the host is only remembered. */
  readonly isAbsent: boolean
}

/** Tells the learner which hosts the ports have. Returns the entries that must end without a wait. */
export function observeHostPorts(
  snapshot: NetworkState,
  network: ForwardingView,
  baseline: Baseline,
  agentless: AgentlessNetwork,
  observations: Observations,
): Loss[] {
  const ended: Loss[] = []
  const keep = (key: DestinationKey<'port' | 'vacant'>) =>
    observations.set(key, { working: new Set([key.hostname]), findOrigins: () => [key.hostname] })
  const end = (key: DestinationKey<'port' | 'vacant'>) => ended.push([key, [key.hostname]])
  const sightings = listSightings(snapshot, agentless)
  const seen = sightings.flatMap(({ key, isKept }) => (isKept ? key : []))
  for (const key of seen) keep(key)
  const seenPorts = new Set(seen.map(formatPort))
  const present = sightings.flatMap(({ key, isAbsent }) => (isAbsent ? [] : key))
  const presentByMac = Map.groupBy(present, ({ mac }) => mac)
  const presentAddresses = new Set(present.map(({ vrf, ip }) => `${vrf} ${ip}`))
  const hostsByPort = groupHostsByPort(baseline)
  const getState = ({ hostname, interface: name }: PortRef) =>
    snapshot.rows(linkTable, hostname) ? (snapshot.findLink(hostname, name)?.state ?? 'gone') : 'unknown'
  // The second port of a host that has always had two does not make up for the first.
  const isNewPort = (place: PortHost) =>
    !hostsByPort.get(formatPort(place))?.some(({ mac }) => mac === place.mac)
  const getChangeTime = ({ hostname, interface: name }: PortRef) =>
    snapshot.findRows(linkTable, hostname, 'interface', name)[0]!.agentTime
  // A port that was up before the other went down is a standby. One poll can show both changes of a move.
  // A later change of the standby's row makes no move, because by then it is no new port.
  const isMove = (from: PortHost, to: PortHost) => isNewPort(to) && getChangeTime(to) >= getChangeTime(from)
  const hasLeft = (host: PortHost) => {
    const state = getState(host)
    const places = presentByMac.get(host.mac) ?? []
    if (state === 'unknown') return false
    if (state === 'gone' || network.mayOwnMac(host.mac)) return true
    if (state !== 'up') return places.some((place) => isMove(host, place))
    return (
      seenPorts.has(formatPort(host)) || places.length > 0 || presentAddresses.has(`${host.vrf} ${host.ip}`)
    )
  }
  for (const hosts of hostsByPort.values()) {
    const left = hosts.filter((host) => !observations.has(host) && hasLeft(host))
    for (const host of hosts) left.includes(host) ? end(host) : keep(host)
    const port = hosts[0]!
    if (left.length === hosts.length && getState(port) === 'down' && !network.mayOwnMac(port.mac))
      keep(toVacantKey(port))
  }
  for (const [key] of baseline.list('vacant'))
    getState(key) === 'up' || getState(key) === 'gone' ? end(key) : keep(key)
  // Only an acceptance adds or removes these.
  for (const [key] of baseline.list('transient'))
    observations.set(key, { working: NO_SOURCES, findOrigins: () => [] })
  return ended
}

/** Lists the hosts on ports that are up. An ARP entry on a bridge does not tell the port. */
function listSightings(snapshot: NetworkState, { places }: AgentlessNetwork): Sighting[] {
  return [...places].flatMap(([endpoint, { attachment, isAbsent = false }]) => {
    const { mac = '', ports } = attachment
    if (endpoint.kind !== 'endpoint' || !isMacText(mac)) return []
    const { vrf, ip } = endpoint
    return ports.flatMap((port) => {
      const link = snapshot.findLink(port.hostname, port.interface)
      if (link?.state !== 'up' || BRIDGE_TYPES.includes(String(link.type))) return []
      const carrier = findHostPort(snapshot, port)
      const name = String((carrier ?? link).interface)
      const key = toPortKey({ hostname: port.hostname, interface: name, mac, vrf, ip })
      return { key, isKept: carrier !== undefined, isAbsent }
    })
  })
}

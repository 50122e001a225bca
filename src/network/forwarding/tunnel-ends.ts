/** Finds the interface that decapsulates a tunnel's packets, or the reason why none does. */

import type { Row } from '../../tables/core/table.ts'
import { IP_TUNNEL_KINDS, tunnelTable } from '../../tables/l3/tunnel.ts'
import { wireguardTable } from '../../tables/l3/wireguard.ts'
import { linkTable } from '../../tables/link/link.ts'
import type { PortRef } from '../cabling/ports.ts'
import type { ForwardingView } from './forwarding-view.ts'
import type { PathStop } from './path.ts'
import { toDrop, toUnknown, untraceableReasons } from './path-outcomes.ts'

/** One end of a tunnel, with its row in the `tunnel` or the `wireguard` table. */
export interface TunnelEnd extends PortRef {
  readonly row: Row
}

export const toTunnelEnd = (hostname: string, row: Row): TunnelEnd => ({
  hostname,
  interface: String(row.interface),
  row,
})

export const toPortFacts = ({ hostname, interface: name }: PortRef) => ({ hostname, interface: name })

const toUnmonitored = (near: TunnelEnd) =>
  toUnknown(untraceableReasons.create('tunnel-unmonitored', toPortFacts(near)))

/**
 * A WireGuard peer is found by its key, so also behind NAT.
 * @param arrival the node that the outer packet was followed to
 */
export function findWireguardEnd(
  network: ForwardingView,
  near: TunnelEnd,
  arrival: string | undefined,
): TunnelEnd | PathStop {
  const { peer, keyId, endpointPort } = near.row
  const holders = (network.searchRows(wireguardTable, 'keyId', String(peer)) ?? [])
    .filter(({ hostname }) => hostname !== near.hostname)
    .map(({ hostname, row }) => toTunnelEnd(hostname, row))
  // Several interfaces can share a key, and so can the nodes of a failover pair.
  const onArrival = prefer(holders, ({ hostname }) => hostname === arrival)
  const listening = prefer(onArrival, ({ row }) => row.listenPort === endpointPort)
  const candidates = prefer(listening, ({ row }) => row.peer === keyId)
  const [far] = candidates
  if (!far) return explainMissingKey(network, near, arrival)
  if (candidates.some((one) => one.hostname !== far.hostname || one.interface !== far.interface))
    return toUnmonitored(near)
  const blocker = network.findBlocker(far.hostname, linkTable, wireguardTable)
  if (blocker) return toUnknown(blocker)
  if (far.row.peer !== keyId) return toMismatch(near, far.hostname, `has no peer with the key ID ${keyId}`)
  if (far.row.hasPresharedKey !== near.row.hasPresharedKey)
    return toMismatch(near, far.hostname, `has ${far.row.hasPresharedKey ? 'a' : 'no'} preshared key`)
  // A handshake shows that the port is redirected.
  if (arrival === far.hostname && far.row.listenPort !== endpointPort && !hasHandshake(near.row))
    return toMismatch(near, far.hostname, `listens on port ${far.row.listenPort}, not ${endpointPort}`)
  return far
}

const hasHandshake = ({ state, lastHandshake }: Row) =>
  state === 'up' || (state === 'idle' && lastHandshake !== null)

/** The peer may run in a container, or on a node that does not report it. */
function explainMissingKey(network: ForwardingView, near: TunnelEnd, arrival: string | undefined): PathStop {
  if (arrival === undefined) return toUnmonitored(near)
  const listener = network
    .rowsIfKnown(wireguardTable, arrival)
    .find(({ listenPort }) => listenPort === near.row.endpointPort)
  if (!listener || listener.keyId === near.row.peer) return toUnmonitored(near)
  return toMismatch(near, arrival, `has the key ID ${listener.keyId ?? 'none'}, not ${near.row.peer}`)
}

function prefer<T>(items: readonly T[], isBetter: (item: T) => boolean): readonly T[] {
  return items.some(isBetter) ? items.filter(isBetter) : items
}

function toMismatch(near: TunnelEnd, peerHostname: string, problem: string): PathStop {
  return toDrop('tunnel-mismatch', { ...toPortFacts(near), peerHostname, problem })
}

/** `sit` also receives IPv4 in IPv4. */
const toFamily = (kind: unknown) => (kind === 'sit' ? 'ipip' : kind)

/**
 * Selects the GRE or IP-in-IP interface as the kernel does: by addresses and key, the most specific first.
 * @param arrival the node that the outer packet was followed to
 */
export function findIpTunnelEnd(
  network: ForwardingView,
  near: TunnelEnd,
  remote: string,
  arrival: string | undefined,
): TunnelEnd | PathStop {
  const owners = new Set(network.findPortsByIp(remote).map(({ hostname }) => hostname))
  const hostname = arrival ?? (owners.size === 1 ? [...owners][0] : undefined)
  if (hostname === undefined || !owners.has(hostname)) return toUnmonitored(near)
  const blocker = network.findBlocker(hostname, linkTable, tunnelTable)
  if (blocker) return toUnknown(blocker)
  const { type, local, outKey } = near.row
  const rows = network.rows(tunnelTable, hostname)
  // For stored rows: an agent before release 0.3.0 reported the link, but not the table.
  const isUnreported = ({ kind, type, state, interface: name }: Row) =>
    IP_TUNNEL_KINDS.includes(kind ?? type) && state === 'up' && !rows.some((row) => row.interface === name)
  if (network.rows(linkTable, hostname).some(isUnreported)) return toUnmonitored(near)
  const isSender = (ip: unknown) =>
    local === null
      ? network.findPortsByIp(String(ip)).some((port) => port.hostname === near.hostname)
      : ip === local
  const listening = rows.filter(
    (row) => toFamily(row.type) === toFamily(type) && (row.local === null || row.local === remote),
  )
  const facing = listening.filter((row) => row.remote === null || isSender(row.remote))
  const keyed = prefer(
    facing.filter(({ inKey }) => inKey === outKey),
    ({ state }) => state === 'up',
  )
  const specific = prefer(keyed, (row) => row.remote !== null)
  const [best] = prefer(specific, (row) => row.local !== null)
  if (best) return toTunnelEnd(hostname, best)
  const other = facing.find((row) => row.remote !== null)
  if (other)
    return toMismatch(near, hostname, `expects the key ${other.inKey ?? 'none'}, not ${outKey ?? 'none'}`)
  // The node may be the NAT router of another that has a tunnel to the sender.
  const senders = listening.length > 0 ? [] : network.searchRows(tunnelTable, 'remote', String(local))
  if (!senders || senders.some((one) => one.hostname !== hostname)) return toUnmonitored(near)
  // A network that is not monitored may translate the source.
  const isTranslated = (row: Row) => network.findPortsByIp(String(row.remote)).length === 0
  if (arrival === undefined && listening.some(isTranslated)) return toUnmonitored(near)
  return toMismatch(near, hostname, `has no ${type} tunnel from ${remote} to ${local ?? near.hostname}`)
}

import { containsSubnet, parsePrefix } from '../../base/text/net/ip.ts'
import { selectReachabilityRows } from '../../network/expectations/load-rows.ts'
import { findSubnetOwners } from '../../network/graph/endpoints.ts'
import type { NetworkState } from '../../network/state/network-state.ts'
import { type StoredRow, toListItems } from '../../tables/core/table.ts'
import { macTable } from '../../tables/l2/mac.ts'
import { vxlanTable } from '../../tables/l2/vxlan.ts'
import { addressTable } from '../../tables/l3/address.ts'
import { packetFilterTable } from '../../tables/l3/packet-filter.ts'
import { linkTable } from '../../tables/link/link.ts'
import { lldpTable } from '../../tables/link/lldp.ts'
import { bgpTable } from '../../tables/routing/bgp.ts'
import { ospfTable } from '../../tables/routing/ospf.ts'
import type { CheckTest, TestFinding } from '../engine/types.ts'

/**
 * TCP backs off long before it loses this share, even BBR, which ignores a tenth or more. Below it, the queue
 * is only kept full, and its traffic gets through.
 */
const OVERLOAD_PERCENT = 50

/** A queue that passes nothing ends the paths of the model, which reports it. */
const isLossy = ({ row }: StoredRow): boolean =>
  typeof row.lossPercent === 'number' && !(row.kind === 'qdisc' && row.drops === 'all')

/**
 * Fails a queue or a policer that keeps dropping a part of the traffic between monitored nodes or routers.
 * One toward a container, a VM or a customer is usually a limit that is meant to be hit.
 */
export const queueDropsTest: CheckTest = {
  name: 'Queue Drops',
  needs: [],
  selectRows: async (snapshot, selector) =>
    snapshot.allRows(packetFilterTable).some(isLossy) ? selectReachabilityRows(snapshot, selector) : snapshot,
  createEvaluator: (snapshot) => (hostname) => {
    const lossy = snapshot.rows(packetFilterTable, hostname)?.filter(isLossy) ?? []
    const findings = lossy.flatMap(({ row, agentTime: since }): TestFinding | [] => {
      const port = String(row.interface)
      const peer = findPeer(snapshot, hostname, port)
      if (peer === undefined) return []
      const culprit = row.kind === 'qdisc' ? `queue (${row.name})` : 'policer'
      return {
        verdict: 'failed',
        about: { example: row.hook === 'ingress' ? `${peer} to ${hostname}` : `${hostname} to ${peer}` },
        reason: `the ${culprit} of ${hostname} ${port} keeps dropping about ${row.lossPercent}% of its packets`,
        namedNodes: [peer],
        pathStop: { code: 'queue-drops' },
        since,
        listParts() {
          const subject = `queue-drops ${port}`
          const place = `the ${culprit} of ${hostname} ${port}`
          const part = { subject, interface: port }
          const drop = { kind: 'drop', object: subject } as const
          if (Number(row.lossPercent) < OVERLOAD_PERCENT)
            return [{ ...part, severity: 'WARNING', diagnosis: { ...drop, title: `${place} is congested` } }]
          const loss = { from: [hostname], to: [peer] }
          return [{ ...part, diagnosis: { ...drop, title: `${place} drops packets`, loss } }]
        },
      }
    })
    return { checked: findings.length, findings }
  },
}

/** Names a monitored node, a routing neighbor or a VTEP that an interface leads to. */
function findPeer(snapshot: NetworkState, hostname: string, port: string): string | undefined {
  const listLinks = (field: string) =>
    snapshot.findRows(linkTable, hostname, field, port).map(({ row }) => String(row.interface))
  const master = snapshot.findLink(hostname, snapshot.findLink(hostname, port)?.master)
  const bonds = master && master.type !== 'bridge' && master.type !== 'vrf' ? [String(master.interface)] : []
  for (const name of [port, ...bonds, ...listLinks('master'), ...listLinks('parent')])
    for (const find of [findCabledNode, findRoutingNeighbor, findSubnetMember, findLearnedNode]) {
      const peer = find(snapshot, hostname, name)
      if (peer !== undefined) return peer
    }
  return undefined
}

type PeerFinder = (snapshot: NetworkState, hostname: string, name: string) => string | undefined

const findCabledNode: PeerFinder = (snapshot, hostname, name) =>
  snapshot
    .findRows(lldpTable, hostname, 'interface', name)
    .map(({ row }) => snapshot.peers.resolveHost(row))
    .find((peer) => peer !== undefined)

const findRoutingNeighbor: PeerFinder = (snapshot, hostname, name) => {
  const subnets = listAddresses(snapshot, hostname, name)
  const session = snapshot.rows(bgpTable, hostname)?.find(({ row }) => {
    const peer = parsePrefix(String(row.peerName))
    return peer ? subnets.some((subnet) => containsSubnet(subnet, peer)) : row.peerName === name
  })?.row
  if (session) return String(session.peerHostname ?? session.peerName)
  const findRows = (table: typeof ospfTable) => snapshot.findRows(table, hostname, 'interface', name)
  const [neighbor] = findRows(ospfTable).flatMap(({ row }) => toListItems(row.neighbors))
  return (
    neighbor?.split(' ')[0] ?? findRows(vxlanTable).flatMap(({ row }) => toListItems(row.replicationList))[0]
  )
}

/** A bridge such as docker0 has the same address on every host, and connects none of them. */
const findSubnetMember: PeerFinder = (snapshot, hostname, name) => {
  const own = listAddresses(snapshot, hostname, name)
  for (const [text, owners] of own.length > 0 ? findSubnetOwners(snapshot) : []) {
    const subnet = owners.length > 1 && owners.includes(hostname) ? parsePrefix(text) : undefined
    if (!subnet || !own.some((address) => containsSubnet(subnet, address))) continue
    const isOther = ({ row }: StoredRow) => {
      const address = parsePrefix(String(row.address))
      return address && containsSubnet(subnet, address) && own.every(({ bits }) => bits !== address.bits)
    }
    const peer = owners.find(
      (owner) => owner !== hostname && snapshot.rows(addressTable, owner)?.some(isOther),
    )
    if (peer !== undefined) return peer
  }
  return undefined
}

/** Finds a host without LLDP behind a bridge port. */
const findLearnedNode: PeerFinder = (snapshot, hostname, name) => {
  const learned = snapshot.findRows(macTable, hostname, 'egressPort', name).filter(({ row }) => !row.origin)
  if (learned.length === 0) return undefined
  const macs = new Set(learned.map(({ row }) => row.macAddress))
  return snapshot
    .allRows(linkTable)
    .find((link) => link.hostname !== hostname && macs.has(link.row.macAddress))?.hostname
}

const listAddresses = (snapshot: NetworkState, hostname: string, name: string) =>
  snapshot
    .findRows(addressTable, hostname, 'interface', name)
    .flatMap(({ row }) => parsePrefix(String(row.address)) ?? [])

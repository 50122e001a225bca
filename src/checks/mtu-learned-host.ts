import { isLinkLocal } from '../base/text/net/ip.ts'
import { selectReachabilityRows } from '../network/expectations/load-rows.ts'
import { mayDifferByHeaders } from '../network/state/frame-mtu.ts'
import { memoizeByHost } from '../network/state/host-memo.ts'
import type { NetworkState } from '../network/state/network-state.ts'
import type { Row, StoredRow } from '../tables/core/table.ts'
import { macTable } from '../tables/l2/mac.ts'
import { addressTable } from '../tables/l3/address.ts'
import { isBondType, linkTable } from '../tables/link/link.ts'
import { lldpTable } from '../tables/link/lldp.ts'
import { toInterfaceSubject } from './engine/link-pairs.ts'
import type { CheckTest, TestFinding } from './engine/types.ts'

const getMtu = ({ row }: StoredRow) => Number(row.mtu)
const isLive = ({ state, mtu }: Row) => state === 'up' && typeof mtu === 'number'

/** Finds the switch port of a host without LLDP by its MAC address. The port must take the host's frames. */
export const learnedHostMtuTest: CheckTest = {
  name: 'Host Port MTU',
  needs: [],
  selectRows: async (snapshot, selector) =>
    findCandidates(snapshot).ports.size > 0 ? selectReachabilityRows(snapshot, selector) : snapshot,
  createEvaluator(snapshot) {
    const { ports, senders } = findCandidates(snapshot)
    return (hostname) => {
      const findings = (ports.get(hostname) ?? []).flatMap((port): TestFinding | [] => {
        const sender = snapshot
          .findRows(macTable, hostname, 'egressPort', port.row.interface)
          .map(({ row }) => (row.origin ? undefined : senders.get(row.macAddress)))
          .find(
            (link) =>
              link &&
              getMtu(link) > getMtu(port) &&
              !mayDifferByHeaders(snapshot, [link.hostname, hostname], [link.row.mtu, port.row.mtu]),
          )
        if (!sender) return []
        return {
          verdict: 'failed',
          about: toInterfaceSubject(port.row),
          reason: `MTU ${port.row.mtu} is smaller than that of ${sender.hostname} ${sender.row.interface} (${sender.row.mtu}), whose MAC address this port has learned`,
          namedNodes: [sender.hostname],
          since: Math.max(port.agentTime, sender.agentTime),
        }
      })
      return { checked: findings.length, findings }
    }
  },
}

/** Returns the hosts' interfaces by MAC address, and by node the ports that are too small for any of them. */
function findCandidates(snapshot: NetworkState) {
  const links = snapshot.hostnames
    .flatMap((hostname) => listSilentInterfaces(snapshot, hostname))
    .sort((a, b) => getMtu(b) - getMtu(a))
  const ports = (links.length > 0 ? snapshot.hostnames : [])
    .flatMap((hostname) => listUnheardPorts(snapshot, hostname))
    .filter((port) => getMtu(port) < getMtu(links[0]!))
  return {
    // Subinterfaces share an address, and the smallest MTU stands for them.
    senders: new Map(links.map((link) => [link.row.macAddress, link])),
    ports: Map.groupBy(ports, ({ hostname }) => hostname),
  }
}

/** Lists the Ethernet interfaces with an address, on a node that has no LLDP neighbor. */
const listSilentInterfaces = memoizeByHost([lldpTable, addressTable, linkTable], (snapshot, hostname) =>
  (snapshot.rows(lldpTable, hostname)?.length === 0 ? (snapshot.rows(addressTable, hostname) ?? []) : [])
    .filter(({ row }) => !isLinkLocal(String(row.address)))
    .flatMap(({ row }) => snapshot.findRows(linkTable, hostname, 'interface', row.interface))
    .filter(({ row }) => isLive(row) && row.macAddress && row.type !== 'loopback'),
)

/**
 * Lists a switch's bridge ports without a neighbor. On a node that sees none at all, such a port may be the
 * uplink of a hypervisor, which learns every address of its segment.
 */
const listUnheardPorts = memoizeByHost([lldpTable, linkTable], (snapshot, hostname) => {
  const heard = new Set(
    snapshot
      .rows(lldpTable, hostname)
      ?.flatMap(({ row }) => [row.interface, snapshot.findLink(hostname, row.interface)?.master]),
  )
  return (heard.size > 0 ? (snapshot.rows(linkTable, hostname) ?? []) : []).filter(
    ({ row }) =>
      isLive(row) &&
      (row.type === 'swp' || row.type === 'eth' || isBondType(row.type)) &&
      snapshot.findLink(hostname, row.master)?.type === 'bridge' &&
      !heard.has(row.interface),
  )
})

import { formatShortList } from '../../base/text/format/short-list.ts'
import { formatIp, isLinkLocal, parsePrefix, toNetworkAddress } from '../../base/text/net/ip.ts'
import { selectReachabilityRows } from '../../network/expectations/load-rows.ts'
import { RouteHoldings } from '../../network/expectations/route-holdings.ts'
import { findEndpoints, findSubnetOwners } from '../../network/graph/endpoints.ts'
import { findPaths } from '../../network/graph/path-model.ts'
import { memoizeByHost } from '../../network/state/host-memo.ts'
import { addressTable } from '../../tables/l3/address.ts'
import { linkTable } from '../../tables/link/link.ts'
import { lldpTable } from '../../tables/link/lldp.ts'
import { toFinding } from '../engine/row-tests.ts'
import { findHostOnlyBridges, isHostLocalName } from '../engine/shared-addresses.ts'
import type { CheckTest, TestFinding } from '../engine/types.ts'

const listBridgeSubnets = memoizeByHost([addressTable, linkTable, lldpTable], (snapshot, hostname) =>
  [...findHostOnlyBridges(snapshot, hostname)]
    .filter((bridge) => !isHostLocalName(bridge))
    .flatMap((bridge) => snapshot.findRows(addressTable, hostname, 'interface', bridge))
    .flatMap(({ row }) => {
      const prefix = isLinkLocal(`${row.address}`) ? undefined : parsePrefix(`${row.address}`)
      // A host route is anycast.
      if (!prefix || prefix.length === (prefix.version === 4 ? 32 : 128)) return []
      const subnet = `${formatIp({ ...prefix, bits: toNetworkAddress(prefix) })}/${prefix.length}`
      return { hostname, vrf: `${row.vrf}`, subnet }
    }),
)

/**
 * The subnet of a bridge without an uplink may repeat, unless routing carries it to other nodes. Their
 * packets then reach the guests of only one of its owners.
 */
export const announcedBridgesTest: CheckTest = {
  name: 'Announced Bridges',
  needs: [],
  selectRows: selectReachabilityRows,
  createEvaluator(snapshot) {
    const endpoints = findEndpoints(snapshot)
    const routers = [...endpoints.routerNames]
    const bridges = routers.flatMap((hostname) => listBridgeSubnets(snapshot, hostname))
    const findings = new Map<string, TestFinding[]>()
    for (const group of Map.groupBy(bridges, ({ vrf, subnet }) => `${vrf} ${subnet}`).values()) {
      const { vrf, subnet } = group[0]!
      const owners = [...new Set(group.map(({ hostname }) => hostname))]
      // If another node has the subnet on a port, the route may be that node's.
      if (owners.length < 2 || findSubnetOwners(snapshot).get(subnet)?.length !== owners.length) continue
      const { network } = findPaths(snapshot)
      const prefix = network.routes.registry.register(subnet)
      if (!prefix || !RouteHoldings.of(snapshot, network).get(vrf, prefix).isLearned) continue
      const reason = `${subnet} is announced, but is on separate bridges of ${formatShortList(owners)}`
      for (const hostname of owners)
        findings.set(hostname, [
          ...(findings.get(hostname) ?? []),
          toFinding({ reason, namedNodes: owners }, { prefix: subnet }),
        ])
    }
    return (hostname) => {
      const own = findings.get(hostname) ?? []
      return { checked: own.length, findings: own }
    }
  },
}

import { naturalCompare } from '../base/text/format/natural-sort.ts'
import { formatIp, isLinkLocal, parsePrefix, toNetworkAddress } from '../base/text/net/ip.ts'
import { selectReachabilityRows } from '../network/expectations/load-rows.ts'
import { PER_NODE_TABLES } from '../network/forwarding/network-tables.ts'
import { findPaths } from '../network/graph/path-model.ts'
import { mayDifferByHeaders } from '../network/state/frame-mtu.ts'
import { memoizeByHost } from '../network/state/host-memo.ts'
import type { NetworkState } from '../network/state/network-state.ts'
import { addressTable } from '../tables/l3/address.ts'
import { forwardingTable } from '../tables/l3/forwarding.ts'
import { linkTable } from '../tables/link/link.ts'
import { lldpTable } from '../tables/link/lldp.ts'
import { bgpDetailsTable, bgpTable } from '../tables/routing/bgp.ts'
import { ospfTable } from '../tables/routing/ospf.ts'
import { toInterfaceSubject } from './engine/link-pairs.ts'
import { toFinding, toLimitProblem } from './engine/row-tests.ts'
import type { CheckTest, TestFinding } from './engine/types.ts'

/** What the model needs to tell whether two interfaces share a segment. */
export const SUBNET_TABLES = [...PER_NODE_TABLES, bgpTable, bgpDetailsTable, ospfTable]

const ETHERNET_MTU = 1500
/** Bounds the paths that are followed in vain for one node, since each host may be in another segment. */
const MAX_COMPARED_HOSTS = 256

/** An Ethernet interface with an address in a subnet. */
interface SubnetMember {
  readonly hostname: string
  readonly interface: string
  readonly vrf: string
  readonly ip: string
  readonly subnet: string
  readonly mtu: number
  /** It is known not to forward. */
  readonly isHost: boolean
  /** It is known to forward. */
  readonly isRouter: boolean
  readonly since: number
}

/** An interface whose MTU does not fit that of these hosts. */
interface Outlier {
  readonly member: SubnetMember
  readonly hosts: readonly SubnetMember[]
}

/**
 * Nothing reports a smaller MTU within a subnet, so its hosts must agree, and a gateway must take their
 * packets. A gateway may have a larger MTU than hosts with at least 1500: it only passes on what others send.
 */
export const subnetMtuTest: CheckTest = {
  name: 'Subnet MTU',
  needs: [],
  selectRows: async (snapshot, selector) =>
    listOutliers(snapshot).length > 0 ? selectReachabilityRows(snapshot, selector) : snapshot,
  createEvaluator(snapshot) {
    const outliers = Map.groupBy(listOutliers(snapshot), ({ member }) => member.hostname)
    return (hostname) => {
      // An interface with several subnets is reported once.
      const findings = new Map<string, TestFinding>()
      let misses = 0
      for (const { member, hosts } of outliers.get(hostname) ?? []) {
        if (findings.has(member.interface)) continue
        for (const host of hosts) {
          if (mayDifferByHeaders(snapshot, [hostname, host.hostname], [member.mtu, host.mtu])) continue
          if (misses === MAX_COMPARED_HOSTS) {
            const problem = toLimitProblem(
              `too many hosts in ${member.subnet} to compare MTU ${member.mtu} with`,
            )
            findings.set(member.interface, toFinding(problem, { interface: member.interface }))
          } else if (shareSegment(snapshot, host, member))
            findings.set(member.interface, toFailure(member, host))
          else misses++
          if (findings.has(member.interface)) break
        }
      }
      return { checked: findings.size, findings: [...findings.values()] }
    }
  },
}

function toFailure(member: SubnetMember, other: SubnetMember): TestFinding {
  const relation = member.mtu < other.mtu ? 'smaller' : 'larger'
  return {
    verdict: 'failed',
    about: toInterfaceSubject({ interface: member.interface }),
    reason: `MTU ${member.mtu} is ${relation} than that of ${other.hostname} ${other.interface} (${other.mtu}) in ${member.subnet}`,
    namedNodes: [other.hostname],
    since: Math.max(member.since, other.since),
  }
}

/** Separate networks may use the same subnet. */
function shareSegment(snapshot: NetworkState, from: SubnetMember, to: SubnetMember): boolean {
  if (from.hostname === to.hostname) return false
  const { network, hops } = findPaths(snapshot)
  if (network.findRoutingBlocker(to.ip, from.hostname)) return false
  return hops
    .resolve(from, { interface: from.interface, isDead: false, isForTos: false }, to.ip)
    .some(
      (result) => !('stop' in result) && result.hostname === to.hostname && result.ingress === to.interface,
    )
}

function listOutliers(snapshot: NetworkState): Outlier[] {
  const members = snapshot.hostnames.flatMap((hostname) => listMembers(snapshot, hostname))
  return [...Map.groupBy(members, ({ subnet }) => subnet).values()].flatMap((group) => {
    if (group.every(({ mtu }) => mtu === group[0]!.mtu)) return []
    const usual = findUsualHosts(group)
    if (usual.length === 0) return listRouterOutliers(snapshot, group)
    const { mtu } = usual[0]!
    const hosts = usual.sort((a, b) => naturalCompare(a.hostname, b.hostname))
    const outliers = group
      .filter((member) => (member.isHost ? member.mtu !== mtu : member.mtu < mtu))
      .map((member) => ({ member, hosts }))
    return [...outliers, ...listSmallHosts(snapshot, hosts, group)]
  })
}

/** Any other network may send 1500 bytes. The test of cables compares a host that has an LLDP neighbor. */
function listSmallHosts(
  snapshot: NetworkState,
  hosts: readonly SubnetMember[],
  group: readonly SubnetMember[],
): Outlier[] {
  const { mtu } = hosts[0]!
  const gateways = mtu < ETHERNET_MTU ? group.filter((member) => member.isRouter && member.mtu > mtu) : []
  if (gateways.length === 0) return []
  return hosts
    .filter((host) => snapshot.findRows(lldpTable, host.hostname, 'interface', host.interface).length === 0)
    .map((member) => ({ member, hosts: gateways }))
}

/** The two routers of a link must agree too. If LLDP shows their cable, the test of cables compares them. */
function listRouterOutliers(snapshot: NetworkState, routers: readonly SubnetMember[]): Outlier[] {
  if (routers.length !== 2 || !routers.every(({ isRouter }) => isRouter)) return []
  const [smaller, larger] = routers.toSorted((a, b) => a.mtu - b.mtu) as [SubnetMember, SubnetMember]
  const hears = (from: SubnetMember, to: SubnetMember) =>
    snapshot
      .rows(lldpTable, from.hostname)
      ?.some(({ row }) => snapshot.peers.resolveHost(row) === to.hostname)
  return hears(smaller, larger) || hears(larger, smaller) ? [] : [{ member: smaller, hosts: [larger] }]
}

/** Returns the hosts with the most common MTU. A tie goes to the one nearest to that of Ethernet. */
function findUsualHosts(members: readonly SubnetMember[]): SubnetMember[] {
  const hosts = members.filter(({ isHost }) => isHost)
  const toDistance = (mtu: number) => Math.abs(mtu - ETHERNET_MTU)
  const [usual] = [...Map.groupBy(hosts, ({ mtu }) => mtu)].sort(
    ([mtuA, a], [mtuB, b]) => b.length - a.length || toDistance(mtuA) - toDistance(mtuB) || mtuA - mtuB,
  )
  return usual?.[1] ?? []
}

const listMembers = memoizeByHost([addressTable, linkTable, forwardingTable], (snapshot, hostname) =>
  (snapshot.rows(addressTable, hostname) ?? []).flatMap(({ row }): SubnetMember | [] => {
    const text = String(row.address)
    const name = String(row.interface)
    const prefix = parsePrefix(text)
    if (!prefix || prefix.length === (prefix.version === 4 ? 32 : 128) || isLinkLocal(text)) return []
    const [link] = snapshot.findRows(linkTable, hostname, 'interface', name)
    if (!link?.row.macAddress || link.row.state === 'down' || typeof link.row.mtu !== 'number') return []
    const [settings] = snapshot.findRows(forwardingTable, hostname, 'interface', name)
    return {
      ...{ hostname, interface: name, vrf: String(row.vrf), ip: text.split('/')[0]! },
      subnet: `${formatIp({ ...prefix, bits: toNetworkAddress(prefix) })}/${prefix.length}`,
      mtu: link.row.mtu,
      isHost: settings?.row[`ipv${prefix.version}Forwarding`] === false,
      isRouter: settings?.row[`ipv${prefix.version}Forwarding`] === true,
      since: link.agentTime,
    }
  }),
)

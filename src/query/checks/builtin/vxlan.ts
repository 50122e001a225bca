import { checkSpecs } from '../../../model/queries/check-specs.ts'
import type { Row, StoredRow } from '../../../tables/core/table.ts'
import { vxlanTable as table } from '../../../tables/l2/vxlan.ts'
import { addressTable } from '../../../tables/l3/address.ts'
import { linkTable } from '../../../tables/link/link.ts'
import { evpnTable } from '../../../tables/routing/evpn.ts'
import { parsePrefix, toNetworkAddress } from '../../../text/net/ip.ts'
import { fewOf, sameOnAll } from '../engine/consistency.ts'
import type { Evidence } from '../engine/snapshot.ts'
import { areApart, networksOf } from '../engine/subnets.ts'
import { type Check, judgeRows, type Test } from '../engine/types.ts'

/** The rows of all nodes of which they are known, by VNI. */
function byVni(evidence: Evidence): ReadonlyMap<string, readonly StoredRow[]> {
  const rows = evidence.hostnames.flatMap((hostname) => evidence.rows(table, hostname) ?? [])
  return Map.groupBy(rows, ({ row }) => String(row.vni))
}

const listOf = (row: Row) => (Array.isArray(row.replicationList) ? row.replicationList.map(String) : [])
const about = (row: Row) => ({ vni: String(row.vni), vtepIp: String(row.vtepIp ?? '-') })

/**
 * With a bridge for each VLAN, a VNI has no number of a VLAN. That it is in a wrong bridge shows by the IP
 * network there; who differs from most has failed, and of two that differ, both.
 */
const sameNetwork: Test = {
  name: 'Network Consistency',
  needs: [table, linkTable, addressTable],
  judge(evidence) {
    const networks = ({ hostname, row }: StoredRow) => {
      const [port] =
        row.vlan === null ? evidence.rowsWith(linkTable, hostname, 'interface', row.interface) : []
      return port ? networksOf(evidence, hostname, port.row, 4) : []
    }
    const usualOf = (all: readonly StoredRow[]) => {
      const told = all.map(networks).filter((some) => some.length > 0)
      const alike = Map.groupBy(told, ([first = '']) => toNetworkAddress(parsePrefix(first)!))
      const most = [...alike.values()].sort((a, b) => b.length - a.length).slice(0, 2)
      return most.filter(({ length }) => length === most[0]!.length).map(([first = []]) => first)
    }
    const usual = new Map([...byVni(evidence)].map(([vni, all]) => [vni, usualOf(all)]))
    return (hostname) =>
      judgeRows(evidence.rows(table, hostname) ?? [], (stored) => {
        const ours = networks(stored)
        const theirs = usual.get(String(stored.row.vni))?.find((one) => areApart(ours, one))
        if (!theirs) return undefined
        const reason = `its bridge has ${fewOf(ours)}, elsewhere ${fewOf(theirs)}`
        return { verdict: 'failed', about: about(stored.row), reason }
      })
  },
}

/** The L3 VNIs. */
function routedIn(evidence: Evidence): ReadonlySet<string> {
  const rows = evidence.hostnames.flatMap((hostname) => evidence.rows(evpnTable, hostname) ?? [])
  return new Set(rows.flatMap(({ row }) => (row.type === 'L3' ? [String(row.vni)] : [])))
}

/** The VLAN of an L3 VNI is each switch's own matter: NVUE chooses it by itself. */
const sameVlan: Test = {
  name: 'VLAN Consistency',
  needs: [table],
  judge(evidence) {
    const routed = routedIn(evidence)
    const of = ({ vni }: Row) => (routed.has(String(vni)) ? undefined : String(vni))
    return sameOnAll({ name: sameVlan.name, table, of, field: 'vlan', word: 'VLAN', about }).judge(evidence)
  },
}

export const vxlan: Check = {
  line: checkSpecs.vxlan,
  reads: [table, evpnTable, linkTable, addressTable],
  columns: [
    ['VNI', 'vni'],
    ['VTEP IP', 'vtepIp'],
  ],
  summary: [
    ['Checked Nodes', 'checkedNodeCount', 'judgedNodes'],
    ['Failed Nodes', 'failedNodeCount', 'failedNodes'],
    ['Unknown Nodes', 'unknownNodeCount', 'unknownNodes'],
    ['Checked VNIs', 'checkedVniCount', 'things'],
    ['Failed VNIs', 'failedVniCount', 'failedThings'],
  ],
  tests: [
    sameVlan,
    {
      // What is not known, such as a broadcast, goes to whom the list names, and to nobody else. An L3 VNI
      // carries what is routed only, and has no list.
      name: 'BUM Replication',
      needs: [table, evpnTable],
      judge(evidence) {
        const routed = routedIn(evidence)
        // One of each host, however many it may say that it has.
        const endsOf = (all: readonly StoredRow[]) =>
          new Map(all.map(({ hostname, row }) => [hostname, row.vtepIp])).values()
        const ends = new Map([...byVni(evidence)].map(([vni, all]) => [vni, [...endsOf(all)]]))
        return (hostname) =>
          judgeRows(evidence.rows(table, hostname) ?? [], ({ row }) => {
            if (routed.has(String(row.vni))) return undefined
            const list = listOf(row)
            const missing = new Set(ends.get(String(row.vni)))
            for (const known of [null, row.vtepIp, ...list]) missing.delete(known ?? null)
            // A multicast group stands for all that listen to it.
            if (missing.size === 0 || list.some((ip) => /^(22[4-9]|23\d)\.|^ff/.test(ip))) return undefined
            const reason = `its replication list lacks ${fewOf([...missing].map(String))}`
            return { verdict: 'failed', about: about(row), reason }
          })
      },
    },
    sameNetwork,
    {
      name: 'Interface State',
      needs: [table, linkTable],
      judge: (evidence) => (hostname) =>
        judgeRows(evidence.rows(table, hostname) ?? [], ({ row }) => {
          const [own] = evidence.rowsWith(linkTable, hostname, 'interface', row.interface)
          if (own?.row.state !== 'down') return undefined
          return { verdict: 'failed', about: about(row), reason: `${row.interface} is down` }
        }),
    },
  ],
}

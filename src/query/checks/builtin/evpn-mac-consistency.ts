import type { FieldValue, Row, StoredRow } from '../../../tables/core/table.ts'
import { macTable } from '../../../tables/l2/mac.ts'
import { vxlanTable } from '../../../tables/l2/vxlan.ts'
import { neighborTable } from '../../../tables/l3/neighbor.ts'
import { linkTable } from '../../../tables/link/link.ts'
import { evpnTable } from '../../../tables/routing/evpn.ts'
import { fewOf, mostOften } from '../engine/consistency.ts'
import type { Evidence } from '../engine/snapshot.ts'
import { judgeRows, type Test } from '../engine/types.ts'

/** A host that has just moved is where it was for some, and where it is for others; milliseconds. */
const SETTLED_MS = 60_000
/** Of the addresses behind a VTEP so many are looked for: who has none of these has none of the others. */
const LOOKED_FOR = 16

/** What a VTEP knows of the hosts in an L2 VNI. */
interface View {
  readonly hostname: string
  readonly vtep: string
  /** By the MAC address. */
  readonly macs: ReadonlyMap<string, StoredRow>
  /** Those of hosts at its own ports. */
  readonly own: readonly string[]
  readonly neighbors: readonly StoredRow[]
}

/**
 * Whether all VTEPs of an L2 VNI have each host in the same place, and with the same MAC address: where one
 * does not, the host is reached from some of the network, and not from the rest.
 */
export const places: Test = {
  name: 'MAC Consistency',
  needs: [evpnTable, vxlanTable, linkTable, macTable, neighborTable],
  word: 'mac-consistency',
  judge(evidence) {
    const isSettled = ({ agentTime }: StoredRow) => agentTime <= evidence.at - SETTLED_MS
    const views = evidence.hostnames.flatMap((hostname) => viewsOf(evidence, hostname, isSettled))
    const byVni = Map.groupBy(views, ({ vni }) => vni)
    const judges = new Map([...byVni].map(([vni, all]) => [vni, judgeOf(all, isSettled)]))
    const named = new Map(views.map((view) => [`${view.vni} ${view.hostname}`, view]))
    return (hostname) =>
      judgeRows(l2Of(evidence, hostname), ({ row }) => {
        const vni = String(row.vni)
        const own = named.get(`${vni} ${hostname}`)
        const wrong = own ? judges.get(vni)!(own) : []
        return wrong.length === 0 ? undefined : { verdict: 'failed', about: { vni }, reason: fewOf(wrong) }
      })
  },
}

const l2Of = (evidence: Evidence, hostname: string) => evidence.rowsWith(evpnTable, hostname, 'type', 'L2')

function viewsOf(evidence: Evidence, hostname: string, isSettled: (stored: StoredRow) => boolean) {
  const byBridge = Map.groupBy(evidence.rows(macTable, hostname) ?? [], ({ row }) =>
    domainOf(row.bridge, row.vlan),
  )
  return l2Of(evidence, hostname).flatMap(({ row }): (View & { readonly vni: string })[] => {
    const [tunnel] = evidence.rowsWith(vxlanTable, hostname, 'vni', row.vni)
    const [port] = evidence.rowsWith(linkTable, hostname, 'interface', tunnel?.row.interface)
    const vtep = tunnel?.row.vtepIp ?? row.vtepIp
    if (!tunnel || !port || typeof vtep !== 'string') return []
    const all = byBridge.get(domainOf(port.row.master, tunnel.row.vlan)) ?? []
    const own = all.filter((one) => one.row.remote === false && one.row.origin === false && isSettled(one))
    return [
      {
        ...{ vni: String(row.vni), hostname, vtep },
        macs: new Map(all.map((one) => [String(one.row.macAddress), one])),
        own: own.map((one) => String(one.row.macAddress)),
        // An address that is valid on its link only may be on each gateway.
        neighbors: evidence
          .rowsWith(neighborTable, hostname, 'interface', row.svi)
          .filter((one) => !String(one.row.ipAddress).startsWith('fe80:') && isSettled(one)),
      },
    ]
  })
}

/** Where an address is learned once: a VLAN of a bridge, or a bridge that knows of none. */
const domainOf = (bridge: FieldValue | undefined, vlan: FieldValue | undefined) => `${bridge} ${vlan ?? '-'}`

/** What is wrong with the view that one VTEP of a VNI has, by those of all. */
function judgeOf(views: readonly View[], isSettled: (stored: StoredRow) => boolean) {
  const at = Map.groupBy(
    views.flatMap(({ vtep, own }) => own.map((address) => ({ address, vtep }))),
    ({ address }) => address,
  )
  const neighbors = Map.groupBy(
    views.flatMap((view) => view.neighbors),
    ({ row }) => row.ipAddress,
  )
  const macOf = new Map(
    [...neighbors].map(([ip, all]) => [ip, mostOften(all.map(({ row }) => row.macAddress))]),
  )
  return (own: View): string[] => [
    ...[...own.macs].flatMap(([address, stored]) => {
      const behind = behindOf(stored.row)
      const right = (at.get(address) ?? []).map(({ vtep }) => vtep)
      const isWrong = behind.length > 0 && right.length > 0 && !behind.some((vtep) => right.includes(vtep))
      return isWrong && isSettled(stored) ? [`${address} is behind ${right[0]}, not ${behind[0]}`] : []
    }),
    ...views.flatMap(({ vtep, own: theirs }) => {
      const some = theirs.slice(0, LOOKED_FOR)
      const isUnknown = vtep !== own.vtep && some.length > 0 && !some.some((one) => own.macs.has(one))
      return isUnknown ? [`it knows no host behind ${vtep}`] : []
    }),
    ...own.neighbors.flatMap(({ row }) => {
      const expected = macOf.get(row.ipAddress)
      return row.macAddress === expected
        ? []
        : [`${row.ipAddress} has ${row.macAddress}, elsewhere ${expected}`]
    }),
  ]
}

/** The VTEPs behind which an address is; several where a host is connected to several. */
const behindOf = ({ vtep }: Row) => (typeof vtep === 'string' ? vtep.split(' ') : [])

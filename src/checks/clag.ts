import { formatShortList } from '../base/text/format/short-list.ts'
import { expandVlanRanges, isRangeCovered } from '../base/text/parse/number-ranges.ts'
import { subtractList } from '../base/text/parse/subtract-list.ts'
import type { NetworkState } from '../network/state/network-state.ts'
import { checkSpecs } from '../protocol/query/check-specs.ts'
import type { FieldValue, Row, Table } from '../tables/core/table.ts'
import { toListItems } from '../tables/core/table.ts'
import { osTable } from '../tables/host/inventory.ts'
import { clagTable as table } from '../tables/l2/clag.ts'
import { stpTable } from '../tables/l2/stp.ts'
import { vxlanTable } from '../tables/l2/vxlan.ts'
import { linkTable } from '../tables/link/link.ts'
import { linkDetailsTable } from '../tables/link/link-details.ts'
import { lldpTable } from '../tables/link/lldp.ts'
import { evpnTable } from '../tables/routing/evpn.ts'
import {
  createRowTest,
  createUniquenessTest,
  findPeerProblem,
  NOT_PROVIDED,
  type RowProblem,
} from './engine/row-tests.ts'
import type { CheckDefinition, CheckTest } from './engine/types.ts'

const toSubject = (row: Row) => ({ peer: String(row.peer ?? '-'), sysMac: String(row.sysMac) })

const PAIRS = { table, toSubject }

/** The state that one switch of an MLAG pair reports. */
const viewSwitch = (snapshot: NetworkState, hostname: string) => ({
  isPolled: snapshot.isPolled(hostname),
  pair: snapshot.rows(table, hostname)?.[0]?.row,
  findLink: (name?: FieldValue) => snapshot.findLink(hostname, name),
  listLinks: (type: string) => snapshot.findRows(linkTable, hostname, 'type', type).map(({ row }) => row),
  isKnown: (other: Table) => snapshot.rows(other, hostname) !== undefined,
  listRows: (other: Table) => (snapshot.rows(other, hostname) ?? []).map(({ row }) => row),
})
type MlagSwitch = ReturnType<typeof viewSwitch>

/** A switch belongs to one pair, however many rows it reports. */
const where = (row: Row, snapshot: NetworkState, host: string) => row === viewSwitch(snapshot, host).pair
const OWN_PAIR = { ...PAIRS, extraTables: [linkTable], where }

/** A vendor's switch may not name its peer. That is the other end of the peer link, or has its system MAC. */
function findPeer(pair: Row, snapshot: NetworkState, hostname: string): string | undefined {
  const named = snapshot.resolveHost(String(pair.peer))
  if (named !== undefined || !snapshot.isPolled(hostname)) return named
  const members = toListItems(snapshot.findLink(hostname, pair.peerInterface)?.members)
  const [cabled] = [String(pair.peerInterface), ...members]
    .flatMap((name) => snapshot.findRows(lldpTable, hostname, 'interface', name))
    .flatMap(({ row }) => snapshot.peers.resolveHost(row) ?? [])
  if (cabled !== undefined) return cabled
  const others = snapshot.polledHostnames.filter(
    (other) => other !== hostname && snapshot.findRows(table, other, 'sysMac', pair.sysMac).length > 0,
  )
  return others.length === 1 ? others[0] : undefined
}

/** Creates a test that both switches agree: attached hosts cannot choose which one receives a packet. */
function createPairTest(
  name: string,
  otherTables: readonly Table[],
  findDifferences: (self: MlagSwitch, peer: MlagSwitch) => readonly string[] | typeof NOT_PROVIDED,
): CheckTest {
  const extraTables = [linkTable, ...otherTables]
  return createRowTest(name, { ...OWN_PAIR, extraTables }, (row, snapshot, hostname) => {
    const peer = findPeer(row, snapshot, hostname)
    if (peer === undefined) return { unknown: snapshot.peers.explainUnresolved(`${row.peer ?? 'the peer'}`) }
    const problem = findPeerProblem(snapshot, [table, ...extraTables], peer)
    if (problem) return problem
    const differences = findDifferences(viewSwitch(snapshot, hostname), viewSwitch(snapshot, peer))
    if (differences === NOT_PROVIDED) return differences
    return differences.length === 0 ? undefined : formatShortList(differences)
  })
}

/**
 * Lists differing fields as `bond1: MTU mismatch (9216, 1500)`, with the local value first.
 * @param fields maps each label to its field
 */
function findMismatches(fields: Record<string, string>, self?: Row, peer?: Row, prefix = '') {
  if (!self || !peer) return []
  const format = (value?: FieldValue) => toListItems(value).join(' ') || String(value ?? '') || 'none'
  return Object.entries(fields).flatMap(([label, field]) => {
    const local = format(self[field])
    const remote = format(peer[field])
    return local === remote ? [] : [`${prefix}${label} mismatch (${local}, ${remote})`]
  })
}

const BOND_FIELDS = { MTU: 'mtu', VLANs: 'vlans', PVID: 'pvid' }
const STP_FIELDS = { 'STP protocol': 'protocol', 'Bridge ID': 'bridgeId', 'Root bridge': 'rootId' }

/** Vendors pair bonds by an ID, and have one VTEP whose VNIs must be on both switches. */
function compareVendorPair(self: MlagSwitch, peer: MlagSwitch): readonly string[] | typeof NOT_PROVIDED {
  const indexBonds = ({ listRows, findLink }: MlagSwitch) =>
    new Map(
      listRows(linkDetailsTable).flatMap((row) =>
        row.mlagId === null ? [] : [[row.mlagId, findLink(row.interface)] as const],
      ),
    )
  const isKnown = (other: Table) => self.isKnown(other) && peer.isKnown(other)
  if (!isKnown(linkDetailsTable)) return NOT_PROVIDED
  const own = indexBonds(self)
  const theirs = indexBonds(peer)
  const mismatches = [...own].flatMap(([id, bond]) => {
    const other = theirs.get(id)
    const known = Object.entries(BOND_FIELDS).filter(
      ([, field]) => bond?.[field] != null && other?.[field] != null,
    )
    return findMismatches(Object.fromEntries(known), bond, other, `${bond?.interface}: `)
  })
  const listVnis = ({ listRows }: MlagSwitch) => listRows(vxlanTable).map(({ vni }) => `VNI ${vni}`)
  const missing = [
    ...[...theirs.keys()].flatMap((id) => (own.has(id) ? [] : `MLAG ID ${id}`)),
    ...(isKnown(vxlanTable) ? subtractList(listVnis(peer), listVnis(self)) : []),
  ]
  return [...mismatches, ...missing.map((name) => `${name} is only on the peer`)]
}

/** Lists the VLANs of the L3 VNIs. */
function listRoutedVlans({ listRows }: MlagSwitch): ReadonlySet<unknown> {
  const l3Vnis = new Set(listRows(evpnTable).flatMap(({ type, vni }) => (type === 'L3' ? [vni] : [])))
  return new Set(listRows(vxlanTable).flatMap(({ vni, vlan }) => (l3Vnis.has(vni) ? [vlan] : [])))
}

/** Returns the VLAN interfaces on bridges, keyed by VLAN. A vendor may pick the VLAN of an L3 VNI itself. */
function indexSvis(self: MlagSwitch): ReadonlyMap<string, Row> {
  const routed = self.isPolled ? listRoutedVlans(self) : new Set()
  const svis = self
    .listLinks('vlan')
    .filter(
      ({ parent, vlans }) =>
        self.findLink(String(parent))?.type === 'bridge' && !routed.has(Number(toListItems(vlans)[0])),
    )
  return new Map(svis.map((row) => [String(toListItems(row.vlans)[0]), row]))
}

/** Returns the port or bond of the peerlink. clagd itself usually talks over a subinterface of it. */
function findPeerlink({ findLink }: MlagSwitch, pair: Row | undefined): Row | undefined {
  const link = findLink(String(pair?.peerInterface))
  return link?.type === 'vlan' ? findLink(String(link.parent)) : link
}

/** Returns the STP row of the bridge that contains the peerlink. */
function findSpanningTree(self: MlagSwitch): Row | undefined {
  const master = findPeerlink(self, self.pair)?.master
  return self.listRows(stpTable).find(({ bridge }) => bridge === master)
}

/** When a bond's local link is down, its traffic crosses the peerlink. */
function findUncarriedVlans(row: Row, snapshot: NetworkState, hostname: string): string | undefined {
  const self = viewSwitch(snapshot, hostname)
  const carried = toListItems(findPeerlink(self, row)?.vlans)
  if (carried.length === 0) return undefined
  let switchedVlans: readonly number[] | undefined
  const affected = toListItems(row.dual).filter((name) => {
    const link = self.findLink(name)
    const ranges = toListItems(link?.vlans)
    if (ranges.every((range) => isRangeCovered(range, carried))) return false
    if (link?.type !== 'vxlan') return true
    switchedVlans ??= listSwitchedVlans(self).filter((vlan) => !isRangeCovered(String(vlan), carried))
    return switchedVlans.some((vlan) => isRangeCovered(String(vlan), ranges))
  })
  if (affected.length === 0) return undefined
  return `${row.peerInterface} does not carry all VLANs of ${formatShortList(affected)}`
}

/** Lists the VLANs that have local ports. That of an L3 VNI is routed on the switch that receives it. */
function listSwitchedVlans(self: MlagSwitch): number[] {
  const routed = listRoutedVlans(self)
  const ranges = ['bond', 'swp', 'eth'].flatMap(self.listLinks).flatMap(({ vlans }) => toListItems(vlans))
  return expandVlanRanges(ranges).filter((vlan) => !routed.has(vlan))
}

/** A traditional bridge has a subinterface of the peerlink as its port. */
function findBridgesWithoutPeerlink(row: Row, snapshot: NetworkState, hostname: string): RowProblem {
  const self = viewSwitch(snapshot, hostname)
  if (self.isPolled) return NOT_PROVIDED
  const listBridges = (port: Row | undefined) => {
    const children = port ? snapshot.findRows(linkTable, hostname, 'parent', port.interface) : []
    const masters = [port, ...children.map((child) => child.row)].map((link) => self.findLink(link?.master))
    return masters.flatMap((master) => (master?.type === 'bridge' ? String(master.interface) : []))
  }
  const peerlink = findPeerlink(self, row)
  if (!peerlink) return undefined
  const bonds = [...new Set([row.dual, row.single].flatMap(toListItems))].map(self.findLink)
  const needed = new Set(bonds.filter((link) => link?.type === 'bond').flatMap(listBridges))
  const missing = subtractList([...needed], listBridges(peerlink))
  return missing.length === 0
    ? undefined
    : `${peerlink.interface} is not a port of ${formatShortList(missing)}`
}

export const clagCheck: CheckDefinition = {
  line: checkSpecs.clag,
  reads: [table, linkTable, stpTable, osTable, evpnTable, vxlanTable],
  inventory: { ...PAIRS, noun: 'MLAG pair' },
  columns: { peer: 'Peer', sysMac: 'SysMac' },
  summary: [
    ['Checked Nodes', 'checkedNodeCount', 'checkedItems'],
    ['Failed Nodes', 'failedNodeCount', 'failedNodes'],
    ['Unknown Nodes', 'unknownNodeCount', 'unknownNodes'],
  ],
  tests: [
    createRowTest('Peering', PAIRS, ({ state }) => (state === 'up' ? undefined : 'the peer is not alive')),
    createRowTest('Backup IP', { ...PAIRS, fields: ['backup'] }, ({ backup, backupIp }) => {
      if (backup === null) return 'no backup IP is configured'
      return backup === 'up' ? undefined : `backup IP ${backupIp} is unreachable`
    }),
    createRowTest('Bonds', { ...PAIRS, fields: ['down'] }, ({ down }, snapshot, hostname) =>
      Array.isArray(down) && down.length > 0
        ? `held down${snapshot.isPolled(hostname) ? '' : ' by clagd'}: ${down.join(', ')}`
        : undefined,
    ),
    createUniquenessTest('System MAC', { ...PAIRS, fields: ['sysMac'] }, ({ sysMac }) => String(sysMac), 2),
    createRowTest('Peerlink VLANs', OWN_PAIR, findUncarriedVlans),
    createPairTest('Anycast Address', [], (self, peer) =>
      [self, peer].some(({ isPolled, pair }) => isPolled && !pair?.anycastIp)
        ? NOT_PROVIDED
        : findMismatches({ 'Anycast address': 'anycastIp' }, self.pair, peer.pair),
    ),
    // clagd does not report which bonds form a pair, so they are matched by name.
    createPairTest('Dual Bonds', [], (self, peer) =>
      self.isPolled || peer.isPolled
        ? compareVendorPair(self, peer)
        : toListItems(self.pair?.dual).flatMap((name) =>
            findMismatches(BOND_FIELDS, self.findLink(name), peer.findLink(name), `${name}: `),
          ),
    ),
    createPairTest('VLAN Interfaces', [], (self, peer) => {
      const peerSvis = indexSvis(peer)
      return [...indexSvis(self)].flatMap(([vlan, local]) => {
        if (!peerSvis.has(vlan)) return [`the peer has no interface for VLAN ${vlan}`]
        return findMismatches({ MTU: 'mtu', VRF: 'vrf' }, local, peerSvis.get(vlan), `${local.interface}: `)
      })
    }),
    createPairTest('Spanning Tree', [stpTable], (self, peer) => {
      if (self.isPolled || peer.isPolled) return NOT_PROVIDED
      const local = findSpanningTree(self)
      const remote = findSpanningTree(peer)
      if (!local || !remote)
        return local || remote ? [`only ${local ? 'this switch' : 'the peer'} has a spanning tree`] : []
      // The pair must appear as one bridge. Fields that mstpd does not report are skipped.
      const reported = Object.entries(STP_FIELDS).filter(
        ([, key]) => local[key] !== null && remote[key] !== null,
      )
      return findMismatches(Object.fromEntries(reported), local, remote)
    }),
    createPairTest('Release', [osTable], (self, peer) =>
      findMismatches({ Release: 'version' }, self.listRows(osTable)[0], peer.listRows(osTable)[0]),
    ),
    createRowTest('Singly Attached Bonds', { ...PAIRS, fields: ['single'] }, ({ single }) =>
      toListItems(single).length > 0 ? `singly attached: ${formatShortList(toListItems(single))}` : undefined,
    ),
    createRowTest('Peerlink Bridge', OWN_PAIR, findBridgesWithoutPeerlink),
  ],
}

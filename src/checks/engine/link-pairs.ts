import { memoizeByIdentity } from '../../network/memo/identity-cache.ts'
import { mayDifferByHeaders } from '../../network/state/frame-mtu.ts'
import type { NetworkState } from '../../network/state/network-state.ts'
import { findUntaggedUnit, isFromOtherProtocol, mayBeHiddenMember } from '../../network/state/polled-nodes.ts'
import type { Row, StoredRow, Table } from '../../tables/core/table.ts'
import { isBondType, linkTable } from '../../tables/link/link.ts'
import { lldpTable } from '../../tables/link/lldp.ts'
import { doubtMismatch, evaluateItems, type ItemResult, NOT_PROVIDED, toFinding } from './row-tests.ts'
import type { CheckDefinition, CheckTest } from './types.ts'

export const LINK_FAILURE_COLUMNS = {
  interface: 'Interface',
  peerHostname: 'Peer Hostname',
  peerInterface: 'Peer Interface',
}

export const LINK_SUMMARY_COUNTERS: CheckDefinition['summary'] = [
  ['Checked Nodes', 'checkedNodeCount', 'checkedNodes'],
  ['Checked Links', 'totalLinkCount', 'checkedItems'],
  ['Failed Nodes', 'failedNodeCount', 'failedNodes'],
  ['Failed Links', 'failedLinkCount', 'failedItems'],
  ['Unverified Links', 'unverifiedLinkCount', 'unknownItems'],
]

export const toInterfaceSubject = (row: Row) => ({ interface: String(row.interface) })

/** Identifies the link of an LLDP row. */
export const toLinkSubject = (row: Row) => ({
  interface: String(row.interface),
  peerHostname: String(row.peerHostname),
  peerInterface: String(row.peerInterface),
})

/** Describes a comparison of the two ends of a link. */
interface LinkComparison {
  readonly name: string
  /** The table to compare. It must have an `interface` field. */
  readonly table: Table
  /** Compare the bond instead of its member port. */
  readonly useBond?: true
  /** A mismatch is undecided if one end may count the headers of a frame. */
  readonly comparesMtu?: boolean
  /** Further tables that `findMismatch` reads. */
  readonly extraTables?: readonly Table[]
  /** If only the local end reports this field, the link is unknown. */
  readonly requiredField?: string
  /** The comparison does not apply if a polled end has no value for one of these. */
  readonly fields?: readonly string[]
  /**
   * Returns true if two ports must agree even with a switch between them that passes LLDP on. By default,
   * only the two ends of a cable are compared.
   */
  spansSegment?(local: Row, remote: Row, snapshot: NetworkState, hosts: [string, string]): boolean
  /** Selects the row to compare if an interface has several. It runs once per neighbor. */
  findRow?(rows: readonly StoredRow[]): StoredRow | undefined
  /**
   * Returns the reason for a failure, if any. An interface without a row in the table, such as a virtual one
   * in `port`, is passed as an empty row.
   * @param hosts the local and the remote hostname
   */
  findMismatch(local: Row, remote: Row, snapshot: NetworkState, hosts: [string, string]): string | undefined
}

/** Compares a field that both ends report, with this type if given: `<label> (100G, 40G)`, local first. */
export function compareLinkEndField(field: string, label: string, type?: 'string' | 'number') {
  const isSet = (value: unknown) => (type ? typeof value === type : value !== undefined && value !== null)
  return ({ [field]: local }: Row, { [field]: remote }: Row) =>
    isSet(local) && isSet(remote) && local !== remote ? `${label} (${local}, ${remote})` : undefined
}

type LinkEnd = Pick<StoredRow, 'row' | 'agentTime'>
const NO_ROW: LinkEnd = { row: {}, agentTime: 0 }

/**
 * Creates a test that compares both ends of each link found by LLDP. A link whose peer has no agent is
 * listed as not checked, and one whose peer is silent is unknown. Ports without a neighbor, or without a row
 * in the table, are skipped.
 */
export function createLinkPairTest(comparison: LinkComparison): CheckTest {
  return {
    name: comparison.name,
    needs: [lldpTable, ...listTables(comparison)],
    isLocal: true,
    createEvaluator: (snapshot) => (hostname) => {
      const neighbors = (snapshot.rows(lldpTable, hostname) ?? []).filter(
        (neighbor) =>
          findLinkEnd(snapshot, comparison, hostname, String(neighbor.row.interface)) !== NO_ROW &&
          !isOutdatedNeighbor(snapshot, neighbor),
      )
      const isSharedPort = createSharedPortTest(snapshot)
      return evaluateItems(neighbors, (neighbor) =>
        evaluateLink(snapshot, comparison, neighbor, isSharedPort),
      )
    },
  }
}

const listTables = ({ table, extraTables = [] }: LinkComparison) => [linkTable, table, ...extraTables]

/** A device's LLDP table is read less often than its links, and may keep a neighbor until that expires. */
export const isOutdatedNeighbor = (snapshot: NetworkState, { hostname, row }: StoredRow): boolean =>
  snapshot.isPolled(hostname) && snapshot.findLink(hostname, row.interface)?.state === 'down'

const isBlank = (value: unknown) => (value ?? null) === null || (Array.isArray(value) && value.length === 0)

function evaluateLink(
  snapshot: NetworkState,
  comparison: LinkComparison,
  neighbor: StoredRow,
  isSharedPort: SharedPortTest,
): ItemResult {
  const { hostname, row } = neighbor
  const about = toLinkSubject(row)
  const unknown = (reason: string) => toFinding({ unknown: reason }, about)
  const peer = snapshot.peers.resolveHost(row)
  if (peer === undefined) {
    const finding = unknown(snapshot.peers.explainUnresolved(about.peerHostname))
    const isAmbiguous = snapshot.peers.hosts.listCandidates(about.peerHostname).length > 0
    return isAmbiguous ? finding : { ...finding, isAdvisory: true }
  }
  if (!snapshot.provides(listTables(comparison), peer)) return NOT_PROVIDED
  const peerProblem = snapshot.explainUnknownPeer(listTables(comparison), peer)
  if (peerProblem) return unknown(peerProblem)
  const local = findLinkEnd(snapshot, comparison, hostname, about.interface)
  const peerPort = snapshot.resolvePeerPort(row, hostname)
  const remote = peerPort && findLinkEnd(snapshot, comparison, peer, peerPort.interface)
  const { requiredField, fields = requiredField === undefined ? [] : [requiredField] } = comparison
  const lacksInput = (host: string, end: LinkEnd | undefined) =>
    snapshot.isPolled(host) && (!end || fields.some((field) => isBlank(end.row[field])))
  if (lacksInput(hostname, local) || lacksInput(peer, remote)) return NOT_PROVIDED
  if (!local) return unknown(`${hostname} has no interface ${about.interface}`)
  if (!remote) return unknown(`${peer} has no interface ${about.peerInterface}`)
  const port = { hostname, interface: about.interface }
  if (
    comparison.useBond &&
    (mayBeHiddenMember(snapshot, port, peerPort) || mayBeHiddenMember(snapshot, peerPort, port))
  )
    return NOT_PROVIDED
  const isShared = isSharedPort(hostname, about.interface) || isSharedPort(peer, peerPort.interface)
  if (isShared && !comparison.spansSegment?.(local.row, remote.row, snapshot, [hostname, peer]))
    return undefined
  const isReported = ({ row }: LinkEnd) =>
    requiredField !== undefined && typeof row[requiredField] === 'string'
  if (isReported(local) && !isReported(remote))
    return snapshot.isPolled(hostname)
      ? NOT_PROVIDED
      : unknown(`${peer} reports no ${requiredField} for ${about.peerInterface}`)
  const reason = comparison.findMismatch(local.row, remote.row, snapshot, [hostname, peer])
  if (reason === undefined) return undefined
  if (isFromOtherProtocol(snapshot, neighbor)) return { undecided: about }
  const mtus = [local.row.mtu, remote.row.mtu] as const
  if (comparison.comparesMtu && mayDifferByHeaders(snapshot, [hostname, peer], mtus))
    return { undecided: about }
  const problem = doubtMismatch(snapshot, reason, { ...local, hostname }, { ...remote, hostname: peer })
  return { ...toFinding(problem, about), since: Math.max(local.agentTime, remote.agentTime) }
}

type SharedPortTest = (hostname: string, name: string) => boolean

/** A NIC's firmware may advertise the same port as its host does, so neighbors are counted by agent. */
function createSharedPortTest(snapshot: NetworkState): SharedPortTest {
  const known = new Map<readonly StoredRow[], boolean>()
  const toHost = ({ row }: StoredRow) => snapshot.peers.resolveHost(row) ?? row.peerHostname
  return (hostname, name) => {
    const neighbors = snapshot.findRows(lldpTable, hostname, 'interface', name)
    if (neighbors.length < 2) return false
    if (!known.has(neighbors))
      known.set(
        neighbors,
        neighbors.some((one) => toHost(one) !== toHost(neighbors[0]!)),
      )
    return known.get(neighbors)!
  }
}

/** Only valid IDs count, which bounds the work for each of a port's neighbors. */
const indexSubinterfaces = memoizeByIdentity((children: readonly StoredRow[]): ReadonlyMap<string, Row> => {
  const tagged = children.filter(
    ({ row }) => row.type === 'vlan' && /^[0-4]?\d{0,3}$/.test(String(row.vlans)),
  )
  return new Map(tagged.map(({ row }) => [String(row.vlans), row]))
})

/** Pairs the VLAN subinterfaces of two connected ports by their VLAN ID. */
export function pairSubinterfaces(local: Row, remote: Row, snapshot: NetworkState, hosts: [string, string]) {
  const indexByVlan = ({ interface: name }: Row, hostname: string): ReadonlyMap<string, Row> => {
    const children = name === undefined ? [] : snapshot.findRows(linkTable, hostname, 'parent', name)
    return children.length === 0 ? new Map() : indexSubinterfaces(children)
  }
  const remoteByVlan = indexByVlan(remote, hosts[1])
  return [...indexByVlan(local, hosts[0])].flatMap(([vlan, row]) =>
    remoteByVlan.has(vlan) ? [[row, remoteByVlan.get(vlan)!] as const] : [],
  )
}

/** Returns the row for one end of a link; undefined if the host has no such interface. */
function findLinkEnd(
  snapshot: NetworkState,
  { table, useBond, findRow = ([first]) => first }: LinkComparison,
  hostname: string,
  name: string,
): LinkEnd | undefined {
  const port = snapshot.findLink(hostname, name)
  if (!port) return undefined
  const master = snapshot.findLink(hostname, port.master)
  const end = useBond && master && isBondType(master.type) ? master : port
  const own = snapshot.findRows(table, hostname, 'interface', end.interface)
  const unit = own.length === 0 && findUntaggedUnit(snapshot, hostname, end.interface)
  const rows = unit ? snapshot.findRows(table, hostname, 'interface', unit) : own
  return findRow(rows) ?? NO_ROW
}

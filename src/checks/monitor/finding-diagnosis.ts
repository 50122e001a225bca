import type { NeighborMemory } from '../../network/cabling/neighbor-memory.ts'
import { isSparePort } from '../../network/cabling/wiring.ts'
import type { NetworkState } from '../../network/state/network-state.ts'
import {
  type Diagnosis,
  diagnoseBgpSession,
  diagnoseDaemon,
  type PortName,
} from '../../protocol/alerts/diagnosis.ts'
import { getUnreadableHoldMs } from '../../protocol/alerts/unreadable-hold.ts'
import { DIRECTORY_SUBJECT } from '../../protocol/values/backup-directory.ts'
import { type Row, type Table, toListItems } from '../../tables/core/table.ts'
import { vxlanTable } from '../../tables/l2/vxlan.ts'
import { isBondType, isCabledPort, MAX_STACK_DEPTH } from '../../tables/link/link.ts'
import { BGP_STATE_SHUT_DOWN, bgpDetailsTable, bgpTable } from '../../tables/routing/bgp.ts'
import { isisTable } from '../../tables/routing/isis.ts'
import { ospfTable } from '../../tables/routing/ospf.ts'
import type { CheckFinding } from '../engine/evaluate.ts'
import { VTEP_ADDRESS_TEST } from '../evpn-vtep-faults.ts'
import { oneWayLldpTest } from '../lldp-gaps.ts'
import { classifyKind, LABEL_BY_CHECK, toSubject } from './classification.ts'

/** Bounds the size of a condition. The nodes only help to group it. */
const MAX_REMOTE_NODES = 20
/** FRR's default. */
const ISIS_HELLO_MULTIPLIER = 10
/** BIRD's, which does not report the configured one. */
const DEFAULT_BGP_HOLD_TIME_MS = 240_000

/** Diagnoses a finding that does not describe its own parts. */
export function diagnoseFinding(check: string, finding: CheckFinding, snapshot: NetworkState): Diagnosis {
  const { hostname, test, about, remoteVteps } = finding
  const kind = classifyKind(check, finding)
  if (check === 'cluster' && finding.subject === DIRECTORY_SUBJECT) return { kind, object: DIRECTORY_SUBJECT }
  // The servers' certificates end together, and all of them miss a backup of the master.
  if (check === 'cluster') return { kind, signatures: [`cluster ${test} ${toSubject(check, finding)}`] }
  if (kind === 'session-down' && check === 'bgp') {
    const isShut = snapshot
      .findRows(bgpTable, hostname, 'peerName', about.peerName)
      .some(({ row }) => row.vrf === about.vrf && row.state === BGP_STATE_SHUT_DOWN)
    return diagnoseBgpSession(about.vrf!, about.peerName!, isShut)
  }
  if (kind === 'session-down') return { kind, protocol: LABEL_BY_CHECK[check] ?? 'WireGuard' }
  if (kind === 'link-down' && test === 'LACP') return { kind, linkState: 'has lost LACP' }
  if (kind === 'link-flaps') return { kind, linkState: 'is flapping' }
  if (about.vrid !== undefined) return { kind, signatures: [`VRID ${about.vrid}`] }
  if (kind === 'daemon')
    return {
      ...diagnoseDaemon(about.table!),
      holdMs: getUnreadableHoldMs(about.table!, snapshot.isPolled(hostname)),
    }
  if (test === oneWayLldpTest.name) return { kind, object: test, isOneWay: true }
  if (kind === 'link-setting') return { kind, object: check === 'mtu' || test.endsWith('MTU') ? 'MTU' : test }
  if (kind === 'duplicate') {
    const address = about.address?.split('/')[0]
    const title = address && `${address} is a duplicate address on ${hostname} ${about.interface}`
    return { kind, signatures: [`${test} ${address ?? about.prefix}`], ...(title && { title }) }
  }
  const vteps = new Set<unknown>(remoteVteps?.slice(0, MAX_REMOTE_NODES))
  const hasVtep = (name: string) =>
    snapshot.getLastKnownRows(vxlanTable, name).some(({ row }) => vteps.has(row.vtepIp))
  return {
    kind,
    object: `${test} ${toSubject(check, finding)}`,
    ...(about.vni !== undefined && { vnis: [about.vni], signatures: [`${test} ${hostname}`] }),
    ...(test === VTEP_ADDRESS_TEST && { isVtepMissing: true }),
    ...(vteps.size > 0 && { remoteNodes: snapshot.hostnames.filter(hasVtep) }),
  }
}

/** Returns for how long a session may have stayed up without hearing its neighbor, if it timed out. */
export function findHoldTimeMs(
  check: string,
  { hostname, about }: CheckFinding,
  snapshot: NetworkState,
): number | undefined {
  const findRow = (table: Table, key: string) =>
    snapshot.unobserved
      .getLastKnownRows(table, hostname)
      .find(({ row }) => row[key] === about[key] && row.vrf === (about.vrf ?? row.vrf))?.row
  const toMs = (seconds: unknown) => 1000 * Number(seconds) || undefined
  if (check === 'ospf') return toMs(findRow(ospfTable, 'interface')?.deadInterval)
  if (check === 'isis')
    return toMs(ISIS_HELLO_MULTIPLIER * Number(findRow(isisTable, 'interface')?.helloInterval))
  if (check !== 'bgp' || !/hold timer/i.test(String(findRow(bgpTable, 'peerName')?.reason))) return undefined
  return toMs(findRow(bgpDetailsTable, 'peerName')?.configuredHoldTime) ?? DEFAULT_BGP_HOLD_TIME_MS
}

/** Describes the cable of an interface, and what is down beneath it. */
export function diagnosePort(
  port: PortName,
  snapshot: NetworkState,
  neighbors: NeighborMemory,
): Partial<Diagnosis> {
  const { hostname } = port
  const link = snapshot.findLink(hostname, port.interface)
  const neighbor = neighbors.getNeighbors(hostname).get(port.interface)
  const peer = neighbor && snapshot.resolveHost(neighbor.peerHostname)
  const ends = peer ? [port, { hostname: peer, interface: neighbor.peerInterface }] : [port]
  const below = listLinksBelow(link, hostname, snapshot)
  const carriers = link?.state === 'up' ? [] : below.filter(isDown).map((row) => String(row.interface))
  const master = typeof link?.master === 'string' ? [link.master] : []
  const shutPort = [...ends, ...[...carriers, ...master].map((name) => ({ hostname, interface: name }))].find(
    (end) => snapshot.findLink(end.hostname, end.interface)?.adminState === 'down',
  )
  const vnis = [link, ...below].flatMap((row) => (row?.vni == null ? [] : String(row.vni)))
  const isSpare = ends.length === 2 && ends.some((end) => isSparePort(snapshot, neighbors, end))
  const isSeenByPeer = peer !== undefined && isDown(snapshot.findLink(peer, neighbor?.peerInterface))
  const trunk = findTrunk(link, hostname, snapshot)
  return {
    ...(trunk !== undefined && { trunk }),
    ...(neighbor && { peerInterface: neighbor.peerInterface }),
    ...(carriers.length > 0 && { carriers }),
    ...(shutPort && { shutPort }),
    ...(vnis.length > 0 && { vnis }),
    ...(isSpare && { isSpare }),
    ...(isSeenByPeer && { isSeenByPeer }),
  }
}

const isDown = (link: Row | undefined): boolean => link?.state === 'down'

function findTrunk(link: Row | undefined, hostname: string, snapshot: NetworkState): string | undefined {
  const master = snapshot.findLink(hostname, link?.master)
  if (master && isBondType(master.type)) return String(master.interface)
  const parent = link?.type === 'vlan' ? snapshot.findLink(hostname, link.parent) : undefined
  return parent && isCabledPort(parent) ? String(parent.interface) : undefined
}

function listLinksBelow(top: Row | undefined, hostname: string, snapshot: NetworkState): Row[] {
  const found = new Set<Row>()
  for (let depth = 0, level = top ? [top] : []; depth < MAX_STACK_DEPTH; depth++) {
    const names = new Set(level.flatMap(({ parent, members }) => [parent ?? [], toListItems(members)].flat()))
    level = [...names].map((name) => snapshot.findLink(hostname, name)).filter((link) => link !== undefined)
    level = level.filter((link) => !found.has(link))
    for (const link of level) found.add(link)
  }
  return [...found]
}

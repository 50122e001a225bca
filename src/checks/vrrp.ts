import { formatShortList } from '../base/text/format/short-list.ts'
import { truncatePrintable } from '../base/text/format/table.ts'
import { isLinkLocal, parsePrefix, toNetworkAddress } from '../base/text/net/ip.ts'
import type { NetworkState } from '../network/state/network-state.ts'
import { isRecent } from '../protocol/core/recency.ts'
import { checkSpecs } from '../protocol/query/check-specs.ts'
import { type Row, type StoredRow, toListItems } from '../tables/core/table.ts'
import { servicesTable } from '../tables/host/services.ts'
import { addressTable } from '../tables/l3/address.ts'
import { linkTable } from '../tables/link/link.ts'
import { vrrpTable as table, VRRP_FAULTS } from '../tables/routing/vrrp.ts'
import { requireDaemons } from './engine/crashed-daemons.ts'
import { createIndexedRowTest, createRowTest, type RowProblem, toLimitProblem } from './engine/row-tests.ts'
import { type CheckDefinition, NODE_SUMMARY_COUNTERS } from './engine/types.ts'

/** A backup takes over within 4 s at the default interval, and the agents report it one after the other. */
const ELECTION_MS = 6000

/** The protocol's limit for one virtual router. */
const MAX_ADDRESSES = 255

const SERVICE_LINK_TYPES: readonly unknown[] = ['loopback', 'dummy', 'ipip']

const toSubject = (row: Row) => ({
  interface: `${row.interface}`,
  vrid: `${row.vrid}`,
  address: toListItems(row.addresses).find((ip) => !isLinkLocal(ip)) ?? toListItems(row.addresses)[0] ?? '-',
})
const ROUTERS = { table, toSubject, where: ({ state }: Row) => state !== 'shutdown' }

/**
 * Identifies the virtual addresses of a router across nodes. The VRID is left out, because routers that
 * disagree on it are both master. A link-local address counts only without others, and only in its subnet.
 */
function listAddressKeys(snapshot: NetworkState, { hostname, row }: StoredRow): string[] {
  const addresses = toListItems(row.addresses).slice(0, MAX_ADDRESSES)
  const vrf = truncatePrintable(
    String(row.vrf ?? snapshot.findLink(hostname, row.interface)?.vrf ?? 'default'),
  )
  const global = addresses.filter((ip) => !isLinkLocal(ip))
  if (global.length > 0) return global.map((ip) => `${vrf} ${ip}`)
  return snapshot.findRows(addressTable, hostname, 'interface', row.interface).flatMap(({ row: own }) => {
    const subnet = isLinkLocal(`${own.address}`) ? undefined : parsePrefix(`${own.address}`)
    return subnet ? addresses.map((ip) => `${vrf} ${ip} ${toNetworkAddress(subnet)}`) : []
  })
}

const listHosts = (routers: readonly StoredRow[]) => [...new Set(routers.map(({ hostname }) => hostname))]

/** Evaluates one virtual address by all its routers, including the last known ones of silent nodes. */
function evaluateElection(
  snapshot: NetworkState,
  routers: readonly StoredRow[],
  otherAddresses: ReadonlySet<string>,
): RowProblem {
  const current = routers.filter(({ hostname }) => snapshot.rows(table, hostname))
  const masters = listHosts(current.filter(({ row }) => row.state === 'master')).sort()
  if (masters.length === 1) return undefined
  if (masters.length === 0) {
    const silent = routers.find(({ hostname }) => !snapshot.rows(table, hostname))
    if (silent)
      return { unknown: `no master is known; ${snapshot.explainUnknownPeer([table], silent.hostname)}` }
    // vrrpd is a backup only while it receives a master's advertisements. A keepalived may instead have
    // failed a tracked script.
    const backups = current.filter(({ row }) => row.state === 'backup')
    const isHeldElsewhere = toListItems(routers[0]!.row.addresses)
      .slice(0, MAX_ADDRESSES)
      .some((ip) => otherAddresses.has(ip))
    if (
      isHeldElsewhere ||
      backups.some(({ row }) => row.daemon !== 'keepalived') ||
      (backups.length > 0 && current.length === 1)
    )
      return { unknown: 'the master is not a monitored node', isAdvisory: true }
  }
  const isElecting = ({ agentTime }: StoredRow) => isRecent(agentTime, snapshot.at, ELECTION_MS)
  if (current.some(isElecting)) return { unknown: 'an election is in progress' }
  return masters.length === 0
    ? 'no master'
    : { reason: `more than one master: ${formatShortList(masters)}`, namedNodes: masters }
}

const masterTest = createIndexedRowTest('Master', ROUTERS, (snapshot) => {
  const routersByAddress = new Map<string, StoredRow[]>()
  for (const hostname of snapshot.hostnames)
    for (const router of snapshot.rows(table, hostname) ?? snapshot.getLastKnownRows(table, hostname))
      for (const key of listAddressKeys(snapshot, router))
        (routersByAddress.get(key) ?? routersByAddress.set(key, []).get(key)!).push(router)
  // The master may be a node that does not report VRRP.
  const others =
    routersByAddress.size > 0 ? snapshot.hostnames.filter((name) => !snapshot.rows(table, name)?.length) : []
  const otherAddresses = new Set(
    others
      .flatMap((hostname) => snapshot.rows(addressTable, hostname) ?? [])
      // With direct routing, each real server behind a balancer has the address, and is not a gateway.
      .filter(
        ({ hostname, row }) => !SERVICE_LINK_TYPES.includes(snapshot.findLink(hostname, row.interface)?.type),
      )
      .map(({ row }) => String(row.address).split('/')[0]!)
      .filter((ip) => !isLinkLocal(ip)),
  )
  const problems = new Map<Row, RowProblem>()
  for (const routers of routersByAddress.values()) {
    const problem = evaluateElection(snapshot, routers, otherAddresses)
    for (const { row } of routers)
      if (typeof problems.get(row) !== 'string') problems.set(row, problem ?? problems.get(row))
  }
  return (row) => {
    if (typeof problems.get(row) !== 'string' && toListItems(row.addresses).length > MAX_ADDRESSES)
      return toLimitProblem(`only its first ${MAX_ADDRESSES} addresses were checked`)
    if (problems.has(row)) return problems.get(row)
    const missing = toListItems(row.addresses).length > 0 ? 'subnet' : 'virtual address'
    return { unknown: `no ${missing} identifies its peers`, isAdvisory: true }
  }
})

export const vrrpCheck: CheckDefinition = {
  line: checkSpecs.vrrp,
  reads: [table, linkTable, addressTable, servicesTable],
  columns: { interface: 'Interface', vrid: 'VRID', address: 'Address' },
  inventory: { table, toSubject, noun: 'VRRP router' },
  summary: [
    ...NODE_SUMMARY_COUNTERS,
    ['Total Routers', 'totalRouterCount', 'checkedItems'],
    ['Failed Routers', 'failedRouterCount', 'failedItems'],
  ],
  tests: [
    requireDaemons(
      ['vrrpd'],
      createRowTest('Router State', ROUTERS, ({ state }) => VRRP_FAULTS.get(state)),
    ),
    { ...masterTest, settleMs: ELECTION_MS },
  ],
}

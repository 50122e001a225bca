import { formatShortList } from '../base/text/format/short-list.ts'
import { containsSubnet, parsePrefix } from '../base/text/net/ip.ts'
import { subtractList } from '../base/text/parse/subtract-list.ts'
import { dynamicBgpAdjacencies } from '../network/expectations/routing-ports.ts'
import { mayDifferByHeaders } from '../network/state/frame-mtu.ts'
import { indexByHost } from '../network/state/host-index.ts'
import type { NetworkState } from '../network/state/network-state.ts'
import { createRowIndex } from '../network/state/row-index.ts'
import { checkSpecs } from '../protocol/query/check-specs.ts'
import type { Row, StoredRow, Table } from '../tables/core/table.ts'
import { toListItems } from '../tables/core/table.ts'
import { servicesTable } from '../tables/host/services.ts'
import { addressTable } from '../tables/l3/address.ts'
import { linkTable } from '../tables/link/link.ts'
import {
  BGP_STATE_SHUT_DOWN,
  bgpDetailsTable,
  bgpRangesTable,
  bgpTable as table,
} from '../tables/routing/bgp.ts'
import { requireDaemons } from './engine/crashed-daemons.ts'
import {
  createRowTest,
  createUniquenessTest,
  doubtMismatch,
  evaluateRows,
  findPeerProblem,
  lacksFields,
  type RowProblem,
} from './engine/row-tests.ts'
import { type CheckDefinition, type CheckTest, SESSION_SUMMARY_COUNTERS } from './engine/types.ts'
import { createLostAdjacencyTest, LOSS_ID_COLUMN, listLossWarnings } from './reachability/lost-adjacencies.ts'

const toSubject = (row: Row) => ({
  vrf: String(row.vrf),
  peerName: String(row.peerName),
  peerHostname: String(row.peerHostname ?? '-'),
})

const DETAILS = { table: bgpDetailsTable, toSubject }

const findSessions = createRowIndex(({ vrf, peerName }) => `${vrf} ${peerName}`)
const findAddresses = createRowIndex(({ vrf, address }) => `${vrf} ${String(address).split('/')[0]}`)
const LOCAL_FIELDS = ['routerId', 'localAddress']
const REMOTE_FIELDS = ['peerRouterId', 'peerAddress']

function toEndsKey(row: Row, fields: readonly string[]): string | undefined {
  const names = fields.map((field) => row[field])
  return names.every((name) => typeof name === 'string') ? names.join(' ') : undefined
}

const indexSessionEnds = indexByHost(
  (snapshot, hostname) => snapshot.rows(bgpDetailsTable, hostname) ?? [],
  ({ row }) => [toEndsKey(row, [...LOCAL_FIELDS, ...REMOTE_FIELDS]) ?? []].flat(),
)

/** Returns a lookup from a session to the row that its peer reports for it. */
function indexRemoteEnds(snapshot: NetworkState): (row: Row) => StoredRow | undefined {
  snapshot.noteReads([bgpDetailsTable])
  const byEnds = indexSessionEnds(snapshot)
  const fields = [...REMOTE_FIELDS, ...LOCAL_FIELDS]
  return (row) => byEnds.get(toEndsKey(row, fields) ?? '')?.at(-1)
}

/** Explains why the remote end is unknown although the peer has an agent. */
function findUnknownPeer({ hostname, row }: StoredRow, needs: readonly Table[], snapshot: NetworkState) {
  const [session] = findSessions(snapshot.rows(table, hostname), `${row.vrf} ${row.peerName}`)
  const peer = snapshot.resolveHost(String(session?.row.peerHostname ?? ''))
  return peer === undefined ? undefined : findPeerProblem(snapshot, needs, peer)
}

/** Parses entries such as `ipv4Unicast: 360`, keyed by address family. */
function parseStalePathTimes(row: Row): ReadonlyMap<string, string> {
  return new Map(toListItems(row.stalePathTimes).map((text) => text.split(': ') as [string, string]))
}

/**
 * Creates a test that compares both ends of a session. Sessions whose peer has no agent, such as those to a
 * provider, are not counted.
 * @param findDifferences returns undefined if there is nothing to compare
 */
function createPeerComparisonTest(
  name: string,
  extraTables: readonly Table[],
  findDifferences: (local: StoredRow, remote: StoredRow, snapshot: NetworkState) => string[] | undefined,
): CheckTest {
  const needs = [bgpDetailsTable, ...extraTables]
  return {
    name,
    needs,
    createEvaluator(snapshot) {
      const findRemoteEnd = indexRemoteEnds(snapshot)
      const areAllKnown = snapshot.hostnames.every(snapshot.createCompletenessTest(needs))
      return (hostname) => {
        // Has the sessions that count. One that passes has no problem.
        const problems = new Map<StoredRow, RowProblem>()
        for (const localEnd of snapshot.rows(bgpDetailsTable, hostname) ?? []) {
          const remoteEnd = findRemoteEnd(localEnd.row)
          const differences = remoteEnd && findDifferences(localEnd, remoteEnd, snapshot)
          if (!differences) {
            // With nothing to compare, a session counts only if the data of its peer is missing.
            const unknown = areAllKnown ? undefined : findUnknownPeer(localEnd, needs, snapshot)
            if (unknown !== undefined) problems.set(localEnd, unknown)
          } else if (differences.length === 0) problems.set(localEnd, undefined)
          else {
            const inputs = listInputs(localEnd, remoteEnd, snapshot)
            problems.set(localEnd, doubtMismatch(snapshot, formatShortList(differences), ...inputs))
          }
        }
        return evaluateRows([...problems.keys()], toSubject, (localEnd) => problems.get(localEnd))
      }
    },
  }
}

/** Lists the rows that a comparison of two ends may rest on. */
const listInputs = (localEnd: StoredRow, remoteEnd: StoredRow, snapshot: NetworkState) =>
  [localEnd, remoteEnd].flatMap((end) => [
    end,
    ...snapshot.findRows(
      linkTable,
      end.hostname,
      'interface',
      findSessionInterface(end, snapshot)?.interface,
    ),
  ])

/** Returns the link row of the interface that faces the peer; undefined for a multihop session. */
export function findSessionInterface(
  { hostname, row }: Pick<StoredRow, 'hostname' | 'row'>,
  snapshot: NetworkState,
): Row | undefined {
  const peer = parsePrefix(String(row.peerName))
  if (!peer) return snapshot.findLink(hostname, row.peerName)
  const local = findAddresses(snapshot.rows(addressTable, hostname), `${row.vrf} ${row.localAddress}`)[0]?.row
  const subnet = parsePrefix(String(local?.address))
  if (!subnet || !containsSubnet(subnet, peer)) return undefined
  return snapshot.findLink(hostname, local?.interface)
}

/** FRR's summary, and so the `bgp` table, omits a neighbor that is activated in no address family. */
const establishmentTest: CheckTest = {
  name: 'Session Establishment',
  needs: [table],
  createEvaluator: (snapshot) => (hostname) => {
    const sessions = snapshot.rows(table, hostname)!
    const inactive = (snapshot.rows(bgpDetailsTable, hostname) ?? []).filter(
      ({ row }) => hasNoFamily(row) && findSessions(sessions, `${row.vrf} ${row.peerName}`).length === 0,
    )
    return evaluateRows([...sessions, ...inactive], toSubject, ({ row }) => {
      if (hasNoFamily(row)) return 'not established: no address family is activated'
      if (row.state === 'established') return undefined
      if (row.state === BGP_STATE_SHUT_DOWN) return 'administratively down'
      return row.reason ? `not established: ${row.reason}` : 'not established'
    })
  },
}

/** The last known rows identify a device, so that its sessions do not fail while it is unreachable. */
function hasPolledPeer({ peerRouterId, peerAddress }: Row, snapshot: NetworkState): boolean {
  const hasRow = (source: Table, matches: (row: Row) => boolean) =>
    snapshot.polledHostnames.some((device) => {
      snapshot.noteRead(source, device)
      return snapshot.getLastKnownRows(source, device).some(({ row }) => matches(row))
    })
  return (
    hasRow(bgpDetailsTable, ({ routerId }) => typeof routerId === 'string' && routerId === peerRouterId) ||
    hasRow(addressTable, ({ address }) => String(address).startsWith(`${peerAddress}/`))
  )
}

const hasNoFamily = ({ activeFamilies }: Row) => Array.isArray(activeFamilies) && activeFamilies.length === 0

/**
 * A family that only one side offers carries no routes, although the session is up. FRR offers IPv4 unless it
 * is told not to, so two kinds of session may not need it: those between loopbacks that have EVPN in common,
 * and those that only lack the other IP version than that of their addresses.
 */
function compareFamilies(row: Row, snapshot: NetworkState, hostname: string): RowProblem {
  const { sentFamilies: sent, receivedFamilies: received } = row
  if (!Array.isArray(sent) || !Array.isArray(received)) return undefined
  const localOnly = subtractList(sent, received)
  const peerOnly = subtractList(received, sent)
  const oneSided = [
    ...localOnly.map((family) => `${family} (local only)`),
    ...peerOnly.map((family) => `${family} (peer only)`),
  ]
  if (oneSided.length === 0) return undefined
  const reason = `address family mismatch: ${oneSided.join(', ')}`
  const isOverlay =
    [sent, received].every((families) => families.includes('l2VpnEvpn')) &&
    snapshot.rows(addressTable, hostname) !== undefined &&
    findSessionInterface({ hostname, row }, snapshot) === undefined
  const version = parsePrefix(String(row.peerName))?.version
  const isOtherVersion =
    version !== undefined &&
    sent.includes(`ipv${version}Unicast`) &&
    [...localOnly, ...peerOnly].every((family) => family === `ipv${version === 4 ? 6 : 4}Unicast`)
  return isOverlay || isOtherVersion ? { reason, isHarmless: true } : reason
}

export const bgpLossTest = createLostAdjacencyTest(dynamicBgpAdjacencies, {
  toSubject: ({ hostname, interface: name, id, peer }, snapshot) =>
    toSubject({
      vrf: snapshot.findLink(hostname, name)?.vrf ?? 'default',
      peerName: id,
      peerHostname: peer ?? null,
    }),
})

export const bgpCheck: CheckDefinition = {
  line: checkSpecs.bgp,
  reads: [table, bgpDetailsTable, bgpRangesTable, linkTable, addressTable, servicesTable],
  columns: { vrf: 'VRF', peerName: 'Peer Name', peerHostname: 'Peer Hostname', ...LOSS_ID_COLUMN },
  inventory: { table, toSubject, noun: 'session' },
  summary: SESSION_SUMMARY_COUNTERS,
  tests: [
    requireDaemons(['bgpd', 'bird', 'bird6'], establishmentTest),
    createRowTest(
      'Address Families',
      { ...DETAILS, fields: ['sentFamilies', 'receivedFamilies'] },
      compareFamilies,
    ),
    createRowTest(
      'Hold Time',
      { ...DETAILS, fields: ['holdTime', 'configuredHoldTime'] },
      (row, snapshot, hostname) => {
        const { holdTime: negotiated, configuredHoldTime: configured } = row
        if (typeof negotiated !== 'number' || typeof configured !== 'number') return undefined
        // Vendors' defaults differ, and both ends use the lower one.
        if (negotiated === configured || snapshot.isPolled(hostname)) return undefined
        if (hasPolledPeer(row, snapshot)) return undefined
        return { reason: `Hold time mismatch (${configured}, ${negotiated})`, isHarmless: true }
      },
    ),
    createUniquenessTest('Router ID', { ...DETAILS, fields: ['routerId'] }, ({ routerId, vrf }) =>
      routerId === null ? undefined : `${routerId} (VRF ${vrf})`,
    ),
    // If one end drops stale routes of a graceful restart earlier, traffic flows in one direction only.
    createPeerComparisonTest('Stale-path Time', [], (localEnd, remoteEnd, snapshot) => {
      if (
        [localEnd, remoteEnd].some((end) => lacksFields(snapshot, end.hostname, end.row, ['stalePathTimes']))
      )
        return undefined
      const remote = parseStalePathTimes(remoteEnd.row)
      return [...parseStalePathTimes(localEnd.row)].flatMap(([family, time]) => {
        const remoteTime = remote.get(family) ?? time
        return remoteTime === time ? [] : [`${family}: Stale-path time mismatch (${time}, ${remoteTime})`]
      })
    }),
    // Keepalives are small, so the session stays up while large packets are dropped.
    createPeerComparisonTest('Interface MTU', [linkTable, addressTable], (localEnd, remoteEnd, snapshot) => {
      const local = findSessionInterface(localEnd, snapshot)?.mtu
      const remote = findSessionInterface(remoteEnd, snapshot)?.mtu
      if (typeof local !== 'number' || typeof remote !== 'number') return undefined
      if (mayDifferByHeaders(snapshot, [localEnd.hostname, remoteEnd.hostname], [local, remote]))
        return undefined
      return local === remote ? [] : [`MTU mismatch (${local}, ${remote})`]
    }),
    // RFC 8212: the session is established, but FRR discards every route.
    createRowTest(
      'Policy',
      { ...DETAILS, fields: ['missingPolicies'] },
      ({ missingPolicies, receivedFamilies }) => {
        const negotiated = new Set(toListItems(receivedFamilies))
        const missing = toListItems(missingPolicies).filter((entry) => negotiated.has(entry.split(' ')[0]!))
        if (missing.length === 0) return undefined
        return `eBGP discards all routes for lack of a policy: ${formatShortList(missing)}`
      },
    ),
    bgpLossTest,
  ],
  listWarnings: (_health, _snapshot, failed) => listLossWarnings(failed),
}

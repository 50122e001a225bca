import { checkSpecs } from '../../../model/queries/check-specs.ts'
import type { FieldValue, Row, StoredRow, Table } from '../../../tables/core/table.ts'
import { addressTable } from '../../../tables/l3/address.ts'
import { linkTable } from '../../../tables/link/link.ts'
import { BGP_STATE_SHUT_DOWN, bgpDetailsTable, bgpTable as table } from '../../../tables/routing/bgp.ts'
import { containsPrefix, parsePrefix } from '../../../text/net/ip.ts'
import { subtractList } from '../../../text/parse/difference.ts'
import { createUniquenessTest, formatShortList } from '../engine/consistency.ts'
import type { CheckSnapshot } from '../engine/snapshot.ts'
import {
  type CheckDefinition,
  type CheckTest,
  evaluateRows,
  SESSION_SUMMARY_FIELDS,
  type TestFinding,
} from '../engine/types.ts'

const toSubject = (row: Row) => ({
  vrf: String(row.vrf),
  peerName: String(row.peerName),
  peerHostname: String(row.peerHostname ?? '-'),
})

const LOCAL_FIELDS = ['routerId', 'localAddress']
const REMOTE_FIELDS = ['peerRouterId', 'peerAddress']

/** Returns a lookup from a session to the row that its peer reports for it. */
function indexRemoteEnds(snapshot: CheckSnapshot): (row: Row) => StoredRow | undefined {
  const toKey = (row: Row, fields: readonly string[]) => {
    const names = fields.map((field) => row[field])
    return names.every((name) => typeof name === 'string') ? names.join(' ') : undefined
  }
  const rows = snapshot.hostnames.flatMap((hostname) => snapshot.rows(bgpDetailsTable, hostname) ?? [])
  const byEndpoints = new Map(
    rows.map((stored) => [toKey(stored.row, [...LOCAL_FIELDS, ...REMOTE_FIELDS]), stored]),
  )
  byEndpoints.delete(undefined)
  return (row) => byEndpoints.get(toKey(row, [...REMOTE_FIELDS, ...LOCAL_FIELDS]))
}

/** Explains why the remote end is unknown although the peer has an agent. */
function explainUnknownPeer({ hostname, row }: StoredRow, needs: readonly Table[], snapshot: CheckSnapshot) {
  const session = snapshot
    .findRows(table, hostname, 'peerName', row.peerName)
    .slice(0, MAX_ROWS_PER_SESSION)
    .find((candidate) => candidate.row.vrf === row.vrf)
  const peer = snapshot.resolveHost(String(session?.row.peerHostname ?? ''))
  const missing = peer && needs.find((candidate) => !snapshot.rows(candidate, peer))
  return missing ? `${peer}: ${snapshot.explainUnknown(missing, peer)}` : undefined
}

/** Parses entries such as `ipv4Unicast: 360`, keyed by address family. */
function parseStalePathTimes(row: Row): ReadonlyMap<string, string> {
  const times = Array.isArray(row.stalePathTimes) ? row.stalePathTimes.map(String) : []
  return new Map(times.map((text) => text.split(': ') as [string, string]))
}

/**
 * Creates a test that compares both ends of a session. Sessions whose peer has no agent, such as those to a
 * provider, are not counted.
 * @param findDifferences returns undefined if there is nothing to compare
 */
function createPeerComparisonTest(
  name: string,
  extraTables: readonly Table[],
  findDifferences: (
    localEnd: StoredRow,
    remoteEnd: StoredRow,
    snapshot: CheckSnapshot,
  ) => readonly string[] | undefined,
): CheckTest {
  const needs = [bgpDetailsTable, ...extraTables]
  return {
    name,
    needs,
    createEvaluator(snapshot) {
      const findRemoteEnd = indexRemoteEnds(snapshot)
      return (hostname) => {
        const outcomes = new Map<StoredRow, Pick<TestFinding, 'verdict' | 'reason'>>()
        for (const localEnd of snapshot.rows(bgpDetailsTable, hostname) ?? []) {
          const remoteEnd = findRemoteEnd(localEnd.row)
          const differences = remoteEnd && findDifferences(localEnd, remoteEnd, snapshot)
          const reason = differences
            ? formatShortList(differences)
            : explainUnknownPeer(localEnd, needs, snapshot)
          if (reason !== undefined)
            outcomes.set(localEnd, { verdict: differences ? 'failed' : 'unknown', reason })
        }
        return evaluateRows([...outcomes.keys()], (localEnd) => {
          const outcome = outcomes.get(localEnd)!
          return outcome.reason === '' ? undefined : { ...outcome, about: toSubject(localEnd.row) }
        })
      }
    },
  }
}

/** Returns the MTU of the interface facing the peer; undefined for a multihop session. */
function findSessionMtu({ hostname, row }: StoredRow, snapshot: CheckSnapshot): FieldValue | undefined {
  const findLinkMtu = (name: FieldValue | undefined) =>
    snapshot.findRows(linkTable, hostname, 'interface', name)[0]?.row.mtu
  const peer = parsePrefix(String(row.peerName))
  if (!peer) return findLinkMtu(row.peerName)
  const addresses = snapshot.findRows(addressTable, hostname, 'vrf', row.vrf).slice(0, MAX_ROWS_PER_SESSION)
  const localAddress = addresses.find((stored) =>
    String(stored.row.address).startsWith(`${row.localAddress}/`),
  )?.row
  const subnet = parsePrefix(String(localAddress?.address))
  return subnet && containsPrefix(subnet, peer) ? findLinkMtu(localAddress?.interface) : undefined
}

/** Bounds a quadratic search: a host can report 10,000 sessions and as many addresses. */
const MAX_ROWS_PER_SESSION = 500

export const bgpCheck: CheckDefinition = {
  line: checkSpecs.bgp,
  reads: [table, bgpDetailsTable],
  columns: [
    ['VRF', 'vrf'],
    ['Peer Name', 'peerName'],
    ['Peer Hostname', 'peerHostname'],
  ],
  summary: SESSION_SUMMARY_FIELDS,
  tests: [
    {
      name: 'Session Establishment',
      needs: [table],
      createEvaluator: (snapshot) => (hostname) =>
        evaluateRows(snapshot.rows(table, hostname) ?? [], ({ row }) => {
          if (row.state === 'established') return undefined
          const failed = row.reason ? `not established: ${row.reason}` : 'not established'
          const reason = row.state === BGP_STATE_SHUT_DOWN ? 'administratively down' : failed
          return { verdict: 'failed', about: toSubject(row), reason }
        }),
    },
    {
      // A family that only one side offers carries no routes, although the session is up.
      name: 'Address Families',
      needs: [bgpDetailsTable],
      createEvaluator: (snapshot) => (hostname) =>
        evaluateRows(snapshot.rows(bgpDetailsTable, hostname) ?? [], ({ row }) => {
          const [sent, received] = [row.sentFamilies, row.receivedFamilies]
          if (!Array.isArray(sent) || !Array.isArray(received)) return undefined
          const oneSided = [
            ...subtractList(sent, received).map((family) => `${family} (local only)`),
            ...subtractList(received, sent).map((family) => `${family} (peer only)`),
          ]
          if (oneSided.length === 0) return undefined
          return {
            verdict: 'failed',
            about: toSubject(row),
            reason: `address family mismatch: ${oneSided.join(', ')}`,
          }
        }),
    },
    {
      name: 'Hold Time',
      needs: [bgpDetailsTable],
      createEvaluator: (snapshot) => (hostname) =>
        evaluateRows(snapshot.rows(bgpDetailsTable, hostname) ?? [], ({ row }) => {
          const [negotiated, configured] = [row.holdTime, row.configuredHoldTime]
          if (typeof negotiated !== 'number' || typeof configured !== 'number' || negotiated === configured)
            return undefined
          return {
            verdict: 'failed',
            about: toSubject(row),
            reason: `Hold time mismatch (${configured}, ${negotiated})`,
          }
        }),
    },
    createUniquenessTest({
      name: 'Router ID',
      table: bgpDetailsTable,
      toKey: (row) => (row.routerId === null ? undefined : `${row.routerId} (VRF ${row.vrf})`),
      toSubject,
    }),
    // If one end drops stale routes of a graceful restart earlier, traffic flows in one direction only.
    createPeerComparisonTest('Stale-path Time', [], (localEnd, remoteEnd) => {
      const remote = parseStalePathTimes(remoteEnd.row)
      return [...parseStalePathTimes(localEnd.row)].flatMap(([family, time]) => {
        const remoteTime = remote.get(family) ?? time
        return remoteTime === time ? [] : [`${family}: Stale-path time mismatch (${time}, ${remoteTime})`]
      })
    }),
    // Keepalives are small, so the session stays up while large packets are dropped.
    createPeerComparisonTest('Interface MTU', [linkTable, addressTable], (localEnd, remoteEnd, snapshot) => {
      const [local, remote] = [findSessionMtu(localEnd, snapshot), findSessionMtu(remoteEnd, snapshot)]
      if (typeof local !== 'number' || typeof remote !== 'number') return undefined
      return local === remote ? [] : [`MTU mismatch (${local}, ${remote})`]
    }),
  ],
}

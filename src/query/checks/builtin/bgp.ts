import { checkSpecs } from '../../../model/queries/check-specs.ts'
import type { FieldValue, Row, StoredRow, Table } from '../../../tables/core/table.ts'
import { addressTable } from '../../../tables/l3/address.ts'
import { linkTable } from '../../../tables/link/link.ts'
import { bgpTable as table } from '../../../tables/routing/bgp.ts'
import { bgpDetailsTable } from '../../../tables/routing/bgp-details.ts'
import { BGP_STATE_SHUT_DOWN } from '../../../tables/routing/bgp-sessions.ts'
import { containsPrefix, parsePrefix } from '../../../text/net/ip.ts'
import { subtractList } from '../../../text/parse/difference.ts'
import { fewOf, notShared } from '../engine/consistency.ts'
import type { Evidence } from '../engine/snapshot.ts'
import { type Check, type Finding, judgeRows, SESSIONS_COUNTED, type Test } from '../engine/types.ts'

const about = (row: Row) => ({
  vrf: String(row.vrf),
  peerName: String(row.peerName),
  peerHostname: String(row.peerHostname ?? '-'),
})

const HERE = ['routerId', 'localAddress']
const THERE = ['peerRouterId', 'peerAddress']

/** What the other end of each session tells of it, as far as it is known who that is. */
function otherEnds(evidence: Evidence): (row: Row) => StoredRow | undefined {
  const named = (row: Row, fields: readonly string[]) => {
    const names = fields.map((field) => row[field])
    return names.every((name) => typeof name === 'string') ? names.join(' ') : undefined
  }
  const rows = evidence.hostnames.flatMap((hostname) => evidence.rows(bgpDetailsTable, hostname) ?? [])
  const found = new Map(rows.map((one) => [named(one.row, [...HERE, ...THERE]), one]))
  found.delete(undefined)
  return (row) => found.get(named(row, [...THERE, ...HERE]))
}

/** Why the other end of a session is not known, though it is on a node with an agent. */
function whyNotKnown({ hostname, row }: StoredRow, needs: readonly Table[], evidence: Evidence) {
  const session = evidence
    .rowsWith(table, hostname, 'peerName', row.peerName)
    .slice(0, LOOKED_THROUGH)
    .find((one) => one.row.vrf === row.vrf)
  const peer = evidence.hostCalled(String(session?.row.peerHostname ?? ''))
  const missing = peer && needs.find((one) => !evidence.rows(one, peer))
  return missing ? `${peer}: ${evidence.whyUnknown(missing, peer)}` : undefined
}

/** By address family, from `ipv4Unicast: 360`. */
function stalePathTimes(row: Row): ReadonlyMap<string, string> {
  const times = Array.isArray(row.stalePathTimes) ? row.stalePathTimes.map(String) : []
  return new Map(times.map((text) => text.split(': ') as [string, string]))
}

/**
 * A test of the sessions whose other end has an agent. The others, such as those with a provider, are not
 * among what it says that it has judged.
 * @param differences each in a few words; undefined: there is nothing to compare
 */
function atBothEnds(
  name: string,
  also: readonly Table[],
  differences: (here: StoredRow, there: StoredRow, evidence: Evidence) => readonly string[] | undefined,
): Test {
  const needs = [bgpDetailsTable, ...also]
  return {
    name,
    needs,
    judge(evidence) {
      const otherEnd = otherEnds(evidence)
      return (hostname) => {
        const said = new Map<StoredRow, Pick<Finding, 'verdict' | 'reason'>>()
        for (const here of evidence.rows(bgpDetailsTable, hostname) ?? []) {
          const there = otherEnd(here.row)
          const found = there && differences(here, there, evidence)
          const reason = found ? fewOf(found) : whyNotKnown(here, needs, evidence)
          if (reason !== undefined) said.set(here, { verdict: found ? 'failed' : 'unknown', reason })
        }
        return judgeRows([...said.keys()], (here) => {
          const one = said.get(here)!
          return one.reason === '' ? undefined : { ...one, about: about(here.row) }
        })
      }
    },
  }
}

/** Of the interface on which the peer of a session is; undefined where there are routers between them. */
function mtuOf({ hostname, row }: StoredRow, evidence: Evidence): FieldValue | undefined {
  const of = (name: FieldValue | undefined) =>
    evidence.rowsWith(linkTable, hostname, 'interface', name)[0]?.row.mtu
  const peer = parsePrefix(String(row.peerName))
  if (!peer) return of(row.peerName)
  const addresses = evidence.rowsWith(addressTable, hostname, 'vrf', row.vrf).slice(0, LOOKED_THROUGH)
  const own = addresses.find((one) => String(one.row.address).startsWith(`${row.localAddress}/`))?.row
  const network = parsePrefix(String(own?.address))
  return network && containsPrefix(network, peer) ? of(own?.interface) : undefined
}

/** Rows that are looked through for each session: a host may tell 10,000 of both. */
const LOOKED_THROUGH = 500

export const bgp: Check = {
  line: checkSpecs.bgp,
  reads: [table, bgpDetailsTable],
  columns: [
    ['VRF', 'vrf'],
    ['Peer Name', 'peerName'],
    ['Peer Hostname', 'peerHostname'],
  ],
  summary: SESSIONS_COUNTED,
  tests: [
    {
      name: 'Session Establishment',
      needs: [table],
      judge: (evidence) => (hostname) =>
        judgeRows(evidence.rows(table, hostname) ?? [], ({ row }) => {
          if (row.state === 'established') return undefined
          const failed = row.reason ? `not established: ${row.reason}` : 'not established'
          const reason = row.state === BGP_STATE_SHUT_DOWN ? 'shut down by configuration' : failed
          return { verdict: 'failed', about: about(row), reason }
        }),
    },
    {
      // A family that one side alone offers carries nothing, and the session is up all the same.
      name: 'Address Families',
      needs: [bgpDetailsTable],
      judge: (evidence) => (hostname) =>
        judgeRows(evidence.rows(bgpDetailsTable, hostname) ?? [], ({ row }) => {
          const [sent, received] = [row.sentFamilies, row.receivedFamilies]
          if (!Array.isArray(sent) || !Array.isArray(received)) return undefined
          const alone = [
            ...subtractList(sent, received).map((family) => `${family} here`),
            ...subtractList(received, sent).map((family) => `${family} at the peer`),
          ]
          if (alone.length === 0) return undefined
          return { verdict: 'failed', about: about(row), reason: `only ${alone.join(', ')}` }
        }),
    },
    {
      name: 'Hold Time',
      needs: [bgpDetailsTable],
      judge: (evidence) => (hostname) =>
        judgeRows(evidence.rows(bgpDetailsTable, hostname) ?? [], ({ row }) => {
          const [agreed, own] = [row.holdTime, row.configuredHoldTime]
          if (typeof agreed !== 'number' || typeof own !== 'number' || agreed === own) return undefined
          return { verdict: 'failed', about: about(row), reason: `Hold time mismatch (${own}, ${agreed})` }
        }),
    },
    notShared({
      name: 'Router ID',
      table: bgpDetailsTable,
      of: (row) => (row.routerId === null ? undefined : `${row.routerId} (VRF ${row.vrf})`),
      about,
    }),
    // How long who restarts is waited for: if one end gives up before the other, packets go one way only.
    atBothEnds('Stale-path Time', [], (here, there) => {
      const theirs = stalePathTimes(there.row)
      return [...stalePathTimes(here.row)].flatMap(([family, time]) => {
        const other = theirs.get(family) ?? time
        return other === time ? [] : [`${family}: Stale-path time mismatch (${time}, ${other})`]
      })
    }),
    // Keepalives are small: the session is up, and large packets are lost.
    atBothEnds('Interface MTU', [linkTable, addressTable], (here, there, evidence) => {
      const [ours, theirs] = [mtuOf(here, evidence), mtuOf(there, evidence)]
      if (typeof ours !== 'number' || typeof theirs !== 'number') return undefined
      return ours === theirs ? [] : [`MTU mismatch (${ours}, ${theirs})`]
    }),
  ],
}

import { checkLines } from '../../model/checks.ts'
import { bgp as table } from '../../tables/bgp.ts'
import { bgpDetails } from '../../tables/bgp-details.ts'
import { SHUT_DOWN } from '../../tables/bgp-sessions.ts'
import type { Row } from '../../tables/table.ts'
import { without } from '../../text/without.ts'
import { type Check, judgeRows, SESSIONS_COUNTED } from './check.ts'
import type { Evidence } from './evidence.ts'
import { fewOf, notShared } from './shared.ts'

const about = (row: Row) => ({
  vrf: String(row.vrf),
  peerName: String(row.peerName),
  peerHostname: String(row.peerHostname ?? '-'),
})

const HERE = ['routerId', 'localAddress']
const THERE = ['peerRouterId', 'peerAddress']

/** What the other end of each session tells of it, as far as it is known who that is. */
function otherEnds(evidence: Evidence): (row: Row) => Row | undefined {
  const named = (row: Row, fields: readonly string[]) => {
    const names = fields.map((field) => row[field])
    return names.every((name) => typeof name === 'string') ? names.join(' ') : undefined
  }
  const rows = evidence.hostnames.flatMap((hostname) => evidence.rows(bgpDetails, hostname) ?? [])
  const found = new Map(rows.map(({ row }) => [named(row, [...HERE, ...THERE]), row]))
  found.delete(undefined)
  return (row) => found.get(named(row, [...THERE, ...HERE]))
}

/** By address family, from `ipv4Unicast: 360`. */
function stalePathTimes(row: Row | undefined): ReadonlyMap<string, string> {
  const times = Array.isArray(row?.stalePathTimes) ? row.stalePathTimes.map(String) : []
  return new Map(times.map((text) => text.split(': ') as [string, string]))
}

export const bgp: Check = {
  line: checkLines.bgp,
  reads: [table, bgpDetails],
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
          const reason = row.state === SHUT_DOWN ? 'shut down by configuration' : failed
          return { verdict: 'failed', about: about(row), reason }
        }),
    },
    {
      // A family that one side alone offers carries nothing, and the session is up all the same.
      name: 'Address Families',
      needs: [bgpDetails],
      judge: (evidence) => (hostname) =>
        judgeRows(evidence.rows(bgpDetails, hostname) ?? [], ({ row }) => {
          const [sent, received] = [row.sentFamilies, row.receivedFamilies]
          if (!Array.isArray(sent) || !Array.isArray(received)) return undefined
          const alone = [
            ...without(sent, received).map((family) => `${family} here`),
            ...without(received, sent).map((family) => `${family} at the peer`),
          ]
          if (alone.length === 0) return undefined
          return { verdict: 'failed', about: about(row), reason: `only ${alone.join(', ')}` }
        }),
    },
    {
      name: 'Hold Time',
      needs: [bgpDetails],
      judge: (evidence) => (hostname) =>
        judgeRows(evidence.rows(bgpDetails, hostname) ?? [], ({ row }) => {
          const [agreed, own] = [row.holdTime, row.configuredHoldTime]
          if (typeof agreed !== 'number' || typeof own !== 'number' || agreed === own) return undefined
          return { verdict: 'failed', about: about(row), reason: `Hold time mismatch (${own}, ${agreed})` }
        }),
    },
    notShared({
      name: 'Router ID',
      table: bgpDetails,
      of: (row) => (row.routerId === null ? undefined : `${row.routerId} (VRF ${row.vrf})`),
      about,
    }),
    {
      // How long who restarts is waited for: if one end gives up before the other, packets go one way only.
      name: 'Stale-path Time',
      needs: [bgpDetails],
      judge(evidence) {
        const otherEnd = otherEnds(evidence)
        return (hostname) =>
          judgeRows(evidence.rows(bgpDetails, hostname) ?? [], ({ row }) => {
            const theirs = stalePathTimes(otherEnd(row))
            const different = [...stalePathTimes(row)].flatMap(([family, time]) => {
              const other = theirs.get(family) ?? time
              return other === time ? [] : [`${family}: Stale-path time mismatch (${time}, ${other})`]
            })
            if (different.length === 0) return undefined
            return { verdict: 'failed', about: about(row), reason: fewOf(different) }
          })
      },
    },
  ],
}

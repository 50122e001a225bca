import { checkSpecs } from '../../../model/queries/check-specs.ts'
import { bfdTable as table } from '../../../tables/routing/bfd.ts'
import { type Check, judgeRows, SESSIONS_COUNTED } from '../engine/types.ts'

export const bfd: Check = {
  line: checkSpecs.bfd,
  reads: [table],
  columns: [
    ['VRF', 'vrf'],
    ['Peer', 'peer'],
    ['Interface', 'interface'],
  ],
  summary: SESSIONS_COUNTED,
  tests: [
    {
      name: 'Session State',
      needs: [table],
      judge: (evidence) => (hostname) =>
        judgeRows(evidence.rows(table, hostname) ?? [], ({ row }) => {
          if (row.state === 'up') return undefined
          const about = {
            vrf: String(row.vrf),
            peer: String(row.peer),
            interface: String(row.interface ?? '-'),
          }
          const why = row.diagnostic ? `: ${row.diagnostic}` : ''
          return { verdict: 'failed', about, reason: `${row.state}${why}` }
        }),
    },
  ],
}

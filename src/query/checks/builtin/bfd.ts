import { checkSpecs } from '../../../model/queries/check-specs.ts'
import { bfdTable as table } from '../../../tables/routing/bfd.ts'
import { type CheckDefinition, evaluateRows, SESSION_SUMMARY_FIELDS } from '../engine/types.ts'

export const bfdCheck: CheckDefinition = {
  line: checkSpecs.bfd,
  reads: [table],
  columns: [
    ['VRF', 'vrf'],
    ['Peer', 'peer'],
    ['Interface', 'interface'],
  ],
  summary: SESSION_SUMMARY_FIELDS,
  tests: [
    {
      name: 'Session State',
      needs: [table],
      createEvaluator: (snapshot) => (hostname) =>
        evaluateRows(snapshot.rows(table, hostname) ?? [], ({ row }) => {
          if (row.state === 'up') return undefined
          const about = {
            vrf: String(row.vrf),
            peer: String(row.peer),
            interface: String(row.interface ?? '-'),
          }
          const diagnostic = row.diagnostic ? `: ${row.diagnostic}` : ''
          return { verdict: 'failed', about, reason: `${row.state}${diagnostic}` }
        }),
    },
  ],
}

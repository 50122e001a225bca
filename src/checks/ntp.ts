import { checkSpecs } from '../protocol/query/check-specs.ts'
import type { Row } from '../tables/core/table.ts'
import { ntpTable as table } from '../tables/host/ntp.ts'
import { evaluateRows, toUnknownOutcome } from './engine/row-tests.ts'
import type { CheckDefinition } from './engine/types.ts'

const toSubject = ({ ntpApp }: Row) => ({ ntpApp: String(ntpApp) })

export const ntpCheck: CheckDefinition = {
  line: checkSpecs.ntp,
  reads: [table],
  columns: { ntpApp: 'NTP App' },
  summary: [
    ['Total Nodes', 'totalNodeCount', 'nodes'],
    ['Checked Nodes', 'checkedNodeCount', 'checkedItems'],
    ['Unknown Nodes', 'unknownNodeCount', 'unknownNodes'],
    ['failed NTP Nodes', 'failedNodeCount', 'failedNodes'],
  ],
  tests: [
    {
      name: 'NTP Sync',
      needs: [table],
      createEvaluator: (snapshot) => (hostname) => {
        const rows = snapshot.rows(table, hostname) ?? []
        if (rows.length === 0) return toUnknownOutcome('no NTP daemon found')
        return evaluateRows(rows, toSubject, ({ row }) => {
          if (row.ntpSync === 'unknown') return { unknown: 'the time daemon runs but does not respond' }
          return row.ntpSync === 'yes' ? undefined : 'the clock is not in sync'
        })
      },
    },
  ],
}

import { checkSpecs } from '../../../model/queries/check-specs.ts'
import { ntpTable as table } from '../../../tables/host/ntp.ts'
import { type CheckDefinition, evaluateRows } from '../engine/types.ts'

export const ntpCheck: CheckDefinition = {
  line: checkSpecs.ntp,
  reads: [table],
  columns: [['NTP App', 'ntpApp']],
  summary: [
    ['Total Nodes', 'totalNodeCount', 'nodes'],
    ['Checked Nodes', 'checkedNodeCount', 'things'],
    ['Unknown Nodes', 'unknownNodeCount', 'unknownNodes'],
    ['failed NTP Nodes', 'failedNodeCount', 'failedNodes'],
  ],
  tests: [
    {
      name: 'NTP Sync',
      needs: [table],
      createEvaluator: (snapshot) => (hostname) => {
        const rows = snapshot.rows(table, hostname) ?? []
        if (rows.length === 0)
          return {
            checked: 0,
            findings: [{ verdict: 'unknown', about: {}, reason: 'no NTP daemon found' }],
          }
        return evaluateRows(rows, ({ row }) =>
          row.ntpSync === 'yes'
            ? undefined
            : {
                verdict: 'failed',
                about: { ntpApp: String(row.ntpApp) },
                reason: 'the clock is not in sync',
              },
        )
      },
    },
  ],
}

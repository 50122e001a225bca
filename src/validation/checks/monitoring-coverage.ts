import { queryWarnings } from '../../model/messages/query-warnings.ts'
import { checkSpecs } from '../../model/queries/check-specs.ts'
import { lldpTable } from '../../tables/link/lldp.ts'
import { pluralize } from '../../text/format/plurals-and-periods.ts'
import { toInterfaceSubject } from '../engine/link-pairs.ts'
import { evaluateRows, toFinding } from '../engine/row-tests.ts'
import type { CheckDefinition, TestFinding } from '../engine/types.ts'

/** Reports blind spots of the other checks: silent agents, unreadable tables, neighbors without agents. */
export const monitoringCoverageCheck: CheckDefinition = {
  line: checkSpecs.coverage,
  reads: [lldpTable],
  columns: { interface: 'Interface', table: 'Table' },
  summary: [
    ['Total Nodes', 'checkedNodeCount', 'nodes'],
    ['Nodes with Gaps', 'failedNodeCount', 'failedNodes'],
    ['Gaps', 'gapCount', 'failedItems'],
  ],
  hasDisjointTests: true,
  listWarnings: ({ areProbesOff }) => (areProbesOff ? [queryWarnings.create('probes-off')] : []),
  tests: [
    {
      name: 'Agents Heard',
      needs: [],
      createEvaluator: (snapshot) => (hostname) => {
        const { status, reason } = snapshot.getLiveness(hostname)!
        const since = snapshot.getLastHeartbeat(hostname)
        const finding = { ...toFinding(`agent is ${status}: ${reason}`), ...(since ? { since } : {}) }
        return { checked: 1, findings: status === 'Fresh' ? [] : [finding] }
      },
    },
    {
      name: 'Tables Read',
      needs: [],
      createEvaluator: (snapshot) => (hostname) => {
        const findings: TestFinding[] = []
        for (const { table, reason, since } of snapshot.listUnreadableTables(hostname))
          findings.push({ ...toFinding(`cannot be read: ${reason}`, { table }), since })
        for (const [table, rows] of Object.entries(snapshot.getOmittedRows(hostname)))
          findings.push(toFinding(`${pluralize(rows, 'row')} not collected`, { table }))
        const isFresh = snapshot.getLiveness(hostname)!.status === 'Fresh'
        return { checked: Math.max(Number(isFresh), findings.length), findings }
      },
    },
    {
      name: 'Far Ends',
      needs: [],
      createEvaluator: (snapshot) => (hostname) =>
        evaluateRows(snapshot.rows(lldpTable, hostname) ?? [], toInterfaceSubject, ({ row }) => {
          const { peers } = snapshot
          return peers.resolveHost(row) ? undefined : peers.explainUnresolved(String(row.peerHostname))
        }),
    },
  ],
}

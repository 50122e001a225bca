import { checkSpecs } from '../../../model/queries/check-specs.ts'
import { lldpTable } from '../../../tables/link/lldp.ts'
import { pluralize } from '../../../text/format/prose.ts'
import { type CheckDefinition, evaluateRows } from '../engine/types.ts'

/**
 * Reports blind spots of the other checks: silent agents, unreadable tables and neighbors without an agent.
 */
export const coverageCheck: CheckDefinition = {
  line: checkSpecs.coverage,
  reads: [lldpTable],
  columns: [
    ['Interface', 'interface'],
    ['Table', 'table'],
  ],
  summary: [
    ['Total Nodes', 'checkedNodeCount', 'nodes'],
    ['Nodes with Gaps', 'failedNodeCount', 'failedNodes'],
    ['Gaps', 'gapCount', 'failedThings'],
  ],
  hasDisjointTests: true,
  tests: [
    {
      name: 'Agents Heard',
      needs: [],
      createEvaluator: (snapshot) => (hostname) => {
        const { status, reason } = snapshot.getLiveness(hostname)!
        const since = snapshot.getLastHeartbeat(hostname)
        const details = { about: {}, reason: `agent is ${status}: ${reason}` }
        const finding = { verdict: 'failed', ...details, ...(since ? { since } : {}) } as const
        return { checked: 1, findings: status === 'Fresh' ? [] : [finding] }
      },
    },
    {
      name: 'Tables Read',
      needs: [],
      createEvaluator: (snapshot) => (hostname) => {
        const findings = [
          ...snapshot.listUnreadableTables(hostname).map(({ table, reason, since }) => ({
            about: { table },
            reason: `cannot be read: ${reason}`,
            since,
          })),
          ...Object.entries(snapshot.getOmittedRows(hostname)).map(([table, rows]) => ({
            about: { table },
            reason: `${pluralize(rows, 'row')} not collected`,
          })),
        ].map((details) => ({ verdict: 'failed', ...details }) as const)
        const isFresh = snapshot.getLiveness(hostname)!.status === 'Fresh'
        return { checked: Math.max(Number(isFresh), findings.length), findings }
      },
    },
    {
      name: 'Far Ends',
      needs: [],
      createEvaluator: (snapshot) => (hostname) =>
        evaluateRows(snapshot.rows(lldpTable, hostname) ?? [], ({ row }) => {
          const peer = String(row.peerHostname)
          if (snapshot.resolveHost(peer) !== undefined) return undefined
          return {
            verdict: 'failed',
            about: { interface: String(row.interface) },
            reason: `${peer} has no agent`,
          }
        }),
    },
  ],
}

import { checkSpecs } from '../../../model/queries/check-specs.ts'
import { lldpTable } from '../../../tables/link/lldp.ts'
import { pluralize } from '../../../text/format/plural.ts'
import { type Check, judgeRows } from '../engine/types.ts'

/** How much of the network the other checks can judge: what is silent, unread, or has no agent at all. */
export const coverage: Check = {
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
  apart: true,
  tests: [
    {
      name: 'Agents Heard',
      needs: [],
      judge: (evidence) => (hostname) => {
        const { status, reason } = evidence.heard(hostname)!
        const since = evidence.lastHeard(hostname)
        const said = { about: {}, reason: `its agent is ${status}: ${reason}` }
        const finding = { verdict: 'failed', ...said, ...(since ? { since } : {}) } as const
        return { of: 1, findings: status === 'Fresh' ? [] : [finding] }
      },
    },
    {
      name: 'Tables Read',
      needs: [],
      judge: (evidence) => (hostname) => {
        const findings = [
          ...evidence
            .unreadable(hostname)
            .map(({ table, why, since }) => ({ about: { table }, reason: `cannot be read: ${why}`, since })),
          ...Object.entries(evidence.leftOut(hostname)).map(([table, rows]) => ({
            about: { table },
            reason: `${pluralize(rows, 'row')} not collected`,
          })),
        ].map((one) => ({ verdict: 'failed', ...one }) as const)
        const isHeard = evidence.heard(hostname)!.status === 'Fresh'
        return { of: Math.max(Number(isHeard), findings.length), findings }
      },
    },
    {
      name: 'Far Ends',
      needs: [],
      judge: (evidence) => (hostname) =>
        judgeRows(evidence.rows(lldpTable, hostname) ?? [], ({ row }) => {
          const peer = String(row.peerHostname)
          if (evidence.hostCalled(peer) !== undefined) return undefined
          return {
            verdict: 'failed',
            about: { interface: String(row.interface) },
            reason: `${peer} has no agent`,
          }
        }),
    },
  ],
}

import { checkLines } from '../../model/checks.ts'
import { lldp } from '../../tables/lldp.ts'
import { type Check, judgeRows } from './check.ts'

/** How much of the network the other checks can judge: what is silent, unread, or has no agent at all. */
export const coverage: Check = {
  line: checkLines.coverage,
  reads: [lldp],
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
        const unread = evidence.unreadable(hostname)
        return {
          of: unread.length,
          findings: unread.map(({ table, why, since }) => ({
            verdict: 'failed' as const,
            about: { table },
            reason: `cannot be read: ${why}`,
            since,
          })),
        }
      },
    },
    {
      name: 'Far Ends',
      needs: [],
      judge: (evidence) => (hostname) =>
        judgeRows(evidence.rows(lldp, hostname) ?? [], ({ row }) => {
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

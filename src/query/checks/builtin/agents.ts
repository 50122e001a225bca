import { checkSpecs } from '../../../model/queries/check-specs.ts'
import type { Check } from '../engine/types.ts'

/** `Rotten` has failed; of who is `Waiting` nobody knows: the servers could not hear it. */
export const agents: Check = {
  line: checkSpecs.agents,
  reads: [],
  columns: [['Status', 'status']],
  summary: [
    ['Checked nodes', 'checkedNodeCount', 'nodes'],
    ['Rotten nodes', 'failedNodeCount', 'failedNodes'],
    ['Unknown nodes', 'unknownNodeCount', 'unknownNodes'],
  ],
  tests: [
    {
      name: 'Agent Health',
      needs: [],
      judge: (evidence) => (hostname) => {
        const { status, reason } = evidence.heard(hostname)!
        const since = evidence.lastHeard(hostname)
        const verdict = status === 'Rotten' ? 'failed' : 'unknown'
        const finding = { verdict, about: { status }, reason, ...(since ? { since } : {}) } as const
        return { of: 1, findings: status === 'Fresh' ? [] : [finding] }
      },
    },
  ],
}

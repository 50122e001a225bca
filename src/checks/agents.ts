import { diagnoseDeviceFailure } from '../protocol/alerts/diagnosis.ts'
import { checkSpecs } from '../protocol/query/check-specs.ts'
import type { CheckDefinition } from './engine/types.ts'

/** `Rotten` fails. `Waiting` is unknown: the servers could not receive heartbeats, or no poller runs. */
export const agentsCheck: CheckDefinition = {
  line: checkSpecs.agents,
  reads: [],
  columns: { status: 'Status' },
  summary: [
    ['Checked nodes', 'checkedNodeCount', 'nodes'],
    ['Rotten nodes', 'failedNodeCount', 'failedNodes'],
    ['Unknown nodes', 'unknownNodeCount', 'unknownNodes'],
  ],
  tests: [
    {
      name: 'Agent Health',
      needs: [],
      createEvaluator: (snapshot) => (hostname) => {
        const { status, reason, deviceState } = snapshot.getLiveness(hostname)!
        const since = snapshot.getLastHeartbeat(hostname)
        const verdict = status === 'Rotten' ? 'failed' : 'unknown'
        // Each state of a device is an alert of its own.
        const parts = (deviceState === 'unreachable' || deviceState === 'login-refused') && {
          listParts: () => [
            { subject: deviceState, diagnosis: diagnoseDeviceFailure(hostname, deviceState) },
          ],
        }
        const finding = { verdict, about: { status }, reason, ...(since ? { since } : {}), ...parts } as const
        return { checked: 1, findings: status === 'Fresh' ? [] : [finding] }
      },
    },
  ],
}

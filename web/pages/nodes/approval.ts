import type { AdminAction } from '../../../src/protocol/console/console-api.ts'
import type { NodeRecord } from '../../../src/protocol/query/node-records.ts'

/**
 * Returns the action that approves a node's request, or else accepts an unaccepted node. The command names
 * the fingerprint that was shown, so that another agent cannot claim the hostname before the confirmation.
 */
export function createApproveAction({
  hostname,
  status,
  asking,
  unaccepted,
}: NodeRecord): AdminAction | undefined {
  const fingerprint = (asking ?? unaccepted)?.fingerprint
  if (!fingerprint) return undefined
  const address = asking?.address ?? null
  return {
    title: `Approve ${hostname}`,
    description:
      `Any machine can claim this name${address === null ? '' : ` and the address ${address}`}. ` +
      `Approve it only if "netq config show server" on the node prints the fingerprint ${fingerprint}.`,
    toWords: () => ['accept', 'agent', hostname, 'fingerprint', fingerprint],
    hasPreview: true,
    // It locks out the agent that has the name now.
    ...(asking && status !== 'Pending' && { isDestructive: true }),
  }
}

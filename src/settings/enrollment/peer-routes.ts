import { z } from 'zod'
import { MAX_HOSTS_PER_REQUEST } from '../../protocol/cluster/peer.ts'

const hostname = z.string().max(253)

/** Forwards the approval of agents to the master. */
export const approvalWriteRoute = {
  path: '/v1/approval',
  request: z.object({
    // `digest` is the SHA-1 of the agent's secret, or a prefix of it.
    agents: z
      .array(z.object({ host: hostname, digest: z.string().regex(/^[0-9a-f]{16,40}$/) }))
      .max(MAX_HOSTS_PER_REQUEST)
      .readonly(),
  }),
  // `changed` lists the hosts that have become polled devices in the meantime.
  response: z.object({ changed: z.array(hostname).max(MAX_HOSTS_PER_REQUEST) }),
}

import { z } from 'zod'
import { MAX_HOSTS_PER_REQUEST } from '../../cluster/definitions/peer.ts'
import { editOutcomeSchema, namedRecordSchema } from '../framework/named-setting.ts'

const hostname = z.string().max(253)

/** Forwards an approval or a change of the tokens to the master. */
export const enrollmentWriteRoute = {
  path: '/v1/settings/enrollment',
  request: z.discriminatedUnion('do', [
    z.object({
      do: z.literal('accept'),
      // `digest` is the SHA-1 of the agent's secret, or a prefix of it.
      agents: z
        .array(z.object({ host: hostname, digest: z.string().regex(/^[0-9a-f]{16,40}$/) }))
        .max(MAX_HOSTS_PER_REQUEST)
        .readonly(),
    }),
    z.object({
      do: z.literal('add'),
      digest: z.string().regex(/^[0-9a-f]{40}$/),
      token: namedRecordSchema.extend({ until: z.int().optional() }),
    }),
    z.object({ do: z.literal('del'), name: z.string().max(100) }),
  ]),
  // `changed` lists the hosts that have become polled devices in the meantime.
  response: z.object({ outcome: editOutcomeSchema, changed: z.array(hostname).max(MAX_HOSTS_PER_REQUEST) }),
}

import { z } from 'zod'
import { decodeStatus } from '../messages/server-status.ts'
import type { ClusterView } from '../protocol/local-api.ts'
import { MAX_THROTTLED_ADDRESSES } from './connections.ts'

const bytes = z.number()
const shortText = z.string().max(2000)
const time = z.number()

export const backupStatusSchema = z.object({
  every: z.number(),
  since: time,
  last: z.exactOptional(time),
  history: z.exactOptional(z.object({ last: z.exactOptional(time) })),
  onMaster: z.exactOptional(z.boolean()),
})

/** A server is low on memory or disk space when less than this fraction is free. */
export const LOW_FREE_FRACTION = 0.1

export function computeFreeFractions(room: NonNullable<ClusterView['servers'][number]['room']>) {
  return { memory: 1 - room.memoryUsed / room.memoryMax, disk: room.diskFree / room.diskTotal }
}

/** The cluster view for the other local daemons. Their version may differ, so unknown fields are dropped. */
export const clusterViewSchema = z.object({
  self: shortText,
  formed: z.boolean(),
  servers: z
    .array(
      z
        .object({
          server: shortText,
          role: shortText,
          status: shortText,
          state: z.unknown().optional(),
          room: z.exactOptional(
            z.object({ memoryUsed: bytes, memoryMax: bytes, diskFree: bytes, diskTotal: bytes }),
          ),
          clock: z.exactOptional(time),
          certificateEnd: z.exactOptional(time),
          backups: z.exactOptional(backupStatusSchema),
          held: z.exactOptional(z.array(shortText).max(MAX_THROTTLED_ADDRESSES)),
          notifierSilentSeconds: z.exactOptional(z.number()),
        })
        .transform(({ status, state, ...rest }) => ({ ...rest, status: decodeStatus({ status, state }) })),
    )
    .max(10),
  lastChange: z.exactOptional(
    z.object({
      time: z.number(),
      to: shortText,
      why: shortText,
      gap: z.exactOptional(z.number()),
      exact: z.exactOptional(z.boolean()),
      stopped: z.exactOptional(z.boolean()),
    }),
  ),
}) satisfies z.ZodType<ClusterView>

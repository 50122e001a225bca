import type { Redis } from 'ioredis'
import { connectAsAdmin } from '../../src/store/client/admin-connection.ts'
import type { LabServer } from './server.ts'

/** The product's timeouts of about a second are too short for a loaded test machine. */
export const LAB_TIMEOUTS = { connectMs: 30_000, commandMs: 60_000 }

/** Connects to a server's Redis or Sentinel as administrator. The caller must disconnect. */
export function openAdminConnection(
  { paths }: LabServer,
  service: 'redis' | 'sentinel' = 'redis',
  timeouts: Partial<typeof LAB_TIMEOUTS> = LAB_TIMEOUTS,
): Promise<Redis> {
  return connectAsAdmin(paths, service, timeouts)
}

import type { Redis } from 'ioredis'
import { readSecrets } from '../../src/config/secrets.ts'
import { connectAsAdmin } from '../../src/store/client/admin-connection.ts'
import type { LabServer } from './server.ts'

/** The product gives up within a second. A busy machine is later than that, and no test is about it. */
export const LAB_TIMEOUTS = { connectMs: 30_000, commandMs: 60_000 }

/** A connection to the Redis or the Sentinel of a server as its administrator; the caller disconnects it. */
export function asAdmin(
  { paths, address }: LabServer,
  service: 'redis' | 'sentinel' = 'redis',
  timeouts: Partial<typeof LAB_TIMEOUTS> = LAB_TIMEOUTS,
): Promise<Redis> {
  return connectAsAdmin({ paths, address, secrets: readSecrets(paths) }, service, timeouts)
}

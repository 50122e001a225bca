import { openAdminConnection } from '../../lab/cluster/admin-connection.ts'
import type { LabServer } from '../../lab/cluster/server.ts'
import { until } from './until.ts'

/** Sends one command to a server's Redis or Sentinel as administrator. */
export async function adminOf(
  server: LabServer,
  service: 'redis' | 'sentinel',
  ...words: [string, ...string[]]
): Promise<unknown> {
  const redis = await openAdminConnection(server, service)
  try {
    return await redis.call(...words)
  } finally {
    redis.disconnect()
  }
}

/**
 * Waits until the AOF buffer is empty, so that a kill loses nothing. Redis delays writes while the disk is
 * busy.
 */
export function written(server: LabServer): Promise<void> {
  return until(`${server.name} has flushed its AOF buffer`, async () =>
    /^aof_buffer_length:0\b/m.test(String(await adminOf(server, 'redis', 'INFO', 'persistence'))),
  )
}

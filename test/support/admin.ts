import { openAdminConnection } from '../../lab/cluster/admin-connection.ts'
import type { LabServer } from '../../lab/cluster/server.ts'
import { until } from './until.ts'

/** Sends one command to a server's Redis or Sentinel as administrator. */
export async function callAsAdmin(
  server: LabServer,
  service: 'redis' | 'sentinel',
  ...args: [string, ...string[]]
): Promise<unknown> {
  const redis = await openAdminConnection(server, service)
  try {
    return await redis.call(...args)
  } finally {
    redis.disconnect()
  }
}

/**
 * Waits until the AOF buffer is empty, so that a kill loses nothing. Redis delays writes while the disk is
 * busy.
 */
export function waitForAofFlush(server: LabServer): Promise<void> {
  return until(`${server.name} has flushed its AOF buffer`, async () =>
    /^aof_buffer_length:0\b/m.test(String(await callAsAdmin(server, 'redis', 'INFO', 'persistence'))),
  )
}

import { openAdminConnection } from '../../lab/cluster/admin-connection.ts'
import type { LabServer } from '../../lab/cluster/server.ts'
import { until } from './until.ts'

/** What the Redis or the Sentinel of a server answers to its administrator. */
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

/** Waits until a kill costs this Redis nothing: it puts a write to its file off while the disk is busy. */
export function written(server: LabServer): Promise<void> {
  return until(`${server.name} has written all that it has`, async () =>
    /^aof_buffer_length:0\b/m.test(String(await adminOf(server, 'redis', 'INFO', 'persistence'))),
  )
}

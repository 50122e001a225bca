import { existsSync } from 'node:fs'
import { isSocketInUse } from '../../base/platform/net/unix-listen.ts'
import type { InstallPaths } from '../../base/platform/paths.ts'
import type { StoreHandle } from '../../store/client/local-connection.ts'

/**
 * Wakes this server's poller once the cluster has a device. A poller without devices releases its memory, and
 * then waits only for a connection to its socket.
 * @returns the delay until the next call, in milliseconds
 */
export async function wakePollerIfNeeded(
  paths: InstallPaths,
  openStore: () => Promise<StoreHandle>,
): Promise<number> {
  if (!existsSync(paths.pollerIdleMarker)) return Infinity
  // The control loop reports an outage of Redis.
  const store = await openStore().catch(() => undefined)
  if (await store?.redis.exists(store.keys.devices).catch(() => 0)) await isSocketInUse(paths.pollerSocket)
  return Infinity
}

/** Tests the services' unix sockets: a process can live, and even beat, while no client can reach it. */
import { existsSync } from 'node:fs'
import { connect } from 'node:net'
import { isSocketInUse } from '../../base/platform/net/unix-listen.ts'
import type { InstallPaths } from '../../base/platform/paths.ts'
import type { ServiceName } from '../../base/platform/service-catalog.ts'

const REPLY_TIMEOUT_MS = 3000

const PROBES: Partial<Record<ServiceName, (paths: InstallPaths) => boolean | Promise<boolean>>> = {
  redis: (paths) => isRedisReplying(paths.redisSocket),
  sentinel: (paths) => isRedisReplying(paths.sentinelSocket),
  'cts-auth': async (paths) =>
    (await isSocketInUse(paths.ctsAuthSocket)) && isSocketInUse(paths.ctsAdminSocket),
  // A connection would keep netqd from going on standby. It connects to its own socket before each heartbeat.
  netqd: (paths) => existsSync(paths.netqdSocket),
  'netq-history': (paths) => isSocketInUse(paths.historySocket),
  // The poller goes on standby too. Its heartbeat shows that it runs.
  'netq-poller': (paths) => existsSync(paths.pollerSocket),
}

/** Returns those of the services that have a socket and do not respond on it. */
export async function findSilentServices(
  paths: InstallPaths,
  names: readonly ServiceName[],
): Promise<ServiceName[]> {
  const answers = await Promise.all(names.map(async (name) => (await PROBES[name]?.(paths)) ?? true))
  return names.filter((_, i) => !answers[i])
}

/** Any reply counts, including the errors of a Redis that is loading, busy, full or requires a login. */
function isRedisReplying(path: string): Promise<boolean> {
  return new Promise((resolve) => {
    const socket = connect({ path, timeout: REPLY_TIMEOUT_MS })
    const finish = (hasReplied: boolean) => {
      resolve(hasReplied)
      socket.destroy()
    }
    socket.on('data', () => finish(true))
    // A Redis without a free connection closes this one, possibly before the command is written.
    socket.on('error', ({ code }: NodeJS.ErrnoException) => finish(code === 'EPIPE' || code === 'ECONNRESET'))
    for (const event of ['timeout', 'end']) socket.on(event, () => finish(false))
    socket.write('PING\r\n')
  })
}

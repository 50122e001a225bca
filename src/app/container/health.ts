import { networkInterfaces, uptime } from 'node:os'
import { join } from 'node:path'
import { CONTAINER_PATHS } from '../../base/platform/daemon/container.ts'
import { readFileIfExists, replaceStatusFile } from '../../base/platform/files.ts'
import type { ServiceName } from '../../base/platform/service-catalog.ts'
import { fetchProbeStatus } from '../../http/client/health-probe.ts'
import { healthProbeRoute } from '../../protocol/cluster/health-routes.ts'
import { HEALTH_PORT } from '../../protocol/cluster/local-api.ts'

/** The health check fails if the entry point has not renewed its verdict for this long. */
const VERDICT_LIFETIME_S = 30
const PROBE_TIMEOUT_MS = 3000

/** Returns a text that is empty until the service is ready, and changes while it makes progress. */
export function readHeartbeat(name: ServiceName): string {
  return readFileIfExists(join(CONTAINER_PATHS.heartbeats, name)) ?? ''
}

/**
 * Writes `<expiry> <exit status> <text>` for the health check, a shell script that only reads this line. The
 * expiry is in seconds of uptime, which a clock step does not change.
 */
export function writeHealthVerdict(path: string, problems: readonly string[]): void {
  const verdict = problems.length === 0 ? '0 healthy' : `1 ${problems.join('; ')}`
  replaceStatusFile(path, `${Math.floor(uptime()) + VERDICT_LIFETIME_S} ${verdict}\n`)
}

/**
 * Returns true if cts-auth reports that the local Redis responds, whatever the state of the other servers.
 * @param boundAddress undefined if cts-auth listens on all addresses, or finds its own in the server list
 */
export async function isLocalStoreUp(boundAddress: string | undefined): Promise<boolean> {
  const local = Object.values(networkInterfaces()).flatMap((list = []) => list.map(({ address }) => address))
  for (const host of boundAddress === undefined ? local : [boundAddress]) {
    const status = await fetchProbeStatus(
      { host, port: HEALTH_PORT, path: healthProbeRoute.path },
      PROBE_TIMEOUT_MS,
    )
    if (status !== undefined) return status === 200
  }
  return false
}

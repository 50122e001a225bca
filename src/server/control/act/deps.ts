import type { ClusterSecrets } from '../../../config/secrets.ts'
import type { ServiceSupervisor } from '../../../platform/daemon/supervisor.ts'
import type { Logger } from '../../../platform/log.ts'
import type { ServerAddresses } from '../../../platform/net/server-addresses.ts'
import type { InstallPaths } from '../../../platform/paths.ts'
import type { PeerClient } from '../../peers/client.ts'
import type { ClusterState } from '../../peers/cluster-state.ts'
import type { AdminConnections } from '../../redis/admin-connections.ts'
import type { RedisFileHandover } from '../../redis/file-handover.ts'

/** Dependencies of the code that executes control actions. */
export interface ActionDeps extends ServerAddresses {
  readonly paths: InstallPaths
  readonly services: ServiceSupervisor
  readonly local: AdminConnections
  readonly state: ClusterState
  readonly peers: PeerClient | undefined
  /** Admin password of the local Redis and Sentinel. */
  readonly admin: string
  readonly log: Logger
}

/** Adds the changing state that ActionExecutor shares with its helpers. */
export interface ActionContext extends ActionDeps {
  secrets(): ClusterSecrets
  /** Services that still run with outdated settings. */
  readonly outdated: Set<'redis' | 'sentinel'>
  readonly handover: RedisFileHandover
}

/** Unwraps a dependency that exists only once the server has an address, such as the peer client. */
export function requireAddressDependency<T>(value: T | undefined): T {
  if (value === undefined) throw new Error('this server has no address: set NETQ_ADDRESS')
  return value
}

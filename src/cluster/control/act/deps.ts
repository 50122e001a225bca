import type { ClusterSecrets } from '../../../base/config/secrets.ts'
import type { Logger } from '../../../base/platform/log.ts'
import type { ServerAddresses } from '../../../base/platform/net/server-addresses.ts'
import type { InstallPaths } from '../../../base/platform/paths.ts'
import type { ClusterState } from '../../peers/cluster-state.ts'
import type { ControlEnvironment } from '../environment.ts'

/** Dependencies of the code that executes control actions. */
export interface ActionDeps extends ServerAddresses, ControlEnvironment {
  /** Only for naming files to Redis and in messages; `files` reads and writes them. */
  readonly paths: InstallPaths
  readonly state: ClusterState
  readonly log: Logger
}

/** Adds the changing state that ActionExecutor shares with its helpers. */
export interface ActionContext extends ActionDeps {
  secrets(): ClusterSecrets
  /** Services that still run with outdated settings. */
  readonly outdated: Set<'redis' | 'sentinel'>
}

/** Unwraps a dependency that exists only once the server has an address, such as the peer client. */
export function requireAddressDependency<T>(value: T | undefined): T {
  if (value === undefined) throw new Error('this server has no address: set NETQ_ADDRESS')
  return value
}

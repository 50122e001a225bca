import type { ClusterSecrets } from '../../../config/secrets.ts'
import type { ServiceSupervisor } from '../../../platform/daemon/supervisor.ts'
import type { Log } from '../../../platform/log.ts'
import type { Paths } from '../../../platform/paths.ts'
import { isRedisTlsOnly } from '../../../store/client/admin-connection.ts'
import type { ClusterState } from '../../peers/cluster-state.ts'
import type { AdminConnections } from '../../redis/admin-connections.ts'
import { startSentinel } from '../../redis/sentinel.ts'
import { requireAddressed } from './deps.ts'

/** Starts the local Sentinel, for the control loop and for a cluster reset. */
export class SentinelLauncher {
  private readonly paths: Paths
  private readonly address: string | undefined
  private readonly services: ServiceSupervisor
  private readonly local: AdminConnections
  private readonly state: ClusterState
  private readonly secrets: () => ClusterSecrets
  private readonly admin: string
  private readonly outdated: Set<'redis' | 'sentinel'>
  private readonly log: Log
  inFlight: Promise<void> | undefined

  constructor(deps: {
    paths: Paths
    address: string | undefined
    services: ServiceSupervisor
    local: AdminConnections
    state: ClusterState
    secrets: () => ClusterSecrets
    admin: string
    outdated: Set<'redis' | 'sentinel'>
    log: Log
  }) {
    this.paths = deps.paths
    this.address = deps.address
    this.services = deps.services
    this.local = deps.local
    this.state = deps.state
    this.secrets = deps.secrets
    this.admin = deps.admin
    this.outdated = deps.outdated
    this.log = deps.log
  }

  /**
   * Starts are serialized. Otherwise a reset and the control loop, which sees no Sentinel during the reset,
   * would stop each other's Sentinel.
   */
  start(master: string, epoch: number): Promise<void> {
    const start: Promise<void> = (this.inFlight ?? Promise.resolve())
      .catch(() => {})
      .then(() => {
        const { order, clusterId } = this.state.desired!
        const address = requireAddressed(this.address)
        const options = { address, order, clusterId, master, epoch, onlyTls: isRedisTlsOnly(this.paths) }
        return startSentinel(
          this.paths,
          this.secrets(),
          this.admin,
          this.services,
          this.local,
          options,
          this.log.warning,
        )
      })
      .then(() => {
        this.outdated.delete('sentinel')
      })
      .finally(() => {
        if (this.inFlight === start) this.inFlight = undefined
      })
    this.inFlight = start
    return start
  }
}

import type { ClusterSecrets } from '../../../config/secrets.ts'
import type { ServiceSupervisor } from '../../../platform/daemon/supervisor.ts'
import type { Log } from '../../../platform/log.ts'
import type { Paths } from '../../../platform/paths.ts'
import { isRedisTlsOnly } from '../../../store/client/admin-connection.ts'
import type { ClusterState } from '../../peers/cluster-state.ts'
import type { LocalConnections } from '../../redis/admin-connections.ts'
import { startSentinel } from '../../redis/sentinel-start.ts'
import { required } from './require-peers.ts'

/** Starts the Sentinel of this server: for the loop, and for whoever finds that it has to be renewed. */
export class SentinelStarts {
  private readonly paths: Paths
  private readonly address: string | undefined
  private readonly services: ServiceSupervisor
  private readonly local: LocalConnections
  private readonly state: ClusterState
  private readonly secrets: () => ClusterSecrets
  private readonly admin: string
  private readonly outdated: Set<'redis' | 'sentinel'>
  private readonly log: Log
  /** The start that is going on. */
  running: Promise<void> | undefined

  constructor(parts: {
    paths: Paths
    address: string | undefined
    services: ServiceSupervisor
    local: LocalConnections
    state: ClusterState
    secrets: () => ClusterSecrets
    admin: string
    outdated: Set<'redis' | 'sentinel'>
    log: Log
  }) {
    this.paths = parts.paths
    this.address = parts.address
    this.services = parts.services
    this.local = parts.local
    this.state = parts.state
    this.secrets = parts.secrets
    this.admin = parts.admin
    this.outdated = parts.outdated
    this.log = parts.log
  }

  /**
   * One at a time: a reset, and the loop, which sees no Sentinel in the middle of it, would stop each
   * other's.
   */
  start(master: string, epoch: number): Promise<void> {
    const start: Promise<void> = (this.running ?? Promise.resolve())
      .catch(() => {})
      .then(() => {
        const { order, clusterId } = this.state.desired!
        const address = required(this.address)
        const watch = { address, order, clusterId, master, epoch, onlyTls: isRedisTlsOnly(this.paths) }
        return startSentinel(
          this.paths,
          this.secrets(),
          this.admin,
          this.services,
          this.local,
          watch,
          this.log.warning,
        )
      })
      .then(() => {
        this.outdated.delete('sentinel')
      })
      .finally(() => {
        if (this.running === start) this.running = undefined
      })
    this.running = start
    return start
  }
}

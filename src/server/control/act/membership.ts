import { randomBytes } from 'node:crypto'
import type { ClusterSecrets } from '../../../config/secrets.ts'
import { deriveSecrets, generateSecrets, writeSecrets } from '../../../config/secrets.ts'
import type { ClusterMembership } from '../../../model/cluster/report.ts'
import type { ServiceSupervisor } from '../../../platform/daemon/supervisor.ts'
import type { Log } from '../../../platform/log.ts'
import type { Paths } from '../../../platform/paths.ts'
import { connectRedis, type RedisConnectOptions } from '../../../store/client/connection.ts'
import {
  REDIS_PORT,
  SENTINEL_MASTER_NAME,
  SENTINEL_PORT,
  SENTINEL_USER,
} from '../../../store/client/constants.ts'
import type { PeerClient } from '../../peers/client.ts'
import type { ClusterState } from '../../peers/cluster-state.ts'
import type { AdminConnections } from '../../redis/admin-connections.ts'
import { callStoreFunction } from '../../redis/admin-connections.ts'
import { FENCE_ADDRESS } from '../../redis/config.ts'
import { moveToArchive } from '../../redis/data-directory.ts'
import type { ControlView } from '../decide/types.ts'
import { requireAddressed } from './deps.ts'

/**
 * Sends servers away that were replaced and still run: one whose cts-auth is dead learns nothing of that. Its
 * Sentinel would go on naming itself to the members', and its Redis, a replica with everything, could be
 * promoted. The Sentinel forgets the cluster, and the Redis follows nobody from then on; what it holds stays.
 * A server that has left by itself has other log-ins and is not touched, and one that does not answer does no
 * harm. It is told as a Sentinel would tell it: that log-in is known to a former member, and may no more than
 * this takes. Never rejects.
 * @param getVerifier how one is judged over TLS, where clear text is refused
 */
export async function evictRemovedServers(
  removedServers: readonly string[],
  state: ClusterState,
  secrets: ClusterSecrets,
  log: Log,
  getVerifier: (ip: string) => RedisConnectOptions['verifyCertificate'],
): Promise<void> {
  // The log-in is shown to servers only that were members once, and know it.
  for (const host of removedServers.filter((ip) => state.pin(ip) !== undefined)) {
    const send = async (port: number, ...command: [string, ...(string | number)[]]) => {
      try {
        const login = { username: SENTINEL_USER, password: secrets.sentinel }
        const judge = getVerifier(host)
        const options = { connectMs: 300, commandMs: 500, ...(judge ? { verifyCertificate: judge } : {}) }
        const redis = await connectRedis({ host, port, login, ...options })
        try {
          await redis.call(...command)
          log.info(`detached ${host}:${port}: it was removed from the cluster but is still running`)
        } finally {
          redis.disconnect()
        }
      } catch {
        // Gone, or no Sentinel of this cluster any more.
      }
    }
    await send(SENTINEL_PORT, 'SENTINEL', 'REMOVE', SENTINEL_MASTER_NAME)
    await send(REDIS_PORT, 'SLAVEOF', FENCE_ADDRESS.ip, FENCE_ADDRESS.port)
  }
}

/**
 * How long a replica may take to confirm a new list, in milliseconds: less than any command may take
 * (admin-connections.ts).
 */
const REPLICA_ACK_TIMEOUT_MS = 400

/** Takes this server into a cluster and out of it, and changes the list. Its secrets change with that. */
export class MembershipExecutor {
  private readonly paths: Paths
  private readonly address: string | undefined
  private readonly services: ServiceSupervisor
  private readonly local: AdminConnections
  private readonly state: ClusterState
  private readonly peers: PeerClient | undefined
  private readonly log: Log
  secrets: ClusterSecrets

  constructor(deps: {
    paths: Paths
    address: string | undefined
    services: ServiceSupervisor
    local: AdminConnections
    state: ClusterState
    peers: PeerClient | undefined
    secrets: ClusterSecrets
    log: Log
  }) {
    this.paths = deps.paths
    this.address = deps.address
    this.services = deps.services
    this.local = deps.local
    this.state = deps.state
    this.peers = deps.peers
    this.secrets = deps.secrets
    this.log = deps.log
  }

  async form(): Promise<void> {
    const { order } = this.state.desired!
    const clusterId = randomBytes(6).toString('hex')
    this.state.setDesired({ order, clusterId, generation: 1, formed: true })
  }

  /**
   * Becomes a member: what this server held alone is put aside, never thrown away; its Redis starts empty
   * after this.
   */
  async join(member: string, view: ControlView): Promise<void> {
    const seen = view.peers.get(member)
    const clusterConfig = seen && 'report' in seen ? seen.report.desired : undefined
    if (!clusterConfig) throw new Error(`${member} is no longer reachable`)
    const key = await requireAddressed(this.peers).clusterKey(member)
    await this.services.stop('redis')
    const archivePath = moveToArchive(this.paths)
    if ((view.mine.redis?.applied ?? 0) > 0)
      this.log.warning(`archived this server's standalone data in ${archivePath}`)
    writeSecrets(this.paths, key)
    this.secrets = deriveSecrets(key)
    this.state.setDesired({ ...clusterConfig, formed: true })
  }

  /**
   * Writes the new list to the store; it counts once a replica has it, and every server takes it from there.
   */
  async commit(order: readonly string[], generation: number): Promise<void> {
    const redis = await this.local.redis()
    const { desired } = this.state
    const alone = order.length === 1 ? order : []
    // Agents take the list from here: that of before until this server really goes on alone, so that they
    // wait for replicas.
    const servers = alone.length === 1 ? desired!.order : order
    await callStoreFunction(
      redis,
      'netq_cluster',
      desired!.clusterId,
      String(generation),
      servers.join(' '),
      ...alone,
    )
    if (Number(await redis.call('WAIT', 1, REPLICA_ACK_TIMEOUT_MS)) < 1)
      throw new Error('no replica has acknowledged the new server list yet')
    if (alone.length === 1) this.leave(generation)
    else this.state.setDesired({ ...desired!, order, generation })
  }

  leave(generation: number): void {
    const { clusterId } = this.state.desired!
    this.state.leave({ clusterId, generation, order: [requireAddressed(this.address)] })
  }

  /**
   * Leaves the cluster: what it held is put aside, its secrets are given up, and it is a single server again.
   * That it has left is written down last: until then, whatever ends this, it is a member that has to leave.
   */
  async retire(ended?: ClusterMembership): Promise<void> {
    await this.services.stop('sentinel')
    await this.services.stop('redis')
    this.log.warning(`this server left the cluster; its data is archived in ${moveToArchive(this.paths)}`)
    this.secrets = generateSecrets(this.paths)
    this.state.leave(ended)
  }
}

import { formatEndpoint } from '../../../base/text/net/endpoint.ts'
import type { ClusterMembership } from '../../../protocol/cluster/server-report.ts'
import {
  REDIS_PORT,
  SENTINEL_MASTER_NAME,
  SENTINEL_PORT,
  SENTINEL_USER,
} from '../../../store/client/constants.ts'
import { requireSigner } from '../../../store/ingest/dial.ts'
import { callStoreFunction } from '../../redis/admin-connections.ts'
import { FENCED_MASTER_ADDRESS } from '../../redis/config.ts'
import type { ControlDecisionInput } from '../decide/types.ts'
import type { ClusterKeyStore } from './cluster-key-store.ts'
import { type ActionDeps, requireAddressDependency } from './deps.ts'

/** Time for a replica to acknowledge a new list. Shorter than the admin connection's command timeout. */
const REPLICA_ACK_TIMEOUT_MS = 400
const DETACH_TIMEOUTS = { connectMs: 300, commandMs: 500 }

/** Forms, joins and leaves a cluster, and commits list changes. */
export class MembershipExecutor {
  private readonly deps: ActionDeps
  private readonly keys: ClusterKeyStore

  constructor(deps: ActionDeps, keys: ClusterKeyStore) {
    this.deps = deps
    this.keys = keys
  }

  async form(): Promise<void> {
    const { order } = this.deps.state.desired!
    const clusterId = this.deps.randomHex(6)
    this.deps.state.setDesired({ order, clusterId, generation: 1, formed: true })
  }

  /** Joins the cluster of `member`. Standalone data is archived, and Redis then starts empty. */
  async join(member: string, view: ControlDecisionInput): Promise<void> {
    const observation = view.peers.get(member)
    const clusterConfig = observation && 'report' in observation ? observation.report.desired : undefined
    if (!clusterConfig) throw new Error(`${member} is no longer reachable`)
    const sharedKeys = await requireAddressDependency(this.deps.peers).clusterKey(member)
    await this.deps.services.stop('redis')
    const archivePath = this.deps.files.moveDataToArchive()
    if ((view.mine.redis?.applied ?? 0) > 0)
      this.deps.log.warning(`archived this server's standalone data in ${archivePath}`)
    this.keys.join(sharedKeys)
    this.deps.state.setDesired({ ...clusterConfig, formed: true })
  }

  /** Writes the new list to the store, from which every server adopts it. It counts once a replica has it. */
  async commit(order: readonly string[], generation: number): Promise<void> {
    const redis = await this.deps.local.redis()
    const { desired } = this.deps.state
    const isAlone = order.length === 1
    // Agents read this list. Keep the old one until the server is standalone, so that they wait for replicas.
    const lists = isAlone ? [desired!.order.join(' '), ...order] : [order.join(' ')]
    await callStoreFunction(redis, 'netq_cluster', desired!.clusterId, String(generation), ...lists)
    if (Number(await redis.call('WAIT', 1, REPLICA_ACK_TIMEOUT_MS)) < 1)
      throw new Error('no replica has acknowledged the new server list yet')
    if (isAlone) this.leave(generation)
    else this.deps.state.setDesired({ ...desired!, order, generation })
  }

  leave(generation: number): void {
    const { clusterId } = this.deps.state.desired!
    this.deps.state.leave({ clusterId, generation, order: [requireAddressDependency(this.deps.address)] })
  }

  /**
   * Leaves the cluster: archives the data and replaces the secrets. The departure is recorded last, so after
   * a crash the server is still a member that has to leave.
   */
  async retire(ended?: ClusterMembership): Promise<void> {
    const { files, services, state, log } = this.deps
    await services.stop('sentinel')
    await services.stop('redis')
    log.warning(`this server left the cluster; its data is archived in ${files.moveDataToArchive()}`)
    this.keys.replace(this.deps.randomHex(32))
    state.leave(ended)
  }

  /**
   * Detaches removed servers that are still running because their cts-auth is dead. Such a Sentinel would
   * keep announcing itself, and its Redis could be promoted. Afterwards the Sentinel monitors nothing, and
   * the Redis is fenced with its data intact. A server that left cleanly has new credentials and is
   * unaffected. Never rejects.
   */
  async evictRemovedServers(removedServers: readonly string[]): Promise<void> {
    // Send the credentials only to former members, which already know them.
    for (const host of removedServers.filter((ip) => this.deps.state.pin(ip) !== undefined)) {
      await this.detach(host, SENTINEL_PORT, ['SENTINEL', 'REMOVE', SENTINEL_MASTER_NAME])
      await this.detach(host, REDIS_PORT, [
        'SLAVEOF',
        FENCED_MASTER_ADDRESS.ip,
        String(FENCED_MASTER_ADDRESS.port),
      ])
    }
  }

  /** Logs in as the Sentinel user, which has no further permissions. */
  private async detach(host: string, port: number, command: [string, ...string[]]): Promise<void> {
    try {
      const login = { username: SENTINEL_USER, password: this.keys.secrets.sentinel }
      const verifyCertificate = requireSigner(this.deps.state.pin(host))
      const redis = await this.deps.connectRemote({
        host,
        port,
        login,
        verifyCertificate,
        ...DETACH_TIMEOUTS,
      })
      await redis.call(...command).finally(() => redis.disconnect())
      this.deps.log.info(
        `detached ${formatEndpoint(host, port)}: it was removed from the cluster but is still running`,
      )
    } catch {
      // The server is down, or no longer accepts this cluster's credentials.
    }
  }
}

import type { Redis } from 'ioredis'
import type { ClusterSecrets } from '../../../config/secrets.ts'
import { PROTOCOL } from '../../../model/protocol/version.ts'
import type { Paths } from '../../../platform/paths.ts'
import { isRedisTlsOnly } from '../../../store/client/admin-connection.ts'
import { connectRedis } from '../../../store/client/connection.ts'
import { LEGACY_ADMIN_USER, REDIS_PORT } from '../../../store/client/constants.ts'
import type { PeerClient } from '../../peers/client.ts'
import type { ClusterState } from '../../peers/cluster-state.ts'
import type { AdminConnections } from '../../redis/admin-connections.ts'
import { demoteMaster, promoteAtOffset } from '../../redis/switchover.ts'
import { createPinVerifier } from '../decide/tls-mode.ts'
import type { ControlView } from '../decide/types.ts'
import { requireAddressed } from './deps.ts'

/** Executes this server's side of a switchover, as the old master or as the candidate. */
export class SwitchoverExecutor {
  private readonly paths: Paths
  private readonly address: string | undefined
  private readonly local: AdminConnections
  private readonly state: ClusterState
  private readonly peers: PeerClient | undefined
  private readonly secrets: () => ClusterSecrets

  constructor(deps: {
    paths: Paths
    address: string | undefined
    local: AdminConnections
    state: ClusterState
    peers: PeerClient | undefined
    secrets: () => ClusterSecrets
  }) {
    this.paths = deps.paths
    this.address = deps.address
    this.local = deps.local
    this.state = deps.state
    this.peers = deps.peers
    this.secrets = deps.secrets
  }

  async demote(to: string, view: ControlView): Promise<void> {
    const self = requireAddressed(this.address)
    const peers = requireAddressed(this.peers)
    const redis = await this.local.redis()
    const observation = view.peers.get(to)
    if (observation && 'report' in observation && observation.report.protocol >= PROTOCOL.localAdministration)
      await demoteMaster(redis, to, (offset) => peers.promote(to, offset), this.getTlsVerifier(to))
    else await this.demoteToLegacyPeer(redis, self, to)
    await peers.wakeUp(to)
  }

  /** Returns the certificate check for a connection to `ip`, or undefined while clear text is allowed. */
  getTlsVerifier(ip: string): ReturnType<typeof createPinVerifier> | undefined {
    return isRedisTlsOnly(this.paths) ? createPinVerifier(this.state, ip) : undefined
  }

  /** The cts-auth of build f0105f5 has no promotion route, so log in to its Redis and promote it directly. */
  private async demoteToLegacyPeer(redis: Redis, self: string, to: string): Promise<void> {
    const login = { username: LEGACY_ADMIN_USER, password: this.secrets().legacyAdmin }
    const candidate = await connectRedis({ host: to, port: REDIS_PORT, login })
    try {
      await demoteMaster(redis, to, (offset) => promoteAtOffset(candidate, to, self, offset))
    } finally {
      candidate.disconnect()
    }
  }

  /** Promotes the local Redis at this offset, at the request of `master`. */
  async promote(master: string, offset: number, isAwaited: () => boolean): Promise<void> {
    this.state.requireMember()
    await promoteAtOffset(await this.local.redis(), requireAddressed(this.address), master, offset, isAwaited)
  }
}

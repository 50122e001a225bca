import type { Redis } from 'ioredis'
import type { ClusterSecrets } from '../../../config/secrets.ts'
import { PROTOCOL } from '../../../model/protocol/version.ts'
import type { Paths } from '../../../platform/paths.ts'
import { isRedisTlsOnly } from '../../../store/client/admin-connection.ts'
import { connectRedis } from '../../../store/client/connection.ts'
import { LEGACY_ADMIN_USER, REDIS_PORT } from '../../../store/client/constants.ts'
import type { PeerClient } from '../../peers/client.ts'
import type { ClusterState } from '../../peers/cluster-state.ts'
import type { LocalConnections } from '../../redis/admin-connections.ts'
import { handOver, takeOver } from '../../redis/switchover.ts'
import { judgeOf } from '../decide/tls-mode.ts'
import type { View } from '../decide/types.ts'
import { required } from './require-peers.ts'

/** Both halves of a planned change of the master: this server hands over, or takes over. */
export class Switchover {
  private readonly paths: Paths
  private readonly address: string | undefined
  private readonly local: LocalConnections
  private readonly state: ClusterState
  private readonly peers: PeerClient | undefined
  private readonly secrets: () => ClusterSecrets

  constructor(parts: {
    paths: Paths
    address: string | undefined
    local: LocalConnections
    state: ClusterState
    peers: PeerClient | undefined
    secrets: () => ClusterSecrets
  }) {
    this.paths = parts.paths
    this.address = parts.address
    this.local = parts.local
    this.state = parts.state
    this.peers = parts.peers
    this.secrets = parts.secrets
  }

  async handOver(to: string, view: View): Promise<void> {
    const self = required(this.address)
    const peers = required(this.peers)
    const redis = await this.local.redis()
    const seen = view.peers.get(to)
    if (seen && 'report' in seen && seen.report.protocol >= PROTOCOL.localAdministration)
      await handOver(redis, to, (offset) => peers.takeOver(to, offset), this.judgeOf(to))
    else await this.handOverToFormer(redis, self, to)
    await peers.hurry(to)
  }

  /** How `ip` is judged where it is spoken with over TLS; undefined while that is not necessary. */
  judgeOf(ip: string): ReturnType<typeof judgeOf> | undefined {
    return isRedisTlsOnly(this.paths) ? judgeOf(this.state, ip) : undefined
  }

  /** The cts-auth of build f0105f5 cannot be asked to take over: its Redis is told, as its administrator. */
  private async handOverToFormer(redis: Redis, self: string, to: string): Promise<void> {
    const login = { username: LEGACY_ADMIN_USER, password: this.secrets().legacyAdmin }
    const successor = await connectRedis({ host: to, port: REDIS_PORT, login })
    try {
      await handOver(redis, to, (offset) => takeOver(successor, to, self, offset))
    } finally {
      successor.disconnect()
    }
  }

  /** Makes the Redis of this server the master, because `master` hands over to it and is at this offset. */
  async takeOver(master: string, offset: number, wanted: () => boolean): Promise<void> {
    this.state.member()
    await takeOver(await this.local.redis(), required(this.address), master, offset, wanted)
  }
}

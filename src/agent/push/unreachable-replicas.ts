import { redisRoleReplySchema } from '../../protocol/core/redis-replies.ts'
import type { AgentReportedInfo } from '../../protocol/read-model.ts'
import type { MasterConnection } from '../../store/ingest/master-discovery.ts'

/**
 * Tracks the replicas that this agent cannot reach although they are up, and so could not push to after a
 * failover. One failed probe proves nothing, because a server may have just restarted.
 */
export class UnreachableReplicaTracker {
  private suspects: readonly string[] = []
  private servers: readonly string[] = []

  /** The fields for the heartbeat. */
  get info(): Pick<AgentReportedInfo, 'unreachableServers'> {
    return this.servers.length > 0 ? { unreachableServers: this.servers } : {}
  }

  /**
   * @param failed the servers that did not respond to a probe
   * @param members the size of the cluster
   * @returns whether `info` has changed
   */
  async update(failed: readonly string[], members: number, master: MasterConnection): Promise<boolean> {
    // A server that the master has lost too is down, which the servers report themselves.
    const suspects = failed.length > 0 && (await countReplicas(master)) === members - 1 ? failed : []
    const previous = this.servers
    this.servers = suspects.filter((server) => this.suspects.includes(server))
    this.suspects = suspects
    return previous.join() !== this.servers.join()
  }
}

async function countReplicas({ redis }: MasterConnection): Promise<number | undefined> {
  const reply = await redis.call('ROLE').catch(() => undefined)
  return redisRoleReplySchema.safeParse(reply).data?.replicas
}

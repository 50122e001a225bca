import { parseServerHosts } from '../../protocol/cluster/server-host.ts'
import type { StoreHandle } from '../../store/client/local-connection.ts'
import type { Membership } from './own-agent.ts'

/** The new server's agent may take over the hostname until then. An agent is Rotten after 60 s or more. */
const TAKEOVER_WAIT_MS = 30_000

/**
 * Silences the host of a server that an operator has replaced: its agent is revoked, or its machine is about
 * to be shut down. Only a master that sees the server leave does so, so the silence is never renewed.
 */
export class ReplacedServerSilencer {
  private readonly silence: (host: string, server: string) => Promise<void>
  private members: readonly string[] = []
  /** By address, on the monotonic clock. */
  private readonly leftAt = new Map<string, number>()

  constructor(silence: (host: string, server: string) => Promise<void>) {
    this.silence = silence
  }

  /** Returns the time until the next silence is due. */
  getDelayMs(): number {
    return Math.min(...this.leftAt.values()) + TAKEOVER_WAIT_MS - performance.now()
  }

  async update({ redis, keys }: StoreHandle, { members }: Membership, isMaster: boolean): Promise<void> {
    const now = performance.now()
    const replaced = members.length > 1 ? this.members.filter((ip) => !members.includes(ip)) : []
    for (const server of replaced) this.leftAt.set(server, now)
    // A standalone server replaces nobody when it gets its address.
    this.members = members.length > 1 ? members : []
    if (this.leftAt.size === 0) return
    const hosts = parseServerHosts(await redis.hgetall(keys.serverHosts))
    const areAllEnrolled = members.every((member) => hosts.some(({ server }) => server === member))
    for (const [server, leftAt] of this.leftAt) {
      if (!areAllEnrolled && now - leftAt < TAKEOVER_WAIT_MS) continue
      this.leftAt.delete(server)
      if (!isMaster || members.includes(server)) continue
      for (const { host } of hosts.filter((one) => one.server === server)) await this.silence(host, server)
    }
  }
}

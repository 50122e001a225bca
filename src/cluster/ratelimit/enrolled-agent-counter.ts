import type { Redis } from 'ioredis'
import { formatConnectionName, parseConnectionName } from '../../protocol/core/connection-name.ts'
import { isAnonymousOrAgent, listClients } from '../../store/client/client-list.ts'
import { buildStoreKeys } from '../../store/client/keys.ts'

/** Listing the clients blocks Redis for 3 µs each, so it is rare unless an address is being throttled. */
const COUNT_INTERVAL_MS = { throttling: 2000, calm: 30_000 }
/** An address keeps its count this long, so that its agents can all reconnect at once after an outage. */
const COUNT_LIFETIME_MS = 600_000

/** One agent is enough to exempt an IPv6 address from the limits of its /64. */
const getMinAgents = (ip: string): number => (ip.includes(':') ? 1 : 2)

export interface EnrolledAgentCounterDeps {
  /** Returns an admin connection to the local Redis, and the store's key prefix. */
  openStore(): Promise<{ readonly redis: Redis; readonly prefix: string }>
  isThrottling(): boolean
}

/**
 * Counts the enrolled agents that share a source address, as they do behind NAT. Agents keep a connection to
 * every server, so each server counts its own clients.
 */
export class EnrolledAgentCounter {
  private readonly deps: EnrolledAgentCounterDeps
  private readonly peaks = new Map<string, { readonly agents: number; readonly at: number }>()
  private countedAt = Number.NEGATIVE_INFINITY

  constructor(deps: EnrolledAgentCounterDeps) {
    this.deps = deps
  }

  /** The highest recent number of agents, for each address that has enough to affect its limits. */
  get counts(): ReadonlyMap<string, number> {
    return new Map([...this.peaks].map(([ip, { agents }]) => [ip, agents]))
  }

  /** Counts if that is due. @returns the delay until the next poll, in milliseconds */
  async poll(): Promise<number> {
    const now = performance.now()
    const intervalMs = COUNT_INTERVAL_MS[this.deps.isThrottling() ? 'throttling' : 'calm']
    if (now - this.countedAt < intervalMs) return this.countedAt + intervalMs - now
    this.countedAt = now
    // The control loop reports a Redis that is down.
    const counts = await this.count().catch(() => new Map<string, number>())
    for (const [ip, { at }] of this.peaks) if (now - at > COUNT_LIFETIME_MS) this.peaks.delete(ip)
    for (const [ip, agents] of counts)
      if (agents >= (this.peaks.get(ip)?.agents ?? getMinAgents(ip))) this.peaks.set(ip, { agents, at: now })
    return intervalMs
  }

  private async count(): Promise<Map<string, number>> {
    const { redis, prefix } = await this.deps.openStore()
    const keys = buildStoreKeys(prefix)
    const clients = (await listClients(redis, 'normal')).filter(isAnonymousOrAgent)
    const counts = new Map<string, number>()
    const counted = new Set<string>()
    for (const [ip, sharing] of Map.groupBy(clients, (client) => client.ip)) {
      const names = new Set(sharing.map(({ name }) => name))
      // An agent counts for one address only.
      const hosts = [...names].flatMap((name) => (counted.has(name) ? [] : (parseConnectionName(name) ?? [])))
      if (hosts.length < getMinAgents(ip)) continue
      const distinct = [...new Set(hosts)]
      const ids = await Promise.all(distinct.map((host) => redis.hget(keys.agent(host), 'id')))
      const expected = distinct.flatMap((host, i) => (ids[i] ? [formatConnectionName(host, ids[i])] : []))
      const verified = expected.filter((name) => names.has(name))
      for (const name of verified) counted.add(name)
      counts.set(ip, verified.length)
    }
    return counts
  }
}

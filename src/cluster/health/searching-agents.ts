import type { Redis } from 'ioredis'
import { MAX_SEARCHING_AGENTS, type ServerReport } from '../../protocol/cluster/server-report.ts'
import { parseConnectionName } from '../../protocol/core/connection-name.ts'
import { listClients } from '../../store/client/client-list.ts'

const POLL_INTERVAL_MS = 5000
/** An agent without a master asks the replicas at least every second, and any other at most every 10 s. */
const MAX_IDLE_SECONDS = 3
const SEARCHING_AFTER_POLLS = 3

/**
 * Finds the agents that keep asking the local replica for the master. They cannot report that they do not
 * reach the master, and would otherwise look like nodes that are down.
 */
export class SearchingAgentDetector {
  private readonly openReplica: () => Promise<Redis | undefined>
  /** The number of polls in a row in which each agent was active, by hostname. */
  private streaks = new Map<string, number>()

  /** @param openReplica resolves to undefined unless the local Redis is a replica with a working master */
  constructor(openReplica: () => Promise<Redis | undefined>) {
    this.openReplica = openReplica
  }

  /** The names are claimed by unauthenticated clients. */
  get reportFields(): Pick<ServerReport, 'searchingAgents'> {
    const searchingAgents = [...this.streaks]
      .flatMap(([hostname, polls]) => (polls >= SEARCHING_AFTER_POLLS ? [hostname] : []))
      .sort()
      .slice(0, MAX_SEARCHING_AGENTS)
    return searchingAgents.length > 0 ? { searchingAgents } : {}
  }

  /** @returns the milliseconds until the next poll */
  async poll(): Promise<number> {
    const clients = await this.openReplica()
      .then((redis) => (redis ? listClients(redis, 'normal') : []))
      .catch(() => [])
    const active = clients.flatMap(({ name, idleSeconds }) =>
      idleSeconds <= MAX_IDLE_SECONDS ? (parseConnectionName(name) ?? []) : [],
    )
    this.streaks = new Map(active.map((hostname) => [hostname, (this.streaks.get(hostname) ?? 0) + 1]))
    return POLL_INTERVAL_MS
  }
}

import { openAdminConnection } from '../cluster/admin-connection.ts'
import type { LabCluster } from '../cluster/cluster.ts'
import type { AttackName } from './kinds/index.ts'

/** Attacks that would need more than a minute to exhaust the memory of a development machine. */
const LOW_MEMORY_ATTACKS: ReadonlySet<AttackName> = new Set(['empty-the-log', 'fill-the-store'])

/** A small server: 400 MiB for data, plus client buffers and the replication backlog. */
const SETTINGS = { maxmemory: '424mb', 'maxmemory-clients': '16mb', 'repl-backlog-size': '8mb' }

/** Runs `run` with reduced Redis memory limits if the attack needs them. */
export async function withLowMemory<T>(
  cluster: LabCluster,
  attack: AttackName,
  run: () => Promise<T>,
): Promise<T> {
  if (!LOW_MEMORY_ATTACKS.has(attack)) return run()
  const [any] = cluster.servers
  const setLogMinutes = (amount: string) => cluster.netq(any!.name, 'set', 'limit', 'log-minutes', amount)
  // The per-host log quota is derived from the log retention.
  await setLogMinutes('1')
  const previous = await applyRedisConfig(cluster, SETTINGS)
  try {
    return await run()
  } finally {
    await applyRedisConfig(cluster, previous)
    await setLogMinutes('default')
  }
}

/** @returns the previous settings */
async function applyRedisConfig(
  { servers }: LabCluster,
  settings: Readonly<Record<string, string>>,
): Promise<Record<string, string>> {
  const previous: Record<string, string> = {}
  for (const server of servers) {
    const redis = await openAdminConnection(server)
    try {
      const current = (await redis.config('GET', ...(Object.keys(settings) as [string]))) as string[]
      for (let i = 0; i < current.length; i += 2) previous[current[i]!] = current[i + 1]!
      for (const [name, value] of Object.entries(settings)) await redis.config('SET', name, value)
    } finally {
      redis.disconnect()
    }
  }
  return previous
}

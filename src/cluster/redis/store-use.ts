/** Reads what shows that a store is in use, so that neither joining a cluster nor a drill displaces it. */

import { hash } from 'node:crypto'
import { hostname } from 'node:os'
import { readIfRegularFile } from '../../base/platform/files.ts'
import type { InstallPaths } from '../../base/platform/paths.ts'
import { parseJsonObject } from '../../base/text/parse/json.ts'
import type { MonitoredCounts } from '../../protocol/cluster/server-report.ts'
import type { StoreHandle } from '../../store/client/local-connection.ts'

const CHANNEL_ID_CHARS = 12

interface Monitored {
  /** The hosts whose agent has stored data, except this server, whose own agent does so once installed. */
  readonly hosts: readonly string[]
  readonly devices: readonly string[]
}

export async function readMonitored({ redis, keys }: StoreHandle, paths: InstallPaths): Promise<Monitored> {
  const [known, owners, devices] = await Promise.all([
    redis.smembers(keys.hosts),
    redis.hgetall(keys.owners),
    redis.hkeys(keys.devices),
  ])
  const ownDigest = hash('sha1', readIfRegularFile(paths.agentSecret)?.trim() ?? '')
  const excluded = new Set([hostname().toLowerCase(), ...devices])
  const others = known.filter((host) => owners[host] !== ownDigest && !excluded.has(host)).sort()
  // A hello registers its host, and only the reply tells an agent that the server is not in its cluster. So
  // agents that search for their master leave their names on servers that are about to join, or have left.
  const hasBatch = await Promise.all(others.map((host) => redis.hexists(keys.agent(host), 'mark')))
  return { hosts: others.filter((_, i) => hasBatch[i] === 1), devices }
}

export async function countMonitored(store: StoreHandle, paths: InstallPaths): Promise<MonitoredCounts> {
  const { hosts, devices } = await readMonitored(store, paths)
  return { hosts: hosts.length, devices: devices.length }
}

/**
 * Identifies the channels by type and name. Their secrets cannot be compared, because each standalone server
 * encrypts them with its own key. The IDs are digests, because any local user may read a server's report.
 * @param settings the notifier's settings, as stored
 */
export function listChannelIds(settings: string | null | undefined): string[] {
  const channels = parseJsonObject(settings ?? undefined)?.['notifier-integrations']
  return (Array.isArray(channels) ? channels : []).map(({ type, name }: { type: string; name: string }) =>
    hash('sha256', `${type} ${name}`).slice(0, CHANNEL_ID_CHARS),
  )
}

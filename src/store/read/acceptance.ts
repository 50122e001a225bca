/** Reads which hosts are unaccepted (lua/admission.lua). */

import type { StoreHandle } from '../client/local-connection.ts'
import { readLogin } from '../settings/logins.ts'

const DIGEST_PATTERN = /^[\da-f]{40}$/

/**
 * Maps each unaccepted host to the SHA-1 of its agent's secret, or to undefined while no agent has the name.
 */
export async function readUnacceptedHosts({
  redis,
  keys,
}: StoreHandle): Promise<Map<string, string | undefined>> {
  const hosts = Object.keys(await redis.hgetall(keys.unaccepted))
  const owners = hosts.length > 0 ? await redis.hmget(keys.owners, ...hosts) : []
  return new Map(hosts.map((host, i) => [host, DIGEST_PATTERN.exec(owners[i] ?? '')?.[0]]))
}

/** Includes the polled devices. */
export async function readAcceptedHosts({ redis, keys }: StoreHandle): Promise<string[]> {
  // The marks are read last, so that a host that joins meanwhile does not count as accepted.
  const [hosts, unaccepted] = await Promise.all([redis.smembers(keys.hosts), redis.hkeys(keys.unaccepted)])
  return [...new Set(hosts).difference(new Set(unaccepted))]
}

/** Resolves to undefined unless the read key with this SHA-256 is that of the host's agent. */
export async function readLoginOwner(
  store: StoreHandle,
  host: string,
  readKeyHash: string,
): Promise<{ digest: string; isAccepted: boolean } | undefined> {
  const { redis, keys } = store
  // The login is read last: whatever gives the name to an accepted agent in between also ends it.
  const [digest, mark, login] = await Promise.all([
    redis.hget(keys.owners, host),
    redis.hget(keys.unaccepted, host),
    readLogin(store, host),
  ])
  return digest && login?.readKeyHash === readKeyHash ? { digest, isAccepted: mark === null } : undefined
}

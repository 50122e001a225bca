import type { Redis } from 'ioredis'
import { clearTextSetting } from '../../contracts/settings/scalar-settings.ts'
import { connectRedis, RedisConnectError } from '../../store/client/connection.ts'
import { REDIS_PORT } from '../../store/client/constants.ts'
import type { StoreHandle } from '../../store/client/local-connection.ts'
import { parseCertificatePins } from '../../store/ingest/cluster-info.ts'
import { REDIS_COMMAND_TIMEOUT_MS } from '../../store/ingest/dial.ts'
import { dialMember } from '../../store/ingest/dial-member.ts'
import { readScalarSetting } from '../../store/settings/scalar.ts'

/** How to reach the members of the cluster. */
export interface MemberDirectory {
  /** The fingerprints of their certificates, by address. */
  readonly pins: Readonly<Record<string, string>>
  readonly allowsClearText: boolean
}

export interface MemberLogin {
  readonly username: string
  readonly password: string
  readonly localAddress: string | undefined
  readonly connectMs: number
}

export async function readMemberDirectory(store: StoreHandle): Promise<MemberDirectory> {
  const [certificates, clearText] = await Promise.all([
    store.redis.hget(store.keys.cluster, 'certificates'),
    readScalarSetting(store, clearTextSetting),
  ])
  const pins = Object.fromEntries(parseCertificatePins(certificates ?? ''))
  return { pins, allowsClearText: clearText === 'allowed' }
}

/**
 * Logs in to another member's Redis, over TLS with its pinned certificate. While clear text is allowed, a
 * firewall between the servers need not pass the TLS port, so the fallback is the path of replication.
 */
export async function logInToMember(
  host: string,
  { pins, allowsClearText }: MemberDirectory,
  { username, password, localAddress, connectMs }: MemberLogin,
): Promise<Redis> {
  const pin = pins[host]
  if (pin === undefined) throw new Error(`the cluster lists no certificate for ${host}`)
  const timeouts = { connectMs, commandMs: REDIS_COMMAND_TIMEOUT_MS }
  const redis = await dialMember({ host, pin, localAddress }, timeouts).catch((error: unknown) => {
    if (!allowsClearText || (error instanceof RedisConnectError && error.hasReplied)) throw error
    return connectRedis({ host, port: REDIS_PORT, ...timeouts, ...(localAddress && { localAddress }) })
  })
  try {
    await redis.auth(username, password)
    return redis
  } catch (error) {
    redis.disconnect()
    throw error
  }
}

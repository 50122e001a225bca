import type { TLSSocket } from 'node:tls'
import type { Redis } from 'ioredis'
import { clearTextSetting } from '../../settings/clear-text/schema.ts'
import { connectRedis, RedisConnectError } from '../../store/client/connection.ts'
import { REDIS_PORT, toTlsPort } from '../../store/client/constants.ts'
import type { StoreHandle } from '../../store/client/local-connection.ts'
import { parseCertificatePins } from '../../store/ingest/cluster-info.ts'
import { getSignerFingerprint, REDIS_COMMAND_TIMEOUT_MS } from '../../store/ingest/dial.ts'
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
 * Logs in to another member's Redis, over TLS with its pinned certificate. A firewall between the servers
 * need not pass the TLS port, so the fallback is the port of replication, which is in clear text while that
 * is allowed.
 */
export async function logInToMember(
  host: string,
  { pins, allowsClearText }: MemberDirectory,
  { username, password, localAddress, connectMs }: MemberLogin,
): Promise<Redis> {
  const pin = pins[host]
  if (pin === undefined) throw new Error(`the cluster lists no certificate for ${host}`)
  const verifyCertificate = (socket: TLSSocket) => {
    if (getSignerFingerprint(socket) !== pin)
      throw new Error('its certificate is not the one that the cluster lists')
  }
  const source = localAddress === undefined ? {} : { localAddress }
  const options = {
    host,
    login: { username, password },
    connectMs,
    commandMs: REDIS_COMMAND_TIMEOUT_MS,
    ...source,
  }
  try {
    return await connectRedis({ ...options, port: toTlsPort(REDIS_PORT), verifyCertificate })
  } catch (error) {
    if (error instanceof RedisConnectError && error.hasReplied) throw error
    return connectRedis({ ...options, port: REDIS_PORT, ...(!allowsClearText && { verifyCertificate }) })
  }
}

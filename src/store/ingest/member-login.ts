import type { Redis } from 'ioredis'
import { connectRedis } from '../client/connection.ts'
import { REDIS_PORT } from '../client/constants.ts'
import type { StoreHandle } from '../client/local-connection.ts'
import { parseCertificatePins } from './cluster-info.ts'
import { REDIS_COMMAND_TIMEOUT_MS, requireSigner } from './dial.ts'

/** How to reach the members of the cluster. */
export interface MemberDirectory {
  /** The fingerprints of their certificates, by address. */
  readonly pins: Readonly<Record<string, string>>
}

export interface MemberLogin {
  readonly username: string
  readonly password: string
  readonly localAddress: string | undefined
  readonly connectMs: number
}

export async function readMemberDirectory({ redis, keys }: StoreHandle): Promise<MemberDirectory> {
  const certificates = await redis.hget(keys.cluster, 'certificates')
  return { pins: Object.fromEntries(parseCertificatePins(certificates ?? '')) }
}

/** Logs in to another member's Redis, if it presents the certificate that the cluster lists for it. */
export async function logInToMember(
  host: string,
  { pins }: MemberDirectory,
  { username, password, localAddress, connectMs }: MemberLogin,
): Promise<Redis> {
  const pin = pins[host]
  if (pin === undefined) throw new Error(`the cluster lists no certificate for ${host}`)
  return connectRedis({
    host,
    port: REDIS_PORT,
    verifyCertificate: requireSigner(pin),
    login: { username, password },
    connectMs,
    commandMs: REDIS_COMMAND_TIMEOUT_MS,
    ...(localAddress === undefined ? {} : { localAddress }),
  })
}

import { once } from 'node:events'
import { createConnection } from 'node:net'
import type { PathProblem } from '../../../contracts/cluster/blocked-paths.ts'
import { PEER_PORT } from '../../../contracts/protocol/peer.ts'
import { connectRedis, RedisConnectError } from '../../../store/client/connection.ts'
import type { PeerTlsOptions } from '../../redis/switchover.ts'

/** Allows for one lost SYN. */
const TIMEOUT_MS = 2000
/** Exceeds a jumbo frame, so that the request and its echo each need a packet of the full MTU. */
const LARGE_PAYLOAD = 'x'.repeat(10_000)

export interface PathTarget extends PeerTlsOptions {
  readonly host: string
  readonly port: number
  readonly localAddress?: string
}

/**
 * Tests a port of another server on a new connection, because a stateful firewall keeps passing established
 * ones. An error reply, as from a Redis that is loading or at its connection limit, also proves the path.
 * @returns undefined if the path works
 */
export async function probePath(target: PathTarget): Promise<PathProblem | undefined> {
  if (target.port === PEER_PORT) return probeTcpPort(target)
  let problem: PathProblem = 'no-connection'
  try {
    const timeouts = { connectMs: TIMEOUT_MS, commandMs: TIMEOUT_MS }
    const redis = await connectRedis({ ...target, ...timeouts, name: 'path-probe' })
    try {
      await redis.ping()
      problem = 'large-packets'
      await redis.ping(LARGE_PAYLOAD)
    } finally {
      redis.disconnect()
    }
    return undefined
  } catch (error) {
    const { name } = (error instanceof RedisConnectError ? error.cause : error) as Error
    return name === 'ReplyError' ? undefined : problem
  }
}

/** The polls of the control loop test the rest of this path, on their kept connections. */
async function probeTcpPort(target: PathTarget): Promise<PathProblem | undefined> {
  const socket = createConnection(target)
  try {
    await once(socket, 'connect', { signal: AbortSignal.timeout(TIMEOUT_MS) })
    return undefined
  } catch {
    return 'no-connection'
  } finally {
    socket.destroy()
  }
}

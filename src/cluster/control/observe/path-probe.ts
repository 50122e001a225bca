import { once } from 'node:events'
import { createConnection } from 'node:net'
import { PEER_PORT } from '../../../protocol/cluster/peer.ts'
import type { PathProblem } from '../../../protocol/values/blocked-paths.ts'
import type { RedisTlsEndpoint } from '../../../store/client/connection.ts'
import { PingConnection } from '../../../store/client/ping-connection.ts'

/** Allows for one lost SYN. */
const TIMEOUT_MS = 2000
/** Exceeds a jumbo frame, so that the request and its echo each need a packet of the full MTU. */
const LARGE_PAYLOAD = 'x'.repeat(10_000)

/**
 * Tests a port of another server on a new connection, because a stateful firewall keeps passing established
 * ones. An error reply, as from a Redis that is loading or at its connection limit, also proves the path.
 * @returns undefined if the path works
 */
export async function probePath(target: RedisTlsEndpoint): Promise<PathProblem | undefined> {
  if (target.port === PEER_PORT) return probeTcpPort(target)
  const connection = await PingConnection.open(target, TIMEOUT_MS)
  if (!connection) return 'no-connection'
  try {
    // A Redis at its connection limit sends its error and hangs up.
    if (connection.wasRefused) return undefined
    return (await connection.ping(LARGE_PAYLOAD)) === 'closed' ? 'large-packets' : undefined
  } finally {
    connection.close()
  }
}

/** The polls of the control loop test the rest of this path, on their kept connections. */
async function probeTcpPort(target: RedisTlsEndpoint): Promise<PathProblem | undefined> {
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

import { HEALTH_PORT, QUERY_HTTPS_PORT } from '../../../src/protocol/cluster/local-api.ts'
import { PEER_PORT } from '../../../src/protocol/cluster/peer.ts'
import type { AttackSockets, AttackTarget } from './sockets.ts'

/** Above the connection limit of each port. */
const CONNECTIONS = 300

/** Fills the peer, query and health ports of every server with idle connections. */
export function runSlowloris(sockets: AttackSockets, { servers }: AttackTarget): Promise<void> {
  const endpoints = servers.flatMap((host) =>
    [PEER_PORT, QUERY_HTTPS_PORT, HEALTH_PORT].map((port) => ({ host, port })),
  )
  return sockets.hold(endpoints, CONNECTIONS, true)
}

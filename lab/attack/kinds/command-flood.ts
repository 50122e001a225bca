import { setTimeout as pause } from 'node:timers/promises'
import { REDIS_PORT, SENTINEL_PORT } from '../../../src/store/client/constants.ts'
import type { Sockets, Target } from './sockets.ts'

const CONNECTIONS = 50
const PINGS = 'PING\r\n'.repeat(2000)

/** 50 connections to each of the master's Redis and its Sentinel ask as fast as they are answered. */
export async function flood(sockets: Sockets, { servers }: Target): Promise<void> {
  const [host = ''] = servers
  const places = [REDIS_PORT, SENTINEL_PORT].map((port) => ({ host, port }))
  const holding = sockets.hold(places, CONNECTIONS, true)
  while (!sockets.over) {
    for (const socket of sockets.held) if (socket.writableLength < PINGS.length) socket.write(PINGS)
    await pause(1)
  }
  await holding
}

import { setTimeout as pause } from 'node:timers/promises'
import { REDIS_PORT, SENTINEL_PORT } from '../../../src/store/client/constants.ts'
import type { AttackSockets, AttackTarget } from './sockets.ts'

const CONNECTIONS = 50
const PINGS = 'PING\r\n'.repeat(2000)

/** 50 connections each to the master's Redis and Sentinel send commands as fast as possible. */
export async function runCommandFlood(sockets: AttackSockets, { servers }: AttackTarget): Promise<void> {
  const [host = ''] = servers
  const endpoints = [REDIS_PORT, SENTINEL_PORT].map((port) => ({ host, port }))
  const holding = sockets.hold(endpoints, CONNECTIONS, true)
  while (!sockets.isExpired) {
    for (const socket of sockets.connected) if (socket.writableLength < PINGS.length) socket.write(PINGS)
    await pause(1)
  }
  await holding
}

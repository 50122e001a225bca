import { Agent, request } from 'node:https'
import { setTimeout as pause } from 'node:timers/promises'
import { SHOW_PORT } from '../../../src/model/protocol/local-api.ts'
import type { AttackSockets, AttackTarget } from './sockets.ts'

/** On each server; an address has 48 places there. */
const CONNECTIONS = 28

/**
 * Questions that anybody may ask, on 9002 of every server, one after the other on each of 28 connections, and
 * the longest that there are.
 */
export async function runQueryFlood(sockets: AttackSockets, { servers, from }: AttackTarget): Promise<void> {
  const agent = new Agent({ keepAlive: true, localAddress: from, rejectUnauthorized: false })
  const body = JSON.stringify({ question: 'interfaces', args: { json: true } })
  const headers = { 'content-type': 'application/json', 'content-length': body.length }
  const sendQuery = (host: string) =>
    new Promise<void>((resolve) => {
      const options = { agent, host, port: SHOW_PORT, path: '/v1/show', method: 'POST', headers }
      const call = request(options, (response) => response.resume().on('close', resolve))
      call.on('error', () => resolve())
      call.end(body)
    })
  await Promise.all(
    servers.flatMap((host) =>
      Array.from({ length: CONNECTIONS }, async () => {
        while (!sockets.isExpired) {
          await sendQuery(host)
          await pause(1)
        }
      }),
    ),
  )
  agent.destroy()
}

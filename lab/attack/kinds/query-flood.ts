import { Agent, request } from 'node:https'
import { setTimeout as pause } from 'node:timers/promises'
import { QUERY_HTTPS_PORT } from '../../../src/protocol/cluster/local-api.ts'
import { LAB_READER_HEADERS } from '../../cluster/lab-reader.ts'
import type { AttackSockets, AttackTarget } from './sockets.ts'

/** Connections per server, below the per-address limit of 48. */
const CONNECTIONS = 28

/** Sends the largest query in a loop to port 9002 of every server, as an accepted node. */
export async function runQueryFlood(sockets: AttackSockets, { servers, from }: AttackTarget): Promise<void> {
  const agent = new Agent({ keepAlive: true, localAddress: from, rejectUnauthorized: false })
  const body = JSON.stringify({ question: 'interfaces', args: { json: true } })
  const headers = { ...LAB_READER_HEADERS, 'content-type': 'application/json', 'content-length': body.length }
  const sendQuery = (host: string) =>
    new Promise<void>((resolve) => {
      const options = { agent, host, port: QUERY_HTTPS_PORT, path: '/v1/show', method: 'POST', headers }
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

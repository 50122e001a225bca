import { get } from 'node:https'
import { buffer } from 'node:stream/consumers'
import { QUERY_HTTPS_PORT } from '../../src/protocol/cluster/local-api.ts'
import type { LabServer } from './server.ts'

/** Returns the response as gzip, as Prometheus requests it. */
export function scrape({ address }: LabServer, token: string): Promise<Buffer> {
  const headers = { authorization: `Bearer ${token}`, 'accept-encoding': 'gzip' }
  const options = {
    host: address,
    port: QUERY_HTTPS_PORT,
    path: '/metrics',
    headers,
    rejectUnauthorized: false,
  }
  return new Promise((resolve, reject) => {
    get(options, (response) => {
      if (response.statusCode === 200) resolve(buffer(response))
      else reject(new Error(`the scrape returned status ${response.resume().statusCode}`))
    }).on('error', reject)
  })
}

/*
 * One side of vrf.test.ts, in a network namespace of its own: `serve <name> <folder>` answers on the port of
 * netqd until it is ended; `ask <vrf> <address> <folder>` prints what a Redis and a netqd that are reached by
 * a VRF say of themselves.
 */
import { createServer } from 'node:https'
import { join } from 'node:path'
import { text } from 'node:stream/consumers'
import { KnownServers } from '../../../src/http/known-servers.ts'
import { SHOW_PORT } from '../../../src/model/protocol/local-api.ts'
import { createLog, errorMessage } from '../../../src/platform/log.ts'
import { toVrfDevice } from '../../../src/platform/native/vrf.ts'
import { resolvePaths } from '../../../src/platform/paths.ts'
import { QueryRelay } from '../../../src/query/relay/relay.ts'
import { loadIdentity } from '../../../src/server/pki/identity.ts'
import { connectRedis } from '../../../src/store/client/connection.ts'
import { REDIS_PORT } from '../../../src/store/client/constants.ts'

const [what, first = '', second = '', third = ''] = process.argv.slice(2)

function serve(name: string, folder: string): void {
  const { key, certificate } = loadIdentity(resolvePaths(folder))
  const server = createServer({ key, cert: certificate }, (_, response) => response.end(name))
  server.listen(SHOW_PORT, () => console.log('listening'))
}

async function ask(vrf: string, host: string, folder: string): Promise<void> {
  const way = toVrfDevice(vrf)
  const redis = async () => {
    const target = { host, port: REDIS_PORT, ...(way === undefined ? {} : { vrf: way }) }
    const connection = await connectRedis(target)
    const said = await connection.get('name')
    connection.disconnect()
    return said
  }
  const log = createLog('test', 'error')
  const relay = new QueryRelay(() => [host], new KnownServers(join(folder, `known-${vrf}`), log), log, way)
  const netqd = async () => {
    const { body } = await relay.show({ question: 'interfaces', args: {} })
    return typeof body === 'string' ? body : text(body)
  }
  console.log(JSON.stringify([await redis().catch(errorMessage), await netqd().catch(errorMessage)]))
}

if (what === 'serve') serve(first, second)
else await ask(first, second, third)

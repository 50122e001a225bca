/*
 * One side of vrf.test.ts, run in its own network namespace. `serve <name> <directory>` responds on netqd's
 * port until killed. `ask <vrf> <address> <directory>` prints the names of the Redis and netqd reached
 * through a VRF.
 */

import { createServer } from 'node:https'
import { join } from 'node:path'
import { text } from 'node:stream/consumers'
import { ANY_CERTIFICATE } from '../../../lab/cluster/store-client.ts'
import { createLog, errorMessage } from '../../../src/base/platform/log.ts'
import { toVrfDevice } from '../../../src/base/platform/native/vrf.ts'
import { resolvePaths } from '../../../src/base/platform/paths.ts'
import { loadOrCreateTlsIdentity } from '../../../src/cluster/pki/identity.ts'
import { PinnedServerCertificates } from '../../../src/http/pinned-certificates.ts'
import { QUERY_HTTPS_PORT } from '../../../src/protocol/cluster/local-api.ts'
import { QueryRelay } from '../../../src/query/relay/relay.ts'
import { connectRedis } from '../../../src/store/client/connection.ts'
import { REDIS_PORT } from '../../../src/store/client/constants.ts'

const [mode, first = '', second = '', third = ''] = process.argv.slice(2)

function serve(name: string, directory: string): void {
  const { key, certificate } = loadOrCreateTlsIdentity(resolvePaths(directory))
  const server = createServer({ key, cert: certificate }, (_, response) => response.end(name))
  server.listen(QUERY_HTTPS_PORT, () => console.log('listening'))
}

async function ask(vrf: string, host: string, directory: string): Promise<void> {
  const device = toVrfDevice(vrf)
  const redis = async () => {
    const target = {
      host,
      port: REDIS_PORT,
      ...ANY_CERTIFICATE,
      ...(device === undefined ? {} : { vrf: device }),
    }
    const connection = await connectRedis(target)
    const name = await connection.get('name')
    connection.disconnect()
    return name
  }
  const log = createLog('test', 'error')
  const relay = new QueryRelay(
    () => [host],
    new PinnedServerCertificates(join(directory, `known-${vrf}`), log),
    log,
    device,
  )
  const netqd = async () => {
    const { body } = await relay.show({ question: 'interfaces', args: {} })
    return typeof body === 'string' ? body : text(body)
  }
  console.log(JSON.stringify([await redis().catch(errorMessage), await netqd().catch(errorMessage)]))
}

if (mode === 'serve') serve(first, second)
else await ask(first, second, third)

import { once } from 'node:events'
import { connect, createServer } from 'node:net'
import { pipeline } from 'node:stream'
import { expect, onTestFinished, test } from 'vitest'
import { LAB_TIMEOUTS } from '../../../../lab/cluster/admin-connection.ts'
import { REDIS_PORT, toTlsPort } from '../../../../src/store/client/constants.ts'
import { createAgentDialer } from '../../../../src/store/ingest/dial.ts'
import { freshAddresses } from '../../../support/addresses.ts'
import { startStore } from '../../../support/redis.ts'

test('an agent retries the TLS port when its handshake is cut off, as by a promotion', async () => {
  const store = await startStore()
  const [host, port] = [freshAddresses()[0]!, toTlsPort(REDIS_PORT)]
  let connections = 0
  const proxy = createServer((socket) => {
    if (connections++ === 0) socket.destroy()
    else pipeline(socket, connect({ host: store.address!, port }), socket, () => {})
  })
  onTestFinished(() => store.stop().finally(() => proxy.close()))
  await once(proxy.listen({ host, port }), 'listening')
  // The agent's own timeouts would make this a test of the machine's speed.
  const dial = createAgentDialer(
    { isPinned: () => true, verifyOrPin: () => {} },
    REDIS_PORT,
    undefined,
    LAB_TIMEOUTS,
  )
  const { redis, secure } = await dial({ host, port: REDIS_PORT })
  redis.disconnect()
  expect({ secure, connections }).toEqual({ secure: true, connections: 2 })
})

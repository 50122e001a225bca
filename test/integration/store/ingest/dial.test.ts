import { once } from 'node:events'
import { connect, createServer } from 'node:net'
import { pipeline } from 'node:stream'
import { expect, onTestFinished, test } from 'vitest'
import { LAB_TIMEOUTS } from '../../../../lab/cluster/admin-connection.ts'
import { REDIS_PORT, toTlsPort } from '../../../../src/store/client/constants.ts'
import { createAgentDialer } from '../../../../src/store/ingest/dial.ts'
import { freshAddresses } from '../../../support/addresses.ts'
import { startStore } from '../../../support/redis.ts'

test('an agent whose handshake is cut off, as by a promotion, comes to the same port again', async () => {
  const store = await startStore()
  const [host, port] = [freshAddresses()[0]!, toTlsPort(REDIS_PORT)]
  let connections = 0
  const way = createServer((socket) => {
    if (connections++ === 0) socket.destroy()
    else pipeline(socket, connect({ host: store.address!, port }), socket, () => {})
  })
  onTestFinished(() => store.stop().finally(() => way.close()))
  await once(way.listen({ host, port }), 'listening')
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

import { once } from 'node:events'
import { connect, createServer } from 'node:net'
import { pipeline } from 'node:stream'
import { expect, onTestFinished, test } from 'vitest'
import { LAB_TIMEOUTS } from '../../../../lab/cluster/admin-connection.ts'
import { REDIS_PORT, toTlsPort } from '../../../../src/store/client/constants.ts'
import { RedisInfo } from '../../../../src/store/client/redis-info.ts'
import { createAgentDialer } from '../../../../src/store/ingest/dial.ts'
import { freshAddresses } from '../../../support/addresses.ts'
import { startStore } from '../../../support/redis.ts'

test('an agent retries the TLS port when its handshake is cut off, as by a promotion', async () => {
  const store = await startStore()
  const host = freshAddresses()[0]!
  const port = toTlsPort(REDIS_PORT)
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

test('an agent does not try TLS on the clear-text port of a Redis that rejects clients while loading', async () => {
  const store = await startStore()
  onTestFinished(() => store.stop())
  await store.admin.call('ACL', 'SETUSER', 'default', 'off')
  const countConnections = async () =>
    new RedisInfo(await store.admin.info('stats')).number('total_connections_received')
  const before = await countConnections()
  const dial = createAgentDialer({ isPinned: () => true, verifyOrPin: () => {} }, REDIS_PORT)
  await expect(dial({ host: store.address!, port: REDIS_PORT })).rejects.toThrow(/rejected the credentials/)
  expect((await countConnections()) - before).toBe(1)
})

test('an agent reaches a Redis that starts just after it has refused the TLS port', async () => {
  const store = await startStore()
  const host = freshAddresses()[0]!
  const port = toTlsPort(REDIS_PORT)
  const proxy = createServer((socket) =>
    pipeline(socket, connect({ host: store.address!, port }), socket, () => {}),
  )
  // Like Redis, the fake clear-text port never answers a TLS handshake.
  const fakePlainPort = createServer((socket) => {
    proxy.listen({ host, port })
    onTestFinished(() => void socket.destroy())
  })
  onTestFinished(() => store.stop().finally(() => [proxy, fakePlainPort].map((server) => server.close())))
  await once(fakePlainPort.listen({ host, port: REDIS_PORT }), 'listening')
  const dial = createAgentDialer({ isPinned: () => true, verifyOrPin: () => {} }, REDIS_PORT)
  const { redis, secure } = await dial({ host, port: REDIS_PORT })
  redis.disconnect()
  expect(secure).toBe(true)
})

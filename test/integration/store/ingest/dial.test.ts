import { once } from 'node:events'
import { connect, createServer } from 'node:net'
import { pipeline } from 'node:stream'
import { expect, onTestFinished, test } from 'vitest'
import { LAB_TIMEOUTS } from '../../../../lab/cluster/admin-connection.ts'
import { REDIS_PORT } from '../../../../src/store/client/constants.ts'
import { RedisInfo } from '../../../../src/store/client/redis-info.ts'
import { createAgentDialer } from '../../../../src/store/ingest/dial.ts'
import { freshAddresses } from '../../../support/addresses.ts'
import { startStore } from '../../../support/redis.ts'

test('an agent retries when its handshake is cut off, as by a promotion', async () => {
  const store = await startStore()
  const host = freshAddresses()[0]!
  const port = REDIS_PORT
  let connections = 0
  const proxy = createServer((socket) => {
    if (connections++ === 0) socket.destroy()
    else pipeline(socket, connect({ host: store.address!, port }), socket, () => {})
  })
  onTestFinished(() => store.stop().finally(() => proxy.close()))
  await once(proxy.listen({ host, port }), 'listening')
  // The agent's own timeouts would make this a test of the machine's speed.
  const dial = createAgentDialer({ verifyOrPin: () => {} }, REDIS_PORT, undefined, LAB_TIMEOUTS)
  const { redis } = await dial({ host, port: REDIS_PORT })
  redis.disconnect()
  expect(connections).toBe(2)
})

test('an agent connects only once to a Redis that rejects clients while loading', async () => {
  const store = await startStore({ grantsLogins: false })
  onTestFinished(() => store.stop())
  await store.admin.call('ACL', 'SETUSER', 'default', 'off')
  const countConnections = async () =>
    new RedisInfo(await store.admin.info('stats')).number('total_connections_received')
  const before = await countConnections()
  const dial = createAgentDialer({ verifyOrPin: () => {} }, REDIS_PORT)
  await expect(dial({ host: store.address!, port: REDIS_PORT })).rejects.toThrow(/rejected the credentials/)
  expect((await countConnections()) - before).toBe(1)
})

test('an agent sends only TLS handshakes to a server that answers in clear text', async () => {
  const host = freshAddresses()[0]!
  const firstBytes: number[] = []
  const server = createServer((socket) =>
    socket.once('data', (data) => {
      firstBytes.push(data[0]!)
      socket.end('+OK\r\n')
    }),
  )
  onTestFinished(() => void server.close())
  await once(server.listen({ host, port: REDIS_PORT }), 'listening')
  const dial = createAgentDialer({ verifyOrPin: () => {} }, REDIS_PORT, undefined, LAB_TIMEOUTS)
  await expect(dial({ host, port: REDIS_PORT })).rejects.toThrow(`${host}:${REDIS_PORT}`)
  const TLS_HANDSHAKE = 22
  expect(new Set(firstBytes)).toEqual(new Set([TLS_HANDSHAKE]))
})

import { expect, onTestFinished, test } from 'vitest'
import { ANY_CERTIFICATE } from '../../../../lab/cluster/store-client.ts'
import { REDIS_PORT } from '../../../../src/store/client/constants.ts'
import { PingConnection } from '../../../../src/store/client/ping-connection.ts'
import { freshAddresses } from '../../../support/addresses.ts'
import { startFakeRedis } from '../../../support/fake-redis.ts'
import { startStore } from '../../../support/redis.ts'

const TIMEOUT_MS = 60_000

test('pings a real Redis under its name, with a payload of many packets, until that ends', async () => {
  const store = await startStore()
  onTestFinished(store.stop)
  const connection = await PingConnection.open(
    { host: store.address, port: REDIS_PORT, ...ANY_CERTIFICATE, name: 'probe' },
    TIMEOUT_MS,
  )
  expect([await connection!.ping('x'.repeat(9000)), await connection!.ping()]).toEqual(['pong', 'pong'])
  expect(await store.admin.call('CLIENT', 'LIST')).toContain(' name=probe ')
  await store.end()
  expect(await connection!.ping()).toBe('closed')
})

test('an error reply proves the path', async () => {
  const [host] = freshAddresses()
  await startFakeRedis(host, REDIS_PORT, '-LOADING Redis is loading the dataset in memory\r\n')
  const connection = await PingConnection.open({ host, port: REDIS_PORT, ...ANY_CERTIFICATE }, TIMEOUT_MS)
  connection?.close()
  expect(connection?.wasRefused).toBe(true)
})

test.each([
  ['never answers', [], 50],
  ['is no Redis', ['HTTP/1.1 400 Bad Request\r\n'], TIMEOUT_MS],
])('does not open to a server that %s', async (_, replies, timeoutMs) => {
  const [host] = freshAddresses()
  await startFakeRedis(host, REDIS_PORT, ...replies)
  expect(await PingConnection.open({ host, port: REDIS_PORT, ...ANY_CERTIFICATE }, timeoutMs)).toBeUndefined()
})

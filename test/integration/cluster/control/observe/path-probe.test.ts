import { once } from 'node:events'
import { createConnection, createServer } from 'node:net'
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest'
import { ANY_CERTIFICATE } from '../../../../../lab/cluster/store-client.ts'
import { probePath } from '../../../../../src/cluster/control/observe/path-probe.ts'
import { spliceSockets } from '../../../../../src/cluster/peers/replication-relay.ts'
import { PEER_PORT } from '../../../../../src/protocol/cluster/peer.ts'
import { REDIS_PORT } from '../../../../../src/store/client/constants.ts'
import { freshAddresses } from '../../../../support/addresses.ts'
import { startStore } from '../../../../support/redis.ts'

let store: Awaited<ReturnType<typeof startStore>>
beforeAll(async () => {
  store = await startStore()
})
afterAll(() => store.stop())

test('a Redis that answers is reachable, even if it denies access', async () => {
  const target = { host: store.address, port: REDIS_PORT, ...ANY_CERTIFICATE }
  expect(await probePath(target)).toBeUndefined()
  await store.admin.call('ACL', 'SETUSER', 'default', 'off')
  onTestFinished(async () => void (await store.admin.call('ACL', 'SETUSER', 'default', 'on')))
  expect(await probePath(target)).toBeUndefined()
})

test.each([REDIS_PORT, PEER_PORT])('a closed port %i has no connection', async (port) => {
  expect(await probePath({ host: freshAddresses()[0], port, ...ANY_CERTIFICATE })).toBe('no-connection')
})

test('a path that passes only small packets is named as such', async () => {
  const [host] = freshAddresses()
  const proxy = createServer((client) => {
    client.on('data', (data) => data.length > 1400 && client.destroy())
    spliceSockets(client, createConnection({ host: store.address, port: REDIS_PORT }))
  })
  await once(proxy.listen(REDIS_PORT, host), 'listening')
  onTestFinished(() => void proxy.close())
  expect(await probePath({ host, port: REDIS_PORT, ...ANY_CERTIFICATE })).toBe('large-packets')
})

import { mkdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { Agent } from '../../../src/agent/agent.ts'
import type { AgentStatus } from '../../../src/model/protocol/local-api.ts'
import { createLog } from '../../../src/platform/log.ts'
import { type Paths, resolvePaths } from '../../../src/platform/paths.ts'
import { REDIS_PORT } from '../../../src/store/client/constants.ts'
import { buildStoreKeys } from '../../../src/store/client/keys.ts'
import { freshAddresses } from '../../support/addresses.ts'
import { freshFolder } from '../../support/agent/helpers.ts'
import { startStore } from '../../support/redis.ts'
import { until } from '../../support/until.ts'

/** An agent that reads nothing, until the end of the test. */
function startIdle(servers: string[]): Paths {
  const paths = resolvePaths(join(freshFolder(), 'root'))
  mkdirSync(paths.root)
  const agent = new Agent({
    paths,
    host: 'leaf01',
    servers,
    port: REDIS_PORT,
    heartbeatMs: 200,
    log: createLog('leaf01', 'error'),
    createSource: () => ({ start() {}, readAll() {}, async stop() {} }),
  })
  agent.start()
  onTestFinished(() => agent.stop())
  return paths
}

test('an agent to which nothing happens learns the new list of servers, and finds the new one when the old are gone', async () => {
  const [old, fresh] = await Promise.all([startStore(), startStore()])
  onTestFinished(() => fresh.stop())
  startIdle([old.address!])
  const heard = (store: typeof old) =>
    store.admin.hget(buildStoreKeys(store.secrets.prefix).agent('leaf01'), 'info')
  await until('the old server hears it', async () => (await heard(old)) !== null)
  const connected = await old.admin.hget(buildStoreKeys(old.secrets.prefix).agent('leaf01'), 'connected')

  await old.admin.call('FCALL', 'netq_cluster', 0, 'c1', '2', fresh.address!)
  const beats = async () =>
    Number(await old.admin.hget(buildStoreKeys(old.secrets.prefix).agent('leaf01'), 'seen'))
  const then = await beats()
  await until('it has been answered twice since', async () => (await beats()) > then + 400)
  // It was never anything but idle: no new connection, no batch.
  expect(await old.admin.hget(buildStoreKeys(old.secrets.prefix).agent('leaf01'), 'connected')).toBe(
    connected,
  )
  await old.stop()
  await until('the new server hears it', async () => (await heard(fresh)) !== null)
})

test('it asks a server again that refused, though it has a master and needs no other', async () => {
  const store = await startStore()
  onTestFinished(() => store.stop())
  const { agentStatus } = startIdle([store.address!])
  const status = () => JSON.parse(readFileSync(agentStatus, 'utf8')) as AgentStatus
  await until('it is connected', () => status().state === 'connected')
  const [away] = freshAddresses()
  await store.admin.call('FCALL', 'netq_cluster', 0, 'c1', '2', `${store.address} ${away}`)
  await until('it says that the other one refuses', () => /refused/.test(status().tried[away]!.why))
  const { at } = status().tried[away]!
  await until('it has asked again', () => status().tried[away]!.at > at)
  expect(status()).toMatchObject({ state: 'connected', master: store.address })
})

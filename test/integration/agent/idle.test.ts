import { mkdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { Agent } from '../../../src/agent/agent.ts'
import { createLog } from '../../../src/base/platform/log.ts'
import { type InstallPaths, resolvePaths } from '../../../src/base/platform/paths.ts'
import type { AgentStatusFile } from '../../../src/protocol/cluster/local-api.ts'
import { REDIS_PORT } from '../../../src/store/client/constants.ts'
import { buildStoreKeys } from '../../../src/store/client/keys.ts'
import { freshAddresses } from '../../support/addresses.ts'
import { createTempDir } from '../../support/agent/helpers.ts'
import { startStore } from '../../support/redis.ts'
import { until } from '../../support/until.ts'

/** Starts an agent that collects nothing. It is stopped after the test. */
function startIdle(servers: string[]): InstallPaths {
  const paths = resolvePaths(join(createTempDir(), 'root'))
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

test('an idle agent learns a new server list and moves to the new server when the old one stops', async () => {
  const [old, replacement] = await Promise.all([startStore(), startStore()])
  onTestFinished(() => replacement.stop())
  startIdle([old.address!])
  const readHeartbeat = (store: typeof old) =>
    store.admin.hget(buildStoreKeys(store.secrets.prefix).agent('leaf01'), 'info')
  await until('the old server receives a heartbeat', async () => (await readHeartbeat(old)) !== null)
  const connected = await old.admin.hget(buildStoreKeys(old.secrets.prefix).agent('leaf01'), 'connected')

  await old.admin.call('FCALL', 'netq_cluster', 0, 'c1', '2', replacement.address!)
  const readLastSeen = async () =>
    Number(await old.admin.hget(buildStoreKeys(old.secrets.prefix).agent('leaf01'), 'seen'))
  const lastSeen = await readLastSeen()
  await until('two more heartbeats have arrived', async () => (await readLastSeen()) > lastSeen + 400)
  // The agent stayed idle: no new connection and no batch.
  expect(await old.admin.hget(buildStoreKeys(old.secrets.prefix).agent('leaf01'), 'connected')).toBe(
    connected,
  )
  await old.stop()
  await until('the new server receives a heartbeat', async () => (await readHeartbeat(replacement)) !== null)
})

test('keeps probing an unreachable server while connected to the master', async () => {
  const store = await startStore()
  onTestFinished(() => store.stop())
  const { agentStatus } = startIdle([store.address!])
  const status = () => JSON.parse(readFileSync(agentStatus, 'utf8')) as AgentStatusFile
  await until('the agent is connected', () => status().state === 'connected')
  const [unreachable] = freshAddresses()
  await store.admin.call('FCALL', 'netq_cluster', 0, 'c1', '2', `${store.address} ${unreachable}`)
  await until('the status shows the refused connection', () =>
    /refused/.test(status().tried[unreachable]!.why),
  )
  const { at } = status().tried[unreachable]!
  await until('the agent has probed again', () => status().tried[unreachable]!.at > at)
  expect(status()).toMatchObject({ state: 'connected', master: store.address })
})

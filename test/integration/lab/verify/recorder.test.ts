import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { LabServer } from '../../../../lab/cluster/server.ts'
import { createSyntheticAgent, type SyntheticAgent } from '../../../../lab/cluster/synthetic-agent.ts'
import { WriteRecorder } from '../../../../lab/verify/recorder.ts'
import { writeSecrets } from '../../../../src/base/config/secrets.ts'
import { buildStoreKeys } from '../../../../src/store/client/keys.ts'
import { startStore } from '../../../support/redis.ts'
import { until } from '../../../support/until.ts'

let store: Awaited<ReturnType<typeof startStore>>
let folder: string
let server: LabServer
const history = new WriteRecorder()
let agents: SyntheticAgent[] = []
const keys = () => buildStoreKeys(store.secrets.prefix)

beforeAll(async () => {
  store = await startStore()
  folder = mkdtempSync(join(tmpdir(), 'hi-'))
  server = new LabServer('ts01', store.address, join(folder, 'ts01'))
  writeSecrets(store.ownedBy(server.paths), store.secrets.key)
  agents = ['load1', 'load2'].map((host) =>
    createSyntheticAgent({
      host,
      root: join(folder, host),
      servers: [store.address],
      changesPerSecond: 100,
      history,
      flapping: true,
    }),
  )
  for (const { agent } of agents) agent.start()
  await until('something is acknowledged', () => history.acknowledged() > 200)
  for (const { pause } of agents) pause()
  await until('everything is acknowledged', () => history.complete())
})
afterAll(async () => {
  await Promise.all(agents.map(({ agent }) => agent.stop()))
  await store.stop()
  rmSync(folder, { recursive: true, force: true })
})

const right = { lost: 0, duplicated: 0, faults: [] }

test('verifies the writes of two agents, repeatedly', async () => {
  expect(await history.check(server)).toEqual({ ...right, acknowledged: history.acknowledged() })
  expect(await history.check(server)).toMatchObject(right)
})

test('counts a missing entry as lost and a repeated one as duplicated', async () => {
  const [entry] = (await store.admin.xrevrange(keys().log, '+', '-', 'COUNT', 1)) as [string, string[]][]
  const [id, fields] = entry!
  await store.admin.xdel(keys().log, id)
  const lost = await history.check(server)
  expect(lost.lost).toBeGreaterThan(0)
  expect(lost.faults).not.toEqual([])
  for (let i = 0; i < 2; i++) await store.admin.xadd(keys().log, '*', ...fields)
  const twice = await history.check(server)
  expect(twice).toMatchObject({ lost: 0 })
  expect(twice.duplicated).toBeGreaterThan(0)
  const [[last]] = (await store.admin.xrevrange(keys().log, '+', '-', 'COUNT', 1)) as [[string, string[]]]
  await store.admin.xdel(keys().log, last)
  expect(await history.check(server)).toMatchObject(right)
})

test('reports a stored row that differs from the log', async () => {
  const state = keys().state('link', 'load1')
  const [interfaceName] = await store.admin.hkeys(state)
  await store.admin.hdel(state, interfaceName!)
  const { lost, duplicated, faults } = await history.check(server)
  expect([lost, duplicated]).toEqual([0, 0])
  expect(faults.join()).toContain('load1: 1 rows differ from a replay of the log')
})

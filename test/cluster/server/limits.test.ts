import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, test } from 'vitest'
import type { AgentStatus } from '../../../src/model/protocol/local-api.ts'
import { resolvePaths } from '../../../src/platform/paths.ts'
import { TestCluster } from '../../support/cluster.ts'
import { until } from '../../support/until.ts'

const NAMES = ['ts01', 'ts02', 'ts03'] as const

let cluster: TestCluster
beforeAll(async () => {
  cluster = new TestCluster()
  await cluster.form()
  await cluster.load(2)
})
afterAll(() => cluster.end())

const typed = async (name: string, words: string) => cluster.netq(name, ...words.split(' '))
const agentSays = () =>
  JSON.parse(
    readFileSync(resolvePaths(join(cluster.folder, 'agents', 'load1')).agentStatus, 'utf8'),
  ) as AgentStatus

test('a limit that is set on one server holds on all, and is shown there with its default', async () => {
  expect(await typed('ts02', 'config ts set limit rows 50')).toMatchObject({
    status: 0,
    out: 'The limit rows is 50 for a host.\n',
  })
  await until('ts03 has it', async () => {
    const { limits } = JSON.parse((await typed('ts03', 'config ts show limits json')).out) as {
      limits: { name: string; amount: number; default: number }[]
    }
    return limits[0]!.name === 'rows' && limits[0]!.amount === 50 && limits[0]!.default === 250_000
  })
  expect((await typed('ts03', 'config ts show limits')).out).toMatch(/^rows +50 +a host +250000 *$/m)
  expect((await typed('ts01', 'config ts set limit rows default')).out).toBe(
    'The limit rows is 250000 for a host.\n',
  )
  expect(await typed('ts01', 'config ts set limit rows 0')).toMatchObject({ status: 3 })
  expect((await typed('ts02', 'config ts set limit past-days 7 route')).out).toBe(
    'The limit past-days is 7 for route.\n',
  )
  expect((await typed('ts01', 'config ts show limits')).out).toMatch(/^past-days +7 +route +30 *$/m)
  expect((await typed('ts03', 'config ts add retention route 9d')).out).toBe(
    'The limit past-days is 9 for route.\n',
  )
  expect((await typed('ts03', 'config ts add retention all 20GB')).out).toBe(
    'The limit past-gigabytes is 20 for all.\n',
  )
  expect((await typed('ts03', 'config ts add retention all 9h')).err).toContain(
    'is not whole days or gigabytes',
  )
  expect((await typed('ts02', 'config ts set limit past-days default route')).out).toBe(
    'The limit past-days is for route as for all.\n',
  )
  expect((await typed('ts01', 'config ts set limit rows 7 route')).err).toContain(
    'No table has this limit for itself. Nothing was changed.',
  )
})

test('an agent that sends more than it may waits and says why, is shown so everywhere, and loses nothing', async () => {
  await typed('ts01', 'config ts set limit changes 1')
  const sentence =
    'the servers take nothing more of this host now: no host may send more than 1 change a second for long'
  await until('the agent says why it waits', () => {
    const { state, sentence: said } = agentSays()
    return state === 'refused' && said === sentence
  })
  await until('ts03 shows it', async () => {
    const { out, err } = await typed('ts03', 'load1 show agents')
    return /^load1 +Fresh /m.test(out) && /^LIMITED: nothing more is taken of load1 for /m.test(err)
  })
  const { agents } = JSON.parse((await typed('ts03', 'load1 show agents json')).out) as {
    agents: { limit: unknown; spooledBatches: number }[]
  }
  expect(agents[0]!.limit).toMatchObject({ code: 'changes', facts: { limit: 1 } })
  const metrics = async () => (await fetch(`http://${cluster.addresses[1]}:9003/metrics`)).text()
  await expect.poll(metrics).toMatch(/^netq_agents_limited\{limit="changes"\} [12]$/m)
  const since = Date.now()
  await typed('ts02', 'config ts set limit changes default')
  await until(
    'it goes on',
    () => agentSays().state === 'connected' && cluster.history.acknowledgedSince(since),
  )
})

test('and everything is on every server, once', async () => {
  expect(await cluster.findViolations(NAMES)).toBe('')
})

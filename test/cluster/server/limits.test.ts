import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { resolvePaths } from '../../../src/base/platform/paths.ts'
import type { AgentStatusFile } from '../../../src/protocol/cluster/local-api.ts'
import { TestCluster } from '../../support/cluster.ts'
import { until } from '../../support/until.ts'

let cluster: TestCluster
beforeAll(async () => {
  cluster = new TestCluster(1)
  await cluster.form()
  await cluster.load(2)
})
afterAll(() => cluster.end())

const run = async (words: string) => cluster.netq('ts01', ...words.split(' '))
const readAgentStatus = () =>
  JSON.parse(
    readFileSync(resolvePaths(join(cluster.folder, 'agents', 'load1')).agentStatus, 'utf8'),
  ) as AgentStatusFile

test('a limit is set, and shown with its default', async () => {
  expect(await run('set limit rows 50')).toMatchObject({
    status: 0,
    out: 'Set the limit rows to 50 per host.\n',
  })
  await until('it is stored', async () => {
    const { limits } = JSON.parse((await run('show limits json')).out) as {
      limits: { name: string; amount: number; default: number }[]
    }
    return limits[0]!.name === 'rows' && limits[0]!.amount === 50 && limits[0]!.default === 250_000
  })
  expect((await run('show limits')).out).toMatch(/^rows +50 +a host +250000 *$/m)
  expect((await run('set limit rows default')).out).toBe('Set the limit rows to 250000 per host.\n')
  expect(await run('set limit rows 0')).toMatchObject({ status: 3 })
  expect((await run('set limit history-days 7 route')).out).toBe(
    'Set the history retention to 7 days for table route.\n',
  )
  expect((await run('show limits')).out).toMatch(/^history-days +7 +route +30 *$/m)
  expect((await run('add retention route 9d')).out).toBe(
    'Set the history retention to 9 days for table route.\n',
  )
  expect((await run('add retention all 20GB')).out).toBe('Set the history retention to 20 GB cluster-wide.\n')
  expect((await run('add retention all 9h')).err).toContain('a whole number of days or gigabytes')
  expect((await run('set limit history-days default route')).out).toBe(
    'Table route now uses the global limit history-days.\n',
  )
  expect((await run('set limit rows 7 route')).err).toContain(
    'Unknown table, or this limit cannot be set per table. Nothing was changed.',
  )
})

test('an agent over its rate limit reports the reason, is shown as limited, and resumes', async () => {
  await run('set limit changes 1')
  const sentence =
    'the servers are rejecting updates from this host: it exceeds the sustained per-host rate of 1 change per second'
  await until('the agent reports the limit', () => {
    const { state, sentence: actual } = readAgentStatus()
    return state === 'refused' && actual === sentence
  })
  await until('the server shows it', async () => {
    const { out, err } = await run('load1 show agents')
    return /^load1 +Fresh /m.test(out) && /^LIMITED: updates from load1 have been rejected for /m.test(err)
  })
  const { agents } = JSON.parse((await run('load1 show agents json')).out) as {
    agents: { limit: unknown; spooledBatches: number }[]
  }
  expect(agents[0]!.limit).toMatchObject({ code: 'changes', facts: { limit: 1 } })
  const metrics = async () => (await fetch(`http://${cluster.addresses[0]}:9003/metrics`)).text()
  await expect.poll(metrics).toMatch(/^netq_agents_limited\{limit="changes"\} [12]$/m)
  const since = Date.now()
  await run('set limit changes default')
  await until(
    'the agent resumes',
    () => readAgentStatus().state === 'connected' && cluster.history.acknowledgedSince(since),
  )
})

test('the server has each change exactly once afterward', async () => {
  expect(await cluster.findViolations(['ts01'])).toBe('')
})

// After the comparison, because the log lacks the changes that are given up.
test('a node over its row limit gives up a table until the limit is raised', async () => {
  await cluster.startHistory()
  await cluster.load(2)
  await run('set limit rows 10')
  await until('the server shows it', async () =>
    /^LIMITED: load1 gave up table link \S+ ago: it has reached the per-host limit of 10 rows/m.test(
      (await run('load1 show agents')).err,
    ),
  )
  expect((await run('load1 show interfaces')).err).toMatch(/^UNREADABLE: cannot collect link on load1/m)
  await run('set limit rows default')
  await until(
    'the table is current',
    async () => !/UNREADABLE/.test((await run('load1 show interfaces')).err),
  )
  await until('the history has the gap', async () =>
    /^LOST: .* load1 \(table link from \S+ to 2/m.test((await run('load1 show interfaces changes')).err),
  )
})

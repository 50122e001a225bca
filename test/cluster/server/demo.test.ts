import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterEach, beforeEach, expect, test } from 'vitest'
import { formCluster } from '../../../lab/cluster/form.ts'
import { Progress } from '../../../lab/demo/progress.ts'
import { findProcessesUnder } from '../../../lab/util/cleanup.ts'
import { TestCluster } from '../../support/cluster.ts'
import { until } from '../../support/until.ts'

let cluster: TestCluster
beforeEach(() => {
  cluster = new TestCluster()
})
afterEach(() => cluster.end())

test('the demo keeps its server list across restarts, and restarts a killed server with the same services', async () => {
  const [a, b, c] = cluster.addresses as [string, string, string]
  const form = () => formCluster(cluster, new Progress(process.stderr))
  await cluster.start()
  await form()
  expect(await cluster.readServerList('ts01')).toBe(`${a} ${b} ${c}`)
  expect(await cluster.addServers('ts01', [b, a, c])).toMatchObject({ status: 0 })
  await cluster.waitForAgreement(['ts01', 'ts02', 'ts03'])

  await cluster.stop()
  const server = cluster.getServer('ts01')
  server.extras = ['netq-notifier']
  await cluster.start()
  await form()
  expect((await cluster.waitForAgreement(['ts01', 'ts02', 'ts03'])).order).toBe(`${b} ${a} ${c}`)

  // Kill every process in the PID files, as the demo suggests.
  const { pids } = server.paths
  for (const name of readdirSync(pids))
    process.kill(Number.parseInt(readFileSync(join(pids, name), 'utf8'), 10), 'SIGKILL')
  server.extras = []
  await until('it is dead', () => findProcessesUnder(server.paths.root).length === 0)
  await server.restart()
  await cluster.waitUntilResponsive('ts01')
  expect((await cluster.netq('ts01', 'config', 'ts', 'show', 'server')).status).toBe(0)
  expect(await server.services.running('netq-notifier')).toBeDefined()
  await until('it is healthy again', async () => {
    const shown = await cluster.showServers('ts01')
    if (shown.some((line) => !line.endsWith(' ok'))) throw new Error(shown.join('; '))
    return true
  })
})

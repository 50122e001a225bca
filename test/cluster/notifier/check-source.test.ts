import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { createLabAgent } from '../../../lab/cluster/synthetic-agent.ts'
import { createCheckSource } from '../../../src/alerts/checks/check-source.ts'
import { requireServiceSecrets } from '../../../src/base/config/secrets.ts'
import { createLog } from '../../../src/base/platform/log.ts'
import { callDaemon } from '../../../src/http/client/rpc-client.ts'
import { NotifierRedisConnections } from '../../../src/notifier/store/notifier-store.ts'
import { StoreWatcher } from '../../../src/store/client/store-watcher.ts'
import type { Row, Table } from '../../../src/tables/core/table.ts'
import { linkTable } from '../../../src/tables/link/link.ts'
import { lldpTable } from '../../../src/tables/link/lldp.ts'
import { TestCluster } from '../../support/cluster.ts'
import { until } from '../../support/until.ts'

/** Starts a real agent over a fake port that is cabled to `peer`. Returns a function that sets its MTU. */
function startNode(cluster: TestCluster, host: string, peer: string): (mtu: number) => void {
  let mtu = 9216
  let readAll = () => {}
  const agent = createLabAgent({
    host,
    root: join(cluster.folder, 'agents', host),
    heartbeatMs: 1000,
    observer: {},
    servers: cluster.addresses.slice(0, 1),
    createSource: ({ onRows }) => {
      const report = (table: Table, row: Row) =>
        onRows(table, [Object.fromEntries(table.fields.map((field) => [field, row[field] ?? null]))])
      readAll = () => {
        report(linkTable, { interface: 'swp1', type: 'swp', state: 'up', adminState: 'up', mtu })
        report(lldpTable, { interface: 'swp1', peerHostname: peer, peerInterface: 'swp1' })
      }
      return { readAll, start: readAll, stop: async () => {} }
    },
  })
  agent.start()
  onTestFinished(() => agent.stop())
  return (value) => {
    mtu = value
    readAll()
  }
}

test('follows a fault and its repair through netqd, and clears nothing while netqd is down', async () => {
  const cluster = new TestCluster()
  onTestFinished(() => cluster.end())
  const server = cluster.servers[0]!
  server.extras = ['netq-history']
  server.startsNetqdOnDemand = false
  await server.start()
  const setMtu = startNode(cluster, 'leaf01', 'spine01')
  startNode(cluster, 'spine01', 'leaf01')
  const connections = new NotifierRedisConnections(server.paths)
  onTestFinished(() => connections.close())
  const { paths } = server
  const log = createLog('notifier', 'error')
  const watcher = new StoreWatcher({ paths, secrets: () => requireServiceSecrets(paths) }, log)
  onTestFinished(() => watcher.close())
  const source = createCheckSource(paths, log, () => connections.connectForAlerts(), watcher)
  source.start([])
  onTestFinished(() => source.stop())
  const getMtuResult = () => source.listResults().find(({ check }) => check === 'mtu')
  await until('both ends pass', () => getMtuResult()?.verdict === 'passed' && getMtuResult()?.judged === 2)
  await until('the history has both ports', async () => {
    const args = { around: true, 'text-time': '1s', json: true }
    const past = await callDaemon<{ judged: number }>(server.paths.netqdSocket, '/v1/show', {
      question: 'check-mtu',
      args,
    })
    return past.judged === 2
  })
  expect(source.listActive()).toEqual([])

  setMtu(1500)
  await until('both ends fail', () => source.listActive().length === 2)
  const conditions = source.listActive()
  expect(conditions).toMatchObject([
    { hostname: 'leaf01', interface: 'swp1', peer: 'spine01', scope: 'link', severity: 'ERROR' },
    { hostname: 'spine01', message: 'spine01 swp1 to leaf01 swp1: MTU Mismatch (9216, 1500)' },
  ])
  await expect
    .poll(() => source.findCause(conditions))
    .toMatchObject({ hostname: 'leaf01', text: expect.stringMatching(/swp1.*9216.*1500/) })

  await server.services.stop('netqd')
  await until('the outage is reported', () => source.getProblem() !== undefined)
  setMtu(9216)
  expect(source.listActive()).toEqual([])
  expect(conditions.filter((condition) => source.isCleared(condition))).toEqual([])

  await server.services.start('netqd')
  await until('the repair is seen', () => conditions.every((condition) => source.isCleared(condition)))
  await until('the problem ends', () => source.getProblem() === undefined)
})

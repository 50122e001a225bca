import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { createLabAgent } from '../../../lab/cluster/synthetic-agent.ts'
import { sensorsTable } from '../../../src/tables/host/sensors.ts'
import { TestCluster } from '../../support/cluster.ts'
import { SECRET, WebhookReceiver } from '../../support/receiver.ts'
import { until } from '../../support/until.ts'

const FAILED_PSU = { type: 'psu', name: 'psu1', description: null, state: 'bad', message: null }

test('labels scope a threshold and a silence, and reach the alert', {
  timeout: 120_000,
}, async () => {
  const cluster = new TestCluster(1)
  const receiver = new WebhookReceiver()
  const nodes = ['leaf01', 'leaf02', 'spine01'].map((host) =>
    createLabAgent({
      host,
      root: join(cluster.folder, 'agents', host),
      heartbeatMs: 1000,
      observer: {},
      servers: cluster.addresses.slice(0, 3),
      createSource: ({ onRows }) => {
        const readAll = () => onRows(sensorsTable, [FAILED_PSU])
        return { readAll, start: readAll, stop: async () => {} }
      },
    }),
  )
  onTestFinished(async () => {
    await Promise.all(nodes.map((node) => node.stop()))
    await Promise.all([cluster.end(), receiver.stop()])
  })
  for (const server of cluster.servers) {
    server.extras = ['netq-notifier']
    server.startsNetqdOnDemand = false
  }
  await Promise.all([cluster.form(), receiver.start()])
  const run = async (line: string, ...more: string[]) => {
    const result = await cluster.netq('ts01', ...line.split(' '), ...more)
    expect(result).toMatchObject({ status: 0 })
    return result.out
  }
  await run(`add channel webhook noc url ${receiver.url} secret`, SECRET)
  await run('add label leaf01,leaf02 role=leaf site=ams')
  await run('add label leaf02 site=lab')
  await run('add notifier silence hostname site=lab for 1h')
  await run('add tca event_id TCA_SENSOR_STATE scope role=leaf severity error channel noc')
  for (const node of nodes) node.start()

  await until('the silenced alert is recorded', async () =>
    /silenced .*leaf02/.test(await run('show notifications')),
  )
  const listAlerts = () =>
    receiver.events.filter((event) => JSON.stringify(event).includes('state became bad'))
  await until('the other alert is sent', () => listAlerts().length > 0)
  expect(listAlerts()).toMatchObject([
    { hostname: 'leaf01', alert: { labels: { role: 'leaf', site: 'ams' } } },
  ])
  expect(await run('show audit json')).toContain('"labels": "role=leaf,site=ams"')

  await run('add label site=lab rack=r2')
  await until('a selector finds the host by old and new labels', async () =>
    /leaf02/.test(await run('role=leaf+rack=r2 show agents')),
  )
})

import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { createLabAgent } from '../../../lab/cluster/synthetic-agent.ts'
import { sensorsTable } from '../../../src/tables/host/sensors.ts'
import { TestCluster } from '../../support/cluster.ts'
import { SECRET, WebhookReceiver } from '../../support/receiver.ts'
import { until } from '../../support/until.ts'

// Slow, because an alert waits 10 s before it fires, and again before it resolves.
test('a threshold notifies only its channel, once when it fires and once when it resolves, across a failover', {
  timeout: 180_000,
}, async () => {
  const cluster = new TestCluster()
  const chosen = new WebhookReceiver()
  const other = new WebhookReceiver()
  let report = (_state: string) => {}
  const node = createLabAgent({
    host: 'leaf01',
    root: join(cluster.folder, 'agents', 'leaf01'),
    heartbeatMs: 1000,
    observer: {},
    servers: cluster.addresses.slice(0, 3),
    createSource: ({ onRows }) => {
      let state = 'bad'
      const readAll = () =>
        onRows(sensorsTable, [{ type: 'psu', name: 'psu1', description: null, state, message: null }])
      report = (next) => {
        state = next
        readAll()
      }
      return { readAll, start: readAll, stop: async () => {} }
    },
  })
  onTestFinished(async () => {
    await node.stop()
    await Promise.all([cluster.end(), chosen.stop(), other.stop()])
  })
  for (const server of cluster.servers) {
    server.extras = ['netq-notifier']
    server.startsNetqdOnDemand = false
  }
  await Promise.all([cluster.form(), chosen.start(), other.start()])
  const run = async (...words: string[]) => {
    const result = await cluster.netq('ts02', ...words)
    expect(result).toMatchObject({ status: 0 })
    return result.out
  }
  // A rule reaches the channel that it names, whatever that channel's severity.
  await run(
    'add',
    'channel',
    'webhook',
    'chosen',
    'url',
    chosen.url,
    'secret',
    SECRET,
    'severity',
    'CRITICAL',
  )
  await run('add', 'channel', 'webhook', 'other', 'url', other.url, 'secret', SECRET)
  node.start()
  await run('add', 'tca', 'event_id', 'TCA_SENSOR_STATE', 'severity', 'error', 'channel', 'chosen')

  const listAlerts = ({ events }: WebhookReceiver) =>
    events.filter(({ message }) => message.includes('sensor state became bad'))
  await until('the alert is sent', () => listAlerts(chosen).length > 0)
  await until('the notification is recorded on the replicas', async () =>
    / chosen .*sensor state became/.test(await run('show', 'notifications')),
  )
  await cluster.servers[0]!.kill()
  await until('the new master has the rule and its data', async () => {
    await run('add', 'tca', 'tca_id', 'TCA_SENSOR_STATE_1', 'scope', 'leaf*')
    return /TCA_SENSOR_STATE_1 .* 1 sensor/.test(await run('show', 'tca'))
  })
  expect(await run('show', 'alerts')).toMatch(/firing .*sensor state became bad/)
  report('ok')
  await until('the resolution is sent', () => listAlerts(chosen).length > 1)
  expect(listAlerts(chosen).map(({ severity }) => severity)).toEqual(['ERROR', 'INFO'])
  expect(listAlerts(other)).toEqual([])
})

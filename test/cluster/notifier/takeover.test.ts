import { afterAll, beforeAll, expect, test } from 'vitest'
import { HEALTH_PORT } from '../../../src/protocol/cluster/local-api.ts'
import { TestCluster } from '../../support/cluster.ts'
import { FakeNodes } from '../../support/fake-nodes.ts'
import { SECRET, WebhookReceiver } from '../../support/receiver.ts'
import { until } from '../../support/until.ts'

let cluster: TestCluster
let nodes: FakeNodes
const receiver = new WebhookReceiver()

const netq = (line: string, on = 'ts01') => cluster.netq(on, ...line.split(' '))
const listPages = (host: string) => receiver.events.filter(({ message }) => message.includes(`${host} swp1`))

const waitForOutput = (line: string, pattern: RegExp, on?: string) =>
  until(`netq ${line} matches ${pattern}`, async () => {
    const { out, err } = await netq(line, on)
    if (!pattern.test(out)) throw new Error(out + err)
    return true
  })

async function whilePaused(service: 'netq-notifier' | 'netqd', work: () => Promise<void>): Promise<void> {
  const { pid } = (await cluster.getServer('ts01').services.running(service))!
  process.kill(pid, 'SIGSTOP')
  await work().finally(() => process.kill(pid, 'SIGCONT'))
}

beforeAll(async () => {
  cluster = new TestCluster()
  for (const server of cluster.servers) {
    server.extras = ['netq-notifier']
    server.startsNetqdOnDemand = false
  }
  await Promise.all([receiver.start(), cluster.form()])
  await cluster.netq('ts01', 'add', 'channel', 'webhook', 'hook', 'url', receiver.url, 'secret', SECRET)
  nodes = await FakeNodes.start(cluster, 4, 2)
  await waitForOutput('show channels', /^hook .* (nothing sent yet|ok, last sent)/m)
  // Until the first evaluation, a channel gets the events in place of alerts.
  await waitForOutput('show alerts json', /"current": ?true/, 'ts02')
})
afterAll(async () => {
  await nodes?.stop()
  await cluster.end()
  await receiver.stop()
})

test('a replica evaluates and pages while the notifier of the master is paused', async () => {
  expect(await netq('silence leaf04 for 1h')).toMatchObject({ status: 0 })
  await whilePaused('netq-notifier', async () => {
    for (const index of [0, 3]) nodes.nodes[index]!.set(0, 'down')
    await until('the fault pages', () => listPages('leaf01').length > 0)
    const line = /^hook .* sent by \S+, because the notifier on the master stopped responding$/m
    await waitForOutput('show channels', line, 'ts02')
    await waitForOutput('show alerts', /firing.*leaf04 swp1/, 'ts02')
  })
})

test('a channel that no server reaches is reported, and gets its page once it returns', async () => {
  receiver.answer = () => 503
  nodes.nodes[1]!.set(0, 'down')
  await waitForOutput('status', /no server has been able to deliver to the channel hook for \d+s: .*503/)
  expect(await netq('check cluster')).toMatchObject({
    status: 1,
    out: expect.stringContaining('no server can deliver to the channel hook'),
  })
  expect((await netq('show channels')).out).toContain(`(from ${cluster.addresses.toSorted().join(', ')})`)
  const metrics = await fetch(`http://${cluster.addresses[1]}:${HEALTH_PORT}/metrics`)
  expect(await metrics.text()).toMatch(/^netq_channels_unreachable 1$/m)
  await waitForOutput('config ts check', new RegExp(`^in order: ${cluster.addresses[0]} is the master`))
  receiver.answer = () => 200
  await until('the fault pages', () => listPages('leaf02').length > 0)
  await waitForOutput('config ts check', /^in order: \S+ is the master and accepts writes\n/)
})

test('a replica evaluates while netqd hangs on the master, and nothing was sent twice', async () => {
  await whilePaused('netqd', async () => {
    await waitForOutput('config ts check', /evaluates the alerts, because the master failed .*netqd/, 'ts02')
    nodes.nodes[2]!.set(0, 'down')
    await until('the fault pages', () => listPages('leaf03').length > 0)
  })
  expect(['leaf01', 'leaf02', 'leaf03', 'leaf04'].map((host) => listPages(host).length)).toEqual([1, 1, 1, 0])
  expect(receiver.repeats).toBe(0)
})

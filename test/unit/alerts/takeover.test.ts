import { expect, test, vi } from 'vitest'
import { simulateCluster } from '../../support/notifier/simulated-cluster.ts'
import { leafSpine } from '../query/trace/helpers.ts'

const broken = () => leafSpine().route('leaf01', '10.1.2.101/32', [], { type: 'blackhole', protocol: 'boot' })

/** The server becomes a replica, while a fake master records outages until now. */
async function standBy({ server }) {
  const { store, alertStore } = server
  alertStore.notifier.isMaster = async () => false
  await server.wait(20_000)
  alertStore.saved = { ...alertStore.saved, record: { ...alertStore.saved.record, recordedUntil: store.now } }
  Object.assign(store.alertOverview.live.status, { time: store.now, outagesRecordedUntil: store.now })
  const since = new Date(store.now).toISOString()
  return async function promote(seconds) {
    alertStore.notifier.isMaster = async () => true
    await server.wait(1000 * seconds)
    return server.ask('show', 'outages', 'between', since, 'and', 'now')
  }
}

test('a fault between two masters pages once with its cause, and the record has its true start', async () => {
  const cluster = await simulateCluster(leafSpine())
  const promote = await standBy(cluster)
  const reset = vi.spyOn(cluster.server.monitor, 'reset')
  const startedAt = cluster.server.store.now
  await cluster.change(broken(), 2)
  expect(cluster.pages).toEqual([])
  const { outages, unknown: gaps } = await promote(30)
  expect(cluster.pages).toMatchObject([
    { alert: { cause: expect.stringMatching(/^leaf01 route .*blackhole/) } },
  ])
  expect(outages.map(({ start }) => Math.round(start - startedAt / 1000))).toEqual([0])
  expect(gaps).toEqual([])
  expect(reset).not.toHaveBeenCalled()
})

test('a loss that came and went between two masters is recorded, with its cause', async () => {
  const cluster = await simulateCluster(leafSpine())
  const promote = await standBy(cluster)
  await cluster.change(leafSpine().address('leaf01', 'swp1', '192.168.77.1/24'), 0)
  await cluster.change(broken(), 2)
  await cluster.change(leafSpine(), 1)
  expect(await promote(30)).toMatchObject({
    outages: [{ cause: { text: expect.stringContaining('blackhole') } }],
    unknown: [],
  })
  expect(cluster.pages).toEqual([])
})

test('a long time without a master is a gap', async () => {
  const cluster = await simulateCluster(leafSpine())
  const promote = await standBy(cluster)
  await cluster.server.wait(100_000)
  expect((await promote(15)).unknown).toMatchObject([{ code: 'not-recorded' }])
})

test('an open alert stays open across a takeover', async () => {
  const cluster = await simulateCluster(leafSpine())
  await cluster.change(broken(), 10)
  const { outages } = await (await standBy(cluster))(30)
  expect([cluster.pages.length, outages.map(({ state }) => state)]).toEqual([1, ['ongoing']])
})

test('a poll whose connection closes continues where it was', async () => {
  const { server, change } = await simulateCluster(leafSpine())
  await change(broken(), 0)
  const { monitor, store } = server
  const sequence = monitor.nextSequence
  const sources = server.createSources({ question: '' })
  vi.spyOn(monitor.baseline, 'takeCensus').mockRejectedValueOnce(new Error('Connection is closed.'))
  await expect(monitor.poll(sequence, sources, store.now)).rejects.toThrow('closed')
  const { reports, coverage } = await monitor.poll(sequence, sources, store.now)
  expect(reports.flatMap(({ conditions }) => conditions)).not.toEqual([])
  expect(coverage.since).toBeLessThan(store.now - 100_000)
})

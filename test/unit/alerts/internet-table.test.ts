import { expect, test } from 'vitest'
import { AlertPipeline } from '../../support/notifier/alert-pipeline.ts'
import { FakeFabric, listPeers } from '../../support/notifier/fake-fabric.ts'
import { linkLocal } from '../../support/query/fake-network.ts'

/** leaf01 passes a provider's prefixes on to the spines. */
function createFabric(first: number, end: number, state = 'established') {
  const network = new FakeFabric([]).toNetwork()
  network.link('leaf01', 'swp9')
  network.put('bgp', 'leaf01', { vrf: 'default', peerName: '192.0.2.1', peerHostname: null, state })
  for (let n = first; n < end; n++) {
    const prefix = `64.${n >> 8}.${n & 255}.0/24`
    network.route('leaf01', prefix, ['192.0.2.1: swp9'])
    for (const spine of listPeers('leaf01'))
      network.route(spine, prefix, [`${linkLocal('leaf01', `swp5${spine.at(-1)}`)}: swp1`])
  }
  return network
}

const start = async () => new AlertPipeline(await createFabric(0, 1200).learn()).run(1)

test('churn pages no one, and the loss of most of a table pages once and resolves', async () => {
  const pipeline = await (await start()).report(createFabric(300, 1400)).run(30)
  expect(pipeline.pages).toEqual([])
  await pipeline.report(createFabric(300, 500)).run(30)
  expect(pipeline.pages).toEqual([
    'CRITICAL the route to most outside IPv4 prefixes (leaf01) is missing on leaf01, spine01 and spine02',
  ])
  await pipeline.report(createFabric(0, 1200)).run(120)
  expect(pipeline.alerts.map(({ state }) => state)).toEqual(['resolved'])
})

test("the loss of the provider's session explains that of its table", async () => {
  const pipeline = await (await start()).report(createFabric(0, 0, 'failed')).run(30)
  expect(pipeline.pages).toEqual([
    expect.stringMatching(/^CRITICAL leaf01: BGP session to 192.0.2.1 is down/),
  ])
})

import { expect, test } from 'vitest'
import { createPipeline } from '../../support/notifier/change-pages.ts'
import { linkLocal } from '../../support/query/fake-network.ts'
import { leafSpine } from '../query/trace/helpers.ts'

const BLACKHOLE = { type: 'blackhole', protocol: 'boot' }

/** Both servers also have a management port, and the leaves have routes to the spines. */
function createNetwork() {
  const network = leafSpine()
  for (const i of [1, 2]) {
    network.link(`server0${i}`, 'eth0', { type: 'eth' })
    network.address(`server0${i}`, 'eth0', `192.168.0.${i}/24`)
    for (const j of [1, 2])
      network.route(`leaf0${i}`, `10.0.0.2${j}/32`, [`${linkLocal(`spine0${j}`, `swp${i}`)}: swp5${j}`])
  }
  return network
}

const filterOnServer = (network) => network.settings('server02', 'eth1', { rpFilter: 1 })
const filterOnLeaf = (network) =>
  network.settings('leaf02', 'swp51', { rpFilter: 1 }).settings('leaf02', 'swp52', { rpFilter: 1 })
const dropRoute = (network, prefix, isOn) =>
  network.drop('route', ({ hostname, row }) => row.prefix === prefix && isOn(hostname))

async function listPages(create, change) {
  const pipeline = createPipeline(await create().learn())
  pipeline.tables = [...pipeline.tables, 'forwarding']
  expect((await pipeline.run(20)).pages).toEqual([])
  return (await pipeline.report(change(create())).run(60)).pages
}

test('a route by another port pages once, when rp_filter is turned on with it', async () => {
  const change = (network) => filterOnServer(network).route('server02', '10.1.1.101/32', ['eth0'])
  expect(await listPages(createNetwork, change)).toEqual([
    expect.stringMatching(/^CRITICAL no ARP entry for 10.1.1.101 on server02 eth0/),
  ])
})

test.each([
  [
    'a discard route on a server',
    filterOnServer,
    (network) => network.route('server02', '10.1.1.101/32', [], BLACKHOLE),
    /^CRITICAL server02 drops 10.1.1.101\/32/,
  ],
  [
    'a discard route on a leaf',
    filterOnLeaf,
    (network) => network.route('leaf02', '10.1.1.101/32', [], BLACKHOLE),
    /^CRITICAL leaf02 drops 10.1.1.101\/32/,
  ],
  [
    'a lost default route',
    filterOnServer,
    (network) => dropRoute(network, '0.0.0.0/0', (node) => node === 'server02'),
    /^CRITICAL the (default )?route .*missing on server02/,
  ],
  [
    'a withdrawn prefix',
    filterOnLeaf,
    (network) => dropRoute(network, '10.1.1.0/24', (node) => node !== 'leaf01'),
    /^CRITICAL the route to 10.1.1.0\/24 .* is missing on leaf02, spine01 and spine02/,
  ],
])('with rp_filter, %s pages once, and under its own name', async (_, filter, change, page) => {
  expect(await listPages(() => filter(createNetwork()), change)).toEqual([expect.stringMatching(page)])
})

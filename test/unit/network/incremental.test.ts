import { expect, test, vi } from 'vitest'
import { NextHopSender } from '../../../src/network/forwarding/next-hop.ts'
import { findPaths } from '../../../src/network/graph/path-model.ts'
import { loadReachability } from '../../../src/query/checks/baseline-handler.ts'
import { createEdgeNetwork, PROVIDER } from '../../support/query/edge-network.ts'
import { NOW } from '../../support/query/fake-reader.ts'
import { pickChange } from '../../support/query/generated-faults.ts'
import { GeneratedNetwork, listSeeds } from '../../support/query/generated-network.ts'
import {
  compareAfterRandomChanges,
  compareOnNetwork,
  createNetwork,
} from '../../support/query/random-changes.ts'
import { SharedModel } from '../../support/query/shared-model.ts'
import { selectCases } from '../../support/thorough.ts'

// test/system/network/incremental.test.ts makes 10,000 changes.
test.for(selectCases([5, 6]))(
  'incremental and full evaluation agree after random changes, with seed %i',
  async (seed) => {
    expect((await compareAfterRandomChanges(seed, 60)).size).toBeGreaterThan(2)
  },
)

test.for(selectCases([1, 2, 6]))('they also agree with tunnels, with seed %i', async (seed) => {
  expect((await compareAfterRandomChanges(seed, 60, true)).size).toBeGreaterThan(2)
})

test.for(selectCases([3, 4]))('they also agree with polled devices, with seed %i', async (seed) => {
  const polledHosts = seed % 2 === 0 ? ['spine01', 'spine02'] : ['spine01', 'leaf02']
  expect((await compareAfterRandomChanges(seed, 40, false, polledHosts)).size).toBeGreaterThan(0)
})

test.for(listSeeds(4))('they also agree on a generated network, with seed %i', async (seed) => {
  const network = new GeneratedNetwork(seed)
  const reasons = await compareOnNetwork(network, seed, 20, { pickChange: () => pickChange(network) })
  expect(reasons.size).toBeGreaterThan(0)
})

test.for(listSeeds(6))('they also agree while nodes leave and join, with seed %i', async (seed) => {
  const network = seed % 3 === 2 ? createEdgeNetwork() : createNetwork(seed % 3 === 0)
  expect((await compareOnNetwork(network, seed, 40, { hasDepartures: true })).size).toBeGreaterThan(0)
})

test('a hop that has searched all MAC tables is resolved again only if its address comes or goes', async () => {
  const network = createEdgeNetwork()
  network.link('leaf01', 'br30', { type: 'bridge' })
  for (const port of ['swp30', 'swp31']) network.link('leaf01', port, { master: 'br30' })
  const macAddress = '02:99:00:00:00:09'
  network.change('leaf02', 'swp9', { macAddress })
  // The model holds the entries of the MAC addresses that some node has resolved.
  network.neighbor('leaf01', 'br30', '10.1.1.101', macAddress)
  network.route('leaf01', '10.3.0.0/24', ['10.1.1.101: br30'])
  const resolve = (model: SharedModel) =>
    model.run(async (sources) =>
      findPaths(await loadReachability(sources, NOW)).hops.resolve(
        { hostname: 'leaf02', vrf: 'default' },
        { gateway: PROVIDER.ip, interface: 'swp9' },
        PROVIDER.ip,
      ),
    )
  const model = new SharedModel(network)
  const before = await resolve(model)
  const entry = { macAddress, vlan: null, bridge: 'br30', egressPort: 'swp30', origin: false, remote: false }

  using send = vi.spyOn(NextHopSender.prototype, 'send')
  model.write([['mac', 'leaf01', { ...entry, macAddress: PROVIDER.mac, egressPort: 'swp31' }]])
  expect([await resolve(model), send.mock.calls.length]).toEqual([before, 0])

  model.write([['mac', 'leaf01', entry]])
  const after = await resolve(model)
  expect(after).not.toEqual(before)
  expect(after).toEqual(await resolve(new SharedModel(network)))

  model.write([['mac', 'leaf01', entry, true]])
  expect(await resolve(model)).toEqual(before)
})

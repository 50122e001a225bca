import { expect, test } from 'vitest'
import { FakeNetwork } from '../../../support/query/fake-network.ts'
import { traceJson } from './helpers.ts'

test("a router answers a ping from a VRF to its default VRF's loopback, and accepts no connection", async () => {
  const network = new FakeNetwork().node('gw', '10.0.0.1').node('pc')
  network.link('gw', 'shop', { type: 'vrf', vrf: 'shop', tableId: 7 })
  network.link('gw', 'swp1', { master: 'shop', vrf: 'shop' })
  network.link('pc', 'eth1', { type: 'eth' })
  network.address('gw', 'swp1', '10.7.0.1/24', 'shop').address('pc', 'eth1', '10.7.0.9/24')
  network.cable('gw', 'swp1', 'pc', 'eth1').route('pc', '0.0.0.0/0', ['10.7.0.1: eth1'])
  network.rules('gw', ['from all', 'lookup [l3mdev-table]'])
  const trace = (args) => traceJson(network, '10.0.0.1', '10.7.0.9', { bidir: true, ...args })
  expect((await trace()).verdict).toBe('delivered')
  expect((await trace({ 'dst-port': '22' })).verdict).toBe('dropped')
})

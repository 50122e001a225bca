import { expect, test } from 'vitest'
import { FakeNetwork } from '../../../support/query/fake-network.ts'
import { traceJson } from './helpers.ts'

function createNetwork() {
  const network = new FakeNetwork().node('gw', '10.0.0.1').node('pc')
  network.link('gw', 'shop', { type: 'vrf', vrf: 'shop', tableId: 7 })
  network.link('gw', 'swp1', { master: 'shop', vrf: 'shop' })
  network.link('pc', 'eth1', { type: 'eth' })
  network.address('gw', 'swp1', '10.7.0.1/24', 'shop').address('pc', 'eth1', '10.7.0.9/24')
  network.cable('gw', 'swp1', 'pc', 'eth1').route('pc', '0.0.0.0/0', ['10.7.0.1: eth1'])
  return network.rules('gw', ['from all', 'lookup [l3mdev-table]'])
}

test("a router answers a ping from a VRF to its default VRF's loopback, and accepts no connection", async () => {
  const trace = (args) => traceJson(createNetwork(), '10.0.0.1', '10.7.0.9', { bidir: true, ...args })
  expect((await trace()).verdict).toBe('delivered')
  expect((await trace({ 'dst-port': '22' })).verdict).toBe('dropped')
})

test('it answers no such ping of IPv6', async () => {
  const network = createNetwork().address('gw', 'lo', '2001:db8::1/128')
  network.address('gw', 'swp1', '2001:db8:7::1/64', 'shop').address('pc', 'eth1', '2001:db8:7::9/64')
  network.route('pc', '::/0', ['2001:db8:7::1: eth1'])
  for (const [priority, table] of ['local', '[l3mdev-table]', 'main'].entries())
    network.put('rule', 'gw', { version: 6, priority, packets: 'from all', action: `lookup ${table}` })
  const { verdict, paths } = await traceJson(network, '2001:db8::1', '2001:db8:7::9', { bidir: true })
  expect([paths[0].verdict, verdict]).toEqual(['delivered', 'dropped'])
})

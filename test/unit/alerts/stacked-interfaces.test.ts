/** One fault in a stack of ports, bonds and VLANs pages once. */

import { describe, expect, test } from 'vitest'
import { simulateCluster } from '../../support/notifier/simulated-cluster.ts'
import { FakeNetwork } from '../../support/query/fake-network.ts'

const ROUTERS = ['r1', 'r2']

/** Two routers run OSPF on VLAN 100 of a bond, or of a single port. */
function createNetwork(members, { ips = ['10.9.0.1', '10.9.0.2'], isAdjacent = true } = {}) {
  const network = new FakeNetwork()
  const trunk = members.length > 1 ? 'bond1' : members[0]
  const vlan = `${trunk}.100`
  for (const [i, router] of ROUTERS.entries()) {
    network.node(router, `10.0.0.${i + 1}`)
    for (const port of members) network.link(router, port, { master: port === trunk ? null : trunk })
    if (members.length > 1) network.link(router, trunk, { type: 'bond', members, active: members })
    network.link(router, vlan, { type: 'vlan', parent: trunk, vlans: ['100'] })
    network.address(router, vlan, `${ips[i]}/24`)
    network.put('ospf', router, {
      ...{ interface: vlan, routerId: `10.0.0.${i + 1}`, type: 'Broadcast', daemon: 'ospfd' },
      ...{ area: '0.0.0.0', passive: false, state: isAdjacent ? 'Full' : 'No neighbor' },
      neighbors: isAdjacent ? [`10.0.0.${2 - i}`] : [],
      neighborStates: isAdjacent ? ['Full'] : [],
      neighborAddresses: isAdjacent ? [ips[1 - i]] : [],
    })
  }
  for (const port of members) network.cable('r1', port, 'r2', port)
  return network
}

async function listPages(network, changed) {
  const { pages, change } = await simulateCluster(network)
  expect(pages).toEqual([])
  await change(changed, 30)
  return pages.map(({ alert }) => alert.summary)
}

describe.each([
  ['a bond', ['swp1', 'swp2']],
  ['a port', ['swp1']],
])('a routed VLAN on %s', (_, members) => {
  test('pages once for a subnet mismatch and the session that it ends', async () => {
    const changed = createNetwork(members, { ips: ['10.8.0.1', '10.9.0.2'], isAdjacent: false })
    expect(await listPages(createNetwork(members), changed)).toEqual([
      expect.stringContaining('IP subnet mismatch'),
    ])
  })

  test('does not page by itself when the far end shuts the ports', async () => {
    const changed = createNetwork(members, { isAdjacent: false })
    for (const { hostname, row } of changed.rows('link').filter(({ row }) => row.type !== 'loopback')) {
      const adminState = hostname === 'r2' && row.type === 'swp' ? 'down' : 'up'
      changed.change(hostname, row.interface, { state: 'down', adminState, active: [] })
    }
    expect(await listPages(createNetwork(members), changed)).toEqual([expect.not.stringContaining('.100')])
  })
})

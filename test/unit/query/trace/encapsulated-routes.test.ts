/** MPLS and SRv6 are not modeled, so a path that uses them is neither delivered nor dropped. */

import { describe, expect, test } from 'vitest'
import { simulateCluster } from '../../../support/notifier/simulated-cluster.ts'
import { FakeNetwork } from '../../../support/query/fake-network.ts'
import { captured, caseFixture, getLinuxTable } from '../../../support/tables/fixtures.ts'

/** h1 and h2 are behind the ends of the chain pe1, p1, p2, pe2, whose cables have the subnets 10.9.n.0/24. */
function createChain() {
  const network = new FakeNetwork()
  const nodes = ['h1', 'pe1', 'p1', 'p2', 'pe2', 'h2']
  for (const [i, node] of nodes.entries())
    network.node(node, node.startsWith('p') ? `10.0.0.${i}` : undefined)
  for (const [i, right] of nodes.slice(1).entries()) {
    const left = nodes[i]
    network.neighbor(right, 'swp2', `10.9.${i}.1`, network.link(left, 'swp1'))
    network.neighbor(left, 'swp1', `10.9.${i}.2`, network.link(right, 'swp2'))
    network.address(left, 'swp1', `10.9.${i}.1/24`).address(right, 'swp2', `10.9.${i}.2/24`)
    network.cable(left, 'swp1', right, 'swp2')
  }
  for (const router of nodes.slice(1, -1))
    for (const name of ['all', 'swp1', 'swp2']) network.settings(router, name, { ipv4Forwarding: true })
  return network.route('h1', '0.0.0.0/0', ['10.9.0.2: swp1']).route('h2', '0.0.0.0/0', ['10.9.4.1: swp2'])
}

describe('SRv6', () => {
  // iproute2 6.1 printed this for fake netlink messages, since the kernels of the lab have no SRv6.
  const [ipv4, ipv6] = caseFixture('80-route-srv6.txt').split('\n')
  const routes = getLinuxTable('route').parse([ipv4, ipv6, captured('addr')])

  test('a route stays in its own table, whichever its action looks up', () => {
    expect(routes.map(({ vrf }) => vrf)).toEqual(Array(8).fill('default'))
  })

  test('each route and each local action makes a trace incomplete, and none pages', async () => {
    const network = createChain().address('pe1', 'swp1', '2001:db8::1/64')
    for (const row of routes) network.put('route', 'pe1', row)
    const { server, pages } = await simulateCluster(network)
    for (const { prefix } of routes) {
      const ip = String(prefix)
        .replace(/\/24$/, '')
        .replace(/\/64$/, '9')
        .replace(/\/128$/, '')
      const { verdict, paths } = await server.ask('trace', ip, 'from', 'pe1')
      expect([ip, verdict]).toEqual([ip, 'unknown'])
      expect(paths[0].unknown[0].sentence).toMatch(/encap seg6(local)?, which cannot be traced/)
    }
    expect(pages).toEqual([])
  })
})

describe('the impact on a path over MPLS', () => {
  const createNetwork = () =>
    createChain()
      .route('pe1', '10.9.4.0/24', ['10.9.1.2: swp1 (encap mpls 16004)'])
      .route('pe2', '10.9.0.0/24', ['10.9.3.1: swp2 (encap mpls 16001)'])

  test.each([
    ['p1', ['h1', 'pe1']],
    ['p2', ['h2', 'pe2']],
  ])('is a cut if no cable is left without %s', async (node, nodes) => {
    const { server } = await simulateCluster(createNetwork())
    const { result, impact } = await server.ask('show', 'impact', node)
    expect(result).toBe('cut')
    expect(impact[0]).toMatchObject({ code: 'no-cabling', nodes })
  })

  test('is neither a cut nor safe if another cable is left', async () => {
    const network = createNetwork().routed('pe1', 'swp3', 'pe2', 'swp3')
    network.address('pe1', 'swp3', '10.8.0.0/31').address('pe2', 'swp3', '10.8.0.1/31')
    const { server } = await simulateCluster(network)
    expect((await server.ask('show', 'impact', 'p1')).result).toBe('reconvergence')
  })
})

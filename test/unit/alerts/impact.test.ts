import { expect, test } from 'vitest'
import { Clos } from '../../../bench/clos.ts'
import { measureExtent } from '../../../src/alerts/impact.ts'
import { NetworkGraph } from '../../../src/alerts/network-graph.ts'
import { AlertPipeline } from '../../support/notifier/alert-pipeline.ts'
import { FakeNetwork } from '../../support/query/fake-network.ts'
import { agent } from '../../support/query/fake-reader.ts'

const clos = new Clos({ leaves: 6, leavesPerPod: 3, vlans: 1, learnedPerVlan: 1 })

function buildNetwork(): FakeNetwork {
  const network = new FakeNetwork()
  for (const [hostname, tables] of clos.generateTables()) {
    network.agents.set(hostname, agent(hostname))
    for (const [table, rows] of tables) for (const row of rows) network.put(table, hostname, row)
  }
  return network
}

test('a dead leaf does not affect the spines that it can no longer reach', async () => {
  const pipeline = await new AlertPipeline(await buildNetwork().learn()).run(1)
  const { loopback, spines } = clos.describeLeaf(1)
  const prefixes = [`${loopback}/32`, clos.getHostAddress(1).replace(/1$/, '0/24')]
  const broken = buildNetwork().drop('route', ({ row }) => prefixes.includes(row.prefix))
  for (const [spine, port] of spines) broken.change(spine, port, { state: 'down' })
  await pipeline.report(broken, ['leaf1-2']).run(6)
  expect(pipeline.pages).toEqual(['CRITICAL leaf1-2 appears to be down: 4 neighbors lost it'])
})

test('a dead leaf affects the hosts and routers behind it, also before the routes have converged', () => {
  const cables = ['spine leaf1', 'spine leaf2', 'spine leaf3', 'leaf1 server', 'leaf1 branch']
  const links = cables.map((cable) => cable.split(' ')).map(([a, b]) => [a, b, b, a])
  const routers = ['spine', 'leaf1', 'leaf2', 'leaf3', 'branch']
  const graph = new NetworkGraph({ links, routers, endHosts: ['server'], transitRouters: ['spine'] })
  const loss = { from: [...routers, 'server'], to: [...routers, 'server'] }
  const members = [
    { isOriginal: true, condition: { hostname: 'leaf1', diagnosis: { kind: 'node-down' } } },
    { condition: { hostname: 'spine', peer: 'leaf1', diagnosis: { kind: 'link-down', loss } } },
  ]
  expect(measureExtent(members, graph).affected).toEqual(['server', 'branch', 'leaf1'])
})

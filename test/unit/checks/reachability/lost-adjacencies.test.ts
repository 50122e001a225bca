import { describe, expect, it } from 'vitest'
import { isisCheck } from '../../../../src/checks/isis.ts'
import { LiveModel } from '../../../../src/checks/monitor/live-model.ts'
import { CheckMonitor } from '../../../../src/checks/monitor/monitor.ts'
import { reachabilityCheck } from '../../../../src/checks/reachability.ts'
import { Baseline } from '../../../../src/network/expectations/baseline.ts'
import { findEndpoints } from '../../../../src/network/graph/endpoints.ts'
import { NetworkState } from '../../../../src/network/state/network-state.ts'
import type { Row } from '../../../../src/tables/core/table.ts'
import { isisTable } from '../../../../src/tables/routing/isis.ts'
import { ripTable } from '../../../../src/tables/routing/rip.ts'
import { listFindings } from '../../../support/query/check-findings.ts'
import { FakeNetwork } from '../../../support/query/fake-network.ts'
import { healthy, NOW, SECOND, show } from '../../../support/query/fake-reader.ts'

const toAddresses = (peers: readonly number[]) => peers.map((n) => `10.0.0.${n}`)
const PORT = { interface: 'swp1', type: 'Broadcast', passive: false }

/** Builds the row of a router that sees these routers on swp1. */
const ROW_BUILDERS = {
  isis: (peers: readonly number[], passive = false): Row => ({
    ...{ ...PORT, daemon: 'isisd', level: 'L2', passive, state: peers.length > 0 ? 'Up' : 'No neighbor' },
    neighbors: peers.map((n) => `r${n}`),
    neighborStates: peers.map(() => 'Up'),
    neighborLevels: peers.map(() => 'L2'),
    neighborAddresses: toAddresses(peers),
  }),
  ospf: (peers: readonly number[], passive = false): Row => ({
    ...{ ...PORT, daemon: 'ospfd', routerId: null, passive, state: 'Full' },
    neighbors: toAddresses(peers),
    neighborStates: peers.map(() => 'Full'),
    neighborAddresses: toAddresses(peers),
  }),
  rip: (peers: readonly number[], passive = false): Row => ({
    daemon: 'ripd',
    protocol: 'RIP',
    interfaces: passive ? [] : ['swp1'],
    passiveInterfaces: passive ? ['swp1'] : [],
    neighbors: toAddresses(peers),
  }),
}
type Protocol = keyof typeof ROW_BUILDERS

/** r1 sees r2, which has an agent, and r3, which has none. */
function createLan(protocol: Protocol): FakeNetwork {
  const network = new FakeNetwork()
  for (const n of [1, 2])
    network.node(`r${n}`).address(`r${n}`, 'swp1', `10.0.0.${n}/24`).link(`r${n}`, 'swp1')
  return setRow(network, protocol, ROW_BUILDERS[protocol]([2, 3]))
}

const setRow = (network: FakeNetwork, table: string, row: Row, hostname = 'r1') =>
  network.drop(table, (stored) => stored.hostname === hostname).put(table, hostname, row)

describe.for([
  ['isis', 'IS-IS/L2'],
  ['ospf', 'OSPF'],
  ['rip', 'RIP'],
] as const)('a neighbor in %s', ([protocol, title]) => {
  const lose = async () => setRow(await createLan(protocol).learn(), protocol, ROW_BUILDERS[protocol]([3]))
  const LOST = [`r1: lost the ${title} neighbor r2 (10.0.0.2) while the link is up`]

  it('fails when it is lost, until the loss is accepted', async () => {
    const network = await (await lose()).learn()
    expect(await listFindings(network, protocol)).toEqual(LOST)
    const { body } = await show(
      { question: `check-${protocol}`, args: { json: true } },
      network.reader(),
      NOW,
    )
    await network.editBaseline({ accept: JSON.parse(body).failedNodes[0].lossId })
    expect(await listFindings(network, protocol)).toEqual([])
  })

  it.for<[string, (network: FakeNetwork) => unknown]>([
    ['it was never up', (network) => Object.assign(network, { baseline: new Map() })],
    ['the link is down', (network) => network.change('r1', 'swp1', { state: 'down' })],
    ['the port is passive', (network) => setRow(network, protocol, ROW_BUILDERS[protocol]([], true))],
    ['the port left the protocol', (network) => network.drop(protocol, () => true)],
    ['it was decommissioned', (network) => network.agents.delete('r2')],
    [
      'it has another address',
      (network) =>
        setRow(network.address('r2', 'swp1', '10.0.0.7/24'), protocol, ROW_BUILDERS[protocol]([3, 7])),
    ],
  ])('does not fail if %s', async ([, change]) => {
    const network = await lose()
    change(network)
    expect(await listFindings(network, protocol)).toEqual([])
  })

  it('makes its node a router', async () => {
    const network = createLan(protocol)
    const agents = [...network.agents.values()]
    const snapshot = await NetworkState.load(reachabilityCheck.reads, network.reader(), agents, healthy, NOW)
    const { routerNames, hosts } = findEndpoints(snapshot)
    expect([[...routerNames], hosts.map(({ hostname }) => hostname)]).toEqual([['r1'], ['r2']])
  })
})

it('the monitor learns an adjacency, keeps it through faults, and removes it when it is deconfigured', async () => {
  const network = createLan('isis')
  let now = 0
  let sequence = 0
  const clock = { now: () => now, cost: () => 0 }
  const monitor = new CheckMonitor([isisCheck, reachabilityCheck], new LiveModel(async () => false), clock)
  const none = async () => []
  const countExpectedLater = async () => {
    for (const end = now + 200 * SECOND; now < end; now += 20 * SECOND) {
      const sources = {
        store: network.reader(),
        acceptances: none,
        blueprint: none,
        customChecks: none,
        intent: none,
      }
      network.save((await monitor.poll(sequence++, sources as never, NOW)).baselineEdit)
    }
    return Baseline.of(network.baseline)
      .list('adjacency')
      .map(([key]) => key.text).length
  }
  expect(await countExpectedLater()).toBe(2)
  setRow(network, 'isis', ROW_BUILDERS.isis([]))
  expect(await countExpectedLater()).toBe(2)
  network.change('r1', 'swp1', { state: 'down' })
  expect(await countExpectedLater()).toBe(2)
  const agent = network.agents.get('r1')!
  network.change('r1', 'swp1', { state: 'up' }).silent('r1')
  expect(await countExpectedLater()).toBe(2)
  network.agents.set('r1', agent)
  network.agents.delete('r2')
  expect(await countExpectedLater()).toBe(1)
  network.drop('isis', () => true)
  expect(await countExpectedLater()).toBe(0)
})

it('a dynamic BGP neighbor is expected only while its listen range exists', async () => {
  const network = createLan('rip').put('bgp-ranges', 'r1', { vrf: 'default', prefix: '10.0.0.0/29' })
  for (const peerName of ['10.0.0.3', '10.0.0.9'])
    network.put('bgp', 'r1', { vrf: 'default', peerName, state: 'established' })
  await network.learn()
  network.drop('bgp', () => true)
  expect(await listFindings(network, 'bgp')).toEqual([
    'r1: lost the BGP neighbor 10.0.0.3 while the link is up',
  ])
  expect(
    await listFindings(
      network.drop('bgp-ranges', () => true),
      'bgp',
    ),
  ).toEqual([])
})

it.for([
  [{}, 'no adjacency with r2 swp1'],
  [{ level: 'L1' }, 'no adjacency with r2 swp1: level mismatch (L2, L1)'],
  [{ type: 'Broadcast' }, 'no adjacency with r2 swp1: network type mismatch (Point-to-point, Broadcast)'],
  [{ passive: true }, undefined],
] as const)(
  'a point-to-point IS-IS link that was never up, with %o at the far end',
  async ([far, reason]) => {
    const idle = { ...ROW_BUILDERS.isis([]), type: 'Point-to-point' }
    const network = setRow(createLan('isis').cable('r1', 'swp1', 'r2', 'swp1'), 'isis', idle)
    const findings = await listFindings(setRow(network, 'isis', { ...idle, ...far }, 'r2'), 'isis')
    expect(findings[0]).toBe(reason && `r1: ${reason}`)
  },
)

it.for([
  [isisTable, ROW_BUILDERS.isis([2]), ROW_BUILDERS.isis([]), 'ERROR IS-IS: r1 swp1: adjacency lost: r2 (L2)'],
  [isisTable, ROW_BUILDERS.isis([]), ROW_BUILDERS.isis([2]), 'INFO IS-IS: r1 swp1: adjacency is up: r2 (L2)'],
  [isisTable, ROW_BUILDERS.isis([2]), ROW_BUILDERS.isis([], true), 'INFO IS-IS: r1 swp1: is passive'],
  [
    isisTable,
    { ...ROW_BUILDERS.isis([2]), neighbors: ['0000.0000.0002'] },
    ROW_BUILDERS.isis([2]),
    undefined,
  ],
  [
    ripTable,
    ROW_BUILDERS.rip([2]),
    ROW_BUILDERS.rip([3]),
    'INFO RIP: r1: neighbor lost: 10.0.0.2; new neighbor: 10.0.0.3',
  ],
] as const)('event %#', ([table, before, after, text]) => {
  const event = table.toEvent!({ hostname: 'r1', before, after })
  expect(event && `${event.severity} ${event.message}`).toBe(text)
})

it('remembers a neighbor on a port whose name has spaces', async () => {
  const name = 'Slot: 0 Port: 1'
  const hear = (peers: readonly number[]) => ({ ...ROW_BUILDERS.ospf(peers), interface: name })
  const network = new FakeNetwork()
  network.node('r1').address('r1', name, '10.0.0.1/24').link('r1', name)
  setRow(await setRow(network, 'ospf', hear([2, 3])).learn(), 'ospf', hear([3]))
  expect(await listFindings(network, 'ospf')).toEqual([expect.stringContaining('lost the OSPF neighbor')])
})

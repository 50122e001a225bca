import { describe, expect, it } from 'vitest'
import { listSessions } from '../../../src/network/analysis/bgp-sessions.ts'
import { NeighborMemory } from '../../../src/network/cabling/neighbor-memory.ts'
import { NodeSettings } from '../../../src/network/forwarding/node-settings.ts'
import { RoutingTableCache } from '../../../src/network/forwarding/routing-table-cache.ts'
import { hasClockSkew } from '../../../src/network/state/agent-liveness.ts'
import { HeldTable } from '../../../src/network/state/held-table.ts'
import { toStoredRows } from '../../../src/network/state/host-tables.ts'
import { NetworkState } from '../../../src/network/state/network-state.ts'
import { RowPacker } from '../../../src/network/state/packed-rows.ts'
import { formatRowKey } from '../../../src/tables/core/table.ts'
import { tables } from '../../../src/tables/index.ts'
import { routeTable } from '../../../src/tables/l3/route.ts'
import { linkTable, MAX_STACK_DEPTH } from '../../../src/tables/link/link.ts'
import { listNumbers, listSides, readLimit, runCheck } from '../../support/limits.ts'
import { AlertPipeline } from '../../support/notifier/alert-pipeline.ts'
import { FakeNetwork } from '../../support/query/fake-network.ts'
import { healthy, NOW, stored } from '../../support/query/fake-reader.ts'
import { testAtScale } from '../../support/thorough.ts'
import { wideLeafSpine } from '../query/trace/helpers.ts'

const load = (network: FakeNetwork) =>
  NetworkState.load(tables, network.reader(), [...network.agents.values()], healthy, NOW)

describe('a cache holds the same rows on both sides of its size:', () => {
  async function expectPatched(aliases: readonly string[]): Promise<void> {
    const network = new FakeNetwork().node('a')
    const held = new HeldTable(linkTable)
    await held.read(network.reader(), ['a'])
    for (const [n, alias] of aliases.entries()) {
      const added = network
        .put('link', 'a', { interface: `p${n}`, alias })
        .rows('link')
        .at(-1)!
      held.apply('a', formatRowKey(linkTable, added.row), () => added)
    }
    const pages = (await held.read(network.reader(), ['a'])).get('a') as never
    expect(new Set(toStoredRows(pages).map(({ row }) => row))).toEqual(
      new Set(network.rows('link').map(({ row }) => row)),
    )
  }

  it.each(listSides('MAX_PATCH_ROWS'))('%i changes', (count) => expectPatched(Array(count).fill('')))

  it.each(listSides('MAX_PATCH_CHARS'))('%i characters of changes', (chars) =>
    expectPatched(['x'.repeat(chars - JSON.stringify({ interface: 'p0', alias: '' }).length)]),
  )

  it.each(listSides('MAX_SPARE_TERMS'))('%i selected terms that are no longer needed', async (count) => {
    const network = new FakeNetwork().node('a').route('a', '10.0.0.0/8', [])
    const held = new HeldTable(routeTable)
    const select = (terms: string[]) =>
      held.read(network.reader(), ['a'], {
        terms,
        createFilter: (all) => (key) => all.has(key.split(' ')[1]!),
      })
    await select(listNumbers(count + 1).map(String))
    expect(toStoredRows((await select(['10.0.0.0/8'])).get('a') as never)).toEqual(network.rows('route'))
  })

  it.each([
    ...listSides('MAX_POOLED_CHARS').map((length) => [2, length]),
    ...listSides('MAX_POOLED_VALUES').map((count) => [count, 1]),
  ])('%i values of %i characters', (count, length) => {
    const texts = listNumbers(count).map((n) => String(n).padStart(length, 'x'))
    const rows = [...texts, texts[0]!].map((prefix) => stored('a', { prefix }))
    const unpacked = new RowPacker().pack(routeTable, 'a', rows).toRows()
    expect(unpacked.map(({ row }) => row.prefix).join()).toBe([...texts, texts[0]].join())
  })

  it.each([0, 100])('MAX_CHURN_ENTRIES and %i prefixes that are gone', async (extra) => {
    const snapshot = await load(new FakeNetwork().node('a').route('a', '10.0.0.0/8', ['swp1']))
    const { registry } = RoutingTableCache.of(snapshot)
    RoutingTableCache.of(snapshot).get(snapshot, 'a')
    for (const n of listNumbers(readLimit('MAX_CHURN_ENTRIES') + extra))
      registry.register(`11.0.${n >> 8}.${n & 255}/32`)
    const cache = RoutingTableCache.of(snapshot)
    expect(cache.registry === registry).toBe(extra === 0)
    expect(cache.get(snapshot, 'a')!.lookUp('default', '10.1.1.1')!.prefix.text).toBe('10.0.0.0/8')
  })
})

it('a clock is corrected past MAX_TOLERATED_SKEW_MS', () => {
  expect(listSides('MAX_TOLERATED_SKEW_MS').map((skew) => hasClockSkew({ skew }))).toEqual([false, true])
})

it('finds the port below the deepest stack of the kernel, and ends a cycle', async () => {
  const network = new FakeNetwork().node('a')
  for (const n of listNumbers(MAX_STACK_DEPTH + 1))
    network.link('a', `v${n}`, n > 0 ? { type: 'vlan', parent: `v${n - 1}` } : {})
  network.link('a', 'loop', { type: 'vlan', parent: 'loop', master: 'loop' })
  const settings = new NodeSettings(await load(network))
  expect(settings.listSwitchPorts('a', `v${MAX_STACK_DEPTH}`)).toContain('v0')
  expect(settings.listSwitchPorts('a', 'loop')).toEqual([])
})

it('a session has every family that both ends activate', async () => {
  const session = { vrf: 'default', peerName: 'swp1' }
  const sentFamilies = listNumbers(100).map(String)
  const network = new FakeNetwork().node('a').put('bgp', 'a', { ...session, state: 'established' })
  network.put('bgp-details', 'a', { ...session, sentFamilies, receivedFamilies: ['99'] })
  expect(listSessions(await load(network), 'a')[0]!.families).toEqual(['99'])
})

it.each(listSides('MAX_LISTED_HOSTS', 'peer-resolver'))(
  'a neighbor that may be any of %i nodes is unknown',
  async (count) => {
    const network = new FakeNetwork().node('a').routed('a', 'swp1', 'core', 'swp1')
    for (const n of listNumbers(count)) network.node(`core.pod${n}`)
    expect((await runCheck(network, 'vlan')).unknownNodes[0].reason).toMatch(/^core is ambiguous/)
  },
)

it('an abbreviated port is found among MAX_CANDIDATES, and is unknown among more', async () => {
  const check = async (count: number) => {
    const network = new FakeNetwork().node('a').node('b')
    for (const n of listNumbers(count - 1))
      network.link('b', `g${[...`${n}`].map((digit) => 'jklmnopqrs'[+digit]).join('')}1`)
    network.link('b', 'GigabitEthernet1', { mtu: 1500 })
    network.link('a', 'swp1')
    network.put('lldp', 'a', { interface: 'swp1', peerHostname: 'b', peerInterface: 'Gi1' })
    return (await runCheck(network, 'mtu', { tests: '0' })).outcome
  }
  expect(await Promise.all(listSides('MAX_CANDIDATES').map(check))).toEqual(['failed', 'unknown'])
})

it('every current neighbor is remembered, and the latest MAX_UNHEARD_PORTS others', async () => {
  const network = new FakeNetwork().node('a')
  const limit = readLimit('MAX_UNHEARD_PORTS')
  for (const n of listNumbers(2 * limit)) network.cable('a', `swp${n}`, `host${n}`, 'eth0')
  const memory = NeighborMemory.of(await load(network))
  expect(memory.getNeighbors('a').size).toBe(2 * limit)
  const lost = { peerHostname: 'guest', peerInterface: 'eth0', lostAt: NOW }
  for (const n of listNumbers(limit + 1)) memory.recall('a', `veth${n}`, lost)
  const ports = ['swp0', 'veth0', 'veth1'].filter((port) => memory.getNeighbors('a').has(port))
  expect(ports).toEqual(['swp0', 'veth1'])
})

function addEvpnPeer(network: FakeNetwork, leaf: string, peerName: string): void {
  const session = { vrf: 'default', peerName }
  const families = ['l2VpnEvpn']
  network.put('bgp', leaf, { ...session, state: 'established' })
  network.put('bgp-details', leaf, { ...session, sentFamilies: families, receivedFamilies: families })
}

it.each(listSides('MAX_ALTERNATIVES'))('lost redundancy is an alert with %i unused spines', async (count) => {
  const network = wideLeafSpine(count + 1).put('vxlan', 'leaf01', {
    vni: 10,
    interface: 'vni10',
    vtepIp: '10.0.0.11',
  })
  for (const port of ['swp51', 'swp52']) addEvpnPeer(network, 'leaf01', port)
  await network.learn()
  network.drop('bgp', ({ row }) => row.peerName === 'swp52')
  const { pages } = await new AlertPipeline(network).run(30)
  expect(pages).toContainEqual(expect.stringContaining('has lost redundancy'))
})

testAtScale('a list of more than MAX_LISTED_POINTS says that it is truncated', async () => {
  const check = async (leaves: number) => {
    const network = new FakeNetwork()
    for (const n of listNumbers(leaves)) {
      const leaf = `leaf${n}`
      const vtepIp = `10.0.${n >> 8}.${n & 255}`
      network.node(leaf, vtepIp).put('vxlan', leaf, { vni: 10, interface: 'vni10', vtepIp })
      addEvpnPeer(network, leaf, `10.9.${n >> 8}.${n & 255}`)
    }
    const { verdict, singlePoints, truncatedResult } = await runCheck(network, 'redundancy')
    return [verdict, singlePoints.length, truncatedResult]
  }
  const [at, past] = listSides('MAX_LISTED_POINTS')
  expect([await check(at), await check(past)]).toEqual([
    ['passed', at, false],
    ['passed', at, true],
  ])
})

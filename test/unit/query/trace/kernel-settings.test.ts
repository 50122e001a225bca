import { describe, expect, it } from 'vitest'
import type { Row } from '../../../../src/tables/core/table.ts'
import { FakeNetwork, linkLocal } from '../../../support/query/fake-network.ts'
import { getMac, leafSpine, overlay, trace, traceJson } from './helpers.ts'

const FAR = '10.1.2.101'
const PEER = '172.16.10.102'
const SPINES = ['spine01', 'spine02']

/** Returns the distinct ends of the paths, and the exit status. */
async function listEnds(...request: Parameters<typeof trace>) {
  const { body, exit } = await trace(...request)
  return [...new Set(body.match(/(?<=(dropped|incomplete): ).*/g)), `exit ${exit}`]
}

const onSpines = (change: (network: FakeNetwork, spine: string) => unknown, network = leafSpine()) => {
  for (const spine of SPINES) change(network, spine)
  return network
}

describe('forwarding', () => {
  it('must be on where a packet is received, for its own IP version', async () => {
    const off = (settings: Row) => leafSpine().settings('spine01', 'swp1', settings)
    expect(await listEnds(off({ ipv4Forwarding: false }), FAR, 'server01')).toEqual([
      'forwarding-off(spine01, swp1, 4)',
      'exit 1',
    ])
    expect(await listEnds(off({ ipv6Forwarding: false }), FAR, 'server01')).toEqual(['exit 0'])
    expect(await listEnds(off({ ipv4Forwarding: false }), '10.1.1.101', 'server02')).toEqual(['exit 0'])
  })

  it('is not needed to send or to receive', async () => {
    const network = leafSpine()
    for (const server of ['server01', 'server02']) network.settings(server, 'eth1', { ipv4Forwarding: false })
    expect(await listEnds(network, FAR, 'server01')).toEqual(['exit 0'])
  })
})

describe('rp_filter', () => {
  const reroute = (rpFilter: number, port: string) =>
    leafSpine()
      .settings('leaf02', port, { rpFilter })
      .route('leaf02', '10.1.1.101/32', [`${linkLocal('spine02', 'swp2')}: swp52`])

  it('drops in strict mode only where the reply would leave by another interface', async () => {
    expect(await listEnds(reroute(1, 'swp52'), FAR, 'server01')).toEqual(['exit 0'])
    expect(await listEnds(reroute(1, 'swp51'), FAR, 'server01')).toEqual([
      'rp-filter(leaf02, swp51, 10.1.1.101)',
      'exit 1',
    ])
  })

  it('accepts any route in loose mode, unless the interface is unnumbered', async () => {
    expect((await trace(reroute(2, 'swp51'), FAR, 'server01')).exit).toBe(1)
    const numbered = reroute(2, 'swp51').address('leaf02', 'swp51', '10.9.9.1/24')
    expect((await trace(numbered, FAR, 'server01')).exit).toBe(0)
  })

  it('drops nothing if the way back is in a table that an iif rule selects', async () => {
    const network = leafSpine()
      .drop('route', ({ hostname, row }) => hostname === 'spine01' && row.prefix === '10.1.1.0/24')
      .route('spine01', '10.1.1.0/24', [`${linkLocal('leaf01', 'swp51')}: swp1`], { vrf: 'table-7' })
      .rules('spine01', ['from all iif swp2', 'lookup 7'])
      .settings('spine01', 'swp1', { rpFilter: 1 })
    expect(await listEnds(network, FAR, 'server01')).toEqual(['exit 0'])
  })

  it('drops nothing on a guessed source address', async () => {
    const network = reroute(1, 'swp51').address('server01', 'eth1', '10.1.1.102/24')
    expect((await trace(network, FAR, 'server01')).exit).toBe(0)
  })
})

describe('in a VRF', () => {
  /** spine01 routes in the VRF red. */
  function createWithVrf(): FakeNetwork {
    const network = leafSpine().drop('route', ({ hostname }) => hostname === 'spine01')
    network.link('spine01', 'red', { type: 'vrf', vrf: 'red', tableId: 10 })
    for (const i of [1, 2]) {
      const hops = [`${linkLocal(`leaf0${i}`, 'swp51')}: swp${i}`]
      network.change('spine01', `swp${i}`, { vrf: 'red', master: 'red' })
      network.route('spine01', `10.1.${i}.0/24`, hops, { vrf: 'red' })
    }
    return network
  }
  const L3MDEV = ['from all', 'lookup [l3mdev-table]'] as const

  it('the settings of the receiving interface apply, not those of the VRF device', async () => {
    const off = (name: string) => createWithVrf().settings('spine01', name, { ipv4Forwarding: false })
    expect(await listEnds(off('swp1'), FAR, 'server01')).toEqual([
      'forwarding-off(spine01, swp1, 4)',
      'exit 1',
    ])
    expect(await listEnds(off('red'), FAR, 'server01')).toEqual(['exit 0'])
    const strict = createWithVrf().settings('spine01', 'swp1', { rpFilter: 1 })
    expect(await listEnds(strict, FAR, 'server01')).toEqual(['exit 0'])
    strict.route('spine01', '10.1.1.101/32', [`${linkLocal('leaf02', 'swp51')}: swp2`], { vrf: 'red' })
    expect(await listEnds(strict, FAR, 'server01')).toEqual([
      'rp-filter(spine01, swp1, 10.1.1.101)',
      'exit 1',
    ])
  })

  it('rp_filter is not applied again after a route leak', async () => {
    const network = createWithVrf().settings('spine01', 'swp1', { rpFilter: 1 })
    network.link('spine01', 'blue', { type: 'vrf', vrf: 'blue', tableId: 11 })
    network.settings('spine01', 'blue', { rpFilter: 1 }).change('spine01', 'swp2', { vrf: 'blue' })
    network.route('spine01', `${FAR}/32`, ['blue'], { vrf: 'red' })
    network.route('spine01', `${FAR}/32`, [`${linkLocal('leaf02', 'swp51')}: swp2`], { vrf: 'blue' })
    expect(await listEnds(network, FAR, 'server01')).toEqual(['exit 0'])
  })

  it.each(['swp1', 'red'])('a rule for iif %s matches', async (name) => {
    const network = createWithVrf().rules('spine01', [`from all iif ${name}`, 'blackhole'], L3MDEV)
    expect((await trace(network, FAR, 'server01')).exit).toBe(1)
  })

  it('`l3mdev unreachable` ends the lookup, and leaves the default VRF alone', async () => {
    const create = () =>
      onSpines((n, spine) => n.rules(spine, L3MDEV, ['from all l3mdev set', 'unreachable']), createWithVrf())
    expect(await listEnds(create(), FAR, 'server01')).toEqual(['exit 0'])
    const unrouted = create().drop('route', ({ row }) => row.vrf === 'red')
    expect(await listEnds(unrouted, FAR, 'server01')).toEqual([`no-route(spine01, red, ${FAR})`, 'exit 1'])
  })
})

describe('policy rules', () => {
  const withRule = (packets: string, action: string) =>
    onSpines((n, spine) => n.rules(spine, [packets, action]))
  const discarded = (packets: string) => [
    ...SPINES.map((spine) => `rule-discards(${spine}, 100: ${packets} blackhole)`),
    'exit 1',
  ]

  it.each([
    ['from all to 10.1.2.0/24', true],
    ['from all to 10.1.3.0/24', false],
    ['from 10.1.1.101', true],
    ['not from 10.1.1.0/24', false],
    ['not from 10.1.9.0/24', true],
    ['from all iif swp1', true],
    ['from all iif swp2', false],
    ['from all ipproto icmp', true],
    ['from all ipproto tcp dport 22', false],
    ['from all tos 0x10', false],
    ['from all dscp default', true],
    ['from all dscp EF', false],
    ['from 10.1.1.0/24 to 10.1.3.0/24 tun_id 5', false],
  ])('%s: matches is %s', async (packets, isMatch) => {
    expect(await listEnds(withRule(packets, 'blackhole'), FAR, 'server01')).toEqual(
      isMatch ? discarded(packets) : ['exit 0'],
    )
  })

  it('are unknown on a field that is not modeled, unless it makes no difference', async () => {
    expect(await listEnds(withRule('from all tun_id 5', 'blackhole'), FAR, 'server01')).toEqual([
      ...SPINES.map((spine) => `rule-unknown(${spine}, 100: from all tun_id 5 blackhole)`),
      'exit 2',
    ])
    for (const action of ['lookup 7', 'lookup main'])
      expect(await listEnds(withRule('from all tun_id 5', action), FAR, 'server01')).toEqual(['exit 0'])
  })

  it('match a mark only if the node has a filter that could set it', async () => {
    const network = onSpines(
      (n, spine) => n.settings(spine, 'swp1', {}),
      withRule('from all fwmark 0x1', 'blackhole'),
    )
    expect((await trace(network, FAR, 'server01')).exit).toBe(0)
    network.put('filter', 'spine01', { kind: 'nftables', name: 'ip mangle', interface: null })
    expect((await trace(network, FAR, 'server01')).exit).toBe(2)
  })

  it("are not unknown for a discard that an earlier rule with the same mark preempts, as Tailscale's", async () => {
    const marked = 'from all fwmark 0x80000/0xff0000'
    const network = leafSpine().rules(
      'server01',
      ...['lookup main', 'lookup default', 'unreachable'].map((action) => [marked, action] as const),
      ['from all', 'lookup 52'],
    )
    expect(await listEnds(network, FAR, 'server01')).toEqual(['exit 0'])
  })

  it('follow goto, throw and suppress_prefixlength', async () => {
    const jump = leafSpine().rules('spine01', ['from all', 'goto 32766'], ['from all', 'blackhole'])
    expect((await trace(jump, FAR, 'server01')).exit).toBe(0)
    const table = (action: string) =>
      leafSpine()
        .rules('spine01', ['from all', action])
        .route('spine01', '0.0.0.0/0', [], { vrf: 'table-7', type: 'blackhole' })
    expect((await trace(table('lookup 7'), FAR, 'server01')).exit).toBe(1)
    // IPv4 suppresses only a lookup that succeeded.
    expect((await trace(table('lookup 7 suppress_prefixlength 0'), FAR, 'server01')).exit).toBe(1)
    const suppressed = leafSpine()
      .rules('spine01', ['from all', 'lookup 7 suppress_prefixlength 0'])
      .route('spine01', '0.0.0.0/0', [`${linkLocal('leaf01', 'swp51')}: swp1`], { vrf: 'table-7' })
    expect((await trace(suppressed, FAR, 'server01')).exit).toBe(0)
    const thrown = table('lookup 7').route('spine01', '10.1.2.0/24', [], { vrf: 'table-7', type: 'throw' })
    expect((await trace(thrown, FAR, 'server01')).exit).toBe(0)
  })

  it('select a table by source only for a sender that is bound to it', async () => {
    const network = leafSpine()
      .drop('route', ({ hostname, row }) => hostname === 'server01' && row.prefix === '0.0.0.0/0')
      .route('server01', '0.0.0.0/0', ['10.1.1.1: eth1'], { vrf: 'table-252' })
      .rules('server01', ['from 10.1.1.101', 'lookup 252'])
    expect(await listEnds(network, FAR, '10.1.1.101')).toEqual(['exit 0'])
    expect((await trace(network, FAR, 'server01')).exit).toBe(1)
  })

  it('can steer VXLAN around a blackhole that drops a ping', async () => {
    const network = onSpines(
      (n, spine) =>
        n
          .rules(spine, ['from all ipproto udp dport 4789', 'lookup 100'])
          .route(spine, '10.0.0.12/32', [], { type: 'blackhole', metric: -1 })
          .route(spine, '10.0.0.12/32', [`${linkLocal('leaf02', `swp5${spine.at(-1)}`)}: swp2`], {
            vrf: 'table-100',
          }),
      overlay(),
    )
    expect((await trace(network, PEER, 'server01')).exit).toBe(0)
    const ping = await trace(network, '10.0.0.12', 'leaf01')
    expect(ping).toMatchObject({ exit: 1, body: expect.stringContaining('rules-not-followed(spine01)') })
  })
})

it("a route's MTU limits the path MTU", async () => {
  const network = leafSpine().route('server01', '10.1.2.0/24', ['10.1.1.1: eth1 (mtu 1400)'])
  expect((await traceJson(network, FAR, 'server01')).pathMtu).toBe(1400)
})

describe.each([
  ['a learned', () => overlay()],
  ['a flooded', () => overlay().drop('mac', () => true)],
])('%s frame', (_, create) => {
  it.each<[string, (network: FakeNetwork) => FakeNetwork]>([
    ['port-state(leaf02, swp1, disabled)', (n) => n.settings('leaf02', 'swp1', { portState: 'disabled' })],
    ['port-state(leaf01, swp1, listening)', (n) => n.settings('leaf01', 'swp1', { portState: 'listening' })],
    [
      'ports-isolated(leaf02, swp1 and vni10)',
      (n) => n.settings('leaf02', 'swp1', { isolated: true }).settings('leaf02', 'vni10', { isolated: true }),
    ],
    [
      'queue-drops(leaf02, swp1, tbf)',
      (n) => n.put('filter', 'leaf02', { kind: 'qdisc', name: 'tbf', interface: 'swp1', drops: 'all' }),
    ],
    [
      'vxlan-port(leaf02, 10, 8472, leaf01, 4789)',
      (n) => n.settings('leaf01', 'vni10', { udpPort: 4789 }).settings('leaf02', 'vni10', { udpPort: 8472 }),
    ],
    [
      'vxlan-port(leaf01, 10, 8472, leaf02, 4789)',
      (n) => n.settings('leaf01', 'vni10', { udpPort: 8472 }).settings('leaf02', 'vni10', { udpPort: 4789 }),
    ],
    ['tunnel-ttl(leaf01, 10, 1, 10.0.0.12)', (n) => n.settings('leaf01', 'vni10', { ttl: 1 })],
    [
      'vtep-address-missing(leaf01, 10, 10.0.0.11)',
      (n) => n.drop('address', ({ row }) => row.address === '10.0.0.11/32'),
    ],
    ['interface-down(leaf01, vni10)', (n) => n.change('leaf01', 'vni10', { state: 'down' })],
  ])('is dropped: %s', async (reason, change) => {
    expect(await listEnds(change(create()), PEER, 'server01')).toEqual([reason, 'exit 1'])
  })

  it.each<[string, (network: FakeNetwork) => FakeNetwork]>([
    ['one isolated port', (n) => n.settings('leaf02', 'swp1', { isolated: true })],
    ['a TTL that suffices', (n) => n.settings('leaf01', 'vni10', { ttl: 2 })],
    ['no unicast flooding', (n) => n.settings('leaf02', 'swp1', { flood: false, portLearning: true })],
    ['no learning', (n) => n.settings('leaf02', 'swp1', { flood: true, portLearning: false })],
  ])('passes %s', async (_, change) => {
    expect(await listEnds(change(create()), PEER, 'server01')).toEqual(['exit 0'])
  })
})

it('a port without flooding and learning gets no frame', async () => {
  const network = overlay()
    .drop('mac', () => true)
    .settings('leaf02', 'swp1', { flood: false, portLearning: false })
  expect(await listEnds(network, PEER, 'server01')).toEqual(['flooding-off(leaf02, swp1)', 'exit 1'])
})

it('a locked port accepts only senders that have an FDB entry', async () => {
  const network = overlay().settings('leaf01', 'swp1', { locked: true })
  expect((await trace(network, PEER, 'server01')).exit).toBe(0)
  network.drop('mac', ({ hostname, row }) => hostname === 'leaf01' && row.egressPort === 'swp1')
  const mac = getMac(network, 'server01', 'eth1')
  expect(await listEnds(network, PEER, 'server01')).toEqual([`port-locked(leaf01, swp1, ${mac})`, 'exit 1'])
})

describe('ARP', () => {
  const unresolved = () => overlay().drop('neighbor', ({ hostname }) => hostname === 'server01')

  it.each([
    ['server01', { arp: false }, 'arp-off(server01, eth1)'],
    ['server02', { arp: false }, 'arp-off(server02, eth1)'],
    ['server02', { arpIgnore: 8 }, 'arp-ignored(server02, eth1)'],
  ])('on %s with %j matters only without an entry', async (host, settings, reason) => {
    expect(await listEnds(unresolved().settings(host, 'eth1', settings), PEER, 'server01')).toEqual([
      reason,
      'exit 1',
    ])
    expect((await trace(overlay().settings(host, 'eth1', settings), PEER, 'server01')).exit).toBe(0)
  })

  it('is answered by a router with proxy ARP', async () => {
    const network = leafSpine().route('server01', '10.1.2.0/24', ['eth1'])
    expect((await trace(network, FAR, 'server01')).exit).toBe(1)
    network.settings('leaf01', 'swp1', { proxyArp: true })
    expect(await listEnds(network, FAR, 'server01')).toEqual(['exit 0'])
  })

  it("may return the MAC address of a bond's member, as balance-alb does", async () => {
    const network = leafSpine().change('server02', 'eth1', { master: 'bond0' })
    network.link('server02', 'bond0', { type: 'bond', members: ['eth1'], active: ['eth1'] })
    expect(await listEnds(network, FAR, 'server01')).toEqual(['exit 0'])
  })

  it("with a wrong MAC address is the sender's fault", async () => {
    const network = unresolved().neighbor('server01', 'eth1', PEER, '02:00:00:00:be:ef')
    expect(await listEnds(network, PEER, 'server01')).toEqual([
      `wrong-neighbor(server01, eth1, ${PEER}, 02:00:00:00:be:ef, server02)`,
      'exit 1',
    ])
  })
})

describe('what the trace does not model', () => {
  it('a filter is a warning that names the node', async () => {
    const filter = { kind: 'nftables', name: 'inet filter input', interface: null, drops: 'none' }
    const network = leafSpine().put('filter', 'leaf02', filter)
    network.put('filter', 'leaf01', { kind: 'tc', name: 'flower', interface: 'swp9', drops: 'all' })
    network.put('filter', 'spine01', { kind: 'tc', name: 'u32', interface: 'swp1', drops: 'some' })
    const { lines, exit } = await trace(network, FAR, 'server01')
    expect([...lines.slice(-3, -1), exit]).toEqual([
      '  filter-drops(spine01, tc u32)',
      '  filter-present(leaf02, nftables inet filter input)',
      0,
    ])
  })

  it('Open vSwitch is unknown', async () => {
    const network = leafSpine().change('server02', 'eth1', { master: 'ovs-system' })
    network.link('server02', 'ovs-system', { type: 'openvswitch' })
    expect(await listEnds(network, FAR, 'server01')).toEqual([
      'not-modeled(server02, eth1, openvswitch)',
      'exit 2',
    ])
  })

  it('a macvlan in a container is reached at the port of its host', async () => {
    const network = leafSpine().neighbor('leaf02', 'swp1', '10.1.2.50', '02:00:00:00:be:ef')
    expect(await listEnds(network, '10.1.2.50', 'leaf02')).toEqual(['exit 0'])
  })
})

it('reaches each member of a shared segment', async () => {
  const hosts = ['h1', 'h2', 'h3']
  const network = new FakeNetwork()
  for (const [i, host] of hosts.entries()) {
    network.node(host).link(host, 'eth1', { type: 'eth' })
    network.address(host, 'eth1', `192.0.2.${i + 1}/24`)
    for (const other of hosts.slice(0, i)) network.cable(host, 'eth1', other, 'eth1')
  }
  for (const i of [2, 3])
    expect((await trace(network, `192.0.2.${i}`, 'h1')).lines[6]).toBe(`1  h1 -- h1:eth1 -- h${i}:eth1`)
})

describe('probes', () => {
  const probed = (state: string, source: string, target: string, host = 'server01') =>
    overlay().put('probe', host, { vrf: 'default', source, target, state, lossPercent: 0, rttMs: 1 })

  it('are shown for the path', async () => {
    const { lines, exit } = await trace(probed('ok', '172.16.10.101', PEER), PEER, 'server01')
    expect([lines[5], exit]).toEqual([`Probe: ok (172.16.10.101 to ${PEER}, RTT <1 ms)`, 0])
  })

  it.each([
    ['172.16.10.101', PEER, 'server01'],
    ['10.0.0.11', '10.0.0.12', 'leaf01'],
  ])('from %s to %s overrule the model when they fail', async (source, target, host) => {
    const network = probed('down', source, target, host)
    expect(await listEnds(network, PEER, 'server01')).toEqual([`probes-fail(${source}, ${target})`, 'exit 2'])
    expect(await traceJson(network, PEER, 'server01')).toMatchObject({
      verdict: 'unknown',
      probe: { state: 'down' },
    })
  })
})

describe('a hostname as the target', () => {
  const traceTo = (network: FakeNetwork, target: string) =>
    trace(network, target, 'server01', { bidir: true })

  it('stands for its loopback, or else an address on a monitored port', async () => {
    const network = leafSpine()
    network.link('server02', 'eth0', { type: 'eth' })
    network.address('server02', 'eth0', '10.0.9.2/24')
    expect((await traceTo(network, 'leaf02')).lines[0]).toBe('Destination: 10.0.0.12')
    expect(await traceTo(network, 'server02')).toMatchObject({
      exit: 0,
      body: expect.stringContaining(`Destination: ${FAR}`),
    })
  })

  it('is unknown without an agent or an address', async () => {
    expect((await traceTo(leafSpine(), 'server09')).body).toContain('no-agent(server09)')
    expect(await traceTo(leafSpine().node('bare'), 'bare')).toMatchObject({
      exit: 2,
      body: expect.stringContaining('no-target(bare, default)'),
    })
  })
})

it('starts once for an address that an unnumbered link repeats', async () => {
  const network = leafSpine()
    .address('leaf01', 'swp51', '10.0.0.11/32')
    .address('leaf01', 'swp52', '10.0.0.11/32')
  expect((await traceJson(network, '10.0.0.12', '10.0.0.11')).pathCount).toBe(2)
})

it('starts where a sender without an agent is attached, and bridges to its gateway', async () => {
  const network = overlay()
  network.agents.delete('server01')
  const gateway = network.link('leaf02', 'vlan10', { type: 'vlan', parent: 'bridge', vlans: ['10'] })
  network.address('leaf02', 'vlan10', '172.16.10.1/24')
  network.learned('leaf01', gateway, 'vni10', { vtep: '10.0.0.12', remote: true })
  const { verdict, paths } = await traceJson(network, '10.0.0.12', '172.16.10.101')
  expect([verdict, paths.length]).toEqual(['delivered', 2])
  expect(paths[0].hops[0]).toMatchObject({ hostname: 'leaf01', inPort: 'swp1', outTunnel: 10, route: null })
})

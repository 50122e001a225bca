import { describe, expect, it } from 'vitest'
import { FakeFabric, getLoopback, LEAVES, listPeers, NODES } from '../../support/notifier/fake-fabric.ts'
import { FakeNetwork, linkLocal } from '../../support/query/fake-network.ts'
import { HOUR, healthy, NOW, show } from '../../support/query/fake-reader.ts'
import { putChain } from '../../support/query/fake-rulesets.ts'
import { poll } from '../../support/query/polled-network.ts'
import { centralGateway, getMac, leafSpine, overlay } from '../query/trace/helpers.ts'

async function query(network: FakeNetwork, question: string, args = {}, hostname?: string) {
  const request = { question, args: { json: true, ...args }, ...(hostname && { hostname }) }
  const { body, exit } = await show(request, network.reader(), NOW)
  return { ...JSON.parse(body), exit }
}

/** @param subject such as `leaf01` or `leaf01 swp51` */
function showImpact(network: FakeNetwork, subject: string) {
  const [hostname, port] = subject.split(' ')
  return query(network, 'impact', { detail: true, ...(port && { 'physical-port': port }) }, hostname)
}

async function assess(network: FakeNetwork, subject: string): Promise<string[]> {
  const { impact, exit, safe } = await showImpact(network, subject)
  expect([exit === 0, safe]).toEqual([impact.length === 0, impact.length === 0])
  return impact.map(({ result, code, nodes }) => `${result} ${code} ${nodes}`)
}

const createFabric = (...faults: string[]) =>
  new FakeFabric(faults.map((text) => text.split(' ')).map(([kind, node, other]) => ({ kind, node, other })))

const via = (peer: string, peerPort: string, port: string) => `${linkLocal(peer, peerPort)}: ${port}`
const UPLINKS = [via('spine01', 'swp1', 'swp51'), via('spine02', 'swp1', 'swp52')]

/** Adds an unnumbered session to each cable that has a spine at one end. */
function withBgp(network: FakeNetwork, evpnSpines = ['spine01', 'spine02']): FakeNetwork {
  for (const { hostname, row } of network.rows('lldp')) {
    const spine = [hostname, row.peerHostname].find((name) => name.startsWith('spine'))
    const families = ['ipv4Unicast', ...(evpnSpines.includes(spine) ? ['l2VpnEvpn'] : [])]
    if (spine) addSession(network, hostname, row.interface, row.peerHostname, families)
  }
  return network
}

function addSession(network, hostname, peerName, peerHostname, families, peerAsn = 2) {
  const key = { vrf: 'default', peerName }
  network.put('bgp', hostname, { ...key, peerHostname, state: 'established', asn: 1, peerAsn })
  network.put('bgp-details', hostname, { ...key, sentFamilies: families, receivedFamilies: families })
}

/** server01 has a bond to leaf01 and leaf03, which share a VTEP address. */
function createMlag({ active = ['eth1', 'eth2'], backup = 'up' } = {}): FakeNetwork {
  const network = overlay().node('leaf03', '10.0.0.11')
  const near = getMac(network, 'server01', 'eth1')
  const far = getMac(network, 'server02', 'eth1')
  const access = { master: 'bridge', vlans: ['10'], pvid: 10 }
  for (const table of ['address', 'route', 'neighbor'])
    network.drop(table, ({ hostname }) => hostname === 'server01')
  network.link('server01', 'bond0', { type: 'bond', macAddress: near, members: ['eth1', 'eth2'], active })
  network.change('server01', 'eth1', { master: 'bond0' }).link('server01', 'eth2', { master: 'bond0' })
  network.address('server01', 'bond0', '172.16.10.101/24').cable('server01', 'eth2', 'leaf03', 'swp1')
  network.link('leaf03', 'swp1', access)
  network.link('leaf03', 'bridge', { type: 'bridge', vlans: ['1'], pvid: 1 })
  network.link('leaf03', 'vni10', { ...access, type: 'vxlan', vni: 10 })
  network.put('vxlan', 'leaf03', network.rows('vxlan')[0].row)
  network.learned('leaf03', near, 'swp1').learned('leaf03', far, 'vni10', { vtep: '10.0.0.12', remote: true })
  network.drop('route', ({ row }) => row.prefix.startsWith('10.1.'))
  network.drop('route', ({ hostname, row }) => hostname.startsWith('spine') && row.prefix === '10.0.0.11/32')
  for (const n of [1, 2])
    network.routed('leaf03', `swp5${n}`, `spine0${n}`, 'swp3').route(
      `spine0${n}`,
      '10.0.0.11/32',
      [1, 3].map((i) => via(`leaf0${i}`, `swp5${n}`, `swp${i}`)),
    )
  network.route(
    'leaf03',
    '10.0.0.12/32',
    [1, 2].map((n) => via(`spine0${n}`, 'swp3', `swp5${n}`)),
  )
  for (const leaf of ['leaf01', 'leaf03']) {
    network.link(leaf, 'peerlink', { ...access, type: 'bond', active: ['swp49', 'swp50'] })
    for (const port of ['swp49', 'swp50']) network.link(leaf, port, { master: 'peerlink' })
    network.put('clag', leaf, { peerInterface: 'peerlink', backup })
  }
  for (const port of ['swp49', 'swp50']) network.cable('leaf01', port, 'leaf03', port)
  return withBgp(network)
}

describe.each([
  ['routed', leafSpine],
  ['VXLAN', overlay],
])('show impact in a %s fabric', (_, design) => {
  const create = () => withBgp(design())

  it('calls one of two spines safe, and not both', async () => {
    expect(await assess(create(), 'spine01')).toEqual([])
    expect(await showImpact(create(), 'spine*')).toMatchObject({ result: 'cut', exit: 1 })
  })

  it.each(['leaf01', 'leaf01 swp1', 'server01 eth1'])('cuts off a server without %s', async (subject) => {
    expect((await assess(create(), subject))[0]).toBe('cut no-cabling server01')
  })

  it('needs reconvergence for an uplink, because the other leaf keeps hashing to its spine', async () => {
    const { result, pairs, impact } = await showImpact(create(), 'leaf01 swp51')
    expect([result, impact[0].code]).toEqual(['reconvergence', 'withdrawal'])
    expect(impact[0].reason).toBe('part of the traffic is lost until the failed path is withdrawn')
    expect(pairs).toContainEqual(expect.objectContaining({ from: 'server01', to: 'server02', result }))
  })

  it.each([
    ['does not forward', (network) => network.settings('spine02', 'swp1', { ipv4Forwarding: false })],
    ['has no routes', (network) => network.drop('route', ({ hostname }) => hostname === 'spine02')],
    ['has a firewall', (network) => putChain(network, 'spine02', 'forward', ['drop'])],
    ['is silent', (network) => network.silent('spine02')],
    ['has no agent', (network) => network.agents.delete('spine02')],
  ])('does not trust a twin that %s', async (_, change) => {
    const network = create()
    change(network)
    expect(await assess(network, 'spine01')).toContainEqual(expect.stringMatching(/^unknown doubtful-path/))
  })

  it('does not expect the kernel to drop a static next hop', async () => {
    const network = create()
    for (const { row } of network.rows('route')) row.protocol = 'boot'
    expect((await showImpact(network, 'spine01')).result).toBe('reconvergence')
  })

  it('claims neither a cut nor safety if neither LLDP nor a session shows the cables', async () => {
    const network = design().drop('lldp', () => true)
    expect((await showImpact(network, 'spine01')).result).toMatch(/reconvergence|unknown/)
    expect((await assess(network, 'leaf01')).join()).not.toContain('no-cabling')
  })

  it('knows the cables of unnumbered sessions without LLDP', async () => {
    const network = create().drop('lldp', () => true)
    expect((await showImpact(network, 'spine01')).result).toBe('survives')
    expect((await showImpact(network, 'leaf01')).safe).toBe(false)
  })
})

describe('show impact', () => {
  it('prints its conclusion first', async () => {
    const { body } = await show(
      { question: 'impact', args: {}, hostname: 'leaf01' },
      withBgp(leafSpine()).reader(),
      NOW,
    )
    expect(body).toMatchInlineSnapshot(`
      "Not safe: traffic is cut without leaf01.
      Pairs that survive: 2, need reconvergence: 0, are cut: 4, unknown: 0

      Result    Affected    Reason              Pairs    Example
      --------  ----------  ------------------  -------  ----------------------
      cut       server01    no cabling is left  4        server01 to 10.1.2.101
      "
    `)
  })

  it.each(['', 'spine09', 'leaf01 swp99', 'leaf01 lo'])('is unknown for "%s"', async (subject) => {
    expect(await showImpact(leafSpine(), subject)).toMatchObject({
      exit: 2,
      safe: false,
      impact: [{ code: 'not-found' }],
    })
  })

  it.each([
    [{ hostnames: 'spine01' }, undefined, 'survives', 'spine01'],
    [{ hostnames: 'spine01,spine02' }, undefined, 'cut', 'spine01, spine02'],
    [{ hostnames: 'spine01', links: 'leaf01:swp51' }, undefined, 'survives', 'spine01 and swp51 of leaf01'],
    [{ hostnames: 'spine01', links: 'leaf01:swp52' }, undefined, 'cut', 'spine01 and swp52 of leaf01'],
    [{ links: 'leaf01:swp51,spine02:swp1' }, undefined, 'cut', 'swp51 of leaf01, swp1 of spine02'],
    [{ links: 'leaf*:swp51' }, undefined, 'cut', 'swp51 of leaf01, leaf02'],
    [{ 'physical-port': 'swp51,swp52' }, 'leaf01', 'cut', 'swp51 of leaf01, swp52 of leaf01'],
    [{ 'physical-port': 'swp5*' }, 'leaf01', 'cut', 'swp5* of leaf01'],
  ])('fails all of %o together', async (args, hostname, result, subject) => {
    expect(await query(withBgp(leafSpine()), 'impact', args, hostname)).toMatchObject({
      result,
      headline: expect.stringContaining(` without ${subject}.`),
    })
  })

  it.each([
    [{ hostnames: 'spine01,spine09' }, undefined, 'no agent matches spine09'],
    [{ hostnames: 'spine01', links: 'leaf09:swp51' }, undefined, 'no agent matches leaf09'],
    [{ hostnames: 'spine01', links: 'leaf01:swp99' }, undefined, 'no port or bond is named swp99'],
    [{ hostnames: 'spine02' }, 'spine01', 'name all that fails after nodes and links'],
    [
      { hostnames: 'spine01', 'physical-port': 'swp1' },
      undefined,
      'name all that fails after nodes and links',
    ],
  ])('assesses no part of %o', async (args, hostname, reason) => {
    expect(await query(withBgp(leafSpine()), 'impact', args, hostname)).toMatchObject({
      exit: 2,
      impact: [{ code: 'not-found', reason: expect.stringContaining(reason) }],
    })
  })

  it('is unknown if any data is stale', async () => {
    for (const node of ['spine01', 'server02'])
      expect(await assess(withBgp(leafSpine()).silent(node), 'spine01')).toEqual([
        `unknown not-current ${node}`,
      ])
    const reader = withBgp(leafSpine()).reader({ ...healthy, markerTime: NOW - HOUR })
    expect((await show({ question: 'impact', args: {}, hostname: 'spine01' }, reader, NOW)).exit).toBe(2)
  })

  it.each([
    ['dead spine02', 'cut'],
    ['cut leaf03 spine02', 'cut'],
    ['drain spine02', 'reconvergence'],
    ['session leaf03 spine02', 'reconvergence'],
  ])('with "%s", spine01 is: %s', async (fault, result) => {
    expect(await showImpact(createFabric(fault).toNetwork(), 'spine01')).toMatchObject({ result, exit: 1 })
  })

  it('agrees with the routes after each second failure', async () => {
    const links = LEAVES.flatMap((leaf) =>
      listPeers(leaf).map((spine) => [`${leaf} swp5${spine.at(-1)}`, `cut ${leaf} ${spine}`]),
    )
    const failures = [...NODES.map((node) => [node, `dead ${node}`]), ...links]
    const seen = new Set()
    for (const first of ['drain spine01', 'ignore leaf01 spine02', 'cut leaf02 spine01', 'dead leaf04'])
      for (const [subject, second] of failures) {
        const after = createFabric(first, second)
        for (const { from, to, result } of (await showImpact(createFabric(first).toNetwork(), subject))
          .pairs) {
          seen.add(result)
          if (result === 'reconvergence') continue
          const works = after.reaches(from, to) && after.reaches(to, from)
          expect(result, `${first}, ${second}: ${from} to ${to}`).toBe(works ? 'survives' : 'cut')
        }
      }
    expect(seen).toEqual(new Set(['survives', 'reconvergence', 'cut']))
  })

  it('finds a prefix from outside that only one spine carries, in any table', async () => {
    const network = withBgp(leafSpine()).route('leaf01', '198.51.100.0/24', [UPLINKS[0]], { vrf: 'table-7' })
    expect(await assess(network, 'spine01')).toEqual(['reconvergence route leaf01'])
    expect(await assess(network, 'spine02')).toEqual([])
    network.route('leaf01', '203.0.113.0/24', [UPLINKS[1]], { vrf: 'table-7', protocol: 'boot' })
    expect(await assess(network, 'spine02')).toEqual(['cut route leaf01'])
  })

  it('does not call the only supplier of EVPN routes safe', async () => {
    expect(await assess(withBgp(overlay(), ['spine01']), 'spine01')).toEqual([
      'reconvergence bgp leaf01,leaf02',
    ])
    expect(await assess(withBgp(overlay(), ['spine01']), 'spine02')).toEqual([])
    const drained = withBgp(overlay()).put('bgp-prefixes', 'leaf01', {
      vrf: 'default',
      peerName: 'swp52',
      prefixes: ['l2VpnEvpn: 0'],
    })
    expect(await assess(drained, 'spine01')).toEqual(['reconvergence bgp leaf01'])
  })

  it('calls a route reflector safe only if there is another', async () => {
    const network = withBgp(overlay(), [])
    const addReflector = (n: number) => {
      network.node(`rr${n}`, `10.0.9.${n}`)
      for (const i of [1, 2]) {
        addSession(network, `leaf0${i}`, `10.0.9.${n}`, null, ['l2VpnEvpn'], 1)
        addSession(network, `rr${n}`, `10.0.0.1${i}`, null, ['l2VpnEvpn'], 1)
      }
      return network
    }
    expect(await assess(addReflector(1), 'rr1')).toEqual(['reconvergence bgp leaf01,leaf02'])
    expect(await assess(addReflector(2), 'rr1')).toEqual([])
  })

  it('counts a management port as a cable only if a route uses it', async () => {
    const network = withBgp(leafSpine())
    for (const n of [1, 2])
      network.address(`server0${n}`, 'eth0', `192.168.0.${n}/24`).link(`server0${n}`, 'eth0', { type: 'eth' })
    expect((await showImpact(network, 'leaf01')).result).toBe('cut')
    expect(await assess(network, 'server01 eth0')).toEqual(['unknown unmonitored server01'])
    network
      .route('server01', '10.0.0.0/7', ['192.168.0.254: eth0'])
      .route('server02', '10.0.0.0/7', ['192.168.0.254: eth0'])
    for (const n of [1, 2]) network.route(`server0${n}`, '10.0.0.0/8', [`10.1.${n}.1: eth1`])
    // server02 does not forward for leaf02.
    const { pairs } = await showImpact(network, 'leaf01')
    expect(pairs.filter(({ to }) => to === 'server01')).toMatchObject([
      { from: 'leaf02', result: 'cut' },
      { from: 'server02', result: 'reconvergence' },
    ])
  })

  it('does not overlook hosts without an agent', async () => {
    const network = withBgp(overlay())
    network.agents.delete('server01')
    for (const subject of ['leaf01', 'leaf01 swp1'])
      expect(await assess(network, subject)).toContain('unknown unmonitored leaf01')
    const ring = new FakeNetwork().node('sw1').node('sw2').node('sw3')
    for (const n of [1, 2, 3]) ring.routed(`sw${n}`, 'swp1', `sw${(n % 3) + 1}`, 'swp2', { master: 'bridge' })
    expect(await assess(ring, 'sw1')).toEqual(['reconvergence bridged sw2', 'reconvergence bridged sw3'])
    expect(await assess(withBgp(centralGateway()), 'leaf02')).toContain('unknown gateway leaf02')
  })

  it('names the remembered hosts without an agent that are cut off, and follows their paths', async () => {
    const network = withBgp(leafSpine())
    network.agents.delete('server01')
    for (const table of ['link', 'address', 'route', 'neighbor', 'lldp'])
      network.drop(table, ({ hostname }) => hostname === 'server01')
    network.neighbor('leaf01', 'swp1', '10.1.1.102', '02:00:00:00:99:02')
    await network.learn()
    for (const subject of ['leaf01', 'leaf01 swp1'])
      expect((await assess(network, subject))[0]).toBe('cut no-cabling 10.1.1.101,10.1.1.102')
    const { result, pairs } = await showImpact(network, 'spine01')
    expect(result).toBe('survives')
    expect(pairs).toContainEqual(expect.objectContaining({ from: '10.1.1.101', to: 'server02', result }))
  })

  it('keeps a monitored management switch out of the data paths', async () => {
    const network = withBgp(leafSpine()).node('oob').routed('oob', 'swp1', 'spine01', 'eth0')
    network.change('oob', 'swp1', { master: 'bridge' })
    expect(await assess(network, 'spine01')).toEqual([])
    expect(await assess(network, 'oob')).toEqual(['unknown unmonitored spine01'])
  })

  it('does not call the hub of a tunnel safe', async () => {
    const network = withBgp(leafSpine()).put('wireguard', 'spine01', { interface: 'wg0' })
    network.link('spine01', 'wg0', { type: 'wireguard', macAddress: null })
    expect(await assess(network, 'spine01')).toEqual(['unknown not-modeled spine01'])
  })

  it('cuts off a server that loses its only gateway, unless VRRP or another route takes over', async () => {
    const create = () => withBgp(leafSpine()).drop('lldp', () => true)
    expect((await assess(create(), 'leaf01'))[0]).toBe('cut no-path server01')
    const virtual = create().put('vrrp', 'leaf01', {
      interface: 'swp1',
      state: 'master',
      addresses: ['10.1.1.1'],
    })
    const backup = create().route('server01', '0.0.0.0/0', ['10.1.1.2: eth1'], { metric: 100 })
    for (const network of [virtual, backup])
      expect((await showImpact(network, 'leaf01')).result).toBe('reconvergence')
  })

  it('cuts the leaves apart without the last spine, whatever hosts they have', async () => {
    const network = withBgp(leafSpine())
    for (const { hostname, row } of network.rows('link'))
      if (hostname === 'spine01' || row.interface === 'swp51') row.state = 'down'
    for (const { row } of network.rows('route'))
      row.nexthops = row.nexthops.filter((hop) => !hop.endsWith('swp51'))
    for (const table of ['lldp', 'bgp'])
      network.drop(table, ({ hostname, row }) => hostname === 'spine01' || row.peerHostname === 'spine01')
    // A server with a port on each leaf does not forward, and no routing runs toward the other hosts.
    network.routed('server01', 'eth2', 'leaf02', 'swp2')
    for (const n of [1, 2]) network.address(`leaf0${n}`, 'swp7', `10.7.${n}.1/24`).link(`leaf0${n}`, 'swp7')
    const { result, pairCounts } = await showImpact(network, 'spine02')
    expect([result, pairCounts.reconvergence]).toEqual(['cut', 0])
    addSession(network, 'leaf02', 'swp7', 'backup', ['ipv4Unicast'])
    const { pairs } = await showImpact(network, 'spine02')
    expect(pairs).toContainEqual(expect.objectContaining({ from: 'leaf01', to: 'leaf02', result: 'cut' }))
    addSession(network, 'leaf01', 'swp7', 'backup', ['ipv4Unicast'])
    expect((await showImpact(network, 'spine02')).result).toBe('reconvergence')
  })

  it('cuts off the outside without the only exit, and a subnet without its only router', async () => {
    const addExit = (network: FakeNetwork, n: number) => {
      network.address(`leaf0${n}`, 'swp9', `100.64.${n}.2/30`).link(`leaf0${n}`, 'swp9')
      return network.route(`leaf0${n}`, '0.0.0.0/0', [`100.64.${n}.1: swp9`], { metric: 100 - n })
    }
    const network = addExit(withBgp(leafSpine()), 2)
    network.address('leaf02', 'swp7', '10.7.0.1/24').link('leaf02', 'swp7')
    for (const prefix of ['0.0.0.0/0', '10.7.0.0/16'])
      for (const n of [1, 2]) network.route(`spine0${n}`, prefix, [via('leaf02', `swp5${n}`, 'swp2')])
    const listCuts = async () =>
      (await showImpact(network, 'leaf02')).impact.filter(
        ({ result, code }) => result === 'cut' && code === 'route',
      )
    expect(await listCuts()).toMatchObject([{ reason: 'no path is left to 0.0.0.0/0, 10.7.0.0/16' }])
    const { singlePoints } = await query(network.route('leaf01', '0.0.0.0/0', UPLINKS), 'check-redundancy')
    expect(singlePoints).toContainEqual(
      expect.objectContaining({ hostname: 'leaf02', interface: null, dependents: 'leaf01, server02' }),
    )
    addExit(network, 1)
    expect(await listCuts()).toMatchObject([{ reason: 'no path is left to 10.7.0.0/16' }])
  })

  it.each([
    ['has', 2],
    ['does not have', 1],
  ])(
    'doubts a gateway beside the anycast one, for a host without an agent on a VTEP that %s it',
    async (_, twin) => {
      const network = withBgp(overlay()).node('leaf03', '10.0.0.13')
      network.link('leaf03', 'bridge', { type: 'bridge', vlans: ['1'], pvid: 1 })
      for (const leaf of ['leaf02', twin === 2 ? 'leaf01' : 'leaf03'])
        network
          .address(leaf, 'vlan10', '172.16.10.1/24')
          .link(leaf, 'vlan10', { type: 'vlan', parent: 'bridge', vlans: ['10'] })
      network.address('leaf02', 'vlan10', '172.16.10.3/24')
      expect(await assess(network, 'leaf02')).not.toContain('unknown gateway leaf02')
      network.link('leaf01', 'swp7', { master: 'bridge', vlans: ['10'], pvid: 10 })
      expect(await assess(network, 'leaf02')).toContain('unknown gateway leaf02')
    },
  )

  it('takes the IPv6 loopback of a switch for its own address, not for a service', async () => {
    const network = withBgp(leafSpine()).node('leaf03').routed('leaf03', 'swp51', 'spine01', 'swp3')
    network.address('leaf03', 'lo', 'fd00::3/128').link('leaf03', 'lo', { type: 'loopback' })
    network.put('bgp-details', 'leaf03', { vrf: 'default', peerName: 'swp51', routerId: '1.1.1.3' })
    network.put('bgp', 'leaf03', { vrf: 'default', peerName: 'swp51', state: 'established' })
    network.route('spine01', 'fd00::3/128', [via('leaf03', 'swp51', 'swp3')])
    expect(await assess(network, 'leaf03')).toEqual([])
  })

  it('cuts a pair whose reply returns only through NAT', async () => {
    const network = putChain(
      withBgp(leafSpine()),
      'leaf01',
      'postrouting',
      ['-s 10.1.1.0/24 -j SNAT --to-source 10.0.0.11'],
      'nat',
    )
    network.drop('route', ({ hostname, row }) => !hostname.endsWith('01') && row.prefix === '10.1.1.0/24')
    const { pairs } = await showImpact(network, 'leaf02 swp1')
    expect(pairs).toContainEqual(expect.objectContaining({ from: 'server01', to: 'server02', result: 'cut' }))
  })

  it.each(['leaf01', 'leaf02'])('is not safe while %s cannot read its links', async (node) => {
    const network = withBgp(centralGateway()).silent(node, { link: { since: NOW - HOUR, why: 'timeout' } })
    expect(await assess(network, 'leaf02')).toContain(`unknown not-current ${node}`)
  })

  it('needs a new master for VRRP', async () => {
    const create = (state: string) =>
      withBgp(leafSpine()).put('vrrp', 'spine01', { interface: 'swp1', state, addresses: ['10.9.0.1'] })
    expect(await assess(create('master'), 'spine01')).toEqual(['reconvergence gateway spine01'])
    expect(await assess(create('backup'), 'spine01')).toEqual([])
  })

  it('loses an anycast service with its last instance', async () => {
    const create = (...leaves: number[]) => {
      const network = createFabric().toNetwork().route('leaf01', '10.9.9.9/32', UPLINKS)
      for (const i of leaves) network.address(`leaf0${i}`, 'lo', '10.9.9.9/32')
      for (const n of [1, 2])
        network.route(
          `spine0${n}`,
          '10.9.9.9/32',
          leaves.map((i) => via(`leaf0${i}`, `swp5${n}`, `swp${i}`)),
        )
      return network
    }
    expect(await assess(create(3, 4), 'leaf03')).toEqual([])
    const mute = create(3, 4).drop('route', ({ hostname, row }) => hostname === 'leaf04' && !row.origin)
    expect(await assess(mute, 'leaf03')).toEqual(['unknown doubtful-path leaf03'])
    expect(await assess(create(3), 'leaf03')).toEqual(['cut no-cabling leaf03'])
  })

  it.each([
    ['leaf01', {}, 'survives'],
    ['leaf01 swp49', {}, 'survives'],
    ['leaf01 peerlink', {}, 'reconvergence'],
    ['server01 eth1', {}, 'reconvergence'],
    ['server01 bond0', {}, 'cut'],
    ['leaf01', { backup: 'down' }, 'reconvergence'],
    ['leaf01', { active: ['eth1'] }, 'reconvergence'],
  ])('in an MLAG pair, %s with %j: %s', async (subject, options, result) => {
    const shown = await showImpact(createMlag(options), subject)
    expect(shown.result, JSON.stringify(shown.impact)).toBe(result)
    expect(shown.pairs).toContainEqual(expect.objectContaining({ from: 'server01', to: 'server02' }))
  })
})

describe('check redundancy', () => {
  const check = (network: FakeNetwork) => query(network, 'check-redundancy')
  const listFailures = async (network: FakeNetwork) =>
    (await check(network)).failedNodes.map(({ hostname, reason }) => `${hostname} ${reason}`)
  const change = async (before: FakeNetwork, after: FakeNetwork) =>
    Object.assign(after, { baseline: (await before.learn()).baseline })
  const breakFabric = (...faults: string[]) =>
    change(createFabric().toNetwork(), createFabric(...faults).toNetwork())

  it('blames nothing on the single next hop that snmpd shows of several', async () => {
    const network = await change(withBgp(leafSpine()), poll(withBgp(leafSpine()), 'leaf01'))
    for (const { hostname, row } of network.rows('route'))
      if (hostname === 'leaf01') Object.assign(row, { nexthops: row.nexthops.slice(0, 1) })
    const result = await check(network)
    expect([result.verdict, result.failedNodes]).toEqual(['unknown', []])
    expect(JSON.stringify(result.singlePoints)).not.toMatch(/"dependents":"[^"]*leaf01/)
    expect((await showImpact(network, 'spine01')).result).toBe('reconvergence')
  })

  it('still fails for a lost path in front of such a device', async () => {
    const network = await change(withBgp(leafSpine()), poll(withBgp(leafSpine()), 'spine01'))
    for (const { hostname, row } of network.rows('route'))
      if (hostname === 'leaf01') Object.assign(row, { nexthops: row.nexthops.slice(0, 1) })
    expect(await listFailures(network)).toEqual(['leaf01 depends on one link, swp51 to spine01 swp1'])
  })

  it('lists what never was redundant, and passes', async () => {
    const network = await withBgp(leafSpine()).learn()
    const { body, exit } = await show({ question: 'check-redundancy', args: {} }, network.reader(), NOW)
    expect(exit).toBe(0)
    expect(body).toMatchInlineSnapshot(`
      "Total Nodes: 6, Failed Nodes: 0, Unknown Nodes: 0

      Single points of failure:
      Hostname    Interface    Peer           If It Fails    Dependents
      ----------  -----------  -------------  -------------  ------------
      leaf01      -            -              cut            server01
      leaf01      swp1         server01 eth1  cut            server01
      leaf01      swp51        spine01 swp1   reconvergence  spine01
      leaf01      swp52        spine02 swp1   reconvergence  spine02
      leaf02      -            -              cut            server02
      leaf02      swp1         server02 eth1  cut            server02
      leaf02      swp51        spine01 swp2   reconvergence  spine01
      leaf02      swp52        spine02 swp2   reconvergence  spine02

      Test    Name             Verdict    Judged    Failed    Unknown
      ------  ---------------  ---------  --------  --------  ---------
      0       Lost Redundancy  passed     6         0         0
      "
    `)
    expect(await check(createFabric().toNetwork())).toMatchObject({ exit: 0, singlePoints: [] })
  })

  it.each(['cut leaf03 spine01', 'ignore leaf03 spine01', 'filter spine01 leaf03'])(
    'names only the leaf after "%s"',
    async (fault) => {
      expect(await listFailures(await breakFabric(fault))).toEqual([
        'leaf03 depends on one link, swp52 to spine02 swp3',
      ])
    },
  )

  it('leaves a path that is gone to check reachability', async () => {
    expect(await listFailures(await breakFabric('dead leaf03'))).toEqual([])
  })

  it('fails until the loss is accepted', async () => {
    const network = await (await breakFabric('ignore leaf03 spine01')).learn()
    const { failedNodes, exit } = await check(network)
    expect([exit, failedNodes[0].example]).toEqual([1, `leaf03 to ${getLoopback('leaf01')}`])
    await network.editBaseline({ accept: failedNodes[0].lossId })
    const accepted = await check(await network.learn())
    expect(accepted.exit).toBe(0)
    expect(accepted.singlePoints).toContainEqual({
      hostname: 'spine02',
      interface: null,
      peer: null,
      result: 'reconvergence',
      dependents: 'leaf03',
    })
  })

  it('accepts nothing by an ID from before the loss grew', async () => {
    const network = await createFabric().toNetwork().learn()
    const loseOnePath = (prefix: string) => {
      for (const { hostname, row } of network.rows('route'))
        if (hostname === 'leaf03' && row.prefix === prefix) row.nexthops = row.nexthops.slice(1)
      return check(network)
    }
    await loseOnePath(`${getLoopback('leaf01')}/32`)
    const [seen] = (await loseOnePath(`${getLoopback('leaf02')}/32`)).failedNodes
    const { failedNodes } = await loseOnePath(`${getLoopback('leaf04')}/32`)
    expect(failedNodes.map(({ hostname }) => hostname)).toEqual([seen.hostname])
    expect(await network.editBaseline({ accept: seen.lossId })).toMatchObject({ accepted: [] })
    expect((await check(network)).failedNodes).toEqual(failedNodes)
  })

  it('keeps the ID of one loss when another is accepted', async () => {
    const network = await createFabric().toNetwork().learn()
    const lost = { leaf01: ['leaf02', 'leaf04'], leaf03: ['leaf02'] }
    for (const { hostname, row } of network.rows('route'))
      if (lost[hostname]?.some((leaf: string) => row.prefix === `${getLoopback(leaf)}/32`))
        row.nexthops = row.nexthops.slice(1)
    const [first, second] = (await check(network)).failedNodes
    expect([first.hostname, second.hostname]).toEqual(['leaf01', 'leaf02'])
    await network.editBaseline({ accept: first.lossId })
    expect((await check(network)).failedNodes).toEqual([second])
    await network.editBaseline({ accept: second.lossId })
    expect((await check(network)).exit).toBe(0)
  })

  it('is unknown for a node whose paths cross a silent one', async () => {
    expect(
      (await query((await breakFabric()).silent('spine01'), 'check-redundancy', {}, 'leaf01')).exit,
    ).toBe(2)
  })

  it('notices the loss of the second EVPN peer', async () => {
    const network = await change(withBgp(overlay()), withBgp(overlay(), ['spine02']))
    expect(await listFailures(network)).toEqual(['leaf01 depends on spine02', 'leaf02 depends on spine02'])
  })

  it('takes a new cable between two leaves for no loss', async () => {
    const network = (await breakFabric()).routed('leaf01', 'swp49', 'leaf02', 'swp49')
    network.route('leaf01', `${getLoopback('leaf02')}/32`, [via('leaf02', 'swp49', 'swp49')])
    expect(await listFailures(network)).toEqual([])
  })

  it('takes a second router on a subnet for no loss', async () => {
    const network = (await withBgp(leafSpine()).learn()).node('leaf03')
    network.address('leaf03', 'swp1', '10.1.2.2/24').link('leaf03', 'swp1')
    expect(await listFailures(network)).toEqual([])
  })

  it('does not learn a path that it cannot trace as redundant', async () => {
    const before = withBgp(leafSpine()).route('server01', '0.0.0.0/1', ['ppp0'])
    before.link('server01', 'ppp0', { type: 'ppp', macAddress: null })
    expect(await listFailures(await change(before, withBgp(leafSpine())))).toEqual([])
  })

  it('stores nothing among the destinations that earlier releases read', async () => {
    const rows = [...(await breakFabric()).baseline.values()].map((text) => JSON.parse(text))
    expect(rows.flatMap((row) => row.redundancy ?? [])).toHaveLength(LEAVES.length)
    expect(JSON.stringify(rows.map((row) => row.destinations))).not.toContain('redundancy')
  })
})

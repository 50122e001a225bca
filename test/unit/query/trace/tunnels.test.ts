import { describe, expect, it } from 'vitest'
import type { Row } from '../../../../src/tables/core/table.ts'
import { listFindings } from '../../../support/query/check-findings.ts'
import { FakeNetwork } from '../../../support/query/fake-network.ts'
import { putChain } from '../../../support/query/fake-rulesets.ts'
import { type TunnelType, twoSites } from '../../../support/query/tunnel-network.ts'
import { trace, traceJson } from './helpers.ts'

const FAR = '10.2.0.10'

/** Returns the code with which each path ends, in both directions. */
async function listEnds(network: FakeNetwork, to = FAR, from = 'h1'): Promise<string> {
  const { paths, back } = await traceJson(network, to, from, { bidir: true })
  return [...paths, ...back.paths]
    .map(({ errors, unknown }) => [...errors, ...unknown][0]?.code ?? 'delivered')
    .join(' ')
}

const listAllFindings = async (network: FakeNetwork) => [
  ...(await listFindings(network, 'tunnels')),
  ...(await listFindings(network, 'reachability')),
]

describe('a healthy tunnel', () => {
  it.each(['wireguard', 'gre'] as const)('of the type %s is one hop, with its MTU', async (type) => {
    const { body, exit } = await trace(twoSites(type, true), FAR, 'h1')
    expect(body).toContain('Path MTU: 1420')
    expect(body).toContain('1  h1 -- h1:eth1 -- site1:tun0 -- site2:eth2 -- h2:eth1\n')
    expect(exit).toBe(0)
  })

  const idle = { state: 'idle', lastHandshake: 1000 }
  it.each<[TunnelType, boolean, Row, Row, string]>([
    ['wireguard', false, {}, {}, 'delivered delivered'],
    ['wireguard', true, idle, idle, 'delivered delivered'],
    ['wireguard', false, idle, idle, 'tunnel-unconfirmed tunnel-unconfirmed'],
    ['wireguard', true, idle, { ...idle, endpoint: null }, 'delivered tunnel-unconfirmed'],
    ['gre', false, {}, {}, 'tunnel-unconfirmed tunnel-unconfirmed'],
    ['gre', true, { outKey: 7 }, { inKey: 7, local: null }, 'delivered delivered'],
  ])(
    'passes the checks, and is delivered only on evidence: %s %s %j %j',
    async (type, isMonitored, a, b, ends) => {
      const network = twoSites(type, isMonitored, a, b)
      network.baseline = (await twoSites(type, isMonitored).learn()).baseline
      expect(await listEnds(network)).toBe(ends)
      expect(await listAllFindings(network)).toEqual([])
    },
  )

  it('sends marked packets past a default route into it, as with wg-quick', async () => {
    const create = (fwmark: number | null) =>
      twoSites('wireguard', true, { fwmark, allowedIps: ['0.0.0.0/0'] })
        .settings('site1', 'eth1', {})
        .rules('site1', ['not from all fwmark 0xca6c', 'lookup 51820'])
        .route('site1', '0.0.0.0/0', ['tun0'], { vrf: 'table-51820' })
    expect((await trace(create(0xca6c), FAR, 'h1')).exit).toBe(0)
    expect((await trace(create(null), FAR, 'h1')).body).toContain('tunnel-loop(site1, tun0, 192.0.2.2)')
  })

  it('does not fail for a laptop that has left, or for a far end with an older agent', async () => {
    const sites = twoSites('wireguard', false)
    const laptop = { peer: 'laptop', state: 'down', allowedIps: ['10.200.0.9/32'] }
    sites.put('wireguard', 'site1', { ...sites.rows('wireguard')[0]!.row, ...laptop })
    expect(await listAllFindings(sites)).toEqual([])
    for (const [type, table] of [['gre', 'tunnel'] as const, ['wireguard', 'wireguard'] as const]) {
      const network = twoSites(type, true).drop(table, ({ hostname }) => hostname === 'site2')
      expect(await listEnds(network)).toBe('tunnel-unmonitored not-followed')
      expect(await listFindings(network, 'tunnels')).toEqual([])
    }
  })
})

describe('a broken tunnel', () => {
  it.each<[TunnelType, Row, Row, string, string]>([
    [
      'wireguard',
      { allowedIps: ['10.200.0.0/24'] },
      {},
      'wireguard-no-peer wireguard-source',
      'allows 10.2.0.0/24',
    ],
    ['wireguard', { state: 'down' }, {}, 'wireguard-down delivered', 'does not answer at 192.0.2.2:51820'],
    ['wireguard', {}, { keyId: 'new' }, 'tunnel-mismatch tunnel-mismatch', 'has the key ID new, not key2'],
    ['wireguard', {}, { hasPresharedKey: true }, 'tunnel-mismatch tunnel-mismatch', 'has a preshared key'],
    ['wireguard', { state: 'idle', endpointPort: 5 }, {}, 'tunnel-mismatch delivered', 'port 51820, not 5'],
    ['gre', { outKey: 7 }, {}, 'tunnel-mismatch delivered', 'expects the key none, not 7'],
    ['gre', {}, { type: 'ipip' }, 'tunnel-mismatch tunnel-mismatch', 'has no gre tunnel from 192.0.2.2 to'],
    ['gre', { local: '192.0.1.9' }, {}, 'tunnel-address-missing tunnel-mismatch', 'not have the address'],
    ['gre', { ttl: 1 }, {}, 'tunnel-expires delivered', 'has TTL 1'],
    ['gre', { remote: '10.2.0.1' }, {}, 'tunnel-loop tunnel-mismatch', 'leads into that tunnel'],
  ])('drops packets, and fails both checks: %s %j %j', async (type, a, b, ends, reason) => {
    const network = twoSites(type, true, a, b)
    network.baseline = (await twoSites(type, true).learn()).baseline
    expect(await listEnds(network)).toBe(ends)
    expect(await listFindings(network, 'tunnels')).toContainEqual(expect.stringContaining(reason))
    expect(await listFindings(network, 'reachability')).toContainEqual(expect.stringMatching(/^site/))
  })

  it('names the source that the far end does not allow', async () => {
    const network = twoSites('wireguard', false, {}, { allowedIps: ['10.1.0.1/32', '10.200.0.1/32'] })
    expect(await listFindings(network, 'reachability')).toEqual([])
    network.baseline = (await twoSites('wireguard', false).learn()).baseline
    expect(await listFindings(network, 'reachability')).toContain(
      'site2: WireGuard on site2 tun0 does not allow the source 10.1.0.10 from site1',
    )
  })

  it.each(['tun0', 'eth1'])('is found beyond a provider if %s is down at the far end', async (name) => {
    const network = twoSites('wireguard', false).change('site2', name, { state: 'down' })
    expect(await listFindings(network, 'tunnels')).toContain(`site1: site2 ${name} is down`)
  })

  it('shows the underlay up to the node that drops the outer packet', async () => {
    const network = twoSites('gre', true).route('isp', '192.0.2.2/32', [], { type: 'blackhole' })
    expect((await trace(network, FAR, 'h1')).body).toMatch(
      /site1:eth1 -- isp\n +dropped: route-to-nowhere\(isp/,
    )
  })

  it('is unknown if the far agent is silent', async () => {
    for (const type of ['wireguard', 'gre'] as const)
      for (const isMonitored of [true, false])
        expect((await trace(twoSites(type, isMonitored).silent('site2'), FAR, 'h1')).exit).toBe(2)
  })
})

describe('a packet filter', () => {
  it('drops the outer packet at the far end', async () => {
    const network = putChain(twoSites('wireguard', true), 'site2', 'input', ['udp dport 51820 drop'])
    expect(await listEnds(network)).toBe('filter-rule delivered')
    expect(await listFindings(network, 'tunnels')).toEqual([expect.stringContaining('udp dport 51820 drop')])
  })

  it('of a NAT router does not fail a peer behind it', async () => {
    const network = putChain(twoSites('wireguard', true, { endpoint: '192.0.1.1' }), 'isp', 'input', ['drop'])
    expect(await listEnds(network)).toBe('delivered delivered')
    expect(await listAllFindings(network)).toEqual([])
  })

  it('does not fail GRE that it translates', async () => {
    const sites = twoSites('gre', true, {}, { remote: '192.0.2.1' })
    const network = putChain(sites, 'isp', 'postrouting', ['oifname "eth2" masquerade'], 'nat')
    expect(await listFindings(network, 'tunnels')).toEqual([])
  })

  it('gives packets a source that the far end allows', async () => {
    const sites = twoSites('wireguard', true, {}, { allowedIps: ['10.200.0.1/32'] })
    expect((await trace(sites, FAR, 'h1')).exit).toBe(1)
    const network = putChain(sites, 'site1', 'postrouting', ['oifname "tun0" masquerade'], 'nat')
    expect(await listEnds(network)).toBe('delivered delivered')
  })
})

describe('a provider without an agent', () => {
  it.each([
    ['192.0.1.1', 'site1', 'up', 'delivered'],
    ['192.0.1.1', '10.1.0.1', 'up', 'unknown'],
    ['192.0.2.2', 'site1', 'up', 'delivered'],
    ['192.0.2.2', 'site1', 'idle', 'unknown'],
    ['192.0.2.2', 'h1', 'up', 'unknown'],
    ['192.0.2.1', 'site1', 'up', 'delivered'],
  ])('to %s from %s, with a tunnel that is %s: %s', async (to, from, state, verdict) => {
    const network = twoSites('wireguard', false, { state, allowedIps: ['0.0.0.0/0'] }, { state })
    expect((await traceJson(network, to, from, { bidir: true })).verdict).toBe(verdict)
  })
})

describe('a container', () => {
  const IP = '172.18.0.2'
  const MAC = '02:42:ac:12:00:02'
  /** Both hosts use the same addresses. */
  function createHosts(): FakeNetwork {
    const network = new FakeNetwork()
    for (const [n, host] of ['dock1', 'dock2'].entries()) {
      const mac = n === 0 ? MAC : '02:42:ac:12:00:03'
      network.node(host).link(host, 'br0', { type: 'bridge' })
      network.link(host, 'veth1', { type: 'veth', master: 'br0' })
      network.address(host, 'br0', '172.18.0.1/16').neighbor(host, 'br0', IP, mac)
      network.learned(host, mac, 'veth1', { bridge: 'br0', vlan: null })
    }
    return network
  }

  it('is reached through its veth, and replies through the same host', async () => {
    const { body, exit } = await trace(createHosts(), IP, 'dock1', { bidir: true })
    expect(body).toContain(`1  dock1 -- dock1:veth1 -- ${IP}\n`)
    expect(body).toContain(`target-without-agent(${IP}, dock1, veth1)`)
    expect(body).not.toContain('dock2')
    expect(exit).toBe(0)
  })

  it('is delivered to only at the port that has learned it', async () => {
    const getExit = async (network: FakeNetwork) => (await trace(network, IP, 'dock1')).exit
    expect(await getExit(createHosts().change('dock1', 'veth1', { state: 'down' }))).toBe(1)
    expect(await getExit(createHosts().change('dock1', 'veth1', { type: 'eth' }))).toBe(0)
    expect(await getExit(createHosts().drop('mac', () => true))).toBe(2)
    const withAgent = createHosts().node('c1')
    withAgent.link('c1', 'eth0', { macAddress: MAC })
    expect(await getExit(withAgent.silent('c1'))).toBe(2)
  })
})

describe('a routed VXLAN interface with a fixed remote', () => {
  const toVxlanRow = (n, replicationList = [`192.0.${3 - n}.2`]) => ({
    vni: 200,
    interface: 'tun0',
    protocol: 'static',
    vtepIp: `192.0.${n}.2`,
    vlan: null,
    replicationList,
  })

  function createSites(floodList?: string[]): FakeNetwork {
    const network = twoSites('gre', true).drop('tunnel', () => true)
    for (const n of [1, 2]) {
      const link = { type: 'vxlan', macAddress: `02:77:00:00:00:0${n}`, remote: `192.0.${3 - n}.2` }
      network
        .change(`site${n}`, 'tun0', link)
        .put('vxlan', `site${n}`, toVxlanRow(n, n === 2 ? floodList : undefined))
    }
    return network
  }

  it('delivers through its underlay', async () => {
    expect(await listEnds(createSites())).toBe('delivered delivered')
    expect(await listFindings(createSites(), 'reachability')).toEqual([])
  })

  it('drops what its underlay drops', async () => {
    const network = putChain(await createSites().learn(), 'isp', 'forward', ['udp dport 4789 drop'])
    expect(await listEnds(network)).toBe('filter-rule filter-rule')
    expect(await listFindings(network, 'reachability')).toContainEqual(expect.stringContaining('4789 drop'))
  })

  it('resolves no neighbor without its flood entry', async () => {
    expect(await listEnds(createSites([]))).toBe('delivered not-flooded')
  })

  it('needs its flood entry for a far end without an agent too', async () => {
    const traceToIdleRouter = async (floodList) => {
      const network = createSites().neighbor('site1', 'tun0', '10.200.0.2', '02:77:00:00:00:02')
      for (const hostname of ['site2', 'h2']) network.agents.delete(hostname)
      await network.learn()
      network.drop('neighbor', ({ row }) => row.interface === 'tun0')
      network.drop('vxlan', () => true).put('vxlan', 'site1', toVxlanRow(1, floodList))
      const { paths } = await traceJson(network, FAR, 'h1')
      return paths.flatMap(({ errors }) => errors.map(({ code }) => code))
    }
    expect(await traceToIdleRouter(undefined)).toEqual([])
    expect(await traceToIdleRouter([])).toEqual(['not-flooded'])
  })

  it('carries a routing loop like any link', async () => {
    const network = createSites().route('site2', `${FAR}/32`, ['10.200.0.1: tun0'])
    network.route('site1', `${FAR}/32`, ['10.200.0.2: tun0'])
    expect(await listEnds(network)).toMatch(/^routing-loop /)
  })

  it('is a loop if the route to its remote leads into it', async () => {
    const network = (await createSites().learn()).route('site1', '192.0.2.2/32', ['10.200.0.2: tun0'])
    expect(await listEnds(network)).toBe('tunnel-loop delivered')
    expect(await listFindings(network, 'reachability')).toContainEqual(
      expect.stringContaining('leads into that tunnel'),
    )
  })
})

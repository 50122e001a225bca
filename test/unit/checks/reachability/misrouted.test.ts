import { describe, expect, it } from 'vitest'
import { createTally } from '../../../../src/checks/reachability/forwarding-paths.ts'
import { toDrop } from '../../../../src/network/forwarding/path-outcomes.ts'
import { SourceSet } from '../../../../src/network/graph/source-set.ts'
import { loadReachability } from '../../../../src/query/checks/baseline-handler.ts'
import { listNumbers, listSides, runCheck } from '../../../support/limits.ts'
import { createEdgeNetwork, createSites, DB, PROVIDER } from '../../../support/query/edge-network.ts'
import { FakeNetwork } from '../../../support/query/fake-network.ts'
import { NOW } from '../../../support/query/fake-reader.ts'
import { putChain } from '../../../support/query/fake-rulesets.ts'
import { getMac, overlay, traceJson } from '../../query/trace/helpers.ts'

const STATIC = { protocol: 'static' }

async function listEnds(network, to: string, from: string): Promise<string[]> {
  const { paths } = await traceJson(network, to, from)
  return [
    ...new Set(paths.map(({ verdict, errors, unknown }) => [...errors, ...unknown][0]?.code ?? verdict)),
  ]
}

describe('a route without a gateway', () => {
  const misroute = async (proxyArp: boolean) =>
    (await createEdgeNetwork().learn())
      .settings('leaf01', 'swp1', { proxyArp, ipv4Forwarding: true })
      .route('server01', `${DB.ip}/32`, ['eth1'], STATIC)

  it('drops the packets for an address that is elsewhere, unless the router does proxy ARP', async () => {
    expect(await listEnds(await misroute(false), DB.ip, 'server01')).toEqual(['off-link'])
    expect((await runCheck(await misroute(false), 'reachability')).reasons).toContainEqual(
      expect.stringContaining('has no gateway, and nothing on eth1 answers ARP'),
    )
    expect(await listEnds(await misroute(true), DB.ip, 'server01')).toEqual(['no-neighbor'])
  })

  it('works between hosts that have /128 addresses and one prefix, also without neighbor entries', async () => {
    const network = new FakeNetwork()
    const macs = [1, 2].map((n) => network.node(`vm${n}`).link(`vm${n}`, 'ens3'))
    for (const n of [1, 2])
      network
        .address(`vm${n}`, 'ens3', `2001:db8::${n}/128`)
        .route(`vm${n}`, '2001:db8::/64', ['ens3'], { protocol: 'ra' })
        .route(`vm${n}`, '::/0', ['fe80::1: ens3'], { protocol: 'ra' })
        .neighbor(`vm${n}`, 'ens3', 'fe80::1', PROVIDER.mac)
        .neighbor(`vm${n}`, 'ens3', `2001:db8::${3 - n}`, macs[2 - n])
    await (await network.learn()).learn()
    network.drop('neighbor', ({ row }) => row.ipAddress !== 'fe80::1')
    expect(await listEnds(network, '2001:db8::2', 'vm1')).toEqual(['delivered'])
    expect((await runCheck(network, 'reachability')).outcome).toBe('passed')
  })

  it('is unknown toward a router without an agent, which may do proxy ARP', async () => {
    const network = (await createEdgeNetwork({ hasNat: true }).learn())
      .drop('route', ({ hostname, row }) => hostname === 'leaf02' && row.prefix === '0.0.0.0/0')
      .route('leaf02', '0.0.0.0/0', ['swp9'], STATIC)
    expect(await listEnds(network, '198.51.100.7', 'server01')).toEqual(['proxy-unknown'])
    expect((await runCheck(network, 'reachability')).outcome).toBe('unknown')
  })
})

describe('a private address of the network that follows the default route', () => {
  const withdraw = (network) =>
    network.drop('route', ({ hostname, row }) => hostname === 'leaf02' && row.prefix === '10.1.1.0/24')

  it('is dropped at the only exit', async () => {
    const network = withdraw(await createEdgeNetwork().learn())
    expect(await listEnds(network, '10.1.1.101', DB.ip)).toEqual(['sent-outside'])
  })

  it('is not, if the router of its subnet has an uplink of its own on eth0', async () => {
    const network = await createEdgeNetwork().learn()
    network.link('leaf01', 'eth0')
    network.route('leaf01', '203.0.113.0/24', ['192.0.2.1: eth0'], STATIC)
    expect(await listEnds(withdraw(network), '10.1.1.101', DB.ip)).not.toContain('sent-outside')
  })

  it('is not, if another gateway could bring it back', async () => {
    const network = createEdgeNetwork()
    network.link('leaf01', 'swp9')
    network
      .address('leaf01', 'swp9', '203.0.113.6/30')
      .neighbor('leaf01', 'swp9', '203.0.113.5', PROVIDER.mac)
    await network.route('leaf01', '11.0.0.0/8', ['203.0.113.5: swp9'], STATIC).learn()
    expect(await listEnds(withdraw(network), '10.1.1.101', DB.ip)).not.toContain('sent-outside')
  })
})

it('a packet between two addresses behind a router without an agent need not meet a drop', async () => {
  const network = await createSites().learn()
  network.route('r2', '172.20.0.0/16', ['192.168.2.10: swp2'], STATIC)
  putChain(network, 'r2', 'forward', ['ip daddr 172.20.0.0/16 drop'])
  expect(await listEnds(network, '172.20.0.9', '172.21.0.9')).toEqual(['no-source'])
})

it('a packet between two hosts of a subnet is not routed when their gateway loses its prefix', async () => {
  const network = createEdgeNetwork()
  const peer = { ip: '172.16.10.60', mac: '02:99:00:00:00:60' }
  network.neighbor('leaf02', 'br10', peer.ip, peer.mac)
  await network.learned('leaf02', peer.mac, 'swp8', { bridge: 'br10', vlan: null }).learn()
  network
    .drop('address', ({ row }) => row.address === '172.16.10.1/24')
    .drop('route', ({ hostname, row }) => hostname === 'leaf02' && row.prefix === '172.16.10.0/24')
    .address('leaf02', 'br10', '172.16.10.1/32')
  expect(await listEnds(network, peer.ip, DB.ip)).toEqual(['unseen-segment'])
})

it('a tunnel takes the default TTL of its node, and hides its routers from the inner packet', async () => {
  const traceWith = (hostname: string, name: string) =>
    listEnds(overlay().settings(hostname, name, { ipv4Ttl: 1 }), '172.16.10.102', 'server01')
  expect(await traceWith('leaf01', 'vni10')).toEqual(['tunnel-ttl'])
  expect(await traceWith('server01', 'eth1')).toEqual(['delivered'])
})

it('a VTEP that is missing from the flood list stops a sender only while it has no neighbor entry', async () => {
  const network = overlay().settings('leaf01', 'vni10', { neighborSuppression: false })
  network.rows('vxlan').find(({ hostname }) => hostname === 'leaf01').row.replicationList = []
  expect(await listEnds(network, '172.16.10.102', 'server01')).toEqual(['delivered'])
  network.drop('neighbor', ({ row }) => row.macAddress === getMac(network, 'server02', 'eth1'))
  expect(await listEnds(network, '172.16.10.102', 'server01')).toEqual(['not-flooded'])
  network.rows('vxlan').find(({ hostname }) => hostname === 'leaf01').row.replicationList = ['10.1.2.9']
  expect(await listEnds(network, '172.16.10.102', 'server01')).toEqual(['delivered'])
})

it('a learned prefix outside stays an endpoint when its route gets a next hop that does not answer', async () => {
  const network = await createEdgeNetwork({ hasNat: true })
    .route('leaf02', '11.0.0.0/8', [`${PROVIDER.ip}: swp9`])
    .learn()
  network
    .drop('route', ({ row }) => row.prefix === '11.0.0.0/8')
    .route('leaf02', '11.0.0.0/8', ['203.0.113.3: swp9'], STATIC)
    .put('neighbor-state', 'leaf02', { ipAddress: '203.0.113.3', interface: 'swp9', state: 'failed' })
  expect((await runCheck(network, 'reachability')).reasons).toEqual([
    expect.stringContaining('does not answer ARP'),
  ])
})

describe('a provider with a link-local address', () => {
  const LINK_LOCAL = 'fe80::99:ff:fe00:1'
  const pin = (network) =>
    network
      .drop('neighbor', ({ row }) => row.ipAddress === LINK_LOCAL)
      .neighbor('leaf02', 'swp9', LINK_LOCAL, '02:de:ad:00:00:01')
      .put('neighbor-state', 'leaf02', { ipAddress: LINK_LOCAL, interface: 'swp9', state: 'permanent' })

  it.for([LINK_LOCAL, '2001:db8::1'])(
    'is not verified at %s once that has a wrong permanent entry',
    async (gateway) => {
      const network = createEdgeNetwork()
        .address('leaf02', 'swp9', '2001:db8::2/64')
        .address('leaf02', 'lo', '2001:db8:5::1/128')
      await network
        .neighbor('leaf02', 'swp9', gateway, PROVIDER.mac)
        .route('leaf02', '::/0', [`${gateway}: swp9`], STATIC)
        .learn()
      expect(await listEnds(network, '2001:db8:7::7', 'leaf02')).toEqual(['delivered'])
      expect(await listEnds(await pin(network).learn(), '2001:db8:7::7', 'leaf02')).toEqual([
        'pinned-neighbor',
      ])
    },
  )
})

describe('a prefix that is withdrawn behind a router without an agent', () => {
  async function withdraw(isExitBeyond: boolean) {
    const network = createSites().route('r1', '192.168.2.0/24', ['10.0.1.1: swp1'])
    for (const n of [1, 2]) network.address(`r${n}`, 'lo', `10.9.0.${n}/32`)
    network.route('r2', '192.168.1.0/24', ['10.0.2.1: swp1'])
    if (isExitBeyond) {
      network.link('r2', 'swp9')
      network.address('r2', 'swp9', '203.0.113.2/30').neighbor('r2', 'swp9', PROVIDER.ip, PROVIDER.mac)
      network.drop('route', ({ hostname, row }) => hostname === 'r2' && row.prefix === '0.0.0.0/0')
      network.route('r2', '0.0.0.0/0', [`${PROVIDER.ip}: swp9`], STATIC)
    }
    await (await network.learn()).learn()
    network.drop('route', ({ hostname, row }) => hostname === 'r1' && row.prefix === '192.168.2.0/24')
    return (await runCheck(network, 'reachability')).outcome
  }

  it('is lost, unless the default route goes on through the router that has it', async () => {
    expect([await withdraw(false), await withdraw(true)]).toEqual(['failed', 'unknown'])
  })
})

it('a wrong permanent entry is a drop without LLDP, also if its owner repeats the address', async () => {
  const network = createEdgeNetwork()
    .drop('lldp', () => true)
    .address('leaf01', 'lo', '10.1.1.1/32')
    .drop('neighbor', ({ row }) => row.ipAddress === '10.1.1.1')
    .neighbor('server01', 'eth1', '10.1.1.1', '02:de:ad:00:00:01')
    .put('neighbor-state', 'server01', { ipAddress: '10.1.1.1', interface: 'eth1', state: 'permanent' })
  expect(await listEnds(network, DB.ip, 'server01')).toEqual(['wrong-neighbor'])
})

it('a loss in both directions keeps its groups of pairs up to MAX_NAMES_IN_PARTS', async () => {
  const snapshot = await loadReachability({ store: createEdgeNetwork().reader() }, NOW)
  const countParts = (names: number) => {
    const [host, ...others] = listNumbers(names - 2).map((n) => ({
      hostname: `h${n}`,
      vrf: 'default',
      ip: `10.8.0.${n}`,
    }))
    const end = {
      hostname: 'leaf01',
      stop: toDrop('interface-down', { hostname: 'leaf01', interface: 'swp1' }),
    }
    const tally = createTally(snapshot)
    tally.add({ end, destination: host, sources: others, members: SourceSet.of(others, () => true) })
    tally.addPair(end, host, others[0])
    const [{ listParts }] = tally.createEvaluator(new Set(['leaf01']))('leaf01').findings
    return listParts()[0].diagnosis.loss.parts?.length
  }
  expect(listSides('MAX_NAMES_IN_PARTS').map(countParts)).toEqual([2, undefined])
})

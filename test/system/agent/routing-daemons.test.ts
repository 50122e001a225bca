import { existsSync } from 'node:fs'
import { expect, it, onTestFinished } from 'vitest'
import { skip } from '../../setup/skip.ts'
import { listFindings } from '../../support/query/check-findings.ts'
import { FakeNetwork } from '../../support/query/fake-network.ts'
import { RoutingLan } from '../../support/routing-lan.ts'

const POLL = { timeout: 90_000, interval: 500 }
const TABLES = ['isis', 'rip', 'ospf', 'bgp', 'bgp-details', 'bgp-prefixes', 'bgp-ranges']
const IGP_DAEMONS = ['isisd', 'fabricd', 'ripd', 'ripngd', 'ospfd', 'ospf6d']

const formatFrrConfig = (n: number) => `hostname r${n}
interface eth1
 ip router isis core
 isis hello-interval 1
 isis hello-multiplier 6
 ip ospf area 0
 ip ospf hello-interval 1
 ip ospf dead-interval 6
 ipv6 ospf6 area 0
 ipv6 ospf6 hello-interval 1
 ipv6 ospf6 dead-interval 6
interface lo
 ip router isis core
 isis passive
router isis core
 net 49.0010.0000.0000.000${n}.00
 lsp-gen-interval 1
router rip
 network eth1
 redistribute connected
 timers basic 5 12 10
router ripng
 network eth1
 redistribute connected
 timers basic 2 8 10
router ospf
 ospf router-id 1.1.1.${n}
router ospf6
 ospf6 router-id 1.1.1.${n}
router bgp 65001
 no bgp ebgp-requires-policy
 neighbor members peer-group
 neighbor members remote-as external
 bgp listen range 192.0.2.0/24 peer-group members
 address-family ipv4 unicast
  redistribute connected`

/** fabricd 8.4 loses `ip router openfabric` if it reads that before it knows the interface. */
const formatOpenFabricConfig = (n: number) => `router openfabric mesh
 net 49.0020.0000.0000.000${n}.00
interface eth1
 ip router openfabric mesh
 openfabric hello-interval 1
 openfabric hello-multiplier 6`

const OSPF_AREA =
  'area 0 { interface "eth1" { hello 1; dead 6; wait 2; priority 0; }; interface "lo" { stub; }; };'
const BIRD2_CONFIG = `router id 1.1.1.3;
protocol device { scan time 1; }
protocol ospf v2 four { ${OSPF_AREA} }
protocol ospf v3 six { ${OSPF_AREA} }
template bgp peer { local as 65003; connect delay time 1; connect retry time 1; error wait time 1, 1; ipv4 { import all; export none; }; }
protocol bgp uplink from peer { neighbor 192.0.2.1 as 65001; }
protocol bgp spare from peer { neighbor 192.0.2.9 as 65009; disabled; }
protocol bgp hosts from peer { neighbor range 192.0.2.4/30 external; }`
const BIRD1_CONFIG = `router id 1.1.1.4;
protocol device { scan time 1; }
protocol bgp Node_1 { local as 65004; neighbor 192.0.2.1 as 65001; connect delay time 1; connect retry time 1; error wait time 1, 1; }
protocol bgp Node_3 { local as 65004; neighbor 192.0.2.3 as 65003; connect delay time 1; connect retry time 1; error wait time 1, 1; }
protocol ospf one { area 0 { interface "eth1" { stub; }; }; }
protocol ospf two { area 1 { interface "lo" { stub; }; }; }`

it('reads FRR, BIRD 2 and BIRD 1, and finds the neighbors that a live LAN loses', {
  timeout: 300_000,
}, async () => {
  if (process.getuid?.() !== 0) skip('needs root, to make a network namespace')
  if (!existsSync('/usr/lib/frr/isisd')) skip('needs FRR')
  const lan = new RoutingLan()
  onTestFinished(() => lan.remove())
  lan.startBird('r3', '192.0.2.3/24', 'bird2', BIRD2_CONFIG)
  lan.startBird('r4', '192.0.2.4/24', 'bird', BIRD1_CONFIG)
  await Promise.all([
    lan.startFrr('r1', '192.0.2.1/24', [...IGP_DAEMONS, 'bgpd'], formatFrrConfig(1)),
    lan.startFrr('r2', '192.0.2.2/24', IGP_DAEMONS, formatFrrConfig(2)),
  ])
  const expectRows = (node: string, table: string, rows: object[]) =>
    expect.poll(() => lan.readRows(node, table), POLL).toMatchObject(rows)
  const ospf = (...ids: string[]) => ({
    state: 'Full',
    neighbors: expect.toSatisfy((list) => `${list.toSorted()}` === `${ids}`),
  })

  for (const n of [1, 2]) {
    await expectRows(`r${n}`, 'isis', [{ state: 'Up' }, {}])
    lan.configure(`r${n}`, 'fabricd', formatOpenFabricConfig(n))
  }
  const allIsisAdjacencies = [
    {
      daemon: 'fabricd',
      area: 'mesh',
      type: 'Point-to-point',
      state: 'Up',
      neighborAddresses: ['192.0.2.2'],
    },
    {
      interface: 'eth1',
      state: 'Up',
      neighborLevels: ['L1', 'L2'],
      neighborAddresses: ['192.0.2.2', '192.0.2.2'],
    },
    { interface: 'lo', state: 'Loopback', passive: true },
  ]
  await expectRows('r1', 'isis', allIsisAdjacencies)
  await expectRows('r1', 'rip', [
    { protocol: 'RIP', interfaces: ['eth1'], neighbors: ['192.0.2.2'], timeout: 12 },
    { protocol: 'RIPng', interfaces: ['eth1'], neighbors: [expect.stringMatching(/^fe80:/)] },
  ])
  await expectRows('r1', 'ospf', [ospf('1.1.1.2', '1.1.1.3'), ospf('1.1.1.2', '1.1.1.3')])
  await expectRows('r3', 'ospf', [
    { daemon: 'bird/four/ospfd', area: '0.0.0.0', deadInterval: 6, ...ospf('1.1.1.1', '1.1.1.2') },
    { daemon: 'bird/six/ospf6d', type: 'Broadcast', ...ospf('1.1.1.1', '1.1.1.2') },
    { interface: 'lo', passive: true },
  ])
  const established = { peerName: '192.0.2.1', peerAsn: 65001, state: 'established' }
  await expectRows('r3', 'bgp', [
    { ...established, asn: 65003, peerHostname: 'r1' },
    { peerName: '192.0.2.4', state: 'established' },
    { state: 'shut down' },
  ])
  await expectRows('r3', 'bgp-ranges', [{ prefix: '192.0.2.4/30', peerGroup: 'hosts' }])
  await expectRows('r4', 'bgp', [established, { state: 'established' }])
  await expectRows('r4', 'bgp-prefixes', [{ pfxRx: '2/-/-' }, {}])
  await expectRows('r4', 'ospf', [{ daemon: 'bird/one/ospfd' }, { daemon: 'bird/two/ospfd' }])
  lan.addBirdSocket('r4', 'bird-readonly.ctl')
  expect(await lan.readRows('r4', 'bgp')).toMatchObject([established, {}])
  await expectRows('r3', 'bgp-details', [
    { routerId: '1.1.1.3', holdTime: 180, receivedFamilies: ['ipv4Unicast'] },
    {},
    {},
  ])
  await expectRows('r1', 'bgp', [{ state: 'established' }, { state: 'established' }])

  // The store is a fake that holds the daemons' real rows. Only r1 has an agent.
  const network = new FakeNetwork().node('r1').address('r1', 'eth1', '192.0.2.1/24')
  network.link('r1', 'eth1')
  const collect = async () => {
    for (const table of TABLES) {
      network.drop(table, () => true)
      for (const row of await lan.readRows('r1', table)) network.put(table, 'r1', row)
    }
    return network
  }
  const listAllFindings = async () => {
    const findings = await Promise.all(
      ['isis', 'rip', 'ospf', 'bgp'].map((name) => listFindings(network, name)),
    )
    return findings
      .flat()
      .map((text) => text.replace(/fe80:\S+/, 'fe80::').replace(' while the link is up', ''))
  }
  const check = () => collect().then(listAllFindings)
  // A busy machine delays hellos, so an adjacency can be down for a moment. It would then not be learned.
  await expect
    .poll(async () => (await collect()).rows('isis').map(({ row }) => row), POLL)
    .toMatchObject(allIsisAdjacencies)
  expect(await listAllFindings()).toEqual([])
  await network.learn()

  lan.isolate('r2')
  await lan.stopDaemons('r4', 'SIGKILL')
  await expect(lan.readRows('r4', 'bgp')).rejects.toThrow('BIRD has crashed')
  await expect
    .poll(async () => (await check()).sort(), POLL)
    .toEqual([
      'r1: lost the BGP neighbor 192.0.2.4',
      'r1: lost the IS-IS/L1 and IS-IS/L2 and OpenFabric neighbor 192.0.2.2',
      'r1: lost the OSPF and OSPFv3 neighbor 1.1.1.2',
      'r1: lost the RIP neighbor 192.0.2.2',
      'r1: lost the RIPng neighbor fe80::',
    ])
  expect((await network.editBaseline({ accept: 'all' })).accepted).toHaveLength(5)
  await expect.poll(check, POLL).toEqual([])

  await lan.stopDaemons('r1', 'SIGKILL')
  // The session from the range is gone, and the configured one has failed.
  await expectRows('r3', 'bgp', [{ state: 'failed', reason: expect.any(String) }, { state: 'shut down' }])
})

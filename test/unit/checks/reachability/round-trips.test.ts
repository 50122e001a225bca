import { describe, expect, it } from 'vitest'
import { countHostSlots } from '../../../../src/network/expectations/host-census.ts'
import { BASELINE_REVISION_KEY } from '../../../../src/protocol/checks/baseline.ts'
import { listNumbers, runCheck } from '../../../support/limits.ts'
import { listPages } from '../../../support/notifier/change-pages.ts'
import {
  ageOut,
  attachHost,
  createEdgeNetwork,
  createSites,
  DB,
} from '../../../support/query/edge-network.ts'
import { linkLocal } from '../../../support/query/fake-network.ts'
import { putChain } from '../../../support/query/fake-rulesets.ts'
import { ask, DATABASE, listFlows, parseRule, putSocket, WEB } from '../../../support/query/flows.ts'
import { suspendDeadlines, testAtScale } from '../../../support/thorough.ts'
import { getMac, leafSpine, overlay, traceJson } from '../../query/trace/helpers.ts'

const check = (network) => runCheck(network, 'reachability')
const withdraw = (network, prefix, node) =>
  network.drop('route', ({ hostname, row }) => hostname === node && row.prefix === prefix)
const listErrors = ({ paths }) => [...new Set(paths.flatMap(({ errors }) => errors.map(({ code }) => code)))]

/** Adds a bridge for containers, as Docker does. */
function addGuestBridge(network, hostname, address) {
  network.link(hostname, 'br9', { type: 'bridge' })
  network.link(hostname, 'v1', { type: 'veth', master: 'br9' })
  network.link(hostname, 'v2', { type: 'veth' })
  return network.cable(hostname, 'v1', hostname, 'v2').address(hostname, 'br9', address)
}

const createWithTtls = () => leafSpine().settings('server01', 'eth1', { ipv4Ttl: 64 })

describe('a small TTL', () => {
  it.for([
    ['server01', 3, 'dropped'],
    ['server01', 4, 'delivered'],
    ['server02', 3, 'dropped'],
  ])('on %s, of %i, is %s for the check, a rule and a flow alike', async ([hostname, ipv4Ttl, verdict]) => {
    const network = await putSocket(leafSpine(), 'server01', 'connect', WEB, 5432, DATABASE).learn()
    network.settings(hostname, 'eth1', { ipv4Ttl })
    const rules = await parseRule('from: server01, reach: server02')
    const evaluate = async (tests) => (await ask(network, 'check-reachability', rules, { tests })).verdict
    const expected = verdict === 'dropped' ? 'failed' : 'passed'
    expect((await check(network)).outcome).toBe(expected)
    expect(await evaluate('3')).toBe(expected)
    expect(await listFlows(network)).toEqual([expect.stringContaining(` ${verdict}: `)])
  })

  const evaluatePing = async (network) => [
    (await check(network)).outcome,
    (await traceJson(network, '10.1.2.101', 'server01')).verdict,
  ]
  const LOST = ['failed', 'dropped']
  const KEPT = ['passed', 'delivered']

  it.for([
    [3, LOST],
    [4, KEPT],
  ])('of %i on a route gives %j', async ([hopLimit, expected]) => {
    const network = await leafSpine().learn()
    network.route('server01', '10.1.2.0/24', [`10.1.1.1: eth1 (hoplimit ${hopLimit})`], {
      protocol: 'static',
    })
    expect(await evaluatePing(network)).toEqual(expected)
  })

  // The packets of server01 have 61 left in that chain.
  it.for([
    ['ip saddr 10.1.1.101 ip ttl < 62 drop', LOST],
    ['ip saddr 10.1.1.101 ip ttl < 61 drop', KEPT],
    ['-s 10.1.1.101/32 -m ttl --ttl-eq 61 -j DROP', LOST],
    ['-s 10.1.1.101/32 -m ttl --ttl-gt 61 -j DROP', KEPT],
  ])('in the filter %s gives %j', async ([rule, expected]) => {
    const network = putChain(await createWithTtls().learn(), 'leaf02', 'forward', [rule])
    expect(await evaluatePing(network)).toEqual(expected)
  })

  it('in a filter is decided beside a rule that is not', async () => {
    const rules = ['ip saddr 10.1.1.101 ip ttl < 62 drop', 'ip protocol icmp limit rate over 100/second drop']
    const network = putChain(await createWithTtls().learn(), 'leaf02', 'forward', rules)
    expect(await evaluatePing(network)).toEqual(LOST)
  })

  it.for([
    ['leaf02', 'forward'],
    ['server02', 'input'],
  ])('in a filter is not certain if %s has set it before %s', async ([hostname, hook]) => {
    const network = putChain(await createWithTtls().learn(), hostname, 'prerouting', ['ip ttl set 255'])
    putChain(network, hostname, hook, ['ip saddr 10.1.1.101 ip ttl < 100 drop'])
    expect(await evaluatePing(network)).toEqual(KEPT)
  })

  it.for([
    ['ip daddr 203.0.113.9 ip ttl set 64', LOST],
    ['-d 203.0.113.9/32 -j TTL --ttl-set 64', LOST],
    ['iifname "swp1" ip saddr 10.1.1.101 ip ttl set 64', KEPT],
  ])('behind the rule %s gives %j', async ([rule, expected]) => {
    const network = (await leafSpine().learn()).settings('server01', 'eth1', { ipv4Ttl: 2 })
    expect(await evaluatePing(putChain(network, 'leaf01', 'prerouting', [rule]))).toEqual(expected)
  })

  it('is not certain behind a rule that sets it', async () => {
    const network = (await leafSpine().learn()).settings('server01', 'eth1', { ipv4Ttl: 3 })
    putChain(network, 'leaf01', 'prerouting', ['ip ttl set 64'])
    expect((await traceJson(network, '10.1.2.101', 'server01')).verdict).not.toBe('dropped')
  })

  it.for([
    ['reach: 10.1.2.101, port: 5432', 'failed'],
    ['reach: 10.1.2.101, port: 179', 'passed'],
    ['never: 10.1.2.101, port: 5432', 'unknown'],
  ])('that a program may raise makes `%s` %s', async ([rule, verdict]) => {
    const network = putChain(createWithTtls(), 'server02', 'input', ['ip protocol tcp ip ttl < 200 drop'])
    const rules = await parseRule(`from: server01, ${rule}`)
    expect((await ask(network, 'check-reachability', rules, { tests: '3' })).verdict).toBe(verdict)
  })
})

it.for([
  [1, 'failed', 'dropped'],
  [2, 'passed', 'delivered'],
])('a gateway without an agent takes one from a TTL of %i', async ([ipv4Ttl, outcome, verdict]) => {
  const network = (await createEdgeNetwork().learn()).settings('leaf02', 'swp9', { ipv4Ttl })
  expect((await check(network)).outcome).toBe(outcome)
  expect((await traceJson(network, '198.51.100.7', 'leaf02')).verdict).toBe(verdict)
})

it.for([
  [3, 'failed', 'dropped'],
  [4, 'passed', 'delivered'],
])(
  'the routers past one without an agent take theirs from a TTL of %i',
  async ([ipv4Ttl, outcome, verdict]) => {
    const network = (await (await createSites().learn()).learn()).settings('h1', 'eth1', { ipv4Ttl })
    expect((await check(network)).outcome).toBe(outcome)
    expect((await traceJson(network, '192.168.2.10', 'h1')).verdict).toBe(verdict)
  },
)

describe('a part of the Internet', () => {
  const PUBLIC = '192.0.2.0/24'
  // With a learned route, server01 would be a router.
  const create = () =>
    withdraw(createEdgeNetwork(), '0.0.0.0/0', 'server01').route(
      'server01',
      '0.0.0.0/0',
      ['10.1.1.1: eth1'],
      {
        protocol: 'static',
      },
    )
  const takeSubnet = (network, address = '192.0.2.254/24') => addGuestBridge(network, 'server01', address)
  const discard = (network) =>
    network.route('server01', PUBLIC, [], { type: 'blackhole', protocol: 'static' })

  it.for([
    ['subnet on server01 br9', takeSubnet],
    ['discard route on server01', discard],
  ])('that a new %s takes is a warning, until it is accepted', async ([taker, take]) => {
    expect(await listPages(create, take)).toEqual([
      expect.stringContaining(`WARNING cannot verify the Internet: a new ${taker} takes ${PUBLIC}`),
    ])
    const network = await take(await create().learn()).learn()
    expect((await check(network)).outcome).toBe('unknown')
    await network.editBaseline({ accept: 'all' })
    expect((await check(await network.learn())).outcome).toBe('passed')
  })

  it('is normal if it was taken from the start, or if it is private', async () => {
    expect((await check(await takeSubnet(create()).learn())).outcome).toBe('passed')
    const network = takeSubnet(await create().learn(), '172.17.0.1/16')
    expect((await check(network)).outcome).toBe('passed')
  })

  it('is learned as normal from the baseline of an earlier release', async () => {
    const network = takeSubnet(await create().learn())
    const { includesHidden, ...revision } = JSON.parse(network.baseline.get(BASELINE_REVISION_KEY))
    network.baseline = new Map(network.baseline).set(BASELINE_REVISION_KEY, JSON.stringify(revision))
    expect(includesHidden).toBe(true)
    expect((await check(network)).outcome).toBe('passed')
    expect((await check(await network.learn())).outcome).toBe('passed')
  })
})

it('a sticky FDB entry for a node leaves its path unverified, unless LLDP confirms the port', async () => {
  const network = overlay()
  const mac = getMac(network, 'server02', 'eth1')
  network.drop('mac', ({ hostname, row }) => hostname === 'leaf02' && row.macAddress === mac)
  network.learned('leaf02', mac, 'swp1', { sticky: true })
  const findDoubt = async () => (await traceJson(network, 'server02', 'server01')).paths[0].unverified
  expect(await findDoubt()).toBeFalsy()
  network.drop('lldp', ({ hostname, row }) => [hostname, row.peerHostname].includes('server02'))
  expect(await findDoubt()).toContain('a sticky FDB entry on leaf02')
})

describe('a further address of a host', () => {
  const SECOND = '10.1.2.102'
  const create = () => {
    const network = leafSpine().address('server02', 'eth1', `${SECOND}/24`)
    return network.neighbor('leaf02', 'swp1', SECOND, getMac(network, 'server02', 'eth1'))
  }
  const createVirtual = () =>
    create().put('vrrp', 'server02', {
      interface: 'eth1',
      vrid: 7,
      family: 'ipv4',
      daemon: 'keepalived',
      addresses: [SECOND],
      state: 'master',
    })
  const discard = (network) => network.route('spine01', `${SECOND}/32`, [], { type: 'blackhole' })

  it.for([
    ['a second address', create],
    ['a virtual address', createVirtual],
  ])('pages when only %s is cut off', async ([, createNetwork]) => {
    expect(await listPages(createNetwork, discard)).toEqual([
      expect.stringMatching(/^CRITICAL spine01 drops .*10\.1\.2\.102/),
    ])
  })

  it('pages no one when it is removed', async () => {
    expect(await listPages(create, leafSpine)).toEqual([])
  })
})

it('the Internet is lost if the exit sends its replies back to the provider', async () => {
  const network = withdraw(await createEdgeNetwork({ hasNat: true }).learn(), '10.1.1.0/24', 'leaf02')
  const { endpoints } = await ask(network, 'endpoints')
  expect(endpoints).toContainEqual(expect.objectContaining({ name: 'Internet', state: 'partly lost' }))
})

describe('a host without an agent', () => {
  it('pages no one when it was a container on the interface of a server, and has left', async () => {
    const create = () => {
      const network = ageOut(createEdgeNetwork()).node('server03')
      const nic = network.link('server03', 'eth1')
      network.address('server03', 'eth1', '172.16.10.3/24').cable('leaf02', 'swp8', 'server03', 'eth1')
      network.route('server03', '0.0.0.0/0', ['172.16.10.1: eth1'])
      network.neighbor('server03', 'eth1', '172.16.10.1', getMac(network, 'leaf02', 'br10'))
      for (const [ip, mac] of [
        ['172.16.10.3', nic],
        [DB.ip, DB.mac],
      ])
        network
          .neighbor('leaf02', 'br10', ip, mac)
          .learned('leaf02', mac, 'swp8', { bridge: 'br10', vlan: null })
      return network
    }
    expect(await listPages(create, ageOut)).toEqual([])
    expect((await check(ageOut(await create().learn()))).outcome).toBe('passed')
  })

  it.for([
    ['bond', 'failed'],
    ['veth', 'passed'],
  ])('behind a %s that is deleted: %s', async ([type, outcome]) => {
    const network = createEdgeNetwork()
    network.link('leaf02', 'swp6', { master: 'swp7' })
    await network.change('leaf02', 'swp7', { type, members: ['swp6'], active: ['swp6'] }).learn()
    ageOut(network).drop('link', ({ hostname, row }) => hostname === 'leaf02' && row.interface === 'swp7')
    expect((await check(network)).outcome).toBe(outcome)
  })
})

describe('a subnet that is used twice', () => {
  it('is blamed on the host whose bridge hides the other one', async () => {
    const pages = await listPages(createEdgeNetwork, (network) =>
      addGuestBridge(network, 'server01', '172.16.10.254/24'),
    )
    expect(pages).toEqual([expect.stringMatching(/^CRITICAL the subnet on server01 br9 hides hosts/)])
  })

  it('is none for a VM with an agent on that bridge, whose ARP entry has aged out', async () => {
    const network = addGuestBridge(leafSpine(), 'server02', '10.7.0.1/24').node('vm1')
    network.link('server02', 'vnet0', { type: 'tun', master: 'br9' })
    network.link('vm1', 'eth1')
    network.address('vm1', 'eth1', '10.7.0.10/24').route('vm1', '0.0.0.0/0', ['10.7.0.1: eth1'])
    network.neighbor('vm1', 'eth1', '10.7.0.1', getMac(network, 'server02', 'br9'))
    expect((await check(await network.learn())).reasons).toEqual([])
  })

  it('pages no one if nothing has reached the other one', async () => {
    const create = () => addGuestBridge(leafSpine(), 'server02', '172.17.0.1/24')
    expect(
      await listPages(create, (network) => addGuestBridge(network, 'server01', '172.17.0.2/24')),
    ).toEqual([])
  })
})

describe('a policy table that is emptied', () => {
  const TO_SERVERS = ['from all to 10.1.2.0/24', 'lookup 100']
  const create = (rules = [TO_SERVERS]) =>
    leafSpine()
      .rules('leaf01', ...rules)
      .route('leaf01', '0.0.0.0/0', [`${linkLocal('spine01', 'swp1')}: swp51`], {
        vrf: 'table-100',
        protocol: 'static',
      })
  const empty = (network) => network.drop('route', ({ row }) => row.vrf === 'table-100')

  it('is no loss while the main table delivers what its rule selects', async () => {
    expect((await check(empty(await create().learn()))).outcome).toBe('passed')
  })

  it.for([
    ['a kill switch follows', [TO_SERVERS, ['from 10.9.0.0/24', 'unreachable']]],
    ['its rule selects a source', [['from 10.9.0.0/24 to 10.1.2.0/24', 'lookup 100']]],
  ])('is a loss if %s', async ([, rules]) => {
    expect((await check(empty(await create(rules).learn()))).outcome).toBe('failed')
  })

  it('is a loss if its rule goes with it', async () => {
    const network = (await create().learn()).drop('rule', ({ row }) => row.priority === 100)
    expect((await check(empty(network))).outcome).toBe('failed')
  })

  it('is a loss if the main table has no route either', async () => {
    const network = withdraw(await create().learn(), '10.1.2.0/24', 'leaf01')
    expect((await check(empty(network))).outcome).toBe('failed')
  })
})

describe('a reply that arrives is dropped', () => {
  it('at a node that also has the address of the sender', async () => {
    const { back } = await traceJson(
      leafSpine().address('server02', 'lo', `${WEB}/32`),
      DATABASE,
      'server01',
      {
        bidir: true,
      },
    )
    expect(listErrors(back)).toEqual(['wrong-receiver'])
  })

  it.for([
    ['without', [], ['reply-untranslated']],
    ['with', ['ip saddr 172.16.10.0/24 masquerade'], []],
  ])('if it bypasses the NAT: %s hairpin NAT', async ([, rules, errors]) => {
    const network = createEdgeNetwork()
    for (const n of [3, 4]) {
      const server = `server0${n}`
      const nic = network.node(server).link(server, 'eth1')
      network.link('leaf01', `swp${n}`, { master: 'br30' })
      network.address(server, 'eth1', `172.16.10.${n}/24`).cable('leaf01', `swp${n}`, server, 'eth1')
      network.route(server, '0.0.0.0/0', ['172.16.10.1: eth1'])
      network.neighbor('leaf02', 'br10', `172.16.10.${n}`, nic)
      network.learned('leaf02', nic, 'swp8', { bridge: 'br10', vlan: null })
    }
    // Both servers are behind one switch, which is cabled to the router.
    network.link('leaf01', 'br30', { type: 'bridge' })
    network.link('leaf01', 'swp8', { master: 'br30' })
    network.cable('leaf01', 'swp8', 'leaf02', 'swp8')
    putChain(network, 'leaf02', 'prerouting', ['ip daddr 203.0.113.2 dnat ip to 172.16.10.4'], 'nat')
    putChain(network, 'leaf02', 'postrouting', rules, 'nat')
    const { back } = await traceJson(network, '203.0.113.2', 'server03', { bidir: true, 'dst-port': '443' })
    expect(listErrors(back)).toEqual(errors)
  })
})

describe('a limit that is reached never passes', () => {
  testAtScale('that of the hosts without an agent', async () => {
    suspendDeadlines()
    const network = createEdgeNetwork()
    for (const n of listNumbers(800)) network.node(`node${n}`)
    network.address('leaf02', 'br10', '172.17.0.1/16')
    for (const n of listNumbers(countHostSlots(800)))
      attachHost(network, { ip: `172.17.1.${n}`, mac: `02:98:00:00:00:${n.toString(16).padStart(2, '0')}` })
    // The provider holds a slot until it is known as a gateway.
    await network.learn()
    expect(await check(await network.learn())).toMatchObject({
      outcome: 'unknown',
      unknownNodes: [{ reason: expect.stringContaining('more hosts without an agent than can be watched') }],
    })
  })

  it.for([
    ['complete', 'passed'],
    ['truncated', 'unknown'],
  ])('a summary of sockets that is %s: %s', async ([kind, outcome]) => {
    expect((await check(await putSocket(leafSpine(), 'server01', kind).learn())).outcome).toBe(outcome)
  })
})

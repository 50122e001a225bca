import { describe, expect, it } from 'vitest'
import { planLearning } from '../../../../src/checks/monitor/baseline-edits.ts'
import { expectedRoutesTest } from '../../../../src/checks/reachability/expected-routes.ts'
import { BaselineLearner } from '../../../../src/network/expectations/baseline-learner.ts'
import { loadReachability } from '../../../../src/query/checks/baseline-handler.ts'
import { listNumbers, runCheck } from '../../../support/limits.ts'
import { listPages } from '../../../support/notifier/change-pages.ts'
import {
  attachHost,
  createEdgeNetwork,
  createSites,
  DB,
  PROVIDER,
} from '../../../support/query/edge-network.ts'
import { FakeNetwork, linkLocal } from '../../../support/query/fake-network.ts'
import { HOUR, NOW } from '../../../support/query/fake-reader.ts'
import { putChain } from '../../../support/query/fake-rulesets.ts'
import { centralGateway, getMac, traceJson } from '../../query/trace/helpers.ts'

const STATIC = { protocol: 'static' }

async function learnForHours(network) {
  const learner = new BaselineLearner()
  for (const hour of listNumbers(4)) {
    const snapshot = await loadReachability({ store: network.reader() }, NOW)
    network.save(planLearning(snapshot, learner, hour * HOUR))
  }
  return network
}

const evaluate = async (network) => (await runCheck(network, 'reachability')).outcome

describe('a TTL filter for a sender without an agent', () => {
  // With the usual TTL, its packets have 61 left in that chain.
  const filter = (network, ttl) =>
    putChain(network, 'leaf01', 'forward', [`ip saddr ${DB.ip} ip ttl < ${ttl} drop`])

  it('warns if it drops the usual TTL', async () => {
    expect(await listPages(createEdgeNetwork, (network) => filter(network, 62))).toEqual([
      expect.stringMatching(/^WARNING cannot verify 172.16.10.50 to server01/),
    ])
  })

  it('is no fault if it passes the usual TTL, or has always been there', async () => {
    expect(await evaluate(filter(await createEdgeNetwork().learn(), 61))).toBe('passed')
    expect(await evaluate(await filter(createEdgeNetwork(), 62).learn())).toBe('passed')
  })
})

it.for([
  ['10.77.0.1/32', 'passed'],
  ['10.77.0.0/24', 'failed'],
])(
  'a TTL that only lasts to the router without an agent makes its prefix %s %s',
  async ([prefix, outcome]) => {
    const network = createSites(1).drop(
      'route',
      ({ hostname, row }) => hostname === 'r1' && row.prefix === '0.0.0.0/0',
    )
    await network.route('r1', prefix, ['10.0.1.1: swp1'], STATIC).learn()
    expect(await evaluate(network.settings('h1', 'eth1', { ipv4Ttl: 2 }))).toBe(outcome)
  },
)

describe('a host without an agent whose frames no longer cross VXLAN to its gateway', () => {
  function createNetwork() {
    const network = centralGateway()
    // The other hosts in that VLAN have an agent, and would show the fault by themselves.
    network.drop('address', ({ hostname }) => hostname === 'server01')
    network.link('leaf01', 'swp7', { master: 'bridge', vlans: ['10'], pvid: 10 })
    return network
      .learned('leaf01', DB.mac, 'swp7')
      .learned('leaf02', DB.mac, 'vni10', { vtep: '10.0.0.11', remote: true })
      .neighbor('leaf02', 'vlan10', DB.ip, DB.mac)
  }

  function forgetGateway(network) {
    const mac = getMac(network, 'leaf02', 'vlan10')
    const isVni = ({ hostname, row }) => hostname === 'leaf01' && row.vni === 10
    const { row } = network.rows('vxlan').find(isVni)
    return network
      .drop('mac', (entry) => entry.hostname === 'leaf01' && entry.row.macAddress === mac)
      .drop('vxlan', isVni)
      .put('vxlan', 'leaf01', { ...row, replicationList: [] })
  }

  it('is cut off, although the frames of the gateway arrive', async () => {
    const { reasons } = await runCheck(forgetGateway(await createNetwork().learn()), 'reachability')
    expect(reasons).toContainEqual(expect.stringMatching(/^on the return path, leaf01 bridge: unknown MAC/))
  })

  it('still reaches a virtual gateway whose MAC address is known', async () => {
    const network = createNetwork()
    const mac = network.link('leaf02', 'vlan10-v0', { type: 'macvlan', parent: 'vlan10' })
    network.put('address', 'leaf02', { address: '172.16.10.254/24', interface: 'vlan10-v0', vrf: 'default' })
    await network.learned('leaf01', mac, 'vni10', { vtep: '10.0.0.12', remote: true }).learn()
    expect((await runCheck(forgetGateway(network), 'reachability')).reasons).toEqual([])
  })

  it('is in the one page of that fault', async () => {
    expect(await listPages(createNetwork, forgetGateway)).toEqual([
      expect.stringMatching(/^CRITICAL 172.16.10.50 .* is unreachable/),
    ])
  })
})

it('a blackhole for one host on its gateway does not cut off the others in its subnet', async () => {
  const create = () =>
    attachHost(createEdgeNetwork(), { ip: '172.16.10.60', mac: '02:99:00:00:00:60' }, 'swp8').route(
      'spine01',
      '172.16.10.0/24',
      [`${linkLocal('leaf02', 'swp51')}: swp2`],
    )
  const network = (await create().learn()).route('leaf02', `${DB.ip}/32`, [], {
    ...STATIC,
    type: 'blackhole',
  })
  const snapshot = await loadReachability({ store: network.reader() }, NOW)
  const [finding] = expectedRoutesTest.createEvaluator(snapshot)('leaf02').findings
  expect(finding.listParts()[0].diagnosis.loss.senders).toEqual({ leaf02: ['server02'] })
})

it('a server on a /30 is no router for having an address on its loopback', async () => {
  const create = () => {
    const network = new FakeNetwork().node('r1', '10.0.0.1').node('web1', '10.99.0.1').node('web2')
    for (const n of [1, 2]) {
      const server = `web${n}`
      const port = `swp${n}`
      network.neighbor('r1', port, `10.1.${n}.2`, network.link(server, 'eth1'))
      network.neighbor(server, 'eth1', `10.1.${n}.1`, network.link('r1', port))
      network.address('r1', port, `10.1.${n}.1/30`).address(server, 'eth1', `10.1.${n}.2/30`)
      network.cable('r1', port, server, 'eth1').route(server, '0.0.0.0/0', [`10.1.${n}.1: eth1`], STATIC)
    }
    return network
  }
  const pages = await listPages(create, (network) => putChain(network, 'r1', 'forward', ['drop']))
  expect(pages).toEqual([expect.stringMatching(/^CRITICAL .* affects web1/)])
})

describe('a gateway that gets another address in its subnet', () => {
  const renumber = (network) =>
    network
      .drop('address', ({ row }) => row.address === '172.16.10.1/24')
      .drop('route', ({ row }) => row.prefix.startsWith('172.16.10.'))
      .address('leaf02', 'br10', '172.16.10.9/24')

  it('warns, since its hosts without an agent may still use the old one', async () => {
    expect(await listPages(createEdgeNetwork, renumber)).toEqual([
      expect.stringMatching(/^WARNING cannot verify .*172.16.10.50/),
    ])
  })

  it('leaves their paths unknown until that is accepted, and they are then expected again', async () => {
    const network = renumber(await createEdgeNetwork().learn())
    await learnForHours(network)
    const trace = async () => (await traceJson(network, '10.1.1.101', DB.ip)).verdict
    expect([await evaluate(network), await trace()]).toEqual(['unknown', 'unknown'])
    await network.editBaseline({ accept: 'all' })
    await learnForHours(network)
    expect([await evaluate(network), await trace()]).toEqual(['passed', 'delivered'])
    expect(await evaluate(putChain(network, 'leaf02', 'forward', [`ip daddr ${DB.ip} drop`]))).toBe('failed')
  })

  it('is no fault if it keeps the old one', async () => {
    const network = await createEdgeNetwork().learn()
    expect(await evaluate(network.address('leaf02', 'br10', '172.16.10.9/24'))).toBe('passed')
  })
})

describe('an IPv6 uplink whose gateway is outside its subnet', () => {
  const createUplink = (address) =>
    createEdgeNetwork()
      .address('leaf02', 'lo', '2001:db8:f::2/128')
      .address('leaf02', 'swp9', address)
      .neighbor('leaf02', 'swp9', '2001:db8::2', PROVIDER.mac)
      .route('leaf02', '::/0', ['2001:db8::2: swp9'], STATIC)

  it('is healthy if it always was, as with onlink', async () => {
    const network = await learnForHours(createUplink('2001:db8::9/126'))
    expect(await evaluate(network)).toBe('passed')
  })

  it('is unknown after a renumbering, until that is accepted', async () => {
    const network = await learnForHours(createUplink('2001:db8::1/126'))
    network.drop('address', ({ row }) => row.address === '2001:db8::1/126')
    network.drop('route', ({ row }) => row.prefix.startsWith('2001:db8::'))
    await learnForHours(network.address('leaf02', 'swp9', '2001:db8::9/126'))
    expect(await evaluate(network)).toBe('unknown')
    await network.editBaseline({ accept: 'all' })
    expect(await evaluate(await learnForHours(network))).toBe('passed')
    const filtered = putChain(network, 'leaf02', 'output', ['ip6 saddr 2001:db8:f::2 drop'])
    expect(await evaluate(filtered)).toBe('failed')
  })
})

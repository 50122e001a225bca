import { describe, expect, it, vi } from 'vitest'
import { planLearning } from '../../../../src/checks/monitor/baseline-edits.ts'
import { largePacketsTest } from '../../../../src/checks/reachability/large-packets.ts'
import { SegmentTracer } from '../../../../src/network/evaluate/tcp-segments.ts'
import { BaselineLearner } from '../../../../src/network/expectations/baseline-learner.ts'
import { Flow } from '../../../../src/network/graph/flow.ts'
import { loadReachability } from '../../../../src/query/checks/baseline-handler.ts'
import { listNumbers, listSides, readLimit, runCheck } from '../../../support/limits.ts'
import { listPages } from '../../../support/notifier/change-pages.ts'
import { createEdgeNetwork, DB } from '../../../support/query/edge-network.ts'
import { HOUR, NOW } from '../../../support/query/fake-reader.ts'
import { putChain, toChainRow } from '../../../support/query/fake-rulesets.ts'
import { twoSites } from '../../../support/query/tunnel-network.ts'
import { getMac, leafSpine } from '../../query/trace/helpers.ts'

const CLAMP = 'tcp flags syn tcp option maxseg size set rt mtu'
const NO_ERRORS = 'icmp type destination-unreachable drop'

const listReasons = async (network) => (await runCheck(network, 'reachability')).reasons

/** Hosts with an MTU of 1500 at both ends of a tunnel of 1420. */
function createSites({ input = [NO_ERRORS], forward = [], hostMtu = 1500, type = 'gre' } = {}) {
  const network = twoSites(type, true)
  for (const n of [1, 2])
    network.change(`h${n}`, 'eth1', { mtu: hostMtu }).change(`site${n}`, 'eth2', { mtu: hostMtu })
  putChain(network, 'h1', 'input', input)
  return putChain(network, 'site2', 'forward', forward)
}

/** Adds a host beside h2, behind an unmanaged switch. */
function addFarHost(network, number) {
  const hostname = `h${number}`
  const ip = `10.2.0.${10 + number}`
  const nic = network.node(hostname).link(hostname, 'eth1', { mtu: 1500 })
  network.address(hostname, 'eth1', `${ip}/24`).route(hostname, '0.0.0.0/0', ['10.2.0.1: eth1'])
  network.neighbor(hostname, 'eth1', '10.2.0.1', getMac(network, 'site2', 'eth2'))
  network.neighbor('site2', 'eth2', ip, nic)
  return network.drop('lldp', (stored) => stored.hostname === 'h2' || stored.row.peerHostname === 'h2')
}

describe('a path that is smaller than its hosts', () => {
  it.for(['gre', 'wireguard'])('is a black hole without its ICMP error and a clamp: %s', async (type) => {
    expect(await listReasons(createSites({ type }))).toEqual([
      expect.stringMatching(/^large TCP packets from h1 are lost: site1 tun0 carries only 1420 bytes.* h1 /),
    ])
  })

  it.for([
    [['ip protocol icmp drop'], 1],
    [['icmp type destination-unreachable icmp code frag-needed drop'], 1],
    [['-p icmp -m icmp --icmp-type 3 -j DROP'], 1],
    [['-p icmp -m icmp --icmp-type 3/4 -j DROP'], 1],
    [['ct state established accept', 'ip protocol icmp drop'], 1],
    [['ct state established,related accept', 'ip protocol icmp drop'], 0],
    [['-p icmp -m icmp --icmp-type 3/1 -j DROP'], 0],
    [['icmp type echo-request drop'], 0],
    [['ip protocol icmp limit rate 10/second accept', 'ip protocol icmp drop'], 0],
  ])('behind the rules %j has %i black holes', async ([input, count]) => {
    expect(await listReasons(createSites({ input }))).toHaveLength(count)
  })

  it.for([
    [CLAMP, 0],
    [`oifname "tun0" ${CLAMP}`, 0],
    [`oifname "eth1" ${CLAMP}`, 1],
    [`meta mark 0x00000001 ${CLAMP}`, 0],
    ['tcp flags syn xt target "TCPMSS"', 0],
    ['tcp flags syn tcp option maxseg size set 1380', 0],
    ['tcp flags syn tcp option maxseg size set 1381', 1],
    ['-o tun0 -p tcp -m tcp --tcp-flags SYN,RST SYN -j TCPMSS --clamp-mss-to-pmtu', 0],
    ['-p tcp -m tcp --tcp-flags SYN,RST SYN -j TCPMSS --set-mss 1400', 1],
  ])('with the clamp %s has %i black holes', async ([rule, count]) => {
    expect(await listReasons(createSites({ forward: [rule] }))).toHaveLength(count)
  })

  it.for([
    [[], 1],
    [[CLAMP], 0],
  ])('behind masquerading and the rules %j has %i black holes', async ([forward, count]) => {
    const network = createSites({ forward })
    network.drop('route', ({ hostname, row }) => hostname === 'site2' && row.prefix === '10.1.0.0/24')
    putChain(network, 'site1', 'postrouting', ['oifname "tun0" masquerade'], 'nat')
    expect(await listReasons(network)).toEqual(
      Array(count).fill(expect.stringContaining('site1 tun0 carries')),
    )
  })

  it('pages once when its clamp is removed, and names the small link', async () => {
    const pages = await listPages(
      () => createSites({ forward: [CLAMP] }),
      () => createSites(),
    )
    expect(pages).toEqual([expect.stringMatching(/^CRITICAL .*site1 tun0/)])
  })

  it('is saved by a clamp on the end of the tunnel that has the smaller MTU', async () => {
    const network = createSites().change('site1', 'tun0', { mtu: 1300 })
    expect(await listReasons(putChain(network, 'site2', 'forward', [CLAMP]))).toHaveLength(1)
    expect(await listReasons(putChain(network, 'site1', 'forward', [CLAMP]))).toEqual([])
  })

  it('is saved by a clamp on the router whose link is small', async () => {
    const network = putChain(leafSpine(), 'server01', 'input', [NO_ERRORS])
    for (const n of [1, 2])
      network.change('leaf01', `swp5${n}`, { mtu: 1400 }).change(`spine0${n}`, 'swp1', { mtu: 1400 })
    expect(await listReasons(network)).toEqual([expect.stringContaining('leaf01 swp5')])
    expect(await listReasons(putChain(network, 'leaf01', 'forward', [CLAMP]))).toEqual([])
  })

  it.for([
    ['of the other IP version', { ...toChainRow('forward', [CLAMP]), family: 'ip6' }],
    ['for the packets of the router itself', toChainRow('output', [CLAMP])],
  ])('is not saved by a clamp %s', async ([, chain]) => {
    expect(await listReasons(createSites().put('ruleset', 'site1', chain))).toHaveLength(1)
  })

  it('is found although the first host of the far subnet admits no connection', async () => {
    const network = addFarHost(createSites(), 3)
    putChain(network, 'h2', 'input', ['ip saddr 10.1.0.0/24 ip protocol tcp drop'])
    expect(await listReasons(network)).toEqual([expect.stringContaining('site1 tun0 carries only')])
  })

  it('is unknown behind a clamp for more than MAX_TRACED_HOSTS firewalls', async () => {
    const getOutcome = async (count) => {
      const network = createSites({ forward: [CLAMP] })
      // h2 and its gateway count too.
      for (const n of listNumbers(count - 2))
        putChain(addFarHost(network, 3 + n), `h${3 + n}`, 'input', [`udp dport ${n + 1} drop`])
      return (await runCheck(network, 'reachability')).outcome
    }
    expect(await Promise.all(listSides('MAX_TRACED_HOSTS').map(getOutcome))).toEqual(['passed', 'unknown'])
  })

  it('is stated as not verified on a path that is not certain', async () => {
    const network = createSites({ forward: ['meta hour "02:00"-"03:00" drop'] })
    const snapshot = await loadReachability({ store: network.reader() }, NOW)
    expect(largePacketsTest.createEvaluator(snapshot)('site1').findings).toMatchObject([
      {
        verdict: 'unknown',
        isAdvisory: true,
        reason: expect.stringContaining('no MSS clamp can be verified'),
      },
    ])
  })

  it('is cut short at MAX_DURATION_MS', async () => {
    const snapshot = await loadReachability({ store: createSites().reader() }, NOW)
    using fakeClock = vi.spyOn(performance, 'now')
    const listFindings = (elapsedMs) => {
      fakeClock.mockReturnValueOnce(0).mockReturnValue(elapsedMs)
      return largePacketsTest.createEvaluator(snapshot)('site1').findings
    }
    const limitMs = readLimit('MAX_DURATION_MS', 'large-packets')
    expect(listFindings(limitMs - 1)).toMatchObject([{ verdict: 'failed' }])
    expect(listFindings(limitMs)).toMatchObject([{ verdict: 'unknown', cutShortBy: 'deadline' }])
  })

  it('costs no trace among hosts that only differ in their own MTU', async () => {
    const network = putChain(leafSpine(), 'server02', 'input', [NO_ERRORS])
    network.change('server01', 'eth1', { mtu: 1500 })
    using route = vi.spyOn(SegmentTracer.prototype, 'traceData')
    await listReasons(network)
    expect(route).not.toHaveBeenCalled()
    await listReasons(createSites())
    expect(route).toHaveBeenCalled()
  })

  it('is none if the hosts send no more than it carries', async () => {
    expect(await listReasons(createSites({ hostMtu: 1420 }))).toEqual([])
    expect(await listReasons(createSites().change('h2', 'eth1', { mtu: 1400 }))).toEqual([])
  })

  it('is none for the management address of a host, whose replies would bypass the clamp', async () => {
    const network = createSites({ forward: [CLAMP] }).node('switch')
    network.link('switch', 'br0', { type: 'bridge' })
    const ends = ['h1', 'h2', 'site1'].map((hostname, i) => ({
      hostname,
      ip: `198.18.0.${i + 1}`,
      mac: network.link(hostname, 'eth0', { mtu: 1500 }),
    }))
    for (const [i, { hostname, ip }] of ends.entries()) {
      network.link('switch', `swp${i}`, { master: 'br0' })
      network.address(hostname, 'eth0', `${ip}/24`).cable(hostname, 'eth0', 'switch', `swp${i}`)
      for (const other of ends.toSpliced(i, 1)) network.neighbor(hostname, 'eth0', other.ip, other.mac)
    }
    expect(await listReasons(network)).toEqual([])
  })

  it('is still found while another agent is silent', async () => {
    expect(await listReasons(createSites().node('h9').silent('h9'))).toHaveLength(1)
  })

  it('is none between hosts that cannot connect', async () => {
    expect(await listReasons(createSites({ forward: ['ct state new drop'] }))).toEqual([])
  })

  it('pages when it loses its clamp', async () => {
    const pages = await listPages(
      () => createSites({ forward: [CLAMP] }),
      () => createSites(),
    )
    expect(pages).toEqual([expect.stringMatching(/^CRITICAL site1 tun0 is an MTU black hole/)])
  })
})

describe('a narrow link to a router without an agent', () => {
  /** The provider routes between the sites, whose uplinks carry 1400 bytes. */
  function createUplinks(forward) {
    const network = twoSites('gre', false)
    network.drop('tunnel', () => true)
    for (const table of ['link', 'address', 'route'])
      network.drop(table, ({ row }) => JSON.stringify(row).includes('tun0'))
    for (const n of [1, 2]) {
      network.change(`h${n}`, 'eth1', { mtu: 1500 }).change(`site${n}`, 'eth2', { mtu: 1500 })
      network.change(`site${n}`, 'eth1', { mtu: 1400 })
      network.put('bgp', `site${n}`, { vrf: 'default', peerName: `192.0.${n}.1`, state: 'established' })
    }
    putChain(network, 'h1', 'input', [NO_ERRORS])
    return putChain(network, 'site1', 'forward', forward)
  }

  /** A path across the provider is only followed once its gateways have been learned. */
  async function listClampPages(before, after) {
    const { baseline } = await createUplinks(before).learn()
    return listPages(
      () => Object.assign(createUplinks(before), { baseline }),
      () => createUplinks(after),
    )
  }

  it('warns when it loses its clamp', async () => {
    expect(await listClampPages([CLAMP], [])).toEqual([
      expect.stringMatching(/^WARNING .* no longer clamped to fit site1 eth1/),
    ])
  })

  it('does not page if it has never had one, since that router may clamp', async () => {
    expect(await listClampPages([], [])).toEqual([])
  })

  function createInternetUplink(forward) {
    const network = createUplinks(forward)
    for (const hostname of ['h2', 'site2']) network.agents.delete(hostname)
    for (const table of ['link', 'address', 'neighbor', 'route', 'lldp', 'bgp'])
      network.drop(table, ({ hostname }) => ['h2', 'site2'].includes(hostname))
    return network
  }

  it.each([
    ['a clamp', [CLAMP], [expect.stringMatching(/^WARNING .* no longer clamped to fit site1 eth1/)]],
    ['no clamp', [], []],
  ])('with no known host behind it, and %s before, warns only of a lost clamp', async (_, before, pages) => {
    const { baseline } = await createInternetUplink(before).learn()
    const createLearned = () => Object.assign(createInternetUplink(before), { baseline })
    expect(await listPages(createLearned, () => createInternetUplink([]))).toEqual(pages)
  })

  it('with no known host behind it, is unknown for more than MAX_TRACED_HOSTS such links', async () => {
    const getOutcome = async (count) => {
      const network = createInternetUplink([CLAMP])
      // eth1 counts too.
      for (const n of listNumbers(count - 1)) {
        const port = `eth${10 + n}`
        const peerName = `192.1.${n}.1`
        network.link('site1', port, { mtu: 1400 })
        network.address('site1', port, `192.1.${n}.2/24`)
        network.neighbor('site1', port, peerName, `02:00:00:00:99:${10 + n}`)
        network.put('bgp', 'site1', { vrf: 'default', peerName, state: 'established' })
        network.route('site1', `100.64.${n}.0/24`, [`${peerName}: ${port}`])
      }
      return (await runCheck(await network.learn(), 'reachability')).outcome
    }
    expect(await Promise.all(listSides('MAX_TRACED_HOSTS').map(getOutcome))).toEqual(['passed', 'unknown'])
  })

  it('expects its clamp until the loss is accepted', async () => {
    const network = await (await createUplinks([CLAMP]).learn()).learn()
    const accept = async () => (await network.editBaseline({ accept: 'all' })).accepted
    await network.drop('ruleset', ({ hostname }) => hostname === 'site1').learn()
    expect(await accept()).toHaveLength(1)
    await network.learn()
    expect(await accept()).toEqual([])
  })
})

describe('hosts without an agent', () => {
  /** site1 and site2 are routers, and only h1 has an agent. */
  function createBranch(forward) {
    const network = createSites({ forward }).drop('lldp', ({ row }) => row.peerHostname === 'h2')
    for (const site of ['site1', 'site2'])
      network.put('bgp', site, { vrf: 'default', peerName: 'tun0', state: 'established' })
    for (const table of ['link', 'address', 'neighbor', 'route', 'lldp'])
      network.drop(table, ({ hostname }) => hostname === 'h2')
    network.agents.delete('h2')
    return network
  }

  it('page when their path loses its clamp, until that is accepted', async () => {
    const pages = await listPages(
      () => createBranch([CLAMP]),
      () => createBranch([]),
    )
    expect(pages).toEqual([expect.stringMatching(/^CRITICAL site1 tun0 is an MTU black hole/)])
    const network = (await createBranch([CLAMP]).learn()).drop(
      'ruleset',
      ({ hostname }) => hostname === 'site2',
    )
    expect((await network.editBaseline({ accept: 'all' })).accepted).toHaveLength(1)
    expect(await listReasons(await network.learn())).toEqual([])
  })

  it('are only stated if they have never had a clamp, since their MTU may be small', async () => {
    const network = await (await createBranch([]).learn()).learn()
    const snapshot = await loadReachability({ store: network.reader() }, NOW)
    expect(largePacketsTest.createEvaluator(snapshot)('site1').findings).toMatchObject([
      { verdict: 'unknown', isAdvisory: true, reason: expect.stringContaining('unless their MTU is small') },
    ])
  })

  it('do not learn from an outage that hides their black hole', async () => {
    const network = await (await createBranch([]).learn()).learn()
    await putChain(network, 'site1', 'forward', ['drop']).learn()
    expect(await listReasons(network.drop('ruleset', ({ hostname }) => hostname === 'site1'))).toEqual([])
  })

  it('keep their black hole when the MTU of their port is raised', async () => {
    const network = await createBranch([CLAMP]).learn()
    network.drop('ruleset', ({ hostname }) => hostname === 'site2').change('site2', 'eth2', { mtu: 9000 })
    const learner = new BaselineLearner()
    for (const now of [0, HOUR, 2 * HOUR])
      network.save(planLearning(await loadReachability({ store: network.reader() }, NOW), learner, now))
    expect(await listReasons(network)).toEqual([expect.stringContaining('site1 tun0 carries only')])
  })

  it.for([[['br10', 'swp7', 'swp8']], [['swp9']]])(
    'are warned about when the MTU of %j falls',
    async ([ports]) => {
      const lower = (network) =>
        ports.reduce((one, port) => one.change('leaf02', port, { mtu: 1300 }), network)
      expect(await listPages(createEdgeNetwork, lower)).toEqual([
        expect.stringMatching(
          `^WARNING cannot verify large packets: the MTU of leaf02 ${ports[0]}.* has fallen`,
        ),
      ])
      const network = await lower(await createEdgeNetwork().learn()).learn()
      expect((await runCheck(network, 'reachability')).outcome).toBe('unknown')
      await network.editBaseline({ accept: 'all' })
      expect((await runCheck(network, 'reachability')).outcome).toBe('passed')
    },
  )

  it('pass when the MTU of their port rises', async () => {
    const network = await createEdgeNetwork().change('leaf02', 'swp9', { mtu: 1500 }).learn()
    expect((await runCheck(network.change('leaf02', 'swp9', { mtu: 9000 }), 'reachability')).outcome).toBe(
      'passed',
    )
  })
})

describe('a filter that reads the size', () => {
  const filter = (network, ...rules) => putChain(network, 'leaf02', 'forward', rules)

  it('pages if it drops full segments', async () => {
    const pages = await listPages(leafSpine, (network) =>
      filter(network, 'ip daddr 10.1.2.101 meta length > 1000 drop'),
    )
    expect(pages).toEqual([expect.stringMatching(/^CRITICAL a packet filter on leaf02 drops large packets/)])
  })

  it.for([
    [9216, ['meta length > 1500 drop'], 1],
    [1400, ['meta length > 1450 drop'], 0],
    [1500, ['tcp flags syn tcp option maxseg size set 1300', 'meta length > 1400 drop'], 0],
  ])('between hosts with the MTU %i and the rules %j has %i faults', async ([mtu, rules, count]) => {
    const network = filter(leafSpine(), ...rules)
    for (const host of ['server01', 'server02']) network.change(host, 'eth1', { mtu })
    expect(await listReasons(network)).toHaveLength(count)
  })

  it('is found although the first of its sources is clamped', async () => {
    const clamp = 'ip daddr 10.0.0.11 tcp flags syn tcp option maxseg size set 1300'
    const rule = 'ip saddr { 10.0.0.11, 10.1.1.101 } ip daddr 10.1.2.101 meta length > 1400 drop'
    expect(await listReasons(filter(leafSpine(), clamp, rule))).toEqual([
      expect.stringContaining('packets from server01 are lost'),
    ])
  })

  describe('past MAX_TRACED_HOSTS subnets', () => {
    const SET_MSS = 'tcp flags syn tcp option maxseg size set 1300'

    /** Each sender has a subnet of its own on leaf02, which drops their large packets to server02. */
    function createSenders(count, clamp) {
      const network = leafSpine()
      for (const n of listNumbers(count)) {
        const host = `sender${n}`
        const port = `swp${10 + n}`
        const gatewayMac = network.link('leaf02', port)
        const hostMac = network.node(host).link(host, 'eth1', { type: 'eth' })
        network.address('leaf02', port, `10.9.${n}.1/24`).address(host, 'eth1', `10.9.${n}.2/24`)
        network
          .neighbor('leaf02', port, `10.9.${n}.2`, hostMac)
          .neighbor(host, 'eth1', `10.9.${n}.1`, gatewayMac)
        network.cable('leaf02', port, host, 'eth1').route(host, '0.0.0.0/0', [`10.9.${n}.1: eth1`])
      }
      return filter(network, clamp, 'ip saddr 10.9.0.0/16 ip daddr 10.1.2.101 meta length > 1400 drop')
    }

    const listVerdicts = async (network) => {
      const snapshot = await loadReachability({ store: network.reader() }, NOW)
      return largePacketsTest
        .createEvaluator(snapshot)('leaf02')
        .findings.map(({ verdict }) => verdict)
    }

    it.for([
      ['is unknown if all are clamped', SET_MSS, [], ['unknown']],
      [
        'says that it may have more victims if some are clamped',
        `ip daddr != 10.9.0.2 ${SET_MSS}`,
        ['failed'],
        ['failed', 'unknown'],
      ],
      ['fails if none is clamped', `ip daddr 10.0.0.11 ${SET_MSS}`, ['failed'], ['failed']],
    ])('%s', async ([, clamp, atLimit, pastLimit]) => {
      const networks = listSides('MAX_TRACED_HOSTS').map((count) => createSenders(count, clamp))
      expect(await Promise.all(networks.map(listVerdicts))).toEqual([atLimit, pastLimit])
    })
  })

  it('is found in front of the second address of a host', async () => {
    const network = leafSpine().address('server02', 'eth1', '10.1.2.102/24')
    expect(await listReasons(filter(network, 'ip daddr 10.1.2.102 meta length > 1000 drop'))).toHaveLength(1)
  })

  describe.for([false, true])('toward the Internet, with NAT: %s', (hasNat) => {
    it.for([
      [['oifname "swp9" meta length > 1000 drop'], 1],
      [['iifname "swp9" meta length > 1000 drop'], 1],
      [['ip daddr 198.51.100.7 meta length > 1000 drop'], 1],
      [['ip saddr 198.51.100.0/24 meta length > 1000 drop'], 1],
      [
        ['ip daddr { 192.168.77.7, 198.51.100.7 } meta length > 1000 reject with icmp type host-unreachable'],
        1,
      ],
      [['ip daddr 224.0.0.0/4 meta length > 1000 drop'], 0],
      [['ip daddr 192.168.77.7 meta length > 1000 drop'], 0],
      [['oifname "swp9" meta length > 1500 drop'], 0],
      [['tcp flags syn tcp option maxseg size set 1452', 'oifname "swp9" meta length > 1492 drop'], 0],
      [['tcp flags syn tcp option maxseg size set 1452', 'iifname "swp9" meta length > 1492 drop'], 0],
    ])('as %j has %i faults', async ([rules, count]) => {
      const network = await createEdgeNetwork({ hasNat }).learn()
      expect(await listReasons(filter(network, ...rules))).toHaveLength(count)
    })
  })

  it('with a long list of outside addresses costs no more than with one', async () => {
    const countWalks = async (count) => {
      const list = listNumbers(count).map((n) => `198.51.100.${2 * n}`)
      const network = filter(
        await createEdgeNetwork().learn(),
        `ip daddr { ${list.join(', ')} } meta length > 1000 drop`,
      )
      const snapshot = await loadReachability({ store: network.reader() }, NOW)
      using run = vi.spyOn(Flow.prototype, 'run')
      expect(largePacketsTest.createEvaluator(snapshot)('leaf02').findings).toHaveLength(1)
      return run.mock.calls.length
    }
    expect(await countWalks(100)).toBe(await countWalks(1))
  })

  it('is found in front of a host without an agent', async () => {
    const network = filter(await createEdgeNetwork().learn(), `ip saddr ${DB.ip} meta length > 1000 drop`)
    expect(await listReasons(network)).toEqual([expect.stringContaining(`packets from ${DB.ip} are lost`)])
  })

  it.for([
    [['icmp type echo-request meta length > 1000 drop']],
    [['udp dport 53 meta length > 512 drop']],
    [['tcp flags syn meta length > 100 drop']],
    [['ct state established accept', 'meta length > 1000 drop']],
    [['ip protocol tcp drop', 'meta length > 1000 drop']],
  ])('is no fault as %j', async ([rules]) => {
    expect(await listReasons(filter(leafSpine(), ...rules))).toEqual([])
  })
})

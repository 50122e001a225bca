import { describe, expect, it, onTestFinished } from 'vitest'
import type { StoredRow } from '../../../../src/tables/core/table.ts'
import { BEGIN, RecordedNetwork } from '../../../support/history/recorded-network.ts'
import { listFindings } from '../../../support/query/check-findings.ts'
import { FakeNetwork } from '../../../support/query/fake-network.ts'
import { poll, touch } from '../../../support/query/polled-network.ts'
import { getMac, leafSpine, overlay, traceJson } from './helpers.ts'

/** Lists each path as its nodes and its end. */
async function follow(network: FakeNetwork, to: string, from: string): Promise<string[]> {
  const { paths } = await traceJson(network, to, from)
  return paths.map(
    ({ hops, errors, unknown, unverified, verdict }: never) =>
      `${(hops as StoredRow[]).map(({ hostname }) => hostname).join(' ')}: ${verdict}: ${
        ([...errors, ...unknown][0] as { sentence: string } | undefined)?.sentence ?? unverified
      }`,
  )
}

const UNVERIFIED = 'delivered: sw is polled, and its access lists are not known'
const isRoute = (hostname: string, prefix: string) => (stored: StoredRow) =>
  stored.hostname === hostname && stored.row.prefix === prefix

/** Hosts a and b, on the ports Gi1 and Gi2 of sw. */
function createStar(addressA: string, addressB: string, port = {}): FakeNetwork {
  const network = new FakeNetwork().node('sw')
  for (const [i, host] of ['a', 'b'].entries()) {
    network.node(host).link(host, 'eth1', { type: 'eth' })
    network.link('sw', `Gi${i + 1}`, { type: 'eth', ...port })
    network.address(host, 'eth1', [addressA, addressB][i]!).cable(host, 'eth1', 'sw', `Gi${i + 1}`)
  }
  return network
}

function createRouter(): FakeNetwork {
  const network = createStar('10.1.1.2/24', '10.1.2.2/24')
  network.address('sw', 'Gi1', '10.1.1.1/24').address('sw', 'Gi2', '10.1.2.1/24')
  network.route('a', '0.0.0.0/0', ['10.1.1.1: eth1']).route('b', '0.0.0.0/0', ['10.1.2.1: eth1'])
  return poll(network, 'sw')
}

function createSwitch(provided = ['link', 'address', 'lldp', 'mac', 'vlan']): FakeNetwork {
  const network = createStar('10.1.1.2/24', '10.1.1.3/24', { vlans: ['10'], pvid: 10 })
  return poll(network.learned('sw', getMac(network, 'b', 'eth1'), 'Gi2', { bridge: null }), 'sw', provided)
}

describe('a polled router', () => {
  it('is crossed, and takes the packets for its own addresses', async () => {
    expect(await follow(createRouter(), '10.1.2.2', 'a')).toEqual([`a sw b: ${UNVERIFIED}`])
    expect(await follow(createRouter(), '10.1.2.1', 'a')).toEqual([`a sw: ${UNVERIFIED}`])
    expect(await follow(createRouter(), '10.7.7.7', 'a')).toEqual([
      'a sw: dropped: sw has no route to 10.7.7.7',
    ])
  })

  it('resolves a gateway without an interface through its other routes', async () => {
    const network = createRouter()
      .address('b', 'lo', '10.7.7.7/32')
      .route('sw', '10.7.7.0/24', ['via 10.8.8.8'])
    expect(await follow(network, '10.7.7.7', 'a')).toEqual([
      'a sw: unknown: sw is polled, and does not provide the interface toward 10.8.8.8',
    ])
    network.route('sw', '10.8.8.8/32', ['via 10.1.2.2'])
    expect(await follow(network, '10.7.7.7', 'a')).toEqual([`a sw b: ${UNVERIFIED}`])
  })

  it('may answer with a MAC address that it does not report', async () => {
    const network = createRouter().neighbor('a', 'eth1', '10.1.1.1', '00:00:5e:00:01:01')
    expect(await follow(network, '10.1.2.2', 'a')).toEqual([`a sw b: ${UNVERIFIED}`])
  })

  it('ends the trace where a table, a VRF or an IP version is missing', async () => {
    const toEnd = (what: string) => [`a sw: unknown: sw is polled, and does not provide ${what}`]
    const bare = poll(createRouter(), 'sw', ['link', 'address', 'lldp'])
    expect(await follow(bare, '10.1.2.2', 'a')).toEqual(toEnd('table route'))
    expect(await follow(bare, '10.1.1.1', 'a')).toEqual([`a sw: ${UNVERIFIED}`])
    const inVrf = createRouter().drop('address', ({ row }) => row.interface === 'Gi1')
    inVrf.neighbor('a', 'eth1', '10.1.1.1', getMac(inVrf, 'sw', 'Gi1'))
    expect(await follow(inVrf, '10.1.2.2', 'a')).toEqual(toEnd('the VRF of Gi1'))
    const dual = createRouter()
      .address('a', 'eth1', '2001:db8::2/64')
      .route('a', '::/0', ['2001:db8::1: eth1'])
    dual.put('address', 'sw', { interface: 'Gi1', address: '2001:db8::1/64', vrf: 'default' })
    expect(await follow(dual, '2001:db8:7::7', 'a')).toEqual(toEnd('its IPv6 routes'))
  })
})

describe('a polled switch', () => {
  it('is crossed without a bridge', async () => {
    expect(await follow(createSwitch(), '10.1.1.3', 'a')).toEqual([`a sw b: ${UNVERIFIED}`])
    const { paths } = await traceJson(createSwitch(), '10.1.1.2', 'b')
    expect(paths[0].warnings.map(({ sentence }: never) => sentence)).toContainEqual(
      expect.stringMatching(/^sw: unknown MAC/),
    )
  })

  it('drops a frame for a port in another VLAN', async () => {
    const network = createSwitch().change('sw', 'Gi2', { vlans: ['20'], pvid: 20 })
    expect(await follow(network, '10.1.1.3', 'a')).toEqual(['a sw: dropped: sw Gi2 is not in VLAN 10'])
  })

  it('is neither crossed nor blamed without its MAC addresses or VLANs', async () => {
    expect(await follow(createSwitch(['link', 'lldp']), '10.1.1.3', 'a')).toEqual([
      'a sw: unknown: sw is polled, and does not provide table mac',
    ])
    const network = poll(createStar('10.1.1.2/24', '10.1.1.3/24'), 'sw', ['link', 'lldp'])
    expect(await follow(network, '10.1.1.3', 'a')).toEqual([
      'a sw: unknown: sw is polled, and does not provide the VLANs of Gi1',
    ])
    expect(await listFindings(network, 'reachability')).toEqual([])
    network
      .drop('lldp', ({ hostname }) => hostname === 'a')
      .drop('lldp', ({ row }) => row.peerHostname === 'a')
    expect(await follow(network, '10.1.1.3', 'a')).toEqual([expect.stringMatching(/^a: unknown/)])
  })

  it('ends the trace at a bond whose members it does not tell', async () => {
    const network = createSwitch().drop('mac', () => true)
    network.link('sw', 'Po1', { type: 'bond', members: [], active: null, vlans: ['10'], pvid: 10 })
    network.learned('sw', getMac(network, 'b', 'eth1'), 'Po1', { bridge: null })
    expect(await follow(network, '10.1.1.3', 'a')).toEqual([
      'a sw: unknown: sw is polled, and does not provide the members of Po1',
    ])
  })

  it('does not take the VLANs of a possible member for those of such a bond', async () => {
    const network = createSwitch().change('sw', 'Gi1', { vlans: ['1'], pvid: 1 })
    network.link('a', 'bond0', { type: 'bond', members: ['eth1'], active: ['eth1'] })
    for (const table of ['address', 'route']) network.drop(table, ({ hostname }) => hostname === 'a')
    network.change('a', 'eth1', { master: 'bond0' }).address('a', 'bond0', '10.1.1.2/24')
    network.link('sw', 'Po1', { type: 'bond', members: [], active: null, vlans: ['10'], pvid: 10 })
    expect(await follow(network, '10.1.1.3', 'a')).toEqual([expect.stringMatching(/^a sw: unknown/)])
  })

  it('is part of the paths that check reachability watches', async () => {
    const network = await createSwitch().learn()
    expect(await listFindings(network, 'reachability')).toEqual([])
    network.change('sw', 'Gi2', { vlans: ['20'], pvid: 20 })
    expect(await listFindings(network, 'reachability')).toContain('sw: sw Gi2 is not in VLAN 10')
  })
})

describe('a polled spine', () => {
  it('carries the tunnels of agents', async () => {
    const paths = await follow(poll(overlay(), 'spine01'), '172.16.10.102', 'server01')
    expect(paths).toEqual([
      expect.stringMatching(/^server01 leaf01 spine01 leaf02 server02: delivered: spine01 is polled/),
      'server01 leaf01 spine02 leaf02 server02: delivered: null',
    ])
  })

  it('fails for a lost route, unless its neighbors have only just changed theirs', async () => {
    const network = await poll(leafSpine(), 'spine01').learn()
    network.drop('route', isRoute('spine01', '10.1.2.0/24'))
    const lost = 'spine01 has no route to 10.1.2.101'
    expect(await listFindings(network, 'reachability')).toContain(`spine01: ${lost}`)
    touch(network, 'route', 'leaf01', 50)
    const waiting = `${lost}, but the network has just changed; waiting for the next poll of spine01`
    expect(await listFindings(network, 'reachability')).toContain(`? spine01: ${waiting}`)
    expect(await follow(network, '10.1.2.101', 'server01')).toContain(
      `server01 leaf01 spine01: unknown: ${waiting}`,
    )
    expect(await listFindings(touch(network, 'route', 'leaf01', 80), 'reachability')).toContain(
      `spine01: ${lost}`,
    )
  })

  it('does not fail for its old routes over a link that has just gone down', async () => {
    const network = poll(leafSpine(), 'spine01')
    for (const router of ['leaf01', 'leaf02', 'spine01', 'spine02'])
      network.put('bgp', router, { vrf: 'default', peerName: 'swp51', state: 'established' })
    await network.learn()
    network
      .change('leaf02', 'swp51', { state: 'down' })
      .drop('lldp', ({ hostname, row }) => hostname === 'leaf02' && row.interface === 'swp51')
    for (const { row } of network.rows('route'))
      if (String(row.nexthops).includes('swp52'))
        Object.assign(row, { nexthops: (row.nexthops as string[]).slice(1) })
    for (const leaf of ['leaf01', 'leaf02']) touch(network, 'route', leaf, 5)
    const findings = await listFindings(touch(network, 'link', 'leaf02', 5), 'reachability')
    expect(findings.filter((finding) => !finding.startsWith('?'))).toEqual([])
    expect(findings).not.toEqual([])
  })
})

describe('the history of a polled router', () => {
  function record() {
    const network = createRouter()
    const recorded = new RecordedNetwork(network)
    onTestFinished(() => recorded.close())
    const { info } = network.agents.get('sw')!
    const { answered: _, ...device } = info.device!
    recorded.setStatus(BEGIN, 'sw', {}, { ...info, device })
    recorded.remove(
      BEGIN + 600_000,
      'sw',
      'route',
      network.rows('route').find(isRoute('sw', '10.1.2.0/24'))!.row,
    )
    const failing = {
      ...device,
      state: 'unreachable',
      since: BEGIN + 920_000,
      answered: BEGIN + 900_000,
    } as const
    recorded.setStatus(BEGIN + 950_000, 'sw', {}, { ...info, device: failing })
    return async (question: string, args = {}) =>
      JSON.parse(
        (
          await recorded.query({
            question,
            args: { json: true, 'text-time': '1h', 'text-endtime': 'now', ...args },
          })
        ).body,
      )
  }

  it('dates a drop within the poll interval, and is unknown from the last answer on', async () => {
    const { intervals } = await record()('trace-history', { ip: '10.1.2.2', source: 'a' })
    expect(intervals).toMatchObject([
      { state: 'delivered' },
      { state: 'dropped', startUncertaintySeconds: 61 },
      { state: 'unknown', start: (BEGIN + 900_000) / 1000 },
    ])
  })

  it('marks its changes as sampled', async () => {
    const { changes } = await record()('changes', { 'text-time': '55m' })
    expect(changes).toMatchObject([{ hostname: 'sw', dbState: 'Del', sampled: true }])
  })
})

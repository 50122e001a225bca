import { describe, expect, it } from 'vitest'
import type { CheckSources } from '../../../src/checks/engine/sources.ts'
import type { CheckDefinition } from '../../../src/checks/engine/types.ts'
import { interfacesCheck } from '../../../src/checks/interfaces.ts'
import { LiveModel } from '../../../src/checks/monitor/live-model.ts'
import { CheckMonitor } from '../../../src/checks/monitor/monitor.ts'
import { mtuCheck } from '../../../src/checks/mtu.ts'
import { NetworkModel } from '../../../src/network/state/network-model.ts'
import { AWAITING_FIRST_POLL } from '../../../src/protocol/poller/poll-status.ts'
import type { Row } from '../../../src/tables/core/table.ts'
import { inventoryBriefTable, osTable } from '../../../src/tables/host/inventory.ts'
import { UNMAPPED_STATE_MESSAGE } from '../../../src/tables/host/sensors.ts'
import { bgpDetailsTable } from '../../../src/tables/routing/bgp.ts'
import { listFindings } from '../../support/query/check-findings.ts'
import type { FakeNetwork } from '../../support/query/fake-network.ts'
import { NOW, show } from '../../support/query/fake-reader.ts'
import { poll, touch } from '../../support/query/polled-network.ts'
import { leafSpine, overlay } from '../query/trace/helpers.ts'

async function query(network: FakeNetwork, question: string, hostname?: string, sources = {}) {
  const request = { question, args: { json: true as const }, ...(hostname && { hostname }) }
  return JSON.parse((await show(request, network.reader(), NOW, undefined, [], undefined, sources)).body)
}

const listWarnings = async (...request: Parameters<typeof query>): Promise<string[]> =>
  ((await query(...request)).notes ?? []).map(({ sentence }: Row) => sentence)

const countJudged = async (network: FakeNetwork, check: string, test: string, hostname?: string) =>
  (await query(network, `check-${check}`, hostname)).tests.find(({ name }: Row) => name === test).judged

const session = { vrf: 'default', peerName: '10.9.0.1', state: 'established' }

describe('a table that a device does not provide', () => {
  it.each([[['link']], [['link', 'address', 'lldp']], [undefined]])(
    'leaves nothing failed or unknown in a healthy network: %j',
    async (provided) => {
      const all = async (network: FakeNetwork) =>
        (await query(network, 'check-all', '*')).checks
          .filter((row: Row) => row.applicable && row.verdict !== 'passed' && row.check !== 'ntp')
          .map((row: Row) => `${row.check} ${row.verdict}`)
      const network = poll(poll(overlay(), 'spine01', provided), 'spine02', provided)
      expect(await all(await network.learn())).toEqual(await all(await overlay().learn()))
    },
  )

  it('makes a check not applicable, and is named', async () => {
    const result = await query(poll(leafSpine(), 'spine01'), 'check-ntp', 'spine01')
    expect(result).toMatchObject({ verdict: 'unknown', applicable: false, unknownNodes: [] })
    expect(await listWarnings(poll(leafSpine(), 'spine01'), 'check-ntp')).toEqual([
      'NOT PROVIDED: no data from spine01 (ntp).',
    ])
  })

  it('is not an empty table to a model that has seen the device provide it', async () => {
    const model = new NetworkModel()
    const network = poll(leafSpine(), 'spine01')
    const count = async () =>
      (await query(network, 'check-interfaces', 'leaf01', { model: async () => model })).tests.at(-1).judged
    expect(await count()).toBe(3)
    poll(network, 'spine01', ['link'])
    expect(await count()).toBe(2)
  })

  it('is listed by check coverage, which passes', async () => {
    const result = await query(poll(leafSpine(), 'spine01', ['link', 'lldp']), 'check-coverage')
    expect(result.verdict).toBe('passed')
    expect(result.polledDevices).toEqual([
      { hostname: 'spine01', provided: 'link lldp', notProvided: expect.stringMatching(/route.* bgp /) },
    ])
    expect(await query(leafSpine(), 'check-coverage')).not.toHaveProperty('polledDevices')
  })

  it('is noted by show, which marks the times of a device as sampled', async () => {
    const network = poll(leafSpine(), 'spine01', ['link'])
    expect(await listWarnings(network, 'lldp')).toEqual(['NOT PROVIDED: no data from spine01 (lldp).'])
    expect(await listWarnings(network, 'lldp', 'leaf01')).toEqual([])
    const { link } = await query(network, 'interfaces')
    expect(new Set(link.flatMap((row: Row) => (row.sampled ? row.hostname : [])))).toEqual(
      new Set(['spine01']),
    )
    const { body } = await show({ question: 'interfaces', args: {} }, network.reader(), NOW)
    expect(body).toMatch(/^spine01 .* ~1h/m)
    expect(body).not.toMatch(/^leaf01 .*~/m)
  })
})

describe('a field that a device leaves null', () => {
  it('is evaluated at neither end of a link', async () => {
    const network = poll(leafSpine(), 'spine01').change('spine01', 'swp1', { mtu: null })
    expect(await countJudged(network, 'mtu', 'Link MTU', 'leaf01')).toBe(2)
    expect(await countJudged(network, 'mtu', 'Link MTU', 'spine01')).toBe(1)
    expect(await listFindings(network, 'mtu')).toEqual([])
  })

  it('does not pass a BGP test', async () => {
    const network = poll(leafSpine(), 'spine01', ['link', 'bgp', bgpDetailsTable.name])
    network.put('bgp', 'spine01', session).put(bgpDetailsTable.name, 'spine01', { ...session, holdTime: 9 })
    expect(await countJudged(network, 'bgp', 'Session Establishment')).toBe(1)
    expect(await listWarnings(network, 'check-bgp')).toEqual([
      'NOT PROVIDED: no data from spine01 (address).',
    ])
    expect(await countJudged(network, 'bgp', 'Hold Time')).toBe(0)
  })

  it('does not fail MLAG for its backup IP', async () => {
    const network = poll(leafSpine(), 'leaf01', ['link', 'clag'])
    network.put('clag', 'leaf01', { peer: 'leaf02', state: 'up', backup: null, down: ['Po3'] })
    expect(await listFindings(network, 'clag')).toEqual(['leaf01: held down: Po3'])
  })

  it('does not fail an OSPF interface that may be passive, until it loses a neighbor', async () => {
    const network = poll(leafSpine(), 'spine01', ['link', 'address', 'route', 'ospf'])
    const port = { interface: 'swp1', type: 'Broadcast', state: 'down', passive: null, routerId: null }
    const neighbor = { neighbors: ['10.0.0.11'], neighborStates: ['full'], neighborAddresses: ['10.9.0.1'] }
    expect(
      await listFindings(await network.put('ospf', 'spine01', { ...port, ...neighbor }).learn(), 'ospf'),
    ).toEqual([])
    network.drop('ospf', () => true).put('ospf', 'spine01', port)
    expect(await listFindings(network, 'ospf')).toEqual([expect.stringContaining('lost the OSPF neighbor')])
  })
})

describe('the ports of a device', () => {
  it('fail for lack of a carrier only if they have had a link', async () => {
    const model = new NetworkModel()
    const network = poll(leafSpine(), 'spine01')
    network.link('spine01', 'Ethernet9', { type: 'eth', state: 'down' })
    network.link('spine01', 'Ethernet8', { type: 'eth' })
    const list = async () =>
      (await query(network, 'check-interfaces', 'spine01', { model: async () => model })).failedNodes
    expect(await list()).toEqual([])
    network.change('spine01', 'Ethernet8', { state: 'down' })
    model.forget('spine01')
    expect(await list()).toMatchObject([{ interface: 'Ethernet8', reason: 'no carrier' }])
  })

  it.each(['Eth1/1', '436207616'])('are found by the system name, and as %s', async (peerInterface) => {
    const network = poll(leafSpine().node('core'), 'core', undefined, { systemName: 'DC1-Core' })
    network.link('core', 'Ethernet1/1', { type: 'eth', mtu: 1500 })
    network.link('leaf01', 'swp9')
    network.put('lldp', 'leaf01', { interface: 'swp9', peerHostname: 'dc1-core.example.net', peerInterface })
    network.put('lldp', 'core', { interface: 'Ethernet1/1', peerHostname: 'leaf01', peerInterface: 'swp9' })
    expect(await listFindings(network, 'mtu')).toEqual([
      'core: MTU Mismatch (1500, 9216)',
      'leaf01: MTU Mismatch (9216, 1500)',
    ])
  })

  it('differ from an agent only once they have been polled after its change', async () => {
    const network = poll(leafSpine(), 'spine01').change('leaf01', 'swp51', { mtu: 1500 })
    expect(await listFindings(touch(network, 'link', 'leaf01', 10), 'mtu')).toEqual([
      '? leaf01: MTU Mismatch (1500, 9216); waiting for the next poll of spine01',
      '? spine01: MTU Mismatch (9216, 1500); waiting for the next poll of spine01',
    ])
    expect(await listFindings(touch(network, 'link', 'leaf01', 80), 'mtu')).toContain(
      'leaf01: MTU Mismatch (1500, 9216)',
    )
  })

  it('may share a gateway address, but not that of a routed port', async () => {
    const network = poll(poll(leafSpine(), 'leaf01'), 'leaf02')
    for (const leaf of ['leaf01', 'leaf02']) {
      network.link(leaf, 'Vlan10', { type: 'vlan', vlans: ['10'] })
      network.address(leaf, 'Vlan10', '172.16.10.1/24').address(leaf, 'swp51', '10.9.0.1/31')
    }
    const { failedNodes } = await query(network, 'check-addresses')
    expect(failedNodes.map(({ address }: Row) => address)).toEqual(['10.9.0.1/31', '10.9.0.1/31'])
  })
})

describe('a device that does not answer', () => {
  it('is described by its state in the topology', async () => {
    const network = poll(leafSpine(), 'spine01', undefined, { state: 'unreachable' })
    const { body } = await show({ question: 'topology', args: {} }, network.reader(), NOW)
    expect(body).toContain('spine01: unreachable')
    expect(body).not.toContain('agent is')
  })

  it('is not called an agent', async () => {
    const network = poll(leafSpine(), 'spine01', undefined, { state: 'login-refused', reason: 'wrong user' })
    const texts = [
      ...(await listFindings(network, 'agents')),
      ...(await listFindings(network, 'coverage')),
      ...(await listWarnings(network, 'lldp')),
    ]
    expect(texts).toEqual(Array(3).fill(expect.stringMatching(/login/)))
    expect(texts.join()).not.toMatch(/agent|heartbeat/)
  })
})

describe('a table that a device has not delivered', () => {
  async function judge(why: string, status = {}) {
    const network = poll(leafSpine(), 'spine01', undefined, status)
    Object.assign(network.agents.get('spine01')!.info, {
      unreadable: { route: { since: NOW - 30_000, why } },
    })
    return (await query(network, 'check-coverage')).tests.map(({ verdict }: Row) => verdict).slice(0, 2)
  }

  it('fails check coverage only if a poll of a working device has failed', async () => {
    expect(await judge('the answer does not end')).toEqual(['passed', 'failed'])
    expect(await judge(AWAITING_FIRST_POLL)).toEqual(['passed', 'unknown'])
    expect(await judge('no answer', { state: 'unreachable' })).toEqual(['failed', 'passed'])
  })
})

describe('a table with an entry that the poller skips', () => {
  function create(state: string) {
    const network = poll(leafSpine(), 'spine01').put('bgp', 'spine01', { ...session, state })
    Object.assign(network.agents.get('spine01')!.info, { leftOut: { bgp: 1 } })
    return network
  }

  it('neither fails nor passes', async () => {
    for (const check of ['check-coverage', 'check-bgp'])
      expect((await query(create('established'), check)).verdict).toBe('unknown')
  })

  it('still fails for its other rows', async () => {
    expect((await query(create('failed'), 'check-bgp')).verdict).toBe('failed')
  })

  it('is not used if a missing row would look like a fault', async () => {
    const network = await poll(leafSpine(), 'spine01').learn()
    network.drop('route', ({ hostname, row }) => hostname === 'spine01' && row.prefix === '10.1.2.0/24')
    Object.assign(network.agents.get('spine01')!.info, { leftOut: { route: 1 } })
    expect((await query(network, 'check-reachability')).verdict).toBe('unknown')
  })
})

describe('a bond whose members a device does not report', () => {
  it('is not compared by way of a port that may be one of them', async () => {
    const network = poll(leafSpine(), 'spine01')
    network.link('leaf01', 'bond1', { type: 'bond', members: ['swp51'], vlans: ['10'], pvid: 10 })
    network
      .change('leaf01', 'swp51', { master: 'bond1' })
      .change('spine01', 'swp1', { vlans: ['1'], pvid: 1 })
    expect((await query(network, 'check-vlan')).verdict).toBe('failed')
    network.link('spine01', 'Po1', { type: 'bond', members: [], active: null, vlans: ['10'], pvid: 10 })
    expect((await query(network, 'check-vlan')).failedNodes).toEqual([])
  })
})

describe('check os', () => {
  it('compares only devices of the same model', async () => {
    const network = leafSpine()
    const devices = { leaf01: ['N9K', '9.3'], leaf02: ['N9K', '9.2'], spine01: ['N5K', '6.0'] } as const
    for (const [hostname, [model, version]] of Object.entries(devices))
      poll(network, hostname, [osTable.name, inventoryBriefTable.name])
        .put(osTable.name, hostname, { name: 'NX-OS', version })
        .put(inventoryBriefTable.name, hostname, { switch: model })
    expect(await listFindings(network, 'os')).toEqual(['leaf02: release 9.2 (other nodes: 9.3)'])
  })
})

describe('the monitor', () => {
  /** Returns a function that polls at some seconds after NOW, and returns the report of a test if it ran. */
  function startMonitor(network: FakeNetwork, check: CheckDefinition, test: string) {
    let now = 0
    let sequence = 0
    const live = Object.assign(new LiveModel(async () => false), { takeChanges: () => new Set<string>() })
    const monitor = new CheckMonitor([check], live, { now: () => now, cost: () => 0 })
    const none = async () => []
    return async (seconds: number) => {
      now = 1000 * seconds
      const store = network.reader({ markerTime: NOW + now, writableSince: 0 })
      const sources = { store, acceptances: none, blueprint: none, customChecks: none, intent: none }
      const reports = []
      for (let hasMore = true; hasMore; ) {
        const progress = await monitor.poll(sequence++, sources as unknown as CheckSources, NOW + now)
        reports.push(...progress.reports)
        hasMore = progress.hasMore
      }
      return reports.find(({ id }) => id.endsWith(test))
    }
  }

  it('evaluates a pending mismatch again without any change', async () => {
    const network = poll(leafSpine(), 'spine01').change('leaf01', 'swp51', { mtu: 1500 })
    const pollAt = startMonitor(touch(network, 'link', 'leaf01', 65), mtuCheck, 'Link MTU')
    expect((await pollAt(0))?.conditions).toEqual([])
    expect((await pollAt(16))?.conditions).toHaveLength(2)
  })

  it('clears the alerts of a table in which an entry is skipped', async () => {
    const network = poll(leafSpine(), 'spine01')
    Object.assign(network.agents.get('spine01')!.info, { leftOut: { link: 1 } })
    expect(await startMonitor(network, interfacesCheck, 'Carrier')(0)).toMatchObject({ unknownHosts: [] })
  })

  it('does not clear the alert of a port that it has never seen up', async () => {
    const network = poll(leafSpine(), 'spine01')
    network.link('spine01', 'Ethernet9', { type: 'eth', state: 'down' })
    expect(await startMonitor(network, interfacesCheck, 'Carrier')(0)).toMatchObject({
      conditions: [],
      undecided: [['spine01', ['Ethernet9']]],
    })
  })
})

it('a part whose state its profile does not know is listed, and fails no check', async () => {
  const supply = { type: 'psu', description: null }
  const network = poll(leafSpine(), 'spine01', ['link', 'sensors'])
    .put('sensors', 'spine01', { ...supply, name: 'psu1', state: 'ok', message: null })
    .put('sensors', 'spine01', {
      ...supply,
      name: 'psu2',
      state: 'absent',
      message: `${UNMAPPED_STATE_MESSAGE} 10`,
    })
  const result = await query(network, 'check-sensors', 'spine01')
  expect(result.verdict).toBe('passed')
  expect(JSON.stringify(result)).toContain('does not know the state 10')
})

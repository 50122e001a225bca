import { describe, expect, it } from 'vitest'
import { parseIntentFile } from '../../../../src/admin/uploads/intent-file.ts'
import { LiveModel } from '../../../../src/checks/monitor/live-model.ts'
import { CheckMonitor } from '../../../../src/checks/monitor/monitor.ts'
import { reachabilityCheck } from '../../../../src/checks/reachability.ts'
import { FakeNetwork, linkLocal } from '../../../support/query/fake-network.ts'
import { NOW, show } from '../../../support/query/fake-reader.ts'
import { suspendDeadlines, testAtScale } from '../../../support/thorough.ts'
import { leafSpine, overlay } from '../../query/trace/helpers.ts'

const parseRules = async (text: string) => (await parseIntentFile('intent.yml', text)).rules

/** Returns the verdict of the test, followed by its findings. Unknown ones start with `?`. */
async function judgeFile(network: FakeNetwork, text: string): Promise<string[]> {
  const request = { question: 'check-reachability', args: { json: true, tests: '3' } } as const
  const sources = { intent: () => parseRules(text) }
  const { body } = await show(request, network.reader(), NOW, undefined, [], undefined, sources)
  const { verdict, failedNodes, unknownNodes } = JSON.parse(body)
  const format = ({ hostname, reason }: Record<string, string>) =>
    `${hostname}: ${reason!.replace('rule r: ', '')}`
  return [
    verdict,
    ...failedNodes.map(format),
    ...unknownNodes.map((finding: never) => `? ${format(finding)}`),
  ]
}

const judge = (network: FakeNetwork, rule: string) => judgeFile(network, `rules: {r: {${rule}}}`)

const withdraw = (network: FakeNetwork, prefix: string, host: string) =>
  network.drop('route', ({ hostname, row }) => hostname === host && row.prefix === prefix)

function setRole(network: FakeNetwork, hostname: string, role: string): FakeNetwork {
  network.agents.set(hostname, { ...network.agents.get(hostname)!, labels: { role } })
  return network
}

/** leaf02 has a provider without an agent, and announces the default route. */
function withProvider(): FakeNetwork {
  const network = leafSpine()
  network.link('leaf02', 'swp9')
  network
    .neighbor('leaf02', 'swp9', '192.0.2.1', '02:99:00:00:00:01')
    .route('leaf02', '0.0.0.0/0', ['192.0.2.1: swp9'])
  for (const n of [1, 2])
    network.route(`spine0${n}`, '0.0.0.0/0', [`${linkLocal('leaf02', `swp5${n}`)}: swp2`])
  return network.route(
    'leaf01',
    '0.0.0.0/0',
    [1, 2].map((n) => `${linkLocal(`spine0${n}`, 'swp1')}: swp5${n}`),
  )
}

describe('reach', () => {
  it.each(['server02', 'role=db', '10.1.2.101', '10.1.2.0/24', '10.1.0.0/16'])(
    'passes for the target %s until one ECMP path drops',
    async (target) => {
      const network = setRole(leafSpine(), 'server02', 'db')
      const rule = `from: server01, reach: ${target}`
      expect(await judge(network, rule)).toEqual(['passed'])
      expect(await judge(withdraw(network, '10.1.2.0/24', 'spine02'), rule)).toEqual([
        'failed',
        expect.stringMatching(/^spine02: server01 must reach .*: spine02 has no route to 10.1.2./),
      ])
    },
  )

  it('needs the reply of a node, but not of an address', async () => {
    const network = withdraw(leafSpine(), '0.0.0.0/0', 'server02')
    expect(await judge(network, 'from: server01, reach: server02')).toEqual([
      'failed',
      'server02: server01 must reach server02: on the return path, server02 has no route to 10.1.1.101',
    ])
    expect(await judge(network, 'from: server01, reach: 10.1.2.101')).toEqual(['passed'])
  })

  it.each(['0.0.0.0/0', '203.0.113.0/24', '203.0.113.9'])('follows %s to where it leaves', async (target) => {
    const network = withProvider()
    const rule = `from: '*', reach: ${target}`
    expect(await judge(network, rule)).toEqual(['passed'])
    expect((await judge(withdraw(network, '0.0.0.0/0', 'leaf02'), rule))[0]).toBe('failed')
  })

  it('does not take a monitored subnet for reached when a default route leads it out', async () => {
    const network = withdraw(withProvider(), '10.1.1.0/24', 'leaf02')
    expect((await judge(network, 'from: server02, reach: 10.1.1.0/24'))[0]).toBe('unknown')
  })

  it('fails if a part of a prefix is discarded, but not for the unused rest of an aggregate', async () => {
    const network = leafSpine().route('leaf01', '10.1.2.128/25', [], { type: 'blackhole' })
    expect((await judge(network, 'from: server01, reach: 10.1.2.0/24'))[1]).toMatch(
      /blackhole route for 10.1.2.128/,
    )
    const aggregated = leafSpine().route('leaf02', '10.1.0.0/16', [], { type: 'blackhole' })
    aggregated.route('spine01', '10.1.0.0/16', [`${linkLocal('leaf02', 'swp51')}: swp2`])
    expect(await judge(aggregated, 'from: spine01, reach: 10.1.0.0/16')).toEqual(['passed'])
  })

  it('fails if an aggregate discards a subnet of a node', async () => {
    const network = leafSpine()
    const rule = 'from: spine01, reach: 10.1.0.0/16'
    network.route('spine01', '10.1.0.0/16', [], { type: 'blackhole' })
    network.route('leaf01', '10.1.0.0/16', [`${linkLocal('spine01', 'swp1')}: swp51`])
    expect(await judge(network, rule)).toEqual(['passed'])
    expect((await judge(withdraw(network, '10.1.2.0/24', 'spine01'), rule))[1]).toMatch(
      /spine01 matched the blackhole route for 10.1.0.0\/16/,
    )
  })

  it('does not take a discarded subnet for an aggregate because of a host route in it', async () => {
    const network = withdraw(leafSpine(), '10.1.2.0/24', 'leaf01')
    network.route('leaf01', '10.1.2.0/24', [], { type: 'blackhole' })
    network.route('leaf01', '10.1.2.101/32', [`${linkLocal('spine01', 'swp1')}: swp51`])
    expect((await judge(network, 'from: server01, reach: 10.1.2.0/24'))[0]).toBe('failed')
  })

  it('follows a tunnel', async () => {
    expect(await judge(overlay(), 'from: server*, reach: server*')).toEqual(['passed'])
  })
})

describe('never', () => {
  const isolate = (...spines: string[]) =>
    spines.reduce((network, spine) => withdraw(network, '10.1.2.0/24', spine), leafSpine())

  it.each(['server02', '10.1.2.101', '10.1.2.0/23'])(
    'passes for %s only if every path drops',
    async (target) => {
      const rule = `from: server01, never: ${target}`
      expect(await judge(isolate('spine01', 'spine02'), rule)).toEqual(['passed'])
      expect(await judge(isolate('spine01'), rule)).toEqual([
        'failed',
        expect.stringMatching(/^server01: server01 must never reach .*: delivered to /),
      ])
      expect((await judge(isolate('spine01').silent('spine02'), rule))[0]).toBe('unknown')
    },
  )

  it('finds a leak of a small part of a prefix', async () => {
    const network = isolate('spine01', 'spine02')
    network.route('spine01', '10.1.2.200/30', [`${linkLocal('leaf02', 'swp51')}: swp2`])
    expect((await judge(network, 'from: 10.1.1.0/24, never: 10.1.2.0/24'))[1]).toMatch(
      /delivered to the subnet on leaf02 swp1/,
    )
  })

  it('is unknown if the packets leave the monitored network', async () => {
    expect((await judge(withProvider(), 'from: server01, never: 203.0.113.0/24'))[0]).toBe('unknown')
  })

  it('is unknown only if every delivered path has a packet filter', async () => {
    const network = leafSpine()
    const rule = 'from: server01, never: server02'
    const filter = { kind: 'nftables', name: 'forward', interface: null, hook: 'forward' }
    expect((await judge(network.put('filter', 'spine01', filter), rule))[0]).toBe('failed')
    expect(await judge(network.put('filter', 'spine02', filter), rule)).toEqual([
      'unknown',
      expect.stringMatching(/delivered to server02, unless a packet filter on spine01 drops it$/),
    ])
  })

  it('starts in the VRF of the rule', async () => {
    const network = leafSpine()
    network.link('leaf01', 'red', { type: 'vrf', vrf: 'red', tableId: 1001 })
    network.route('leaf01', '0.0.0.0/0', [], { vrf: 'red', type: 'unreachable' })
    const rule = 'from: leaf01, never: 10.1.2.0/24, vrf: red'
    expect(await judge(network, rule)).toEqual(['passed'])
    network.route('leaf01', '10.1.2.0/24', [`${linkLocal('spine01', 'swp1')}: swp51`], { vrf: 'red' })
    expect((await judge(network, rule))[0]).toBe('failed')
  })
})

it.each(['reach', 'never'])('%s does not take a wider subnet on the path for the target', async (kind) => {
  const network = withdraw(leafSpine(), '10.1.2.0/24', 'leaf01')
  network.link('server01', 'docker0', { type: 'eth' })
  network.address('server01', 'docker0', '10.1.0.1/16')
  expect(await judge(network, `from: server01, ${kind}: 10.1.2.128/25`)).toEqual([
    'unknown',
    expect.stringMatching(/server01 docker0 has a wider subnet for 10.1.2.128 than leaf02$/),
  ])
})

it.each([
  ['from: [leaf01, role=web], reach: leaf02', 'role=web matches no node'],
  ['from: leaf01, never: db01', 'db01 matches no node'],
  ['from: 10.9.0.0/16, never: leaf02', 'no node has an address in 10.9.0.0/16'],
  ['from: leaf01, never: leaf02, vrf: red', 'leaf01 has no VRF red'],
  ['from: leaf01, never: leaf01', 'no pair'],
  ['from: 10.1.1.101, reach: [leaf01, "fd00::1"]', 'no IPv6 address'],
  ['from: leaf01, reach: 10.1.2.77', 'no ARP entry for 10.1.2.77'],
])('does not pass {%s}', async (rule, reason) => {
  expect(await judge(leafSpine(), rule)).toEqual(['unknown', expect.stringContaining(reason)])
})

it('the monitor has a condition for each rule, and follows the intent and the labels', async () => {
  const network = withdraw(leafSpine(), '10.1.2.0/24', 'leaf01')
  let now = 0
  let sequence = 0
  const monitor = new CheckMonitor([reachabilityCheck], new LiveModel(async () => true), {
    now: () => now,
    cost: () => 0,
  })
  const none = async () => []
  const listRules = async (rules: string) => {
    const intent = () => parseRules(`rules: {${rules}}`)
    const sources = {
      store: network.reader(),
      acceptances: none,
      blueprint: none,
      customChecks: none,
      intent,
    }
    const reports = []
    for (const end = now + 10_000; now < end; now += 2000)
      reports.push(...(await monitor.poll(sequence++, sources as never, NOW)).reports)
    const report = reports.findLast(({ id }) => id.endsWith('Intent'))
    return report?.conditions.map(({ hostname, key }) => `${hostname} ${key.split('\t')[3].split(' ')[0]}`)
  }
  const a = 'a: {from: server01, reach: server02}'
  const b = 'b: {from: role=web, reach: server02}'
  expect(await listRules('')).toEqual([])
  expect(await listRules(`${a}, ${b}`)).toEqual(['leaf01 a', 'server02 unverified'])
  setRole(network, 'server01', 'web')
  expect(await listRules(`${a}, ${b}`)).toEqual(['leaf01 a', 'leaf01 b'])
  expect(await listRules(b)).toEqual(['leaf01 b'])
})

describe('the learned intent', () => {
  const print = (network: FakeNetwork) =>
    show({ question: 'learned-intent', args: {} }, network.reader(), NOW)

  it('passes on the same network, and fails after a loss', async () => {
    const network = await withProvider().learn()
    // The spines reach the leaves, which have no route back yet.
    expect((await print(network)).warnings).toMatchObject([{ facts: { targets: 'leaf01, leaf02' } }])
    for (const leaf of [1, 2])
      for (const n of [1, 2])
        network.route(`leaf0${leaf}`, `10.0.0.2${n}/32`, [
          `${linkLocal(`spine0${n}`, `swp${leaf}`)}: swp5${n}`,
        ])
    const { body, warnings } = await print(network)
    expect(warnings).toEqual([])
    expect(body).toMatch(/^rules:\n {2}to-0.0.0.0_0:\n/)
    expect(await judgeFile(network, body)).toEqual(['passed'])
    expect((await judgeFile(withdraw(network, '0.0.0.0/0', 'leaf02'), body))[0]).toBe('failed')
    const later = await print(network)
    expect(later.warnings).toMatchObject([{ code: 'intent-omitted' }])
    expect(await judgeFile(network, later.body)).toEqual(['passed'])
  })

  testAtScale('is short for 1,000 nodes', async () => {
    suspendDeadlines()
    const network = new FakeNetwork().node('spine1', '10.255.0.1')
    for (let i = 1; i < 1000; i++) {
      const leaf = `leaf${i}`
      const port = `swp${i}`
      const ip = `10.0.${i >> 8}.${i & 255}`
      const toMac = (side: number) =>
        `02:0${side}:00:00:0${i >> 8}:${(i & 255).toString(16).padStart(2, '0')}`
      network.node(leaf, ip).cable(leaf, 'swp1', 'spine1', port)
      network.neighbor(leaf, 'swp1', 'fe80::1', network.link('spine1', port, { macAddress: toMac(1) }))
      network.neighbor('spine1', port, 'fe80::2', network.link(leaf, 'swp1', { macAddress: toMac(2) }))
      network.route(leaf, '10.0.0.0/8', ['fe80::1: swp1']).route('spine1', `${ip}/32`, [`fe80::2: ${port}`])
    }
    network.route('spine1', '10.0.0.0/8', [], { type: 'blackhole' })
    const { body, warnings } = await print(await network.learn())
    expect(warnings).toEqual([])
    expect(body).toBe(
      'rules:\n  to-10.0.0.0_8:\n    from: leaf*\n    reach: 10.0.0.0/8\n  to-leaf1:\n    from: "*"\n    reach: "*"\n',
    )
    expect(await judgeFile(network, body)).toEqual(['passed'])
  })
})

import { describe, expect, it, onTestFinished, vi } from 'vitest'
import { groupIntoParts } from '../../../src/checks/reachability/stop-diagnosis.ts'
import { linuxRulesetTable } from '../../../src/collect/linux/filter/ruleset.ts'
import type { IntentRule } from '../../../src/settings/intent/schema.ts'
import { listNumbers, listSides, readLimit, runCheck } from '../../support/limits.ts'
import { FakeNetwork, linkLocal } from '../../support/query/fake-network.ts'
import { putChain, toChainRow } from '../../support/query/fake-rulesets.ts'
import { poll } from '../../support/query/polled-network.ts'
import { suspendDeadlines, testAtScale } from '../../support/thorough.ts'
import { leafSpine, traceJson } from '../query/trace/helpers.ts'

/** Lists the distinct ends of the paths from server01 to server02. */
async function traceEnds(network: FakeNetwork): Promise<string> {
  const { paths } = await traceJson(network, '10.1.2.101', 'server01')
  return [
    ...new Set(paths.map(({ verdict, unverified }) => (/jump c/.test(unverified) ? 'unverified' : verdict))),
  ]
    .sort()
    .join(' ')
}

const withoutRoute = (hostname: string) =>
  leafSpine().drop('route', (one) => one.hostname === hostname && one.row.prefix === '10.1.2.0/24')

const putPlainChain = (network: FakeNetwork, name: string, rule: string) =>
  network.put('ruleset', 'leaf02', {
    ...toChainRow(name, [rule]),
    type: null,
    hook: null,
    priority: null,
    policy: null,
  })

/** leaf02 drops what it forwards, after this many jumps. */
function nestChains(count: number): FakeNetwork {
  const network = putChain(leafSpine(), 'leaf02', 'forward', ['jump c0'])
  for (const n of listNumbers(count))
    putPlainChain(network, `c${n}`, n < count - 1 ? `jump c${n + 1}` : 'drop')
  return network
}

const TRACES: [name: string, build: (count: number) => FakeNetwork, atLimit: string, past: string][] = [
  [
    'MAX_UNDECIDED_RULES',
    (count) =>
      putChain(leafSpine(), 'leaf01', 'prerouting', ['meta mark set jhash ip saddr mod 256']).rules(
        'leaf01',
        ...listNumbers(count).map((n) => [`from all fwmark 0x${n + 1}`, 'lookup main'] as const),
      ),
    'delivered',
    'unknown',
  ],
  [
    'MAX_OWNER_MACS',
    (count) => {
      const network = leafSpine().drop('neighbor', ({ hostname }) => hostname === 'server01')
      for (const n of listNumbers(count - 1)) {
        network.node(`other${n}`).link(`other${n}`, 'swp1')
        network.address(`other${n}`, 'swp1', '10.1.1.1/24')
      }
      return network
    },
    'delivered',
    'unknown',
  ],
  [
    'MAX_RECURSION_DEPTH',
    (count) => {
      const network = withoutRoute('leaf02').route('leaf02', '10.1.2.0/24', ['via 10.9.0.1'])
      for (const n of listNumbers(count))
        network.route('leaf02', `10.9.${n}.1/32`, [
          n < count - 1 ? `via 10.9.${n + 1}.1` : '10.1.2.101: swp1',
        ])
      return poll(network, 'leaf02')
    },
    'delivered',
    'unknown',
  ],
  [
    'MAX_RULE_CHARS',
    (count) => putChain(leafSpine(), 'leaf02', 'forward', [`${'drop comment "'.padEnd(count - 1, 'x')}"`]),
    'dropped',
    'dropped',
  ],
  ['MAX_JUMP_DEPTH', nestChains, 'dropped', 'unverified'],
  [
    'MAX_MARKS_PER_CHAIN',
    (count) => {
      const rules = listNumbers(count).map((n) => `meta mark set 0x${n + 1} jump c0`)
      return putPlainChain(putChain(leafSpine(), 'leaf02', 'forward', rules), 'c0', 'udp dport 53 drop')
    },
    'delivered',
    'unverified',
  ],
  [
    'MAX_BRANCHES',
    (count) => {
      const rules = listNumbers(count - 1).map(() => 'numgen random mod 2 0 jump c0')
      return putPlainChain(putChain(leafSpine(), 'leaf02', 'forward', rules), 'c0', 'drop')
    },
    'delivered dropped',
    'dropped unverified',
  ],
  [
    'MAX_RANDOM_VALUES',
    (count) => {
      const network = putChain(leafSpine(), 'leaf02', 'forward', [`numgen random mod ${count} @few jump c0`])
      network.put('ruleset', 'leaf02', { ...toChainRow('few', ['7'], 'set'), hook: null })
      return putPlainChain(network, 'c0', 'drop')
    },
    'delivered dropped',
    'unverified',
  ],
]

it.each(TRACES)('a trace at %s and past it', async (name, build, ...expected) => {
  expect(await Promise.all(listSides(name).map((count) => traceEnds(build(count))))).toEqual(expected)
})

it('a gateway with more than MAX_NEXT_HOPS keeps an unknown one for the rest', async () => {
  const check = async (count: number) => {
    const network = withoutRoute('leaf02').route('leaf02', '10.1.2.0/24', ['via 10.9.0.1'])
    const { macAddress } = network.rows('neighbor').find(({ row }) => row.ipAddress === '10.1.2.101')!.row
    const gateways = listNumbers(count).map((n) => `10.8.0.${n + 1}`)
    for (const ip of gateways) network.neighbor('leaf02', 'swp1', ip, String(macAddress))
    network.route(
      'leaf02',
      '10.9.0.1/32',
      gateways.map((ip) => `${ip}: swp1`),
    )
    return (await traceJson(poll(network, 'leaf02'), '10.1.2.101', 'leaf02')).verdict
  }
  expect(await Promise.all(listSides('MAX_NEXT_HOPS').map(check))).toEqual(['delivered', 'unknown'])
})

describe('intent', () => {
  const checkRule = (network: FakeNetwork, kind: IntentRule['kind'], source: string, targets: string[]) =>
    runCheck(network, 'reachability', { tests: '3' }, [{ name: 'r', kind, sources: [source], targets }])

  testAtScale('is cut short past MAX_DESTINATIONS', async () => {
    suspendDeadlines()
    const check = async (count: number) => {
      // A rule without sources uses up the limit at little cost.
      const filler = listNumbers(count - 1).map((n) => `11.0.${n >> 8}.${n & 255}`)
      const rules: IntentRule[] = [
        { name: 'first', kind: 'reach', sources: ['none'], targets: filler },
        { name: 'last', kind: 'reach', sources: ['a'], targets: ['192.0.2.1'] },
      ]
      return (await runCheck(new FakeNetwork().node('a', '10.0.0.1'), 'reachability', { tests: '3' }, rules))
        .outcome
    }
    const [at, past] = listSides('MAX_DESTINATIONS')
    expect([await check(at), await check(past)]).toEqual(['failed', 'cut short'])
  })

  testAtScale('is cut short if the paths to a filter take more than MAX_TRACE_STEPS', async () => {
    suspendDeadlines()
    const check = async (stages: number) => {
      const network = new FakeNetwork().node('r0', '10.0.0.1')
      for (const n of listNumbers(stages)) {
        const near = `r${n}`
        const far = `r${n + 1}`
        network.node(far).routed(near, 'out1', far, 'in1').routed(near, 'out2', far, 'in2')
        network.route(
          near,
          '10.0.0.2/32',
          [1, 2].map((i) => `${linkLocal(far, `in${i}`)}: out${i}`),
        )
      }
      putChain(network.address(`r${stages}`, 'lo', '10.0.0.2/32'), `r${stages}`, 'input', [
        'limit rate 1/second drop',
      ])
      return (await checkRule(network, 'never', 'r0', ['10.0.0.2'])).outcome
    }
    const stages = Math.ceil(Math.log2(readLimit('MAX_TRACE_STEPS', 'violation-search')))
    expect([await check(stages - 6), await check(stages)]).toEqual(['unknown', 'cut short'])
  })

  it('does not pass behind more jumps than MAX_JUMP_DEPTH, and nor do the learned pairs', async () => {
    const [at, past] = listSides('MAX_JUMP_DEPTH').map(nestChains)
    const check = async (network: FakeNetwork, kind: 'reach' | 'never') =>
      (await checkRule(network, kind, 'server01', ['server02'])).outcome
    expect([await check(at!, 'reach'), await check(past!, 'reach')]).toEqual(['failed', 'unknown'])
    expect([await check(at!, 'never'), await check(past!, 'never')]).toEqual(['passed', 'unknown'])
    past!.baseline = (await leafSpine().learn()).baseline
    expect((await runCheck(past!, 'reachability')).outcome).toBe('unknown')
  })

  it('does not pass a rule whose set is too large to collect', async () => {
    const check = async (outputs: string[]) => {
      const network = await leafSpine().learn()
      for (const row of linuxRulesetTable.parse(outputs)) network.put('ruleset', 'leaf02', row)
      const { outcome } = await checkRule(network, 'reach', 'server01', ['server02'])
      return [outcome, (await runCheck(network, 'reachability')).outcome]
    }
    const toListing = (count: number) => [
      `table inet fw {\n\tset bans {\n\t\ttype ipv4_addr
\t\telements = { ${listNumbers(count).map((n) => `198.18.${n >> 8}.${n & 255}`)} }\n\t}
\tchain forward {\n\t\ttype filter hook forward priority filter; policy accept;
\t\tip saddr @bans drop\n\t}\n}\n`,
      '',
    ]
    const toIpset = (options: string) => [
      '',
      '# iptables-save\n*filter\n:FORWARD ACCEPT [0:0]\n[0:0] -A FORWARD -m set --match-set bans src -j DROP\n',
      `create bans hash:ip family inet ${options} # large\n`,
    ]
    expect(await check(toListing(100))).toEqual(['passed', 'passed'])
    expect(await check(toListing(5000))).toEqual(['unknown', 'unknown'])
    expect(await check(toIpset('maxelem 65536'))).toEqual(['unknown', 'unknown'])
    // Elements that expire are never reported, whatever their number.
    expect(await check(toIpset('timeout 600'))).toEqual(['passed', 'passed'])
  })

  it('is unknown behind more undecided rules than MAX_NESTED_GUESSES', async () => {
    const check = async (count: number) => {
      const network = new FakeNetwork().node('r0', '10.0.0.1')
      for (const n of listNumbers(count)) {
        const near = `r${n}`
        const far = `r${n + 1}`
        network.node(far).routed(near, 'out1', far, 'in1').routed(near, 'out2', far, 'in2')
        for (const [i, vrf] of ['default', 'table-7'].entries())
          network.route(near, '10.0.0.2/32', [`${linkLocal(far, `in${i + 1}`)}: out${i + 1}`], { vrf })
        network.rules(near, ['from all fwmark 0x7', 'lookup 7'])
      }
      putChain(network.address(`r${count}`, 'lo', '10.0.0.2/32'), `r${count}`, 'input', ['drop'])
      return (await checkRule(network, 'reach', 'r0', ['10.0.0.2'])).outcome
    }
    expect(await Promise.all(listSides('MAX_NESTED_GUESSES').map(check))).toEqual(['failed', 'unknown'])
  })

  it('is cut short after MAX_DURATION_MS', async () => {
    const check = async (elapsedMs: number) => {
      let now = 0
      const fakeClock = vi.spyOn(performance, 'now').mockImplementation(() => (now += elapsedMs))
      onTestFinished(() => fakeClock.mockRestore())
      return (await checkRule(withoutRoute('leaf01'), 'reach', 'server01', ['10.1.2.101'])).outcome
    }
    const limitMs = readLimit('MAX_DURATION_MS', 'rule-evaluator')
    expect([await check(limitMs - 1), await check(limitMs)]).toEqual(['failed', 'cut short'])
  })

  it.each(listSides('MAX_FINDINGS_PER_RULE'))('counts the pairs of all %i failing nodes', async (count) => {
    const network = new FakeNetwork()
    for (const n of listNumbers(count)) network.node(`r${n}`, `10.0.0.${n + 1}`)
    const { failedNodes } = await checkRule(network, 'reach', '*', ['192.0.2.1'])
    expect(failedNodes.reduce((sum: number, { pairs }) => sum + Number(pairs), 0)).toBe(count)
  })
})

it.each(listSides('MAX_PARTS'))('each of %i failed objects is in a part', (count) => {
  const parts = groupIntoParts(listNumbers(count), String, 'rest')
  expect(parts.flatMap(([, items]) => items)).toEqual(listNumbers(count))
})

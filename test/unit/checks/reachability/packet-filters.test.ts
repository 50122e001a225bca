import { describe, expect, it } from 'vitest'
import { parseIntentFile } from '../../../../src/admin/uploads/intent-file.ts'
import { ageOut, createEdgeNetwork, DB } from '../../../support/query/edge-network.ts'
import { type FakeNetwork, linkLocal } from '../../../support/query/fake-network.ts'
import { NOW, show } from '../../../support/query/fake-reader.ts'
import { putChain } from '../../../support/query/fake-rulesets.ts'
import { leafSpine, overlay } from '../../query/trace/helpers.ts'

/** Returns the verdict of `check reachability`, followed by its reasons. */
async function check(network: FakeNetwork, rule?: string): Promise<string[]> {
  const intent = async () =>
    rule ? (await parseIntentFile('intent.yml', `rules: {r: {${rule}}}`)).rules : []
  const request = { question: 'check-reachability', args: { json: true } } as const
  const { body } = await show(request, network.reader(), NOW, undefined, [], undefined, { intent })
  const { verdict, failedNodes, unknownNodes } = JSON.parse(body)
  return [verdict, ...[...failedNodes, ...unknownNodes].map(({ reason }) => reason)]
}

const ONE_PAIR = 'ip saddr 10.1.1.101 ip daddr 10.1.2.101 drop'

describe('check reachability with packet filters', () => {
  it('fails for a dropped pair only once it has worked', async () => {
    expect(await check(await putChain(leafSpine(), 'leaf02', 'forward', [ONE_PAIR]).learn())).toEqual([
      'passed',
    ])
    expect(await check(putChain(await leafSpine().learn(), 'leaf02', 'forward', [ONE_PAIR]))).toEqual([
      'failed',
      `a packet filter on leaf02 drops it (nftables inet fw forward: ${ONE_PAIR})`,
    ])
  })

  it('passes firewalls that have always dropped pings, even from their own subnet', async () => {
    const network = overlay()
    for (const node of ['server02', 'leaf02']) putChain(network, node, 'input', ['ip protocol icmp drop'])
    expect(await check(await network.learn())).toEqual(['passed'])
  })

  it('does not fail on a rule that it cannot evaluate', async () => {
    const network = putChain(await leafSpine().learn(), 'leaf02', 'forward', [
      'limit rate over 5/second drop',
    ])
    expect(await check(network)).toEqual(['passed'])
  })

  it('fails for the tunnel traffic of two VTEPs without a baseline', async () => {
    const network = putChain(overlay(), 'leaf02', 'input', ['udp dport 4789 drop'])
    expect(await check(network)).toEqual(['failed', expect.stringContaining('udp dport 4789 drop')])
  })

  it('fails when the ingress chain of a bridge port starts to drop', async () => {
    const network = putChain(
      await overlay().learn(),
      'leaf02',
      'ingress',
      ['ip protocol icmp drop'],
      'filter',
      ['swp1'],
    )
    expect(await check(network)).toEqual(['failed', expect.stringContaining('netdev fw ingress')])
  })

  it('fails when a pair loses the NAT that its replies need, but not if it never had any', async () => {
    const createNetwork = (rules: string[]) =>
      putChain(leafSpine(), 'leaf01', 'postrouting', rules, 'nat').drop(
        'route',
        ({ hostname, row }) => row.prefix === '10.1.1.0/24' && /spine|leaf02/.test(hostname),
      )
    const translated = await createNetwork([
      'ip saddr 10.1.1.0/24 oifname "swp5*" snat ip to 10.0.0.11',
    ]).learn()
    expect(await check(translated)).toEqual(['passed'])
    expect(await check(await createNetwork([]).learn())).toEqual(['passed'])
    const lost = Object.assign(createNetwork([]), { baseline: translated.baseline })
    expect(await check(lost)).toEqual(['failed', expect.stringContaining('no route to 10.1.1.101')])
  })

  it.each([
    ['passed', 'reach', ['ct state established accept', 'iifname "swp1" drop']],
    ['failed', 'reach', ['iifname "swp1" drop']],
    ['failed', 'reach', [ONE_PAIR]],
    ['passed', 'never', [ONE_PAIR]],
    ['failed', 'never', ['tcp dport 22 drop']],
    ['unknown', 'never', ['tcp dport 22 accept', 'drop']],
    ['unknown', 'never', ['limit rate over 5/second drop']],
    ['failed', 'never', ['meta mark 0x00000001 drop']],
  ])('has %s a rule of the kind %s behind %j', async (verdict, kind, rules) => {
    const network = putChain(leafSpine(), 'leaf02', 'forward', rules)
    expect((await check(network, `from: server01, ${kind}: server02`))[0]).toBe(verdict)
  })
})

describe('never', () => {
  const RULE = 'from: server01, never: server02'
  /** leaf02 forwards only what NAT has sent to server02. */
  const publish = (rule: string) =>
    putChain(
      putChain(leafSpine(), 'leaf02', 'forward', ['ct status dnat accept', 'drop']),
      'leaf02',
      'prerouting',
      [rule],
      'nat',
    )

  it.each([
    [
      'failed',
      'ip daddr 10.0.0.12 udp dport 5353 dnat ip to 10.1.2.101:53',
      'through 10.0.0.12 UDP port 5353',
    ],
    ['failed', 'ip daddr 10.1.2.200 dnat ip to 10.1.2.101', 'through 10.1.2.200: leaf02 translates'],
    ['failed', 'fib daddr type local dnat ip to tcp dport map { 80 : 10.1.2.101 . 8080 }', 'TCP port 80'],
    ['unknown', 'ip daddr 10.0.0.12 meta l4proto sctp dnat ip to 10.1.2.101', 'leaf02 may translate'],
    ['unknown', 'ip daddr 10.0.0.12 tcp dport 80 dnat ip to 10.1.2.100-10.1.2.102', 'leaf02 may translate'],
  ])('has %s behind `%s`', async (verdict, rule, reason) => {
    expect(await check(publish(rule), RULE)).toEqual([verdict, expect.stringContaining(reason)])
  })

  it('passes if the translation leads elsewhere, or its packets are dropped', async () => {
    const rule = (ip: string) => `ip daddr 10.0.0.12 tcp dport 80 dnat ip to ${ip}`
    expect(await check(publish(rule('10.1.2.102')), RULE)).toEqual(['passed'])
    expect(await check(putChain(publish(rule('10.1.2.101')), 'server02', 'input', ['drop']), RULE)).toEqual([
      'passed',
    ])
  })

  it('follows two translations', async () => {
    const network = publish('ip daddr 10.0.0.12 tcp dport 80 dnat ip to 10.1.2.101')
    putChain(
      network,
      'leaf01',
      'prerouting',
      ['ip daddr 10.1.1.1 tcp dport 81 dnat ip to 10.0.0.12:80'],
      'nat',
    )
    putChain(network, 'leaf01', 'forward', ['ct status dnat accept', 'drop'])
    expect(await check(network, RULE)).toEqual([
      'failed',
      expect.stringContaining('through 10.1.1.1 TCP port 81'),
    ])
  })

  it('does not pass if only pings lack a route', async () => {
    const network = leafSpine().rules('leaf01', ['from all ipproto icmp', 'blackhole'])
    expect(await check(network, RULE)).toContainEqual(expect.stringContaining('another route'))
  })
})

it('fails a pair whose drop follows an undecided policy rule, or is of a marked reply', async () => {
  const create = (...rules: string[]) =>
    putChain(leafSpine(), 'leaf01', 'prerouting', rules).rules(
      'leaf01',
      ['from all fwmark 0x7 iif swp1', 'lookup 7'],
      ['from all fwmark 0x8', 'blackhole'],
    )
  const undecided = () =>
    create('limit rate 5/second meta mark set 0x00000007').route(
      'leaf01',
      '10.1.2.0/24',
      [`${linkLocal('spine02', 'swp1')}: swp52`],
      { vrf: 'table-7' },
    )
  const network = await undecided().learn()
  expect(await check(network)).toEqual(['passed'])
  expect((await check(putChain(network, 'server02', 'input', ['ip saddr 10.1.1.101 drop'])))[0]).toBe(
    'failed',
  )
  const marked = create('meta mark set ct mark', 'iifname "swp1" ct state new ct mark set 0x00000008')
  expect(await check(Object.assign(marked, { baseline: network.baseline }))).toContainEqual(
    expect.stringContaining('on the return path, leaf01 matched'),
  )
})

it('fails a pair whose frames are dropped for the mark of their outer packet', async () => {
  const network = (await overlay().learn()).settings('leaf02', 'bridge', { bridgeNetfilter: ['ip'] })
  putChain(network, 'leaf02', 'forward', ['meta mark 0x00000001 drop'])
  expect(await check(network)).toEqual(['passed'])
  putChain(network, 'leaf02', 'input', ['udp dport 4789 meta mark set 0x00000001'])
  expect(await check(network)).toEqual(['failed', expect.stringContaining('meta mark 0x00000001 drop')])
})

describe('intent for a host without an agent', () => {
  const checkRule = async (rule: string, change = (network: FakeNetwork) => network) => {
    const findings = await check(change(await createEdgeNetwork().learn()), rule)
    return findings.find((text) => text.startsWith('rule r')) ?? 'passed'
  }
  const drop = (rule: string) => (network: FakeNetwork) => putChain(network, 'leaf02', 'forward', [rule])

  it('reaches it at its port, and needs its reply', async () => {
    const rule = `from: server01, reach: ${DB.ip}`
    expect(await checkRule(rule)).toBe('passed')
    expect(
      await checkRule(rule, (network) => ageOut(network).change('leaf02', 'swp7', { master: 'br20' })),
    ).toContain('swp7')
    expect(await checkRule(rule, drop(`ip saddr ${DB.ip} drop`))).toContain('on the return path')
    expect(await checkRule(`from: server01, never: ${DB.ip}`)).toContain('delivered to its port on leaf02')
  })

  it('follows its own packets', async () => {
    const reach = `from: ${DB.ip}, reach: server01`
    const never = `from: ${DB.ip}, never: server01`
    expect([await checkRule(reach), await checkRule(never, drop(`ip saddr ${DB.ip} drop`))]).toEqual([
      'passed',
      'passed',
    ])
    expect(await checkRule(never)).toContain(`${DB.ip} must never reach server01: delivered`)
    expect(await checkRule(`from: ${DB.ip}, never: 172.16.10.51`, drop('drop'))).toContain(
      'is in the subnet of a target',
    )
  })
})

import { describe, expect, it } from 'vitest'
import { parseIntentFile } from '../../../../src/server/api/settings/intent-file.ts'
import type { FakeNetwork } from '../../../support/query/fake-network.ts'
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

import { describe, expect, it } from 'vitest'
import { type FakeNetwork, linkLocal } from '../../../support/query/fake-network.ts'
import { putChain } from '../../../support/query/fake-rulesets.ts'
import { twoSites } from '../../../support/query/tunnel-network.ts'
import { leafSpine, overlay, traceJson } from './helpers.ts'

const SOURCE = '10.1.1.101'
const TARGET = '10.1.2.101'
const UNDECIDED = 'limit rate 5/second'

/** Lists the distinct outcomes of a packet and its reply. */
async function listOutcomes(network: FakeNetwork, to = TARGET, from = SOURCE, args = {}): Promise<string> {
  const { paths, back } = await traceJson(network, to, from, { bidir: true, ...args })
  const all = paths.some(({ verdict }) => verdict === 'delivered') ? [...paths, ...back.paths] : paths
  return [...new Set(all.map(({ verdict, unverified }) => (unverified ? 'unverified' : verdict)))]
    .sort()
    .join(' ')
}

describe('a policy rule for a mark', () => {
  const create = (rule: string, action = 'blackhole') =>
    putChain(leafSpine(), 'leaf01', 'prerouting', [rule])
      .rules('leaf01', ['from all fwmark 0x7', action])
      .route('leaf01', '10.1.2.0/24', [`${linkLocal('spine02', 'swp1')}: swp52`], { vrf: 'table-7' })

  it('applies only to the packets that get it', async () => {
    const network = create('tcp dport 80 meta mark set 0x00000007')
    expect(await listOutcomes(network)).toBe('delivered')
    expect(await listOutcomes(network, TARGET, SOURCE, { 'dst-port': '80' })).toBe('dropped')
  })

  it('does not see the mark of another node', async () => {
    const network = putChain(create('accept'), 'server01', 'output', ['meta mark set 0x00000007'])
    expect(await listOutcomes(network)).toBe('delivered')
  })

  it('sees the mark that a reply gets from its connection', async () => {
    const network = putChain(leafSpine(), 'leaf01', 'prerouting', [
      'meta mark set ct mark',
      'iifname "swp1" ct state new ct mark set 0x00000007',
    ]).rules('leaf01', ['from all fwmark 0x7', 'blackhole'])
    expect([await listOutcomes(network), await listOutcomes(network, SOURCE, TARGET)]).toEqual([
      'delivered dropped',
      'delivered',
    ])
  })

  it('is followed both ways if the mark is not known', async () => {
    const rule = `${UNDECIDED} meta mark set 0x00000007`
    expect(await listOutcomes(create(rule, 'lookup 7'))).toBe('delivered')
    expect(await listOutcomes(create(rule))).toBe('delivered unknown')
    expect(await listOutcomes(putChain(create(rule, 'lookup 7'), 'server02', 'input', ['drop']))).toBe(
      'dropped',
    )
  })
})

describe('a tunnel', () => {
  it('of VXLAN gives the frame the mark of the outer packet', async () => {
    const network = overlay().settings('leaf02', 'bridge', { bridgeNetfilter: ['ip'] })
    putChain(network, 'leaf02', 'input', ['udp dport 4789 meta mark set 0x00000001'])
    putChain(network, 'leaf02', 'forward', ['meta mark 0x00000001 drop'])
    expect(await listOutcomes(network, 'server02', 'server01')).toBe('dropped')
  })

  it.each([
    ['gre', 'dropped'],
    ['wireguard', 'delivered'],
  ] as const)('of %s is %s by a rule for the mark of the other packet', async (type, outcome) => {
    for (const [site, marking, dropping] of [
      ['site1', 'forward', 'output'],
      ['site2', 'input', 'forward'],
    ] as const) {
      const network = putChain(twoSites(type, true), site, marking, ['meta mark set 0x00000001'])
      putChain(network, site, dropping, ['meta mark 0x00000001 drop'])
      expect((await traceJson(network, '10.2.0.10', 'h1')).verdict).toBe(outcome)
    }
  })
})

describe('branches', () => {
  it('give a random choice one path each', async () => {
    const lossy = putChain(leafSpine(), 'leaf02', 'forward', ['numgen random mod 100 < 15 drop'])
    expect(await listOutcomes(lossy)).toBe('delivered dropped')
    const service = `dnat ip to numgen random mod 2 map { 0 : ${TARGET}, 1 : 10.0.0.12 }`
    const { paths } = await traceJson(
      putChain(leafSpine(), 'leaf01', 'prerouting', [service], 'nat'),
      '10.96.0.1',
      SOURCE,
    )
    expect(new Set(paths.map(({ hops }) => hops.at(-1).hostname))).toEqual(new Set(['server02', 'leaf02']))
  })

  it('find a drop behind an undecided translation only if each has one', async () => {
    const create = () =>
      putChain(leafSpine(), 'leaf01', 'prerouting', [`${UNDECIDED} dnat ip to 10.0.0.12`], 'nat')
    expect(await listOutcomes(putChain(create(), 'server02', 'input', ['drop']))).toContain('unknown')
    expect(await listOutcomes(putChain(create(), 'leaf02', 'prerouting', ['drop']))).toBe('dropped')
  })
})

describe('a bridge', () => {
  const create = (bridgeNetfilter: string[] | undefined, rule: string) => {
    const network = putChain(overlay(), 'leaf01', 'forward', [rule]).change('leaf01', 'swp1', { type: 'eth' })
    return bridgeNetfilter ? network.settings('leaf01', 'bridge', { bridgeNetfilter }) : network
  }

  it.each([
    [['ip'], 'drop', 'dropped'],
    [['ip6'], 'drop', 'delivered'],
    [['ip'], 'ct state invalid drop', 'delivered'],
    [undefined, 'drop', 'unverified'],
    [undefined, 'udp dport 53 drop', 'delivered'],
  ])('that passes %j to a chain with `%s`: %s', async (families, rule, outcome) => {
    expect(await listOutcomes(create(families, rule), 'server02', 'server01')).toBe(outcome)
  })
})

it('a filter that drops ARP drops the packet, unless the sender still has its entry', async () => {
  const network = leafSpine().put('ruleset', 'server02', {
    ...{ kind: 'nftables', family: 'arp', tableName: 'fw', type: 'filter', name: 'input' },
    ...{
      hook: 'arp-input',
      priority: 0,
      devices: null,
      policy: 'drop',
      entries: ['arp operation reply accept'],
    },
  })
  expect((await traceJson(network, TARGET, SOURCE)).paths[0].unverified).toContain('drops ARP for 10.1.2.101')
  network.drop('neighbor', ({ row }) => row.ipAddress === TARGET)
  expect((await traceJson(network, TARGET, SOURCE)).paths[0].errors).toMatchObject([
    { code: 'resolution-filtered' },
  ])
})

import { describe, expect, it } from 'vitest'
import { linuxRulesetTable } from '../../../../src/collect/linux/filter/ruleset.ts'
import { putChain } from '../../../support/query/fake-rulesets.ts'
import { leafSpine, overlay, trace, traceJson } from './helpers.ts'

const SOURCE = '10.1.1.101'
const TARGET = '10.1.2.101'
const HTTPS = { 'dst-port': '443' }

/** Returns the outcome of the first path through a leaf that has these rules in its forward chain. */
async function judge(rules: string[], args = {}) {
  const [path] = (await traceJson(putChain(leafSpine(), 'leaf02', 'forward', rules), TARGET, SOURCE, args))
    .paths
  return path.unverified ? 'unverified' : path.verdict
}

describe('a trace through packet filters', () => {
  it('names the rule that drops, for the protocol that it drops', async () => {
    const network = putChain(leafSpine(), 'leaf01', 'forward', ['ip daddr 10.1.2.0/24 ip protocol tcp drop'])
    expect((await trace(network, TARGET, 'server01')).exit).toBe(0)
    const { body, exit } = await trace(network, TARGET, 'server01', { 'ip-protocol': 'tcp' })
    expect(body).toContain(
      'dropped: filter-rule(leaf01, nftables inet fw forward, ip daddr 10.1.2.0/24 ip protocol tcp drop)',
    )
    expect(exit).toBe(1)
  })

  it('says that a delivery is not verified, and exits with 0, or with 2 if strict', async () => {
    const network = putChain(leafSpine(), 'leaf02', 'forward', ['limit rate over 5/second drop'])
    const { body, exit } = await trace(network, TARGET, SOURCE)
    expect(body).toContain(
      'delivered, not verified: filter-unverified(leaf02, nftables inet fw forward, limit rate over',
    )
    expect(exit).toBe(0)
    const strict = { strict: true }
    expect((await trace(network, TARGET, SOURCE, strict)).exit).toBe(2)
    expect((await traceJson(network, TARGET, SOURCE, strict)).verdict).toBe('unknown')
    expect((await trace(leafSpine(), TARGET, SOURCE, strict)).exit).toBe(0)
  })

  it.each([
    ['delivered', ['meta mark 0x00000001 udp dport 53 drop']],
    ['delivered', ['limit rate 5/second accept']],
    ['delivered', ['tcp flags syn tcp option maxseg size set rt mtu', 'log prefix "drop it"']],
    ['delivered', ['tcp sport 1-1023 drop']],
    ['delivered', ['reject with icmpv6 port-unreachable']],
    ['dropped', ['reject with icmpx admin-prohibited']],
    ['dropped', ['meta mark set meta mark | 0x00000003', 'meta mark & 0x00000001 != 0x00000000 drop']],
    [
      'dropped',
      [
        '-j MARK --set-xmark 0x1/0x1',
        '-m limit --limit 1/sec -j MARK --set-xmark 0x2/0x2',
        '-m mark --mark 0x1/0x1 -j DROP',
      ],
    ],
    ['unverified', ['-m limit --limit 1/sec -j MARK --set-xmark 0x2/0x2', '-m mark --mark 0x2/0x2 -j DROP']],
    ['dropped', ['-m conntrack --ctorigdstport 443 --ctdir ORIGINAL -j DROP']],
    ['dropped', ['meta mark 0x00000001 drop', 'reject with icmp port-unreachable']],
    ['dropped', ['-p tcp -m tcp --dport 443 -j REJECT --reject-with tcp-reset']],
    ['unverified', ['limit rate 5/second accept', 'drop']],
    ['unverified', ['tcp sport 40000 drop']],
    ['unverified', ['ip saddr @missing drop']],
    ['unverified', ['ip saddr & 0.0.0.255 == 0.0.0.1 drop']],
    ['unverified', ['ip saddr vmap @missing']],
    ['unverified', ['jump missing', 'drop']],
    ['unverified', ['jump forward']],
    ['unverified', ['queue to 1']],
    ['unverified', ['udp dport 53 accept', 'ip ttl 1 jump {', 'drop', '}']],
    ['unverified', ['-m set --match-set blocked src -j DROP']],
  ])('is %s by %j', async (outcome, rules) => {
    expect(await judge(rules, HTTPS)).toBe(outcome)
  })

  it('does not blame a later drop on a packet that may have been translated', async () => {
    const network = putChain(
      leafSpine(),
      'leaf01',
      'prerouting',
      ['dnat to numgen inc mod 2 map @pool'],
      'nat',
    )
    expect((await traceJson(network, '192.0.2.1', SOURCE)).paths[0].unknown[0].code).toBe('nat-unknown')
  })

  it('shows the underlay the outer packet, with its size', async () => {
    const network = overlay()
    for (const spine of ['spine01', 'spine02'])
      putChain(network, spine, 'forward', ['meta l4proto icmp drop', 'meta length > 1400 drop'])
    const { paths } = await traceJson(network, 'server02', 'server01', { 'packet-size': '1350' })
    expect(paths[0]).toMatchObject({ verdict: 'delivered', tunnels: [{ vni: 10 }] })
    expect((await traceJson(network, 'server02', 'server01', { 'packet-size': '1351' })).verdict).toBe(
      'dropped',
    )
  })

  it('applies the ingress chain of a bridge port, but not that of an uplink to the inner packet', async () => {
    const filterPort = (port: string) =>
      putChain(overlay(), 'leaf02', 'ingress', ['ip protocol icmp drop'], 'filter', [port])
    expect((await traceJson(filterPort('swp51'), 'server02', 'server01', { bidir: true })).verdict).toBe(
      'delivered',
    )
    const { paths, back } = await traceJson(filterPort('swp1'), 'server02', 'server01', { bidir: true })
    expect([paths[0].verdict, back.paths[0].verdict, back.paths[0].hops.at(-1).hostname]).toEqual([
      'delivered',
      'dropped',
      'leaf02',
    ])
  })

  it('does not verify a chain that exceeds the limit of the agent', async () => {
    const rules = '\t\tip saddr 192.0.2.1 counter packets 5 bytes 9 accept\n'.repeat(2000)
    const listing = `table ip big {\n\tchain c {\n\t\ttype filter hook forward priority filter; policy drop;\n${rules}\t}\n}\n`
    const network = leafSpine()
    for (const row of linuxRulesetTable.parse([listing, ''])) network.put('ruleset', 'leaf02', row)
    expect((await traceJson(network, TARGET, SOURCE)).paths[0].unverified).toContain('too many rules')
  })

  it('refuses a port for ICMP', async () => {
    await expect(trace(leafSpine(), TARGET, SOURCE, { ...HTTPS, 'ip-protocol': 'icmp' })).rejects.toThrow(
      'ICMP has no ports',
    )
  })
})

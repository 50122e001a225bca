import { expect, it } from 'vitest'
import { createLinuxPacketFilterTable } from '../../../../src/collect/linux/filter/packet-filter.ts'
import { linuxRulesetTable } from '../../../../src/collect/linux/filter/ruleset.ts'
import type { FakeNetwork } from '../../../support/query/fake-network.ts'
import { getMac, leafSpine, overlay, traceJson } from './helpers.ts'

/** Gives a switch these rules of the FORWARD chain, as its agent would report them. */
function putAcl(network: FakeNetwork, hostname: string, rules: string[], ebtables = ''): FakeNetwork {
  const lines = rules.map((rule) => `[0:0] -A FORWARD ${rule}`)
  const saved = ['# iptables-save', '*filter', ':FORWARD ACCEPT [0:0]', ...lines].join('\n')
  for (const row of linuxRulesetTable.parse(['', saved])) network.put('ruleset', hostname, row)
  const outputs = ['', saved, undefined, undefined, undefined, ebtables]
  for (const row of createLinuxPacketFilterTable().parse(outputs)) network.put('filter', hostname, row)
  return network
}

async function judge(network: FakeNetwork, target = 'server02'): Promise<string> {
  const [path] = (await traceJson(network, target, 'server01')).paths
  return path.unverified ? 'unverified' : path.verdict
}

it.each([
  ['leaf01', '-i swp1 -j DROP'],
  ['leaf02', '-o swp1 -j DROP'],
  ['leaf01', '-i swp1 -j POLICE --set-mode pkt --set-rate 1'],
])('does not verify a frame that %s bridges past `%s`', async (hostname, rule) => {
  expect(await judge(putAcl(overlay(), hostname, [rule]))).toBe('unverified')
})

it.each([
  ['unverified', '-p IPv4 -i swp1 -j DROP'],
  ['unverified', '-i swp1 -j guests'],
  ['delivered', '-i swp1 -j ACCEPT'],
])('is %s past the rule `%s` of legacy ebtables', async (outcome, rule) => {
  const listing = `Bridge table: filter

Bridge chain: INPUT, entries: 1, policy: ACCEPT
-p ARP -j police --set-mode pkt --set-rate 400

Bridge chain: FORWARD, entries: 1, policy: ACCEPT
${rule}

Bridge chain: guests, entries: 0, policy: DROP
`
  expect(await judge(putAcl(overlay(), 'leaf01', [], listing))).toBe(outcome)
})

it('does not verify a node whose filters cannot be listed', async () => {
  expect(await judge(overlay().silent('leaf01', { filter: { since: 1, why: 'timeout' } }))).toBe('unverified')
})

/** The leaf-spine network, in which leaf01 routes for server01 on an SVI. */
function createSviNetwork(): FakeNetwork {
  const network = leafSpine()
  for (const table of ['address', 'route', 'neighbor'])
    network.drop(
      table,
      ({ hostname, row }) => hostname === 'leaf01' && JSON.stringify(row).includes('"swp1"'),
    )
  const macAddress = getMac(network, 'leaf01', 'swp1')
  const server = getMac(network, 'server01', 'eth1')
  network.change('leaf01', 'swp1', { master: 'bridge', vlans: ['10'], pvid: 10 })
  network.link('leaf01', 'bridge', { type: 'bridge', vlans: ['10'], macAddress })
  network.link('leaf01', 'vlan10', { type: 'vlan', parent: 'bridge', vlans: ['10'], macAddress })
  return network
    .address('leaf01', 'vlan10', '10.1.1.1/24')
    .neighbor('leaf01', 'vlan10', '10.1.1.101', server)
    .learned('leaf01', server, 'swp1')
    .learned('leaf01', macAddress, 'bridge', { origin: true })
}

it.each([
  ['unverified', ['-i swp1 -j DROP']],
  ['unverified', ['-i swp+ -o swp5+ -j DROP']],
  ['unverified', ['-i swp1 -j ACCEPT', '-j DROP']],
  ['delivered', ['-s 240.0.0.0/5 -i swp+ -j DROP']],
  ['delivered', ['-i swp51 -j DROP', '-o swp1 -j DROP']],
  ['dropped', ['-i vlan10 -j DROP']],
])('is %s from an SVI by %j', async (outcome, rules) => {
  expect(await judge(putAcl(createSviNetwork(), 'leaf01', rules), '10.1.2.101')).toBe(outcome)
})

it('does not verify a packet to an SVI past the rule of an egress port', async () => {
  const network = putAcl(createSviNetwork(), 'leaf01', ['-o swp1 -j DROP'])
  expect((await traceJson(network, '10.1.1.101', 'server02')).paths[0].unverified).toContain(
    '-o swp1 -j DROP',
  )
})

import { expect, test } from 'vitest'
import { parseVlanVniRanges } from '../../../../src/collect/linux/l2/vni-map.ts'
import { captured, getLinuxTable } from '../../../support/tables/fixtures.ts'

// Synthetic or separately captured output for tool versions and states that the lab cannot produce.

const AT = 1_795_446_000
const rows = (table: string, ...outputs: unknown[]) =>
  getLinuxTable(table).parse(
    outputs.map((entry) => JSON.stringify(entry)),
    1000 * AT,
  )

test('FRR 9 without EVPN has no VNIs', () => {
  expect(rows('evpn', {}, {}, {}, {})).toEqual([])
})

test('an L3 VNI without an interface is not in the kernel, even if bgpd says it is', () => {
  const vni = { vni: 4001, type: 'L3' }
  expect(rows('evpn', [{ ...vni, vxlanIntf: 'None' }], { 4001: { ...vni, inKernel: 'True' } })).toMatchObject(
    [{ inKernel: false }],
  )
})

test('OSPFv3 states use the OSPFv2 names', () => {
  const neighbors = captured('frr/ospf6-neighbors').replaceAll('"Full"', '"Twoway"')
  const all = getLinuxTable('ospf').parse([undefined, undefined, captured('frr/ospf6-interfaces'), neighbors])
  expect(new Set(all.flatMap(({ neighborStates }) => neighborStates))).toEqual(new Set(['2-Way']))
})

test.each([3600, 86_405, 30 * 86_400 + 3600])(
  'computes the reset time of a session reset %i s ago',
  (ago) => {
    for (const reported of [ago, ago % 86_400]) {
      const swp1 = { bgpTimerUpMsec: 1000 * (ago - 20), lastResetTimerMsecs: 1000 * reported }
      expect(rows('bgp-details', { default: { swp1 } })).toMatchObject([{ lastReset: AT - ago }])
    }
  },
)

test('a container ignores link aliases and does not masquerade on an internal network', () => {
  const container = { Id: 'ab', Names: ['/app/db', '/postgres'], NetworkSettings: { Networks: { back: {} } } }
  const network = { Name: 'back', Driver: 'bridge', Internal: true }
  expect(rows('docker-container', [container], [network])).toMatchObject([
    { name: 'postgres', ipMasq: false },
  ])
})

test('two unbridged VXLAN interfaces can have the same MAC address', () => {
  const names = ['vx10', 'vx20']
  const entries = names.map((ifname) => ({
    mac: '02:00:00:00:00:01',
    ifname,
    dst: '10.0.0.1',
    flags: ['self'],
  }))
  const links = names.map((ifname, i) => ({ ifindex: i + 2, ifname, linkinfo: { info_kind: 'vxlan' } }))
  expect(rows('mac', entries, links).map(({ egressPort }) => egressPort)).toEqual(names)
})

test('a rule includes its masks and suppress options', () => {
  const rule = { priority: 5, src: 'all', table: 'main', dport: 1024 }
  const all = rows(
    'rule',
    [
      { ...rule, dport_mask: '0xffff' },
      { ...rule, dport_mask: '0xfc00', suppress_ifgroup: '5' },
    ],
    [],
  )
  expect(all.map(({ packets, action }) => `${packets} ${action}`)).toEqual([
    'from all dport 1024 lookup main',
    'from all dport 1024/0xfc00 lookup main suppress_ifgroup 5',
  ])
})

test('BFD can have two sessions between the same addresses', () => {
  const session = { peer: '10.0.0.2', local: '10.0.0.1', status: 'up' }
  expect(rows('bfd', [session, { ...session, multihop: true }])).toHaveLength(2)
})

test('the stratum is null if timesyncd does not report one', () => {
  expect(getLinuxTable('ntp').parse(['timesyncd\nSynchronized \nAge=20\n'])).toMatchObject([
    { stratum: null },
  ])
})

test('the multipath routes of iproute2 4.20, which are not JSON, equal those of 6.1', () => {
  const parseRoutes = (version) => {
    const outputs = [4, 6].map((family) => captured(`multipath-ipv${family}-iproute2-${version}.txt`))
    return getLinuxTable('route').parse([...outputs, '[]'])
  }
  const old = parseRoutes('4.20')
  const current = parseRoutes('6.1')
  expect(old).toEqual(current)
  expect(old?.find(({ prefix }) => prefix === '10.1.0.0/16')?.nexthops).toEqual([
    '10.0.0.6: swp2',
    '192.0.2.7: swp1 (weight 3)',
    '198.51.100.7: swp3 (linkdown)',
  ])
})

test('reads the VLAN-to-VNI map of iproute2 4.20, which is not JSON', () => {
  // The final `[]` is the script's fallback after `bridge` has aborted.
  const format = (tunnels: string) =>
    `[{"ifname":"bridge","vlans":["tunnel":[]},{"ifname":"vxlan0","vlans":["tunnel":[${tunnels}]}[]\n`
  expect(parseVlanVniRanges(format(''))).toEqual([])
  expect(parseVlanVniRanges(format('{"vlan":10,"vlanEnd":11,"tunid":1010,"tunidEnd":1011}'))).toEqual([
    { port: 'vxlan0', vlan: 10, vni: 1010, last: 1011 },
  ])
})

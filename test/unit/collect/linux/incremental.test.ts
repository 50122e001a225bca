import { expect, it } from 'vitest'
import { linuxMacTable } from '../../../../src/collect/linux/l2/mac.ts'
import { linuxRouteTable } from '../../../../src/collect/linux/l3/route.ts'
import type { JsonObject, KernelEvent } from '../../../../src/tables/core/source-definitions.ts'
import { parseNexthop } from '../../../../src/tables/l3/route.ts'

const via = (gateway: string, overrides: JsonObject = {}): JsonObject => ({
  type: 'unicast',
  dst: '10.0.0.0/24',
  gateway,
  dev: 'swp1',
  table: 'main',
  protocol: 'bgp',
  ...overrides,
})
const kernelEvent = (
  op: KernelEvent['op'],
  item: JsonObject,
  kind: KernelEvent['kind'] = 'ipv4-route',
): KernelEvent => ({ kind, op, item })
const applyEvent = (items: readonly JsonObject[], event: KernelEvent) =>
  linuxRouteTable.incremental!.applyEvent(items, event)
const a = via('192.0.2.1')
const b = via('192.0.2.2')

it('adds, replaces and removes a route without affecting its siblings', () => {
  expect(applyEvent([], kernelEvent('added', a))).toEqual([a])
  expect(applyEvent([a], kernelEvent('replaced', b))).toEqual([b])
  expect(applyEvent([a, b], kernelEvent('gone', a))).toEqual([b])
  expect(applyEvent([via('192.0.2.1', { metric: 7 })], kernelEvent('added', b))).toHaveLength(2)
})

it('ignores events that the dump already reflects', () => {
  expect(applyEvent([b], kernelEvent('gone', a))).toEqual([b])
  expect(applyEvent([b], kernelEvent('added', b))).toEqual([b])
  expect(applyEvent([a, b], kernelEvent('added', a))).toEqual([a, b])
})

it('marks the IPv4 routes that an earlier one with the same metric shadows', () => {
  const buildRows = linuxRouteTable.incremental!.createRowBuilder([], [])
  const listHops = (prefix: string, ...items: JsonObject[]) => buildRows(prefix, items)[0]!.nexthops
  const both = ['192.0.2.1: swp1', '192.0.2.2: swp1']
  expect(listHops('10.0.0.0/24', b, a)).toEqual(['192.0.2.1: swp1 (shadowed)', '192.0.2.2: swp1'])
  expect(listHops('10.0.0.0/24', { ...a, flags: ['dead'] }, b)).toEqual([`${both[0]} (dead)`, both[1]])
  expect(listHops('0.0.0.0/0', b, a)).toEqual(both)
  expect(listHops('2001:db8::/64', b, a)).toEqual(both)
  expect(parseNexthop('192.0.2.1: swp1 (shadowed)')).toMatchObject({ isDead: true })
})

it('marks the later of two IPv6 routes without a gateway, unless they are link-local', () => {
  const buildRows = linuxRouteTable.incremental!.createRowBuilder([], [])
  const listHops = (prefix: string) => buildRows(prefix, [{ dev: 'swp1' }, { dev: 'vrrp6' }])[0]!.nexthops
  expect(listHops('2001:db8::/64')).toEqual(['swp1', 'vrrp6 (shadowed)'])
  expect(listHops('fe80::/64')).toEqual(['swp1', 'vrrp6'])
})

it('marks none of the local routes of an unnumbered address', () => {
  const buildRows = linuxRouteTable.incremental!.createRowBuilder([], [])
  const items = ['lo', 'swp1'].map((dev) => ({ type: 'local', table: 'local', dev }))
  expect(buildRows('10.0.0.1/32', items)).toMatchObject([{ type: 'local', nexthops: ['lo', 'swp1'] }])
})

it('requests a dump when an event is ambiguous', () => {
  // The new route may come before or after the other.
  expect(applyEvent([a], kernelEvent('added', b))).toBeUndefined()
  expect(applyEvent([a, b], kernelEvent('replaced', b))).toBeUndefined()
  const multipath = via('', {
    gateway: undefined,
    nexthops: [{ gateway: '2001:db8::1' }, { gateway: '2001:db8::2' }],
  })
  const single = via('2001:db8::1', { dev: undefined })
  expect(applyEvent([multipath], kernelEvent('gone', single, 'ipv6-route'))).toBeUndefined()
  expect(applyEvent([multipath], kernelEvent('added', single, 'ipv6-route'))).toBeUndefined()
})

it('ignores a duplicate FDB notification without a VTEP', () => {
  const localEntry: JsonObject = {
    mac: '02:00:00:00:00:01',
    ifname: 'vni10',
    flags: ['self', 'extern_learn'],
    state: '',
  }
  const groupKey = (item: JsonObject) => linuxMacTable.incremental!.groupKey(item, 'fdb')
  expect(groupKey({ ...localEntry, dst: '192.0.2.1' })).toBe('02:00:00:00:00:01')
  expect(groupKey({ ...localEntry, nhid: 7 })).toBe('02:00:00:00:00:01')
  expect(groupKey(localEntry)).toBeUndefined()
})

it('marks a sticky FDB entry, unless EVPN has installed it', () => {
  const entry = { mac: '02:00:00:00:00:01', ifname: 'swp1', master: 'br0', state: 'static' }
  const buildRows = linuxMacTable.incremental!.createRowBuilder([])
  const isSticky = (...flags) => buildRows(entry.mac, [{ ...entry, flags }])[0].sticky
  expect([isSticky('sticky'), isSticky(), isSticky('extern_learn', 'sticky')]).toEqual([
    true,
    undefined,
    undefined,
  ])
})

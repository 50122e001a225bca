import { expect, it } from 'vitest'
import type { JsonObject, KernelEvent } from '../../../../src/tables/core/table.ts'
import { macTable } from '../../../../src/tables/l2/mac.ts'
import { routeTable } from '../../../../src/tables/l3/route.ts'

const via = (gateway: string, more: JsonObject = {}): JsonObject => ({
  ...{ type: 'unicast', dst: '10.0.0.0/24', gateway, dev: 'swp1', table: 'main', protocol: 'bgp' },
  ...more,
})
const said = (
  op: KernelEvent['op'],
  item: JsonObject,
  kind: KernelEvent['kind'] = 'ipv4-route',
): KernelEvent => ({ kind, op, item })
const after = (items: readonly JsonObject[], news: KernelEvent) =>
  routeTable.incremental!.applyEvent(items, news)
const [a, b] = [via('192.0.2.1'), via('192.0.2.2')]

it('a route is added, replaced and gone, and one beside it stays', () => {
  expect(after([], said('added', a))).toEqual([a])
  expect(after([a], said('replaced', b))).toEqual([b])
  expect(after([a], said('added', b))).toEqual([a, b])
  expect(after([a, b], said('gone', a))).toEqual([b])
  expect(after([via('192.0.2.1', { metric: 7 })], said('added', b))).toHaveLength(2)
})

it('what went before the routes were listed takes nothing from them', () => {
  expect(after([b], said('gone', a))).toEqual([b])
  expect(after([b], said('added', b))).toEqual([b])
})

it('where the news do not say what is left, the routes are read again', () => {
  expect(after([a, b], said('replaced', b))).toBeUndefined()
  const several = via('', {
    gateway: undefined,
    nexthops: [{ gateway: '2001:db8::1' }, { gateway: '2001:db8::2' }],
  })
  const one = via('2001:db8::1', { dev: undefined })
  expect(after([several], said('gone', one, 'ipv6-route'))).toBeUndefined()
  expect(after([several], said('added', one, 'ipv6-route'))).toBeUndefined()
})

it('a kernel that tells of an address behind a VTEP once more, without the VTEP, takes it from nobody', () => {
  const own: JsonObject = {
    mac: '02:00:00:00:00:01',
    ifname: 'vni10',
    flags: ['self', 'extern_learn'],
    state: '',
  }
  const nameOf = (item: JsonObject) => macTable.incremental!.groupKey(item, 'fdb')
  expect(nameOf({ ...own, dst: '192.0.2.1' })).toBe('02:00:00:00:00:01')
  expect(nameOf({ ...own, nhid: 7 })).toBe('02:00:00:00:00:01')
  expect(nameOf(own)).toBeUndefined()
})

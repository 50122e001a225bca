import { expect, it } from 'vitest'
import { RoutingTables } from '../../../src/network/forwarding/route-lookup.ts'
import { RouteRegistry } from '../../../src/network/forwarding/route-registry.ts'
import { stored } from '../../support/query/fake-reader.ts'

it('finds a new prefix for an address that was looked up before, however it is spelled', () => {
  const registry = new RouteRegistry()
  const list = (ip: string) => registry.listCovering(ip).map(({ text }) => text)
  const spellings = ['2001:db8::1', '2001:DB8:0::1']
  const expected: string[] = []
  for (const prefix of ['::/0', '2001:db8::/32', '2001:db8:0::1/128']) {
    registry.register(prefix)
    expected.unshift(prefix)
    expect(spellings.map(list)).toEqual([expected, expected])
  }
})

it('keeps what it knows of other addresses when a host route appears', () => {
  const registry = new RouteRegistry()
  registry.register('10.0.0.0/8')
  const covering = registry.listCovering('10.0.0.1')
  registry.register('10.0.0.2/32')
  expect(registry.listCovering('10.0.0.1')).toBe(covering)
})

it.each([2 ** 16 - 2, 2 ** 16 - 1])('finds a route after %d other actions', (count) => {
  const registry = new RouteRegistry()
  for (let i = 0; i < count; i++) registry.registerAction({ type: `type${i}` })
  const route = stored('leaf01', { vrf: 'default', prefix: '10.0.0.0/8', type: 'blackhole', metric: 0 })
  expect(RoutingTables.parse(registry, [route]).lookUp('default', '10.0.0.1')?.action.type).toBe('blackhole')
})

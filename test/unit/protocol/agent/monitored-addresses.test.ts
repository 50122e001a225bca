import { hash } from 'node:crypto'
import { expect, test } from 'vitest'
import { parsePrefix } from '../../../../src/base/text/net/ip.ts'
import {
  encodeMonitoredAddresses,
  MAX_ADDRESS_RANGES_CHARS,
  parseMonitoredAddresses,
} from '../../../../src/protocol/agent/monitored-addresses.ts'

function selectMonitored(published: readonly string[], candidates: readonly string[]): string[] {
  const isMonitored = parseMonitoredAddresses(encodeMonitoredAddresses(published))
  return candidates.filter((ip) => isMonitored(parsePrefix(ip)!))
}

test('has the addresses of the nodes, public or private, and not their neighbors', () => {
  const own = ['10.0.0.1', '10.0.0.2', '10.0.0.4', '198.51.100.9', '2001:db8::5']
  const others = ['10.0.0.0', '10.0.0.3', '10.0.0.5', '198.51.100.10', '2001:db8::6', '::a00:1']
  const unusable = ['fe80::1', '169.254.0.1', '127.0.0.1']
  const published = [...own, ...unusable, '10.0.0.1', 'nonsense'].map((ip) => `${ip}/24`).reverse()
  expect(selectMonitored(published, [...own, ...others, ...unusable])).toEqual(own)
  expect(selectMonitored([], own)).toEqual([])
})

test('leaves out no address of a network that exceeds the limit', () => {
  const own = Array.from({ length: 5000 }, (_, i) => {
    const groups = hash('sha1', String(i)).match(/..../g)!.slice(0, 4)
    return `2001:db8:0:${i % 50}:${groups.join(':')}`
  })
  expect(selectMonitored(own, [...own, '2001:db9::1', '10.0.0.1'])).toEqual(own)
})

test.each(['x', '1,,2', '1+', '-1', '1'.repeat(33), '1,'.repeat(MAX_ADDRESS_RANGES_CHARS / 2).concat('1')])(
  'rejects malformed text %#',
  (text) => expect(() => parseMonitoredAddresses(text)).toThrow(/address range/),
)

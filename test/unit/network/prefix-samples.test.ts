import fc from 'fast-check'
import { expect, it } from 'vitest'
import {
  containsSubnet,
  formatIp,
  type IpPrefix,
  parsePrefix,
  toNetworkAddress,
} from '../../../src/base/text/net/ip.ts'
import { SortedPrefixes } from '../../../src/network/expectations/intent/prefix-samples.ts'

it('samples each longest match within a prefix once, at its lowest address', () => {
  const whole = parsePrefix('10.0.0.32/27')!
  const anyPrefix = fc.tuple(fc.nat(95), fc.integer({ min: 26, max: 32 })).map(([host, length]): IpPrefix => {
    const prefix = parsePrefix(`10.0.0.${host}/${length}`)!
    return { ...prefix, bits: toNetworkAddress(prefix) }
  })
  fc.assert(
    fc.property(fc.array(anyPrefix, { maxLength: 30, size: 'max' }), (prefixes) => {
      const addresses = Array.from({ length: 32 }, (_, i) => parsePrefix(`10.0.0.${32 + i}`)!)
      const byMatch = Map.groupBy(addresses, (address) => {
        const length = Math.max(
          27,
          ...prefixes.filter((one) => containsSubnet(one, address)).map((one) => one.length),
        )
        return `${toNetworkAddress({ ...address, length })}/${length}`
      })
      const samples = [...new SortedPrefixes(prefixes).listSamples(whole)]
      expect(samples.map(({ ip }) => ip)).toEqual([...byMatch.values()].map(([first]) => formatIp(first!)))
    }),
  )
})

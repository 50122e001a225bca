import fc from 'fast-check'
import { expect, it } from 'vitest'
import { createRowParsers } from '../../../../src/store/read/row-cache.ts'
import { parseRow } from '../../../../src/store/read/stored-row.ts'

it('gives the same result as parsing the whole row, whatever the text', () => {
  const parse = createRowParsers()('route')
  const member = fc.constantFrom(
    ...['"vrf":"red"', '"prefix":"10.0.0.0/8"', '"type":"unicast"', '"type":"local"', '"nexthops":["a"]'],
    ...['"__proto__":["x"]', '"a":{"b":1', '"type":2}', '"a":"x,\\"type\\":"', '"a":[1]', '', ' ', '"a":"'],
  )
  const text = fc.tuple(fc.constantFrom('{', '{', '{ ', '['), fc.array(member, { maxLength: 5 }))
  fc.assert(
    fc.property(text, ([opening, members]) => {
      const json = `${opening}${members.join(',')}}`
      expect(JSON.stringify(parse(json))).toBe(JSON.stringify(parseRow(json)))
    }),
    { numRuns: 3000 },
  )
})

it('shares the next hops of routes', () => {
  const parse = createRowParsers()('route')
  const parseRoute = (i: number, hop: string) =>
    parse(JSON.stringify({ vrf: 'red', prefix: `10.0.0.${i}/32`, type: 'unicast', nexthops: [hop] }))
  const first = parseRoute(0, 'swp1')
  parseRoute(1, 'swp2')
  const third = parseRoute(2, 'swp1')
  expect(third.prefix).toBe('10.0.0.2/32')
  expect(third.nexthops).toBe(first.nexthops)
})

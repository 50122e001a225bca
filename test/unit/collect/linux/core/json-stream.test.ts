import fc from 'fast-check'
import { expect, it } from 'vitest'
import { JsonArrayStream } from '../../../../../src/collect/linux/core/json-stream.ts'
import { linuxRouteTable } from '../../../../../src/collect/linux/l3/route.ts'
import type { JsonObject, NetlinkSource } from '../../../../../src/tables/core/source-definitions.ts'

const source = linuxRouteTable.sources[0] as NetlinkSource

/** Parses the output in chunks, cycling through the given lengths. */
function read(output: string, lengths: readonly number[]): JsonObject[] {
  const bytes = Buffer.from(output)
  const stream = new JsonArrayStream(source)
  const items: JsonObject[] = []
  for (let at = 0, n = 0; at < bytes.length; n++) {
    const length = lengths[n % lengths.length]!
    items.push(...stream.push(bytes.subarray(at, at + length)))
    at += length
  }
  stream.end()
  return items
}

it('returns the same objects for any chunk boundaries', () => {
  const object = fc.record({
    dst: fc.string({ unit: 'binary', minLength: 1 }),
    nexthops: fc.array(fc.record({ gateway: fc.constantFrom('}', '{"', '\\', 'é', ']') })),
  })
  const lengths = fc.array(fc.integer({ min: 1, max: 40 }), { minLength: 1 })
  fc.assert(
    fc.property(fc.array(object), lengths, fc.boolean(), (objects, chunkLengths, lines) => {
      const output = lines
        ? `[${objects.map((entry) => JSON.stringify(entry)).join(',\n')}]\n`
        : JSON.stringify(objects)
      expect(read(output, chunkLengths)).toEqual(objects)
    }),
  )
})

it.each([
  ['', ': empty output'],
  ['Error: no such thing', ': expected JSON, got "Error: no such thing"'],
  ['[{"dst":"default"}', ': expected JSON'],
  ['[{"dst":"default"},{"dst":"10.0', ': expected JSON'],
  ['[{"colour":"red"}]', ': missing "dst"'],
])('rejects %j', (output, message) => {
  expect(() => read(output, [7])).toThrow(message)
})

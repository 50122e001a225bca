import fc from 'fast-check'
import { expect, it } from 'vitest'
import { JsonArrayStream } from '../../../../src/tables/core/json-stream.ts'
import type { JsonObject } from '../../../../src/tables/core/table.ts'

const argv = ['ip', 'route']

/** What the stream makes of an output that comes in pieces of these lengths, over and over. */
function read(output: string, lengths: readonly number[]): JsonObject[] {
  const bytes = Buffer.from(output)
  const stream = new JsonArrayStream(argv, ['dst'])
  const items: JsonObject[] = []
  for (let at = 0, n = 0; at < bytes.length; n++) {
    const length = lengths[n % lengths.length]!
    items.push(...stream.push(bytes.subarray(at, at + length)))
    at += length
  }
  stream.end()
  return items
}

it('a list of objects is the same, wherever its pieces end', () => {
  const object = fc.record({
    dst: fc.string({ unit: 'binary', minLength: 1 }),
    nexthops: fc.array(fc.record({ gateway: fc.constantFrom('}', '{"', '\\', 'é', ']') })),
  })
  const lengths = fc.array(fc.integer({ min: 1, max: 40 }), { minLength: 1 })
  fc.assert(
    fc.property(fc.array(object), lengths, fc.boolean(), (objects, pieces, lines) => {
      const output = lines
        ? `[${objects.map((one) => JSON.stringify(one)).join(',\n')}]\n`
        : JSON.stringify(objects)
      expect(read(output, pieces)).toEqual(objects)
    }),
  )
})

it.each([
  ['', 'printed nothing'],
  ['Error: no such thing', 'printed no JSON but "Error: no such thing"'],
  ['[{"dst":"default"}', 'printed no JSON'],
  ['[{"dst":"default"},{"dst":"10.0', 'printed no JSON'],
  ['[{"colour":"red"}]', 'printed an object without "dst"'],
])('%j is refused', (output, sentence) => {
  expect(() => read(output, [7])).toThrow(sentence)
})

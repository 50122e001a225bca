import fc from 'fast-check'
import { expect, it } from 'vitest'
import {
  type BatchLine,
  BatchPayloadBuilder,
  batchLineEncoders,
  createGapBatch,
  parseBatchLine,
  parseBatchPayload,
  parseLogEntry,
  parseStoredRowText,
  splitPayloadLines,
} from '../../../../src/protocol/core/batch.ts'

/** A field may contain anything but tabs and newlines. */
const field = fc.string({ unit: 'binary', minLength: 1 }).filter((text) => !/[\t\n]/.test(text))

const change: fc.Arbitrary<BatchLine> = fc.oneof(
  fc.record({ op: fc.constantFrom('P', 'S'), table: field, key: field, row: field }),
  fc.record({ op: fc.constant('A' as const), table: fc.constant('interface-stats'), key: field, row: field }),
  fc.record({ op: fc.constant('D' as const), table: field, key: field }),
  fc.record({ op: fc.constantFrom('B', 'E'), table: field }),
  fc.record({ op: fc.constant('X' as const), reason: field }),
  fc.record({ op: fc.constant('G' as const), from: fc.nat(), to: fc.nat(), reason: field }),
) as fc.Arbitrary<BatchLine>

function encodeLine(line: BatchLine): string {
  switch (line.op) {
    case 'P':
      return batchLineEncoders.put(line.table, line.key, line.row)
    case 'S':
      return batchLineEncoders.syncRow(line.table, line.key, line.row)
    case 'A':
      return batchLineEncoders.sample(line.key, line.row)
    case 'D':
      return batchLineEncoders.delete(line.table, line.key)
    case 'B':
      return batchLineEncoders.beginSync(line.table)
    case 'E':
      return batchLineEncoders.endSync(line.table)
    case 'X':
      return `X\t${line.reason}`
    case 'G':
      return batchLineEncoders.gap(line.from, line.to, line.reason)
  }
}

it('round-trips batch lines', () => {
  fc.assert(
    fc.property(fc.array(change, { minLength: 1, maxLength: 600 }), (changes) => {
      const payloads = new BatchPayloadBuilder()
      for (const line of changes) payloads.add(encodeLine(line))
      expect(payloads.finish().flatMap(parseBatchPayload)).toEqual(changes)
    }),
    { numRuns: 50 },
  )
})

it.each(['', 'Y\tlink\tswp1\t{}', 'P\tlink\tswp1', 'P\t\tswp1\t{}', 'D\tlink', 'B', 'link'])(
  'rejects the malformed line %j',
  (text) => {
    expect(parseBatchLine(text)).toBeUndefined()
  },
)

it('creates a gap batch that follows the last batch before the gap', () => {
  expect(createGapBatch(5, 9, 1000, 'the spool was full')).toEqual({
    prev: 4,
    seq: 9,
    time: 1000,
    payload: 'G\t5\t9\tthe spool was full',
  })
})

it('parses a log entry by field name and ignores unknown fields', () => {
  const fields = ['h', 'leaf01', 'p', '1', 'q', '2', 't', '1000', 'd', 'D\tlink\ta\nD\tlink\tb']
  const expected = {
    id: '5-0',
    host: 'leaf01',
    prev: 1,
    seq: 2,
    // Capped at the entry's time, whatever the agent's clock says.
    changed: 5,
    text: 'D\tlink\ta\nD\tlink\tb',
    resent: false,
    before: [],
  }
  expect(parseLogEntry(['5-0', fields])).toEqual(expected)
  expect(splitPayloadLines(expected.text)).toHaveLength(2)
  expect(parseLogEntry(['5000-0', [...fields, 'c', '900']]).changed).toBe(900)
  const extended = [...fields, 'r', '1', 'o', '{"mtu":1}\n', 'newer', 'x']
  expect(parseLogEntry(['5-0', extended])).toEqual({ ...expected, resent: true, before: ['{"mtu":1}', ''] })
})

it('parses a stored row into its timestamps and text', () => {
  const row = '{"a":"x y z"}'
  expect(parseStoredRowText(`1795446667087 1795446667000 ${row}`)).toEqual({
    taken: 1795446667087,
    changed: 1795446667000,
    row,
  })
})

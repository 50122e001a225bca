import fc from 'fast-check'
import { expect, it } from 'vitest'
import {
  type BatchLine,
  batchLines,
  createGapBatch,
  PayloadBuilder,
  parseBatchLine,
  parseLogEntry,
  parsePayload,
  parseStoredRowText,
  splitPayload,
} from '../../../../src/model/protocol/batch.ts'

/** What may stand in a line's field: anything but what ends a field or a line. */
const field = fc.string({ unit: 'binary', minLength: 1 }).filter((text) => !/[\t\n]/.test(text))

const change: fc.Arbitrary<BatchLine> = fc.oneof(
  fc.record({ op: fc.constantFrom('P', 'S'), table: field, key: field, row: field }),
  fc.record({ op: fc.constant('A' as const), table: fc.constant('interface-stats'), key: field, row: field }),
  fc.record({ op: fc.constant('D' as const), table: field, key: field }),
  fc.record({ op: fc.constantFrom('B', 'E'), table: field }),
  fc.record({ op: fc.constant('X' as const), reason: field }),
  fc.record({ op: fc.constant('G' as const), from: fc.nat(), to: fc.nat(), reason: field }),
) as fc.Arbitrary<BatchLine>

function textOf(one: BatchLine): string {
  switch (one.op) {
    case 'P':
      return batchLines.put(one.table, one.key, one.row)
    case 'S':
      return batchLines.syncRow(one.table, one.key, one.row)
    case 'A':
      return batchLines.sample(one.key, one.row)
    case 'D':
      return batchLines.delete(one.table, one.key)
    case 'B':
      return batchLines.beginSync(one.table)
    case 'E':
      return batchLines.endSync(one.table)
    case 'X':
      return `X\t${one.reason}`
    case 'G':
      return batchLines.gap(one.from, one.to, one.reason)
  }
}

it('what is written is what is read', () => {
  fc.assert(
    fc.property(fc.array(change, { minLength: 1, maxLength: 600 }), (changes) => {
      const payloads = new PayloadBuilder()
      for (const one of changes) payloads.add(textOf(one))
      expect(payloads.finish().flatMap(parsePayload)).toEqual(changes)
    }),
    { numRuns: 50 },
  )
})

it.each(['', 'Y\tlink\tswp1\t{}', 'P\tlink\tswp1', 'P\t\tswp1\t{}', 'D\tlink', 'B', 'link'])(
  'a line that is none is read as nothing: %j',
  (text) => {
    expect(parseBatchLine(text)).toBeUndefined()
  },
)

it('a gap follows the last number before it', () => {
  expect(createGapBatch(5, 9, 1000, 'the spool was full')).toEqual({
    prev: 4,
    seq: 9,
    time: 1000,
    payload: 'G\t5\t9\tthe spool was full',
  })
})

it('an entry of the log is read by the names of its fields, whatever follows them', () => {
  const fields = ['h', 'leaf01', 'p', '1', 'q', '2', 't', '1000', 'd', 'D\tlink\ta\nD\tlink\tb']
  const read = {
    id: '5-0',
    host: 'leaf01',
    prev: 1,
    seq: 2,
    // Not after the master was told of it, whatever the agent's clock says.
    changed: 5,
    text: 'D\tlink\ta\nD\tlink\tb',
    resent: false,
    before: [],
  }
  expect(parseLogEntry(['5-0', fields])).toEqual(read)
  expect(splitPayload(read.text)).toHaveLength(2)
  expect(parseLogEntry(['5000-0', [...fields, 'c', '900']]).changed).toBe(900)
  const more = [...fields, 'r', '1', 'o', '{"mtu":1}\n', 'newer', 'x']
  expect(parseLogEntry(['5-0', more])).toEqual({ ...read, resent: true, before: ['{"mtu":1}', ''] })
})

it('a stored row is its times and its text', () => {
  const row = '{"a":"x y z"}'
  expect(parseStoredRowText(`1795446667087 1795446667000 ${row}`)).toEqual({
    taken: 1795446667087,
    changed: 1795446667000,
    row,
  })
})

import { expect, it } from 'vitest'
import { extractEvents } from '../../../../src/notifier/dispatch/event-extraction.ts'
import { batchLineEncoders, type ChangeLogEntry } from '../../../../src/protocol/core/batch.ts'

const up = '{"interface":"swp1","type":"swp","state":"up","adminState":"up"}'
const down = '{"interface":"swp1","type":"swp","state":"down","adminState":"up"}'

function entry(lines: readonly string[], before: readonly string[]): ChangeLogEntry {
  return {
    id: '5-0',
    host: 'leaf01',
    prev: 1,
    seq: 2,
    changed: 0,
    text: lines.join('\n'),
    resent: false,
    before,
  }
}

it('derives an event from the old and new row, with its line number', () => {
  const placed = extractEvents(
    entry([batchLineEncoders.put('route', 'r', '{}'), batchLineEncoders.put('link', 'swp1', down)], ['', up]),
  )
  expect(placed.map(({ event, line }) => [event.id, event.hostname, line])).toEqual([['5-0.1', 'leaf01', 1]])
})

it('treats a malformed row as neither a change nor a deletion', () => {
  for (const text of ['{"state":}', '{"state":"down"} {}', '{no row}']) {
    expect(extractEvents(entry([batchLineEncoders.put('link', 'swp1', text)], [up])), text).toEqual([])
    expect(
      () => extractEvents(entry([batchLineEncoders.put('link', 'swp1', down)], [text])),
      text,
    ).not.toThrow()
  }
})

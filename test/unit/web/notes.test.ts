import { expect, it } from 'vitest'
import { type QueryWarning, queryWarnings } from '../../../src/protocol/messages/query-warnings.ts'
import { type ApiNote, listNoteTexts, toMessages } from '../../../web/lib/notes.ts'

const { create } = queryWarnings
const time = '2026-11-23T15:00:00Z'
const server = 'ts01'
const range = { from: '2026-11-23T14:00:00Z', until: time }

const show = (...warnings: QueryWarning[]) =>
  toMessages(listNoteTexts(warnings.map(queryWarnings.toMessage) as ApiNote[]), 'utc')
const rotten = (hostname: string, silentSeconds: number) =>
  create('rotten', { hosts: [{ hostname, silentSeconds }], more: 0 })

it('omits notes that restate the selected time', () => {
  const restated = [create('changes', { ...range, server }), create('differences', { ...range, server })]
  expect(show(create('as-of', { time, server }), ...restated)).toEqual([])
})

it('shows a late start of history and a default range as remarks, without advice for the CLI', () => {
  expect(show(create('past-begins', { time }), create('changes-lately', { server }))).toMatchObject([
    { text: 'History starts at 2026-11-23 15:00:00 UTC.', isRemark: true },
    { text: 'Showing the last hour.', isRemark: true },
  ])
})

it('keeps every note that casts doubt on the data as a warning', () => {
  const warnings = [
    ...[create('stale', { seconds: 60 }), create('no-agents'), create('no-copy'), rotten('leaf01', 90)],
    ...[
      create('past-unknown', { ...range, why: 'down' }),
      create('changes-unknown', { ...range, why: 'down' }),
    ],
    ...[create('changes-cut', { time }), create('query-cut', { rows: 5 }), create('alerts-not-evaluated')],
  ]
  expect(show(...warnings).map(({ isRemark }) => isRemark)).toEqual(warnings.map(() => false))
})

it("treats an unknown code, and a page's own message, as a warning", () => {
  const texts = listNoteTexts([
    { code: 'from-a-newer-release', facts: {}, sentence: 'PAST: state as of then.' },
  ])
  expect(toMessages([...texts, 'Own.', 'Own.'], 'utc')).toMatchObject([
    { text: 'PAST: state as of then.', isRemark: false },
    { text: 'Own.', isRemark: false },
  ])
})

it('merges notes that differ only in a duration, but not those about other hosts', () => {
  const texts = show(rotten('leaf01', 90), rotten('leaf01', 91), rotten('leaf02', 91)).map(({ text }) => text)
  expect(texts).toEqual([expect.stringContaining('leaf01 (1m:31s)'), expect.stringContaining('leaf02')])
})

import { expect, it } from 'vitest'
import {
  foldRepeats,
  getEventText,
  type NetworkEvent,
  toEventLevel,
} from '../../../web/pages/events/event-rows.ts'

const buildEvent = (fields: Partial<NetworkEvent>): NetworkEvent => ({
  time: 0,
  hostname: 'leaf1',
  type: 'Link',
  severity: 'INFO',
  message: '',
  subject: '',
  recovers: false,
  ...fields,
})

it('shows only a recovery as good', () => {
  const events = [{ recovers: true }, {}, { severity: 'WARNING' }, { severity: 'CRITICAL' }].map(buildEvent)
  expect(events.map(toEventLevel)).toEqual(['good', 'unused', 'warning', 'bad'])
})

it.each([
  ['LINK: leaf1 swp5: state changed', 'swp5: state changed'],
  ['AGENT: leaf1: status changed', 'status changed'],
  ['LINK: leaf10 swp5: state changed', 'leaf10 swp5: state changed'],
  ['any other text', 'any other text'],
])('shortens "%s" to "%s"', (message, expected) => {
  expect(getEventText(buildEvent({ message }))).toBe(expected)
})

it('folds a flapping object into its latest event, but not a failure and its recovery', () => {
  const events = [...'abaaba'].map((subject, i) => buildEvent({ subject, time: 9 - i }))
  const groups = foldRepeats(events).map(({ latest, earlier }) =>
    [latest, ...earlier].map(({ time }) => time),
  )
  expect(groups).toEqual([[9, 7, 6, 4], [8], [5]])
})

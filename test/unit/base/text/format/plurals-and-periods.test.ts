import { expect, it } from 'vitest'
import { ensurePeriod, stripPeriod } from '../../../../../src/base/text/format/plurals-and-periods.ts'
import { controllerReasons } from '../../../../../src/protocol/messages/controller-reasons.ts'

it.each([
  ['The end time is in the past. Nothing was changed', '.'],
  ['Nothing was changed.', ''],
  ['Is it?', ''],
  ['Valid names: ops, noc', '.'],
  ['Cannot reach 10.0.0.5 (port 6379)', '.'],
  ['To see them all: netq config ts show server', ''],
  ['Run: sudo netq config ts add server 10.0.0.5 10.0.0.6 10.0.0.7', ''],
  ['To check, run: netq config ts show server; nothing was changed', '.'],
])('ensurePeriod ends "%s" with "%s"', (text, end) => {
  expect(ensurePeriod(text)).toBe(text + end)
})

it('embeds a message from another program without doubling its period', () => {
  expect(['Connection is closed.', 'no room', ''].map(stripPeriod)).toEqual([
    'Connection is closed',
    'no room',
    '',
  ])
  const reason = controllerReasons.create('aside-failed', {
    server: '10.0.0.7',
    problem: 'Connection is closed.',
  })
  expect(controllerReasons.format(reason)).toBe(
    '10.0.0.7 could not archive its current data: Connection is closed. Nothing was changed. Run the command again',
  )
})

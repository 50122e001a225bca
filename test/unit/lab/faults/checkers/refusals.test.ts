import { expect, test } from 'vitest'
import { findAnnouncementViolation, findRetryViolation } from '../../../../../lab/faults/checkers/refusals.ts'
import { received } from './recordings.ts'

test.each([
  [[0, 1, 3, 7, 15, 31, 51], 0, undefined],
  [[0, 0.5, 30.5], 30, undefined],
  [[0, 1, 2], 0, 'a refused page was not tried again for 58.0 s'],
  [[], 0, 'a refused page was not tried again for 60.0 s'],
  [[0, 40], 30, 'a refused page was not tried again for 40.0 s'],
  [[0, 20, 40], 30, 'a refused page was tried again after 20.0 s, despite Retry-After: 30'],
])('attempts at the seconds %j of a minute, with Retry-After %d', (seconds, retryAfterS, violation) => {
  const attempts = seconds.map((second) => ({ time: second * 1000 }))
  expect(findRetryViolation(attempts, { status: 503, retryAfterS }, 0, 60_000)).toBe(violation)
})

const fails = (second: number, channel = 'chat') => received(second, { message: `channel ${channel} fails` })
const works = received(90, { message: 'channel chat works', recovers: true })

test.each([
  ['one announcement', [fails(60), fails(60), fails(61, 'mail')], false, undefined],
  ['its recovery', [fails(60), works], true, undefined],
  ['none', [fails(60, 'mail'), works], false, 'the pager was told 0 times that chat fails'],
  ['two', [fails(60), fails(70)], false, 'the pager was told 2 times that chat fails'],
  ['no recovery', [fails(60)], true, 'the pager was told 0 times that chat works again'],
])('a failing channel with %s', (_, events, recovers, violation) => {
  expect(findAnnouncementViolation(events, 'chat', recovers)).toBe(violation)
})

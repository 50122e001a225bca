import { expect, it } from 'vitest'
import { isClockGap } from '../../../../src/history/ingest/clock-step.ts'

it.each([
  ["the master's clock was wrong", true],
  ["the master's clock was ahead and has been set back", true],
  ['the clock of the master was ahead, and was set back', true],
  ['the change log was trimmed, by the clock of the master', false],
])('knows a gap by the reasons that releases have stored, not by a word: "%s"', (why, expected) => {
  expect(isClockGap({ from: 0, until: 1, why })).toBe(expected)
})

import { expect, test } from 'vitest'
import { findOvertakingViolation, findStormViolation } from '../../../../../lab/faults/checkers/storm.ts'
import { page, received } from './recordings.ts'

const ports = ['storm swp1', 'storm swp2']
const down = (port: number) => received(port, { subject: `Link storm swp${port}` })
const up = (port: number) => received(10 + port, { subject: `Link storm swp${port}`, recovers: true })

test.each([
  ['all failures, with repeats', [down(1), down(1), down(2)], false, undefined],
  ['all recoveries', [down(1), down(2), up(1), up(2)], true, undefined],
  [
    'only the first event, again and again',
    [down(1), down(1), down(1)],
    false,
    '1 of 2 links did not arrive as "down", such as Link storm swp2: nothing',
  ],
  [
    'a recovery before its failure',
    [down(1), up(2), down(2), up(1)],
    true,
    '1 of 2 links did not arrive as "down, up", such as Link storm swp2: up, down',
  ],
  [
    'another order',
    [down(1), up(1), down(2), up(2)],
    true,
    'a recovery overtook the failure of another link',
  ],
])('a storm with %s', (_, events, isRepaired, violation) => {
  expect(findStormViolation(events, ports, isRepaired)).toBe(violation)
})

test('requires that the first page overtakes the plain events', () => {
  const violation = 'the first page did not overtake the plain events within 25 s'
  expect(findOvertakingViolation([page(3, '1')], [down(1), page(15, '1')], 'canary')).toBeUndefined()
  expect(findOvertakingViolation([page(3, '1')], [down(1), page(40, '1')], 'canary')).toBe(violation)
  expect(findOvertakingViolation([page(3, '1')], [down(1)], 'canary')).toBe(violation)
})

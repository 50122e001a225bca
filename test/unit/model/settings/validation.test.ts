import { expect, it } from 'vitest'
import { changeToEvent } from '../../../../src/model/events/events.ts'
import {
  isValidationDue,
  type ValidationResult,
  withBuiltinValidations,
} from '../../../../src/model/settings/validation.ts'

const MINUTE = 60_000
const own = {
  ...{ name: 'peering', check: 'bgp', args: {}, by: 'alice on 10.0.0.5' },
  ...{ created: 7 * MINUTE, every: 5 * MINUTE },
}

it('a scheduled check is made once in each interval, whoever looks and however often', () => {
  let last: number | undefined
  const made: number[] = []
  // Masters that look at odd moments, with clocks that differ, and none for a while.
  for (let at = own.created; at < own.created + 60 * MINUTE; at += 1700) {
    if (at > 30 * MINUTE && at < 34 * MINUTE) continue
    const now = at - (at > 34 * MINUTE ? 900 : 0)
    if (!isValidationDue(own, last, now)) continue
    made.push(Math.floor((now - own.created) / own.every))
    last = now
  }
  expect(made).toEqual([0, 1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11])
})

it('a check that was made while the clock was ahead is not the last one for as long', () => {
  const now = own.created + 12 * MINUTE
  expect(isValidationDue(own, now + 60 * MINUTE, now)).toBe(true)
  expect(isValidationDue(own, now + 900, now)).toBe(false)
})

it('what an operator schedules takes the place of what nobody asked for, by its name', () => {
  const named = (all: ReturnType<typeof withBuiltinValidations>) => all.filter(({ name }) => name === 'bgp')
  expect(named(withBuiltinValidations([]))).toMatchObject([{ check: 'bgp', every: 60 * MINUTE }])
  expect(named(withBuiltinValidations([{ ...own, name: 'bgp' }]))).toMatchObject([{ every: 5 * MINUTE }])
})

const result = (verdict: ValidationResult['verdict'], more: Partial<ValidationResult> = {}) => ({
  ...{ check: 'bgp', every: MINUTE, verdict, at: 10 * MINUTE, judged: 4, failed: 0, unknown: 0 },
  ...more,
})
const failed = result('failed', { failed: 2, since: 9 * MINUTE, what: 'leaf01 swp51: not established' })

it.each<[string, object | undefined, object | undefined, string | undefined]>([
  [
    'begins to fail',
    result('passed'),
    failed,
    'VALIDATION: peering: failed for 2 of 4, first leaf01 swp51: not established; all: netq check bgp',
  ],
  ['fails the first time', undefined, failed, 'VALIDATION: peering: failed for 2 of 4, first leaf01'],
  ['fails again', failed, { ...failed, at: 11 * MINUTE }, undefined],
  ['cannot be judged while it fails', failed, result('unknown', { since: 9 * MINUTE }), undefined],
  ['cannot be judged', result('passed'), result('unknown'), undefined],
  ['passes again', failed, result('passed'), 'VALIDATION: peering: passed again: 4 judged'],
  ['passes', undefined, result('passed'), undefined],
  ['is deleted while it fails', failed, undefined, 'VALIDATION: peering: is not scheduled any more'],
  ['fails, and nobody asked for it', undefined, { ...failed, quiet: true }, undefined],
])('of a check that %s an operator is told what is new', (_, before, after, message) => {
  const text = (row: object | undefined) => row && JSON.stringify(row)
  const change = { hostname: 'cluster', table: 'cluster', key: 'validation peering' }
  const event = changeToEvent({ ...change, before: text(before), after: text(after) }, 0)
  if (message === undefined) expect(event).toBeUndefined()
  else expect(event).toMatchObject({ type: 'Validation', subject: 'Validation cluster peering' })
  expect(event?.message.startsWith(message ?? '')).toBe(message === undefined ? undefined : true)
})

import { expect, it } from 'vitest'
import type { ValidationResult } from '../../../../src/protocol/alerts/validation-result.ts'
import { changeToEvent } from '../../../../src/protocol/events/events.ts'
import { isValidationDue, withBuiltinValidations } from '../../../../src/settings/validations/schema.ts'

const MINUTE = 60_000
const custom = {
  name: 'peering',
  check: 'bgp',
  args: {},
  by: 'alice on 10.0.0.5',
  created: 7 * MINUTE,
  every: 5 * MINUTE,
}

it('runs a validation once per interval, across polls and changes of master', () => {
  let last: number | undefined
  const slots: number[] = []
  // Masters poll at irregular times with skewed clocks, and for a while there is no master.
  for (let at = custom.created; at < custom.created + 60 * MINUTE; at += 1700) {
    if (at > 30 * MINUTE && at < 34 * MINUTE) continue
    const now = at - (at > 34 * MINUTE ? 900 : 0)
    if (!isValidationDue(custom, last, now)) continue
    slots.push(Math.floor((now - custom.created) / custom.every))
    last = now
  }
  expect(slots).toEqual([0, 1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11])
})

it('does not wait for a last run that is in the future', () => {
  const now = custom.created + 12 * MINUTE
  expect(isValidationDue(custom, now + 60 * MINUTE, now)).toBe(true)
  expect(isValidationDue(custom, now + 900, now)).toBe(false)
})

it('overrides a built-in validation with a user-defined one of the same name', () => {
  const findBgp = (validations: ReturnType<typeof withBuiltinValidations>) =>
    validations.filter(({ name }) => name === 'bgp')
  expect(findBgp(withBuiltinValidations([]))).toMatchObject([{ check: 'bgp', every: 60 * MINUTE }])
  expect(findBgp(withBuiltinValidations([{ ...custom, name: 'bgp' }]))).toMatchObject([{ every: 5 * MINUTE }])
})

const result = (verdict: ValidationResult['verdict'], overrides: Partial<ValidationResult> = {}) => ({
  check: 'bgp',
  every: MINUTE,
  verdict,
  at: 10 * MINUTE,
  judged: 4,
  failed: 0,
  unknown: 0,
  ...overrides,
})
const failed = result('failed', { failed: 2, since: 9 * MINUTE, what: 'leaf01 swp51: not established' })

it.each<[string, object | undefined, object | undefined, string | undefined]>([
  [
    'begins to fail',
    result('passed'),
    failed,
    'VALIDATION: peering: failed for 2 of 4, first leaf01 swp51: not established; for details: netq check bgp',
  ],
  ['fails the first time', undefined, failed, 'VALIDATION: peering: failed for 2 of 4, first leaf01'],
  ['fails again', failed, { ...failed, at: 11 * MINUTE }, undefined],
  ['becomes unknown while failing', failed, result('unknown', { since: 9 * MINUTE }), undefined],
  ['becomes unknown', result('passed'), result('unknown'), undefined],
  ['passes again', failed, result('passed'), 'VALIDATION: peering: passed again: 4 checked'],
  ['passes', undefined, result('passed'), undefined],
  ['is deleted while it fails', failed, undefined, 'VALIDATION: peering: is not scheduled any more'],
  ['fails but is quiet', undefined, { ...failed, quiet: true }, undefined],
])('reports only the transition when a check %s', (_, before, after, message) => {
  const text = (row: object | undefined) => row && JSON.stringify(row)
  const change = { hostname: 'cluster', table: 'cluster', key: 'validation peering' }
  const event = changeToEvent({ ...change, before: text(before), after: text(after) }, 0)
  if (message === undefined) expect(event).toBeUndefined()
  else expect(event).toMatchObject({ type: 'Validation', subject: 'Validation cluster peering' })
  expect(event?.message.startsWith(message ?? '')).toBe(message === undefined ? undefined : true)
})

import { expect, it } from 'vitest'
import type { ValidationResult } from '../../../../src/protocol/alerts/validation-result.ts'
import { changeToEvent } from '../../../../src/protocol/events/events.ts'
import { withBuiltinValidations } from '../../../../src/settings/validations/schema.ts'

const MINUTE = 60_000
const custom = {
  name: 'peering',
  check: 'bgp',
  args: {},
  by: 'alice on 10.0.0.5',
  created: 7 * MINUTE,
  every: 5 * MINUTE,
}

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
])(
  'a run that an earlier release stored is an event only at a transition: it %s',
  (_, before, after, message) => {
    const text = (row: object | undefined) => row && JSON.stringify(row)
    const change = { hostname: 'cluster', table: 'cluster', key: 'validation peering' }
    const event = changeToEvent({ ...change, before: text(before), after: text(after) }, 0)
    if (message === undefined) expect(event).toBeUndefined()
    else expect(event).toMatchObject({ type: 'Validation', subject: 'Validation cluster peering' })
    expect(event?.message.startsWith(message ?? '')).toBe(message === undefined ? undefined : true)
  },
)

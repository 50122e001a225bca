import { expect, it } from 'vitest'
import { parseSuppression } from '../../../../src/settings/acceptances/suppression.ts'
import { snapshotSetting } from '../../../../src/settings/snapshots/schema.ts'
import { validationSetting } from '../../../../src/settings/validations/schema.ts'

const suppressionSetting = { parseRequest: parseSuppression }

it.each([
  ['`about` must be text of at most 253', suppressionSetting, 'a', { about: 'x'.repeat(254) }],
  ['duration of a suppression', suppressionSetting, 'a', { forMs: -1 }],
  ['starting with a letter or digit', suppressionSetting, '_a', {}],
  ['Unknown argument `color`', validationSetting, 'a', { args: { color: 'red' } }],
  ['`hostnames` must be text', validationSetting, 'a', { args: { hostnames: 'x'.repeat(1001) } }],
  ['whole number of milliseconds', validationSetting, 'a', { every: '5m' }],
  ['at least one minute', validationSetting, 'a', { every: 1000 }],
  ['milliseconds since the epoch', snapshotSetting, 'a', { time: 'soon' }],
])('names the cause: %s', (cause, setting, name, body) => {
  const base = { name, created: 0, by: 'root' }
  expect(() => setting.parseRequest(base, { check: 'bgp', every: 60_000, ...body })).toThrow(cause)
})

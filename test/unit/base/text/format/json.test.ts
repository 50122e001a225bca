import fc from 'fast-check'
import { expect, it } from 'vitest'
import { toSafeJson } from '../../../../../src/base/text/format/json.ts'

const hostile = { 'ev\u202eil': '\u009b2J a\u200bb \u{e0041} \u061c \u00ad \ud800 é 東' }

it('escapes control, bidirectional and invisible characters, and keeps printable ones', () => {
  expect(toSafeJson(hostile)).toBe(
    '{"ev\\u202eil":"\\u009b2J a\\u200bb \\udb40\\udc41 \\u061c \\u00ad \\ud800 é 東"}',
  )
})

it('round-trips through JSON.parse, with and without indentation', () => {
  fc.assert(
    fc.property(fc.jsonValue({ stringUnit: 'binary' }), fc.constantFrom(undefined, 2, 4), (value, indent) => {
      const text = toSafeJson(value, indent)
      expect(JSON.parse(text)).toEqual(JSON.parse(JSON.stringify(value)))
      expect(text).not.toMatch(/[\p{Cf}\p{Cs}\u2028\u2029\x7f-\x9f]/u)
      if (/^[ -~]*$/.test(JSON.stringify(value))) expect(text).toBe(JSON.stringify(value, null, indent))
    }),
  )
})

import { expect, it } from 'vitest'
import { ClientRateLimit } from '../../../src/http/client-rate-limit.ts'

const countAdmitted = (limit: ClientRateLimit, toClient: (i: number) => string) =>
  Array.from({ length: 100 }, (_, i) => limit.tryTake(toClient(i), 0)).filter(Boolean).length

it('gives all addresses of a /64 together four times the limit, except trusted ones', () => {
  const limit = new ClientRateLimit(5, 1)
  expect(countAdmitted(limit, (i) => `2001:db8::${i}:1`)).toBe(20)
  expect(limit.tryTake('2001:db8::5', 0, true)).toBe(true)
  expect(limit.tryTake('2001:db8:0:1::1', 0)).toBe(true)
  expect(countAdmitted(limit, (i) => `10.0.0.${i}`)).toBe(100)
})

it('does not let one address use up the limit of its neighbors', () => {
  const limit = new ClientRateLimit(5, 1)
  expect(countAdmitted(limit, () => '2001:db8::1')).toBe(5)
  expect(countAdmitted(limit, () => '2001:db8::2')).toBe(5)
})

import { expect, it } from 'vitest'
import { DenialAggregator } from '../../../../src/access/audit/denial-aggregator.ts'
import type { AuditEvent } from '../../../../src/protocol/access/audit-events.ts'

const denial: AuditEvent = { user: 'bob', source: 'console', action: 'console login', result: 'denied' }

it('records the first denial at once, and its repetitions as one entry a minute', () => {
  const recorded: AuditEvent[] = []
  const denials = new DenialAggregator((event) => recorded.push(event))
  for (let ms = 0; ms < 1000; ms++) denials.add(denial, ms)
  denials.flushIfDue(59_999)
  expect(recorded).toEqual([denial])
  denials.add(denial, 60_000)
  expect(recorded).toEqual([denial, { ...denial, count: 999 }, denial])
})

it('counts a flood from many addresses in 41 entries a minute', () => {
  const recorded: AuditEvent[] = []
  const denials = new DenialAggregator((event) => recorded.push(event))
  for (let i = 0; i < 10_000; i++) denials.add({ ...denial, address: `2001:db8::${i % 5000}` }, i)
  denials.flushIfDue(60_000)
  expect(recorded).toHaveLength(41)
  expect(recorded.reduce((sum, { count = 1 }) => sum + count, 0)).toBe(10_000)
})

import { expect, test } from 'vitest'
import { assessUsage } from '../../../../lab/fabric/soak-usage.ts'

const assess = (subject, getValue, fields = {}) =>
  assessUsage(
    Array.from({ length: 100 }, (_, i) => ({
      seconds: i + 1,
      server: 'ts01',
      subject,
      unit: 'MiB',
      value: getValue(i),
      ...fields,
    })),
  ).problems

test('only what has a limit may grow in the second half of a soak', () => {
  expect(assess('cts-auth', (i) => 100 + Math.min(i, 50))).toEqual([])
  expect(assess('cts-auth', (i) => 100 + i)).toEqual(['cts-auth grew from 162 to 187 MiB'])
  expect(assess('redis', (i) => 100 + i, { limit: 'log size' })).toEqual([])
})

test('one high reading of netqd fails it, and so does a lack of samples', () => {
  expect(assess('netqd, peak', (i) => (i === 3 ? 251 : 200))).toEqual(['netqd reached 251 MiB'])
  expect(assessUsage([]).problems).toEqual(['nothing was sampled'])
})

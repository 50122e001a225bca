import { expect, it } from 'vitest'
import {
  type CheckResponse,
  explainMissingCause,
  type RankedChangeJson,
  toCompareRange,
} from '../../../web/pages/validation/check-result.ts'

it('compares the half minute on each side of a change, but not the future', () => {
  const changed = Date.parse('2026-11-23T15:00:00Z')
  const change = { lastChanged: changed / 1000 } as RankedChangeJson
  const from = '2026-11-23T14:59:30Z'
  expect(toCompareRange(change, changed + 3_600_000)).toEqual({ from, to: '2026-11-23T15:00:30Z' })
  expect(toCompareRange(change, changed + 5000)).toEqual({ from, to: 'now' })
})

it.each([
  [{ failedNodes: [{}] }, /not searched/],
  [
    { probableCause: null, failedNodes: [{ failingSince: null }], changesComplete: true },
    /start .* not found/,
  ],
  [{ probableCause: null, failedNodes: [{ failingSince: 1 }], changesComplete: true }, /^No recorded change/],
  [{ probableCause: null, failedNodes: [{ failingSince: 1 }], changesComplete: false }, /too many changes/],
])('says why there is no probable cause: %j', (response, reason) => {
  expect(explainMissingCause(response as CheckResponse)).toMatch(reason)
})

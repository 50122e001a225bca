import { expect, it } from 'vitest'
import { findTimeError } from '../../../../../lab/faults/checkers/true-time.ts'

const MADE_MS = Date.UTC(2026, 0, 1)
const change = { host: 'agent1', name: 'swp3', mtu: 42, from: MADE_MS, to: MADE_MS + 50 }
const listed = (mtu: number, ms: number) => ({ after: { mtu }, lastChanged: ms / 1000 })

/** Asks a fake CLI that has these changes, and this MTU at any time. */
const ask = (changes: object[], mtu: number) =>
  findTimeError(change, async (...words) => ({
    out: JSON.stringify(words.includes('changes') ? { changes } : { link: [{ mtu }] }),
    err: '',
    status: 0,
  }))

it('accepts a change that is listed at its time and is in the state of that time', async () => {
  expect(await ask([listed(41, MADE_MS - 40), listed(42, MADE_MS + 10)], 42)).toBeUndefined()
})

it('reports a change that is missing from its period, with the command', async () => {
  expect(await ask([listed(41, MADE_MS)], 42)).toMatch(
    /^netq agent1 show changes between 2025-12-31T23:59:59.000Z and 2026-01-01T00:00:01.050Z link json lacks the MTU 42 of swp3/,
  )
})

it('reports a wrong date', async () => {
  expect(await ask([listed(42, MADE_MS + 120_000)], 42)).toBe(
    'the change of 2026-01-01T00:00:00.000Z is dated 2026-01-01T00:02:00.000Z',
  )
})

it('reports an earlier state that lacks the change', async () => {
  expect(await ask([listed(42, MADE_MS)], 420)).toMatch(/^netq agent1 show interfaces swp3 around /)
})

import { expect, test } from 'vitest'
import { BacklogPacer } from '../../../../src/agent/push/backlog-pacer.ts'

const KIB = 1024

function createPacer(roundTripMs: number) {
  const pacer = new BacklogPacer()
  pacer.recordReply(0, roundTripMs)
  return pacer
}

test('pushes grow to their limit, without pauses, while the master responds promptly', () => {
  const pacer = createPacer(1)
  const sizes = Array.from({ length: 5 }, () => {
    const bytes = pacer.maxBytes
    expect(pacer.recordReply(bytes, 20)).toBe(0)
    return bytes / KIB
  })
  expect(sizes).toEqual([32, 64, 128, 256, 256])
})

test('a queued push is followed by a pause and a smaller push', () => {
  const pacer = createPacer(0)
  for (let i = 0; i < 3; i++) pacer.recordReply(pacer.maxBytes, 20)
  expect(pacer.recordReply(256 * KIB, 300)).toBe(800)
  expect(pacer.maxBytes).toBe(128 * KIB)
  expect(pacer.recordReply(128 * KIB, 60_000)).toBe(5000)
})

test('ordinary changes are never delayed, however slow the master is', () => {
  expect(createPacer(1).recordReply(2 * KIB, 3000)).toBe(0)
})

test('the latency of a distant master does not count as congestion', () => {
  expect(createPacer(150).recordReply(256 * KIB, 480)).toBe(0)
})

import { expect, it } from 'vitest'
import { AckTracker } from '../../../../src/agent/push/ack-tracker.ts'

const ELEVEN_MINUTES_MS = 11 * 60_000

function createTracker() {
  const spool = {
    count: 0,
    trimmedSeq: 0,
    trim: (seq: number) => void Object.assign(spool, { trimmedSeq: seq }),
  }
  const acks = new AckTracker(spool)
  /** Returns the last batch that has left the spool after this much time. */
  const trim = (laterMs = 0) => {
    acks.trim(performance.now() + laterMs)
    return spool.trimmedSeq
  }
  return { acks, trim }
}

const reply = (lastAppliedSeq: number, marker: number, onMajority: number, onAll: number) => ({
  lastAppliedSeq,
  flush: { marker, onMajority, onAll },
})

it('removes a batch once a later marker is on all disks', () => {
  const { acks, trim } = createTracker()
  acks.resetTo(reply(0, 10, 9, 9))
  acks.record(reply(3, 10, 10, 10))
  acks.record(reply(5, 11, 10, 10))
  expect(trim()).toBe(0)
  acks.record(reply(6, 11, 11, 11))
  expect(trim()).toBe(3)
  acks.record(reply(6, 12, 12, 12))
  expect(trim()).toBe(6)
})

it('keeps a batch that is on a majority of the disks for ten minutes, and any other batch for good', () => {
  const { acks, trim } = createTracker()
  acks.resetTo(reply(3, 10, 10, 0))
  acks.record(reply(5, 11, 11, 0))
  expect([trim(), trim(ELEVEN_MINUTES_MS), trim(1000 * ELEVEN_MINUTES_MS)]).toEqual([0, 3, 3])
})

it("does not compare one master's markers with another's", () => {
  const { acks, trim } = createTracker()
  acks.resetTo(reply(3, 10, 9, 9))
  acks.record(reply(8, 11, 9, 9))
  acks.resetTo(reply(3, 50, 50, 50))
  expect(trim(ELEVEN_MINUTES_MS)).toBe(0)
  acks.record(reply(3, 51, 51, 51))
  expect(trim(ELEVEN_MINUTES_MS)).toBe(3)
})

it('keeps trimming after more markers than it has checkpoints', () => {
  const { acks, trim } = createTracker()
  for (let n = 1; n <= 5000; n++) acks.record(reply(n, n, 0, 0))
  acks.record(reply(5000, 5001, 5000, 5000))
  expect(trim()).toBeLessThan(5000)
  acks.record(reply(5000, 5001, 5001, 5001))
  expect(trim()).toBe(5000)
})

it('asks for a new hello when the store goes back during a session', () => {
  const { acks } = createTracker()
  acks.resetTo(reply(8, 10, 9, 9))
  expect(() => acks.record(reply(5, 11, 9, 9))).toThrow('the store went back from batch 8 to batch 5')
})

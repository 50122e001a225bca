import { expect, test } from 'vitest'
import { OverloadDetector } from '../../../../src/cluster/ratelimit/overload-detector.ts'

const MIB = 2 ** 20

/** Each entry is one second, with the MiB received and replicated in it. */
function isOverloaded(responseMs: number, ...seconds: [received: number, replicated: number][]) {
  const detector = new OverloadDetector()
  let received = 0
  let replicated = 0
  detector.recordTraffic(0, 0, 0)
  for (const [i, second] of seconds.entries()) {
    received += second[0] * MIB
    replicated += second[1] * MIB
    detector.recordTraffic(received, replicated, 1000 * (i + 1))
  }
  detector.responseMs = responseMs
  return detector.isOverloaded
}

test('a flood of commands that store nothing is an overload once responses are slow', () => {
  expect(isOverloaded(50, [2, 0])).toBe(false)
  expect(isOverloaded(150, [2, 0])).toBe(true)
  expect(isOverloaded(150)).toBe(true)
})

test('a first load is an overload only if responses take a second', () => {
  expect(isOverloaded(600, [8, 17])).toBe(false)
  expect(isOverloaded(1100, [8, 17])).toBe(true)
})

test('a flood does not hide behind other changes or an earlier load', () => {
  expect(isOverloaded(150, [4, 4])).toBe(true)
  expect(isOverloaded(150, [80, 170], [2, 0])).toBe(true)
})

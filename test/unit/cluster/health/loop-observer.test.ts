import { expect, test } from 'vitest'
import { ControlLoopObserver } from '../../../../src/cluster/health/loop-observer.ts'

const A = '10.0.0.5'
const B = '10.0.0.6'

/** Server A's view: the master, and the newest heartbeat in the local store. */
function viewWith(by: string | undefined, marker: number, markerTime: number, clusterId = 'x') {
  const role = by === A ? ('master' as const) : ('replica' as const)
  const follows = role === 'replica' && by !== undefined ? { follows: by } : {}
  return { self: A, mine: { redis: { role, ...follows, clusterId, marker, markerTime } } }
}

function gapAfter(...views: ReturnType<typeof viewWith>[]): number | undefined {
  const observer = new ControlLoopObserver<ReturnType<typeof viewWith>>()
  for (const view of views) observer.onObserved(view, performance.now())
  return observer.gapMs
}

test('the write gap is the time between the heartbeats around a master change', () => {
  expect(
    gapAfter(
      viewWith(B, 1, 1000),
      viewWith(B, 2, 2000),
      viewWith(A, 2, 2000),
      viewWith(A, 3, 4500),
      viewWith(A, 4, 5500),
    ),
  ).toBe(2500)
  expect(gapAfter(viewWith(A, 2, 2000), viewWith(undefined, 2, 2000), viewWith(B, 4, 4500))).toBe(2500)
})

test('there is no gap without a master change', () => {
  expect(gapAfter(viewWith(B, 1, 1000), viewWith(B, 2, 9000))).toBeUndefined()
})

test("there is no gap before the new master's first heartbeat", () => {
  expect(gapAfter(viewWith(B, 1, 1000), viewWith(A, 1, 1000))).toBeUndefined()
})

test('a server that was down during the change does not know the gap', () => {
  expect(gapAfter(viewWith(A, 5, 5000), viewWith(B, 90, 90_000))).toBeUndefined()
  const known = [viewWith(A, 5, 5000), viewWith(B, 6, 7000)]
  expect(gapAfter(...known)).toBe(2000)
  expect(gapAfter(...known, viewWith(A, 60, 90_000))).toBeUndefined()
})

test('joining a cluster is not a master change', () => {
  expect(gapAfter(viewWith(A, 5, 5000, ''), viewWith(B, 6, 7000, 'x'))).toBeUndefined()
})

test('ages use the monotonic clock', () => {
  const observer = new ControlLoopObserver<ReturnType<typeof viewWith>>()
  expect(observer.last).toBeUndefined()
  expect(observer.rounds).toBe(0)
  observer.onObserved(viewWith(A, 1, 1), performance.now() - 700)
  observer.onRoundEnd()
  expect(observer.last!.ageMs).toBeGreaterThanOrEqual(700)
  expect(observer.last!.ageMs).toBeLessThan(700 + observer.roundAgeMs + 100)
  expect(observer.rounds).toBe(1)
})

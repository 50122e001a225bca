import { expect, test } from 'vitest'
import type { Clock } from '../../../../src/base/platform/clock.ts'
import { PathTester } from '../../../../src/cluster/control/path-tester.ts'
import { A, asMaster, B, following, member, sentinel } from '../../../support/server/model/reports.ts'

test.each([
  [true, [{ server: B, port: 6379, problem: 'sentinel' }]],
  [false, []],
])('a replica that Sentinel considers down is blocked only if its disk works: %s', async (diskOk, paths) => {
  let now = 0
  const fakeClock = { monotonicNow: () => now } as Clock
  const tester = new PathTester({ probePath: async () => undefined, clock: fakeClock })
  const mine = member(A, { redis: asMaster(), sentinel: sentinel(A, { down: [{ server: B, port: 6379 }] }) })
  for (; now < 20_000; now += 1000) {
    tester.update(mine, new Map([[B, { report: member(B, { redis: following(A, { diskOk }) }) }]]))
    await Promise.resolve()
  }
  expect(tester.blockedPaths).toEqual(paths)
})

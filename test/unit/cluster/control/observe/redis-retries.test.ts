import { beforeEach, expect, test } from 'vitest'
import { RedisRetryPacer } from '../../../../../src/cluster/control/observe/redis-retries.ts'
import { A, asMaster, B, following, lost } from '../../../../support/server/model/reports.ts'

const TRANSFER_BYTES = 80_000
let now: number
let receivedBytes: number
let pacer: RedisRetryPacer

beforeEach(() => {
  now = 0
  receivedBytes = 0
  pacer = new RedisRetryPacer(() => now)
  pacer.observe(lost(A, { receivedBytes }))
})

/** Simulates a replica that loses one transfer per round while it is not paused. @returns their number */
function failSyncs(seconds: number, { isDiskFull = false, diskFree = 2 ** 30 } = {}): number {
  const load = { memoryUsed: 1, memoryMax: 2, aofBytes: 1, diskFree, diskTotal: 2 ** 31, connections: 1 }
  let attempts = 0
  for (const end = now + 1000 * seconds; now < end; now += 500) {
    if (!pacer.shouldPauseSync(isDiskFull)) {
      attempts++
      receivedBytes += TRANSFER_BYTES
    }
    pacer.observe(lost(A, { receivedBytes, load }))
  }
  return attempts
}

test('failing full syncs become ever rarer, but never stop', () => {
  expect(failSyncs(60)).toBeLessThan(13)
  expect(pacer.syncFailure).toBe('unknown')
  failSyncs(3600)
  expect(failSyncs(3600)).toBe(12)
})

test('the pause is short while writes wait for this replica', () => {
  failSyncs(3600)
  now += 5000
  expect([pacer.shouldPauseSync(false), pacer.shouldPauseSync(false, true)]).toEqual([true, false])
})

test('a full disk pauses syncs after one failure, and free space ends the pause', () => {
  expect(failSyncs(25, { isDiskFull: true })).toBe(1)
  expect(pacer.shouldPauseSync(false)).toBe(false)
})

test('a disk that is smaller than the transfer is the cause', () => {
  failSyncs(2, { diskFree: TRANSFER_BYTES })
  expect(pacer.syncFailure).toBe('disk')
})

test('one long transfer is no failure', () => {
  for (let syncedBytes = 0; syncedBytes < 1e7; syncedBytes += 1e5, now += 500)
    pacer.observe(lost(A, { syncing: 0, syncedBytes, receivedBytes: syncedBytes + 47 }))
  expect([pacer.syncFailure, pacer.shouldPauseSync(true)]).toEqual([undefined, false])
})

test.each([
  ['a link that is up', following(A)],
  ['another master', lost(B)],
  ['a promotion', asMaster()],
])('%s ends the pause', (_, report) => {
  failSyncs(2)
  expect(pacer.shouldPauseSync(false)).toBe(true)
  pacer.observe(report)
  expect([pacer.syncFailure, pacer.shouldPauseSync(false)]).toEqual([undefined, false])
})

test('a rewrite that fails for a day is repeated a few dozen times', () => {
  let attempts = 0
  for (; now < 86_400_000; now += 1000) {
    pacer.observe(asMaster({ rewriteFailed: true }))
    if (!pacer.isRewriteDue) continue
    attempts++
    pacer.recordRewrite()
  }
  expect(attempts).toBeGreaterThan(40)
  expect(attempts).toBeLessThan(60)
  pacer.observe(asMaster())
  now += 7_200_000
  expect(pacer.isRewriteDue).toBe(false)
})

test('a disk that fails its test pauses syncs, which receive nothing, until it passes', () => {
  let unpausedMs = 0
  for (; now < 900_000; now += 500) {
    pacer.observe(lost(A), { diskProblem: 'the file system is read-only' })
    if (!pacer.shouldPauseSync(false, true)) unpausedMs += 500
  }
  expect(unpausedMs).toBe(10_000)
  pacer.observe(lost(A))
  expect(pacer.shouldPauseSync(false)).toBe(false)
})

test('lost files are rewritten at once, and at least every minute, however long rewrites have failed', () => {
  const failing = asMaster({ rewriteFailed: true })
  const report = { unsaved: { problem: 'gone', needsRewrite: true } }
  pacer.observe(failing)
  now += 86_400_000
  pacer.recordRewrite()
  pacer.observe(failing, report)
  expect(pacer.isRewriteDue).toBe(true)
  now += 86_400_000
  pacer.recordRewrite()
  pacer.observe(failing, report)
  expect(pacer.isRewriteDue).toBe(false)
  now += 60_000
  expect(pacer.isRewriteDue).toBe(true)
})

import { beforeEach, expect, test } from 'vitest'
import { UnsavedDataTracker } from '../../../../src/cluster/redis/unsaved-data.ts'
import { AofFlushError, type FlushFailureKind } from '../../../../src/store/aof/flush-error.ts'
import { asMaster } from '../../../support/server/model/reports.ts'

let now: number
let tracker: UnsavedDataTracker

beforeEach(() => {
  now = 0
  tracker = new UnsavedDataTracker({ info: () => {}, warning: () => {} }, () => now)
})

const fail = (kind: FlushFailureKind) =>
  tracker.track(() => Promise.reject(new AofFlushError(kind, kind))).catch(() => {})

/** Returns the last of one report per second. */
function observeFor(seconds: number, redis = asMaster()) {
  for (let i = 1; i < seconds; i++) {
    now += 1000
    tracker.observe({ redis })
  }
  now += 1000
  return tracker.observe({ redis })
}

test('lost files are reported at once, and as lasting until a flush succeeds', async () => {
  await fail('lost')
  expect(observeFor(1)).toEqual({ problem: 'lost', needsRewrite: true })
  await fail('stalled')
  expect(observeFor(20)).toEqual({ problem: 'lost', needsRewrite: true, isLasting: true })
  await tracker.track(async () => {})
  expect(observeFor(1)).toBeUndefined()
})

test('a flush that hangs is reported, but not a pause of the process', () => {
  void tracker.track(() => new Promise(() => {}))
  now += 60_000
  expect(observeFor(5)).toBeUndefined()
  expect(observeFor(15)).toMatchObject({ isLasting: true })
})

test('a replica that lags has no disk problem', async () => {
  await fail('behind')
  expect(observeFor(60)).toBeUndefined()
})

test('the rewrite after a full sync may take minutes, unless it fails', async () => {
  await fail('rewriting')
  expect(observeFor(300)).toEqual({ problem: 'rewriting' })
  expect(observeFor(1, asMaster({ rewriteFailed: true }))).toMatchObject({ isLasting: true })
})

test('readable files do not refute a recent failure to write', async () => {
  await fail('failed')
  await tracker.track(async () => {}, true)
  expect(observeFor(8)).toBeDefined()
  await tracker.track(async () => {}, true)
  expect(observeFor(1)).toBeUndefined()
})

test('a restart of Redis ends the failure', async () => {
  await fail('lost')
  tracker.observe({})
  expect(observeFor(1)).toBeUndefined()
})

test('the master reports a lasting failure of the others that nothing else shows', () => {
  tracker.setPeerProblem('too few servers')
  expect(observeFor(15)).toBeUndefined()
  expect(observeFor(5)).toEqual({ problem: 'too few servers', isLasting: true })
})

import { readFileSync } from 'node:fs'
import { afterEach, expect, it, vi } from 'vitest'
import {
  BatchTimestamper,
  ClockAdjustedStartTime,
  NtpSyncState,
  readUptimeMs,
} from '../../../../src/agent/identity/clock-tracking.ts'
import { ThrottledLog } from '../../../../src/agent/throttled-log.ts'
import { linuxNtpTable } from '../../../../src/collect/linux/host/ntp.ts'
import { ntpTable } from '../../../../src/tables/host/ntp.ts'
import { recordingLog, sampleTable } from '../../../support/agent/helpers.ts'
import { caseFixture } from '../../../support/tables/fixtures.ts'

afterEach(() => void vi.useRealTimers())

it('the NTP sync flag agrees with `show ntp` until the data expires', () => {
  vi.useFakeTimers()
  const clock = new NtpSyncState()
  expect(clock.isSynchronized).toBeUndefined()
  const synchronizedOutput = 'chrony\n0A090102,192.0.2.1,3,0,0,0,0,0,0,0,0,0,64.0,Normal\n'
  clock.update(ntpTable, linuxNtpTable.parse([synchronizedOutput]))
  expect(clock.isSynchronized).toBe(true)
  clock.update(sampleTable('port', []), [])
  expect(clock.isSynchronized).toBe(true)
  clock.update(ntpTable, linuxNtpTable.parse(['chrony\n']))
  expect(clock.isSynchronized).toBe(false)
  vi.advanceTimersByTime(121_000)
  expect(clock.isSynchronized).toBeUndefined()
  clock.update(ntpTable, linuxNtpTable.parse(['none\n']))
  expect(clock.isSynchronized).toBeUndefined()
  clock.update(ntpTable, linuxNtpTable.parse(['direct ntp mgmt\n']))
  expect(clock.isSynchronized).toBeUndefined()
})

it('the start time follows a clock step', () => {
  const { clockAtStart } = JSON.parse(caseFixture('79-clock-step')) as { clockAtStart: number }
  vi.useFakeTimers({ now: clockAtStart })
  const startedAt = performance.now()
  const start = new ClockAdjustedStartTime(() => performance.now() - startedAt)
  expect(start.time).toBe(clockAtStart)
  vi.advanceTimersByTime(40_000)
  expect(start.time).toBe(clockAtStart)
  const steppedTime = Date.UTC(2026, 10, 30)
  vi.setSystemTime(steppedTime)
  expect(start.time).toBe(steppedTime - 40_000)
  // Slewing does not change it.
  vi.setSystemTime(steppedTime + 700)
  expect(start.time).toBe(steppedTime - 40_000)
})

it('a throttled warning repeats after an hour, even if the clock is stepped back', () => {
  vi.useFakeTimers({ now: Date.UTC(2038, 0, 1) })
  const log = recordingLog()
  const throttled = new ThrottledLog(log)
  throttled.warn('bgpd hangs')
  vi.setSystemTime(Date.UTC(2026, 10, 30))
  vi.advanceTimersByTime(30 * 60_000)
  throttled.warn('bgpd hangs')
  expect(log.lines).toHaveLength(1)
  vi.advanceTimersByTime(31 * 60_000)
  throttled.warn('bgpd hangs')
  expect(log.lines).toHaveLength(2)
})

it('adjusts the timestamps of spooled batches after a clock step, also when they are renumbered', () => {
  const { clockAtStart } = JSON.parse(caseFixture('79-clock-step')) as { clockAtStart: number }
  vi.useFakeTimers({ now: clockAtStart })
  const startedAt = performance.now()
  const steps: number[] = []
  const times = new BatchTimestamper(
    (stepMs) => void steps.push(stepMs),
    () => performance.now() - startedAt,
  )
  const batches: { seq: number; time: number }[] = []
  const addBatch = () => void batches.push({ seq: batches.length + 1, time: times.next() })
  const seconds = (list: readonly { time: number }[]) => list.map(({ time }) => (time - Date.now()) / 1000)
  addBatch()
  vi.advanceTimersByTime(40_000)
  addBatch()
  const steppedTime = Date.UTC(2026, 10, 30)
  vi.setSystemTime(steppedTime)
  addBatch()
  expect(steps).toEqual([steppedTime - clockAtStart - 40_000])
  vi.advanceTimersByTime(20_000)
  expect(seconds(times.correctTimes(batches, { first: 1, last: 3 }))).toEqual([-60, -20, -20])
  const renumbered = batches.map(({ seq, time }) => ({ seq: seq + 100, time }))
  expect(seconds(times.correctTimes(renumbered, { first: 101, last: 103 }))).toEqual([-60, -20, -20])
  vi.setSystemTime(steppedTime - 3_600_000)
  times.detectStep()
  addBatch()
  expect(seconds(times.correctTimes(batches, { first: 1, last: 4 }))).toEqual([-60, -20, -20, 0])
  // Steps are dropped once their batches have left the spool.
  expect(times.correctTimes(batches.slice(3), { first: 4, last: 4 })).toEqual(batches.slice(3))
  expect(steps).toHaveLength(2)
})

it('the uptime is unaffected by wall-clock steps', () => {
  const readProcUptime = () => Number(readFileSync('/proc/uptime', 'utf8').split(' ')[0]) * 1000
  vi.useFakeTimers({ toFake: ['Date'] })
  for (const year of [2026, 2000, 2038, 2038]) {
    vi.setSystemTime(Date.UTC(year, 10, 30))
    // /proc/uptime has a resolution of 10 ms.
    const before = readProcUptime() - 20
    const uptime = readUptimeMs()
    expect(uptime).toBeGreaterThanOrEqual(before)
    // A drift of up to 100 ms is tolerated.
    expect(uptime).toBeLessThanOrEqual(readProcUptime() + 120)
  }
})

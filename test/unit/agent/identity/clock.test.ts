import { readFileSync } from 'node:fs'
import { afterEach, expect, it, vi } from 'vitest'
import { ThrottledLog } from '../../../../src/agent/collect/throttled-log.ts'
import { BatchClock, NtpSyncState, readUptimeMs, StartTime } from '../../../../src/agent/identity/clock.ts'
import { ntpTable } from '../../../../src/tables/host/ntp.ts'
import { recordingLog, sampleTable } from '../../../support/agent/helpers.ts'
import { inCase } from '../../../support/tables/fixtures.ts'

afterEach(() => void vi.useRealTimers())

it('58: the agent says of its clock what `show ntp` says, whichever daemon keeps it, until that is old', () => {
  vi.useFakeTimers()
  const clock = new NtpSyncState()
  expect(clock.isSynchronized).toBeUndefined()
  const followed = 'chrony\n0A090102,192.0.2.1,3,0,0,0,0,0,0,0,0,0,64.0,Normal\n'
  clock.update(ntpTable, ntpTable.parse([followed]))
  expect(clock.isSynchronized).toBe(true)
  clock.update(sampleTable('port', []), [])
  expect(clock.isSynchronized).toBe(true)
  clock.update(ntpTable, ntpTable.parse(['chrony\n']))
  expect(clock.isSynchronized).toBe(false)
  vi.advanceTimersByTime(121_000)
  expect(clock.isSynchronized).toBeUndefined()
  clock.update(ntpTable, ntpTable.parse(['none\n']))
  expect(clock.isSynchronized).toBeUndefined()
})

it('79: an agent that was started before the clock was set has been running since a moment ago, not since then', () => {
  const { clockAtStart } = JSON.parse(inCase('79-clock-step')) as { clockAtStart: number }
  vi.useFakeTimers({ now: clockAtStart })
  const began = performance.now()
  const start = new StartTime(() => performance.now() - began)
  expect(start.time).toBe(clockAtStart)
  vi.advanceTimersByTime(40_000)
  expect(start.time).toBe(clockAtStart)
  const set = Date.UTC(2026, 10, 30)
  vi.setSystemTime(set)
  expect(start.time).toBe(set - 40_000)
  // Slewed, it is still the same time.
  vi.setSystemTime(set + 700)
  expect(start.time).toBe(set - 40_000)
})

it('79: what is said again after an hour is said after an hour, however far the clock was set back', () => {
  vi.useFakeTimers({ now: Date.UTC(2038, 0, 1) })
  const log = recordingLog()
  const reporter = new ThrottledLog(log)
  reporter.warn('bgpd hangs')
  vi.setSystemTime(Date.UTC(2026, 10, 30))
  vi.advanceTimersByTime(30 * 60_000)
  reporter.warn('bgpd hangs')
  expect(log.lines).toHaveLength(1)
  vi.advanceTimersByTime(31 * 60_000)
  reporter.warn('bgpd hangs')
  expect(log.lines).toHaveLength(2)
})

it('79: batches that wait while the clock is set are dated by the clock of now, also where they are numbered again', () => {
  const { clockAtStart } = JSON.parse(inCase('79-clock-step')) as { clockAtStart: number }
  vi.useFakeTimers({ now: clockAtStart })
  const began = performance.now()
  const told: number[] = []
  const times = new BatchClock(
    (by) => void told.push(by),
    () => performance.now() - began,
  )
  const made: { seq: number; time: number }[] = []
  const make = () => void made.push({ seq: made.length + 1, time: times.next() })
  const seconds = (of: readonly { time: number }[]) => of.map(({ time }) => (time - Date.now()) / 1000)
  make()
  vi.advanceTimersByTime(40_000)
  make()
  const set = Date.UTC(2026, 10, 30)
  vi.setSystemTime(set)
  make()
  expect(told).toEqual([set - clockAtStart - 40_000])
  vi.advanceTimersByTime(20_000)
  expect(seconds(times.correctTimes(made, { first: 1, last: 3 }))).toEqual([-60, -20, -20])
  const again = made.map(({ seq, time }) => ({ seq: seq + 100, time }))
  expect(seconds(times.correctTimes(again, { first: 101, last: 103 }))).toEqual([-60, -20, -20])
  vi.setSystemTime(set - 3_600_000)
  times.detectStep()
  make()
  expect(seconds(times.correctTimes(made, { first: 1, last: 4 }))).toEqual([-60, -20, -20, 0])
  // What has left the spool is not thought of any more.
  expect(times.correctTimes(made.slice(3), { first: 4, last: 4 })).toEqual(made.slice(3))
  expect(told).toHaveLength(2)
})

it('the time since boot is that of the machine, whatever becomes of the time of day', () => {
  const machine = () => Number(readFileSync('/proc/uptime', 'utf8').split(' ')[0]) * 1000
  vi.useFakeTimers({ toFake: ['Date'] })
  for (const year of [2026, 2000, 2038, 2038]) {
    vi.setSystemTime(Date.UTC(year, 10, 30))
    // /proc/uptime has hundredths of a second.
    const before = machine() - 20
    const said = readUptimeMs()
    expect(said).toBeGreaterThanOrEqual(before)
    // Two clocks that part by less than 100 ms are taken for one.
    expect(said).toBeLessThanOrEqual(machine() + 120)
  }
})

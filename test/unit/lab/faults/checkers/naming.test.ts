import { describe, expect, it } from 'vitest'
import { isNamedByClusterCheck, isNamedByStatus } from '../../../../../lab/faults/checkers/naming.ts'
import { StatusLog, type StatusView } from '../../../../../lab/faults/checkers/status-log.ts'

const A = '10.0.0.5'
const B = '10.0.0.6'
const C = '10.0.0.7'

/** What a server says while A is the master. */
const view = (server: string, ...problems: string[]): StatusView => ({
  server,
  state: problems.length === 0 ? 'in order' : 'degraded',
  reasons: [
    { code: 'takes-writes', sentence: `${A} is the master and accepts writes` },
    ...problems.map((sentence) => ({ code: 'not-ok', sentence })),
  ],
})

describe('isNamedByStatus', () => {
  it('needs a complaint about the server', () => {
    expect(isNamedByStatus({ server: B }, [view(A), view(C, `${B}: link down`)])).toBe(true)
    expect(isNamedByStatus({ server: B }, [view(A), view(B), view(C)])).toBe(false)
    expect(isNamedByStatus({ server: B }, [view(B, `${C}: unreachable`)])).toBe(false)
  })

  it('does not count the mention of the master, or a longer address', () => {
    expect(isNamedByStatus({ server: A }, [view(C, `${B}: link down`)])).toBe(false)
    expect(isNamedByStatus({ server: B }, [view(C, `${B}6: link down`, `1${B}: stale`)])).toBe(false)
  })

  it('needs both ends of a path, of which the server that was asked is one', () => {
    const path = { server: B, peer: C }
    expect(isNamedByStatus(path, [view(A, `${C} cannot connect to ${B}:6379`)])).toBe(true)
    expect(isNamedByStatus(path, [view(C, `${B}: unreachable`)])).toBe(true)
    expect(isNamedByStatus(path, [view(A, `${B}: unreachable`, `${C}: tilt`)])).toBe(false)
  })
})

it('accepts only a failure of `check cluster` that has the server and agents', () => {
  const isNamed = (...failedNodes: object[]) =>
    isNamedByClusterCheck({ server: B }, JSON.stringify({ failedNodes }))
  expect(isNamed({ hostname: B, reason: '5 agents cannot connect' })).toBe(true)
  expect(isNamed({ hostname: B, reason: 'tilt' }, { hostname: C, reason: '5 agents cannot connect' })).toBe(
    false,
  )
  expect(isNamed()).toBe(false)
})

describe('StatusLog', () => {
  it('measures `in order` from the later of its start and the injection, up to the latest view', () => {
    const log = new StatusLog()
    for (const time of [1000, 20_000, 40_000]) log.record(view(A), time)
    expect([0, 15_000, 50_000].map((since) => log.measureInOrderMs(A, since))).toEqual([39_000, 25_000, 0])
    expect(log.measureInOrderMs(B, 0)).toBe(0)
  })

  it('starts again after a single other view', () => {
    const log = new StatusLog()
    log.record(view(A), 0)
    log.record(view(A, `${B}: stale`), 29_000)
    expect(log.measureInOrderMs(A, 0)).toBe(0)
    for (const time of [30_000, 31_000]) log.record(view(A), time)
    expect(log.measureInOrderMs(A, 0)).toBe(1000)
  })

  it('lists no outdated view, and no change of a mere number', () => {
    const log = new StatusLog()
    log.record(view(A, `${B}: syncing 10%`), 1)
    log.record(view(A, `${B}: syncing 20%`), 2)
    log.record(view(A, `${C}: syncing 20%`), 3)
    expect(log.changes.map(({ time }) => time)).toEqual([1, 3])
    expect([3, 4].map((since) => log.listViews([A, B], since).length)).toEqual([1, 0])
  })
})

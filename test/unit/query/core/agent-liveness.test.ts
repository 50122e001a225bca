import fc from 'fast-check'
import { describe, expect, it } from 'vitest'
import {
  evaluateDevice,
  evaluateLiveness,
  getLastContact,
} from '../../../../src/network/state/agent-liveness.ts'
import { agent, HOUR, healthy, NOW, polledDevice, SECOND } from '../../../support/query/fake-reader.ts'

const silentFor = (ms: number) => agent('leaf01', { seen: NOW - ms })

describe('agent liveness', () => {
  it('is Fresh while heartbeats arrive', () => {
    expect(evaluateLiveness(silentFor(89 * SECOND), healthy, NOW)).toEqual({
      status: 'Fresh',
      reason: 'last heartbeat 1m:29s ago',
    })
  })

  it('is Rotten after 90 s without a heartbeat while the cluster is writable', () => {
    expect(evaluateLiveness(silentFor(90 * SECOND), healthy, NOW)).toEqual({
      status: 'Rotten',
      reason: 'no heartbeat for 1m:30s',
    })
    expect(evaluateLiveness(agent('leaf01', { seen: 0 }), healthy, NOW)).toEqual({
      status: 'Rotten',
      reason: 'no heartbeat ever received',
    })
  })

  it("stays Fresh when the master's clock is set back", () => {
    const marked = { ...healthy, marks: 1000 }
    const statusAfter = (heartbeats: number) =>
      evaluateLiveness(agent('leaf01', { seen: NOW - 120 * SECOND, heardAt: 1000 - heartbeats }), marked, NOW)
        .status
    expect([0, 5, 6, 120].map(statusAfter)).toEqual(['Fresh', 'Fresh', 'Rotten', 'Rotten'])
    // Both heartbeats arrived between reading the counter and reading the agent.
    expect(statusAfter(-1)).toBe('Fresh')
    // A backup of another cluster with a higher counter was restored.
    expect(statusAfter(-100)).toBe('Rotten')
  })

  it('is Rotten after three missed heartbeats if the interval exceeds 30 s', () => {
    const rare = (ms: number) => agent('leaf01', { seen: NOW - ms }, { heartbeatMs: 300_000 })
    expect(evaluateLiveness(rare(899 * SECOND), healthy, NOW).status).toBe('Fresh')
    expect(evaluateLiveness(rare(900 * SECOND), healthy, NOW).status).toBe('Rotten')
    const often = agent('leaf01', { seen: NOW - 89 * SECOND }, { heartbeatMs: 1000 })
    expect(evaluateLiveness(often, healthy, NOW).status).toBe('Fresh')
  })

  it('is Waiting, not Rotten, just after the cluster becomes writable again', () => {
    const recovered = { ...healthy, writableSince: NOW - 20 * SECOND }
    expect(evaluateLiveness(silentFor(10 * 60 * SECOND), recovered, NOW)).toEqual({
      status: 'Waiting',
      reason: 'no heartbeat for 10m:0s, but the cluster has only been accepting writes for 20s',
    })
    expect(evaluateLiveness(silentFor(10 * 60 * SECOND), recovered, NOW + 70 * SECOND).status).toBe('Waiting')
    const later = { ...recovered, markerTime: NOW + 70 * SECOND }
    expect(evaluateLiveness(silentFor(10 * 60 * SECOND), later, NOW + 70 * SECOND).status).toBe('Rotten')
  })

  it('is Waiting while the replica is stale, unless it was already Rotten', () => {
    const stale = { ...healthy, markerTime: NOW - HOUR }
    expect(evaluateLiveness(silentFor(HOUR + 10 * SECOND), stale, NOW)).toMatchObject({
      status: 'Waiting',
      reason: expect.stringContaining(
        "this server's replica is stale, or the cluster is not accepting writes",
      ),
    })
    expect(evaluateLiveness(silentFor(3 * HOUR), stale, NOW)).toEqual({
      status: 'Rotten',
      reason: "no heartbeat for 2h:0m:0s, as of the last update of this server's replica",
    })
  })

  it('is never Rotten unless the cluster has been writable for 90 s', () => {
    const pastTime = fc.nat(500 * SECOND).map((ms) => NOW - ms)
    fc.assert(
      fc.property(pastTime, pastTime, pastTime, (seen, writableSince, markerTime) => {
        const { status } = evaluateLiveness(agent('leaf01', { seen }), { writableSince, markerTime }, NOW)
        if (status === 'Rotten')
          expect(NOW - Math.max(seen, writableSince)).toBeGreaterThanOrEqual(90 * SECOND)
        if (status === 'Fresh') expect(NOW - seen).toBeLessThan(90 * SECOND)
        if (status === 'Fresh') expect(NOW - markerTime).toBeLessThanOrEqual(5 * SECOND)
      }),
      { numRuns: 1000 },
    )
  })
})

describe('a polled device', () => {
  const failure = { answered: NOW - 40 * SECOND, reason: 'check it' }

  it('is Fresh while it answers', () => {
    expect(evaluateDevice(polledDevice('fw1'), healthy, NOW)).toEqual({
      status: 'Fresh',
      reason: 'last polled 10s ago',
      deviceState: 'ok',
    })
  })

  it.each([
    ['unreachable', 'unreachable, last read 40s ago: check it'],
    ['login-refused', 'login refused, last read 40s ago: check it'],
  ] as const)('is Rotten at once when it is %s, with the age of its last answer', (state, reason) => {
    const device = polledDevice('fw1', { state, ...failure }, { seen: NOW })
    expect(evaluateLiveness(device, healthy, NOW)).toEqual({ status: 'Rotten', reason, deviceState: state })
    expect(getLastContact(device)).toBe(failure.answered)
  })

  it.each(['ok', 'unreachable'] as const)('is not blamed without a poller, though it was %s', (state) => {
    const device = polledDevice('fw1', { state }, { seen: NOW - 90 * SECOND })
    expect(evaluateLiveness(device, healthy, NOW)).toEqual({
      status: 'Waiting',
      reason: 'poller down: not polled for 1m:30s',
      deviceState: 'poller-down',
    })
  })

  it('is unknown after a write outage, and on a stale replica', () => {
    const device = polledDevice('fw1', {}, { seen: NOW - HOUR })
    expect(evaluateDevice(device, { ...healthy, writableSince: NOW - SECOND }, NOW).deviceState).toBe(
      'unknown',
    )
    expect(evaluateDevice(device, { ...healthy, markerTime: NOW - HOUR }, NOW).deviceState).toBe('unknown')
  })

  it('is pending until its first poll', () => {
    const pending = { status: 'Waiting', reason: 'not polled yet', deviceState: 'pending' }
    expect(evaluateLiveness(agent('fw1', { seen: 0, isAwaitingPoll: true }), healthy, NOW)).toEqual(pending)
    expect(evaluateDevice(undefined, healthy, NOW)).toEqual(pending)
  })
})

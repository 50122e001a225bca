import fc from 'fast-check'
import { describe, expect, it } from 'vitest'
import { evaluateLiveness } from '../../../../src/network/state/agent-liveness.ts'
import { agent, HOUR, healthy, NOW, SECOND } from '../../../support/query/fake-reader.ts'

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

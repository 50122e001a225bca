import { describe, expect, it, test } from 'vitest'
import { buildHealthResponse, evaluateProbe, HEALTH_PROBES } from '../../../../src/cluster/health/probes.ts'
import type { HealthSnapshot } from '../../../../src/cluster/health/types.ts'
import { healthReasons } from '../../../../src/protocol/messages/health-reasons.ts'
import { decodeServerStatus } from '../../../../src/protocol/messages/server-status.ts'
import { A, B, C, healthSnapshot, master, NOW, replica } from '../../../support/server/health/snapshots.ts'

const withTwoMasters = (named: string | undefined) => ({
  observation: {
    sentinelMaster: named,
    servers: [A, B, C].map((server) => ({
      server,
      role: server === C ? 'replica' : 'master',
      master: '-',
      status: decodeServerStatus({ status: 'ok' }),
    })),
  },
})
const { observation: _, ...unobserved } = healthSnapshot(master)
const { follows: __, ...fenced } = { ...replica, linkUp: false }

/** Each case: title, snapshot, the probes that pass (see `letters`), and the expected reasons. */
const cases: [string, HealthSnapshot, string, Partial<Record<string, RegExp>>][] = [
  [
    'the master',
    healthSnapshot(master),
    'p h l r',
    { primary: /^this server is the master and accepts writes$/ },
  ],
  [
    'a single server',
    healthSnapshot(
      { ...master, replicas: [], minReplicas: 0 },
      { observation: { sentinelMaster: undefined } },
    ),
    'p h l r',
    {},
  ],
  [
    'a master without a replica',
    healthSnapshot({ ...master, replicas: [] }),
    'h l r',
    { primary: /rejects writes: no replica is connected/ },
  ],
  [
    'a master with unresponsive replicas',
    healthSnapshot({
      ...master,
      replicas: master.replicas.map((replicaInfo) => ({ ...replicaInfo, lag: 4 })),
    }),
    'h l r',
    { primary: /no replica is connected/ },
  ],
  [
    'a master whose disk is full',
    healthSnapshot({ ...master, diskOk: false }),
    'h l r',
    { primary: /its disk is full or failing/ },
  ],
  [
    'a master whose memory is full',
    healthSnapshot({ ...master, memoryFull: true }),
    'h l r',
    { primary: /its memory is full/ },
  ],
  [
    'a master that cannot write its heartbeat',
    healthSnapshot({ ...master, markerTime: NOW - 8000 }),
    'h l r',
    { primary: /its last successful write was 8s ago/ },
  ],
  [
    'a master before its first heartbeat',
    healthSnapshot({ ...master, markerTime: 0 }),
    'h l r',
    { primary: /has not written its first heartbeat yet/ },
  ],
  [
    'a master that was replaced by the Sentinels',
    healthSnapshot(master, withTwoMasters(B)),
    'h l',
    { primary: /the Sentinels report 10\.0\.0\.6 as the master/, readiness: /no longer the master/ },
  ],
  [
    'one of two masters, without a Sentinel majority',
    healthSnapshot(master, withTwoMasters(undefined)),
    'h l',
    { primary: /10\.0\.0\.6 also claims to be the master/ },
  ],
  ['one of two masters, chosen by the Sentinels', healthSnapshot(master, withTwoMasters(A)), 'p h l r', {}],
  [
    'the new master before the Sentinels learn of the switchover',
    healthSnapshot(master, {
      observation: {
        sentinelMaster: B,
        servers: [
          { server: A, role: 'master', master: A, status: decodeServerStatus({ status: 'ok' }) },
          { server: B, role: 'replica', master: A, status: decodeServerStatus({ status: 'ok' }) },
        ],
      },
    }),
    'p h l r',
    {},
  ],
  [
    'a replica',
    healthSnapshot(replica),
    'R h l r',
    {
      primary: /^this server is a replica of 10\.0\.0\.6$/,
      replica: /^this server is a replica of 10\.0\.0\.6; replication lag is at most 0\.8 s$/,
    },
  ],
  [
    'a replica whose link is down',
    healthSnapshot({ ...replica, linkUp: false }),
    'h l',
    { replica: /^the replication link to 10\.0\.0\.6 is down$/, readiness: /is down/ },
  ],
  [
    'a syncing replica',
    healthSnapshot({ ...replica, linkUp: false, syncing: 42 }),
    'h l',
    { readiness: /^this server is syncing from 10\.0\.0\.6 \(42%\)$/ },
  ],
  [
    'a lagging replica',
    healthSnapshot({ ...replica, markerTime: NOW - 5100 }),
    'h l r',
    { replica: /^replication lag is up to 5\.1 s, above the limit of 5 s$/ },
  ],
  [
    'a replica without any heartbeat',
    healthSnapshot({ ...replica, markerTime: 0 }),
    'h l r',
    { replica: /^no heartbeat from the master 10\.0\.0\.6 has been replicated yet$/ },
  ],
  [
    'a fenced server',
    healthSnapshot(fenced),
    'h l',
    { primary: /^this server is a replica$/, replica: /a replica, but no master is known/ },
  ],
  ['a loading Redis', healthSnapshot({ ...master, loading: true }), 'l', { health: /is loading its data/ }],
  ['no Redis', healthSnapshot(undefined), 'l', { health: /^Redis is not running$/ }],
  [
    'a hung Redis',
    healthSnapshot(undefined, {
      mine: { redisProblem: 'redis runs, but redis.sock did not answer within 1 s' },
    }),
    'l',
    { primary: /^redis runs, but redis.sock did not answer within 1 s$/ },
  ],
  ['startup', { ...unobserved, rounds: 0 }, 'l', { liveness: /has not completed its first iteration/ }],
  [
    'an outdated observation',
    healthSnapshot(master, { observation: { ageMs: 6000 } }),
    'l',
    { primary: /has no recent status for this server \(last checked 6s ago\)/ },
  ],
  [
    'a stalled control loop',
    healthSnapshot(master, { observation: { ageMs: 11_000 }, top: { roundAgeMs: 10_001 } }),
    '',
    { liveness: /last ran 10s ago/ },
  ],
  [
    'a loop that never ran',
    { ...unobserved, rounds: 0, roundAgeMs: 10_001 },
    '',
    { liveness: /has not completed its first iteration 10s after startup/ },
  ],
]
const letters = { primary: 'p', replica: 'R', health: 'h', liveness: 'l', readiness: 'r' }

test.each(cases)('%s', (_, snapshot, ok, reasons) => {
  const passing = HEALTH_PROBES.filter((check) => evaluateProbe(check, snapshot).ok).map(
    (check) => letters[check],
  )
  expect(passing.join(' ')).toBe(ok)
  for (const check of HEALTH_PROBES) {
    const reason = healthReasons.format(evaluateProbe(check, snapshot).reason)
    expect(reason).toMatch(reasons[check] ?? /^[a-zR1].*[^.]$/)
    expect(reason).not.toMatch(/undefined|NaN|null/)
  }
})

describe('the allowed lag', () => {
  it.each([
    [1000, 800, true],
    [500, 800, false],
    [60_000, 45_000, true],
    [60_000, 61_000, false],
  ])('of %i ms with an actual lag of %i ms', (allowed, age, ok) => {
    expect(evaluateProbe('replica', healthSnapshot({ ...replica, markerTime: NOW - age }), allowed).ok).toBe(
      ok,
    )
  })

  it('does not excuse a link that is down', () => {
    expect(evaluateProbe('replica', healthSnapshot({ ...replica, linkUp: false }), 1e9).ok).toBe(false)
  })
})

describe('the response body', () => {
  const reason = healthReasons.create('is-master')

  it('describes the master', () => {
    expect(buildHealthResponse(healthSnapshot(master), NOW - 60_000, reason)).toEqual({
      state: 'ok',
      role: 'master',
      master: A,
      lag: 0,
      epoch: 7,
      since: NOW / 1000 - 60,
      reason: 'this server is the master',
      code: 'is-master',
    })
  })

  it('describes a replica, with the lag in seconds', () => {
    expect(
      buildHealthResponse(healthSnapshot({ ...replica, markerTime: NOW - 1234 }), undefined, reason),
    ).toEqual({
      state: 'ok',
      role: 'replica',
      master: B,
      lag: 1.2,
      epoch: 7,
      since: null,
      reason: 'this server is the master',
      code: 'is-master',
    })
  })

  it('reports no lag if the clock is behind the master', () => {
    expect(
      buildHealthResponse(healthSnapshot({ ...replica, markerTime: NOW + 300 }), undefined, reason).lag,
    ).toBe(0)
  })

  it('reports unknown values when the observation is too old', () => {
    expect(
      buildHealthResponse(healthSnapshot(master, { observation: { ageMs: 5001 } }), undefined, reason),
    ).toEqual({
      state: 'unknown',
      role: 'unknown',
      master: null,
      lag: null,
      epoch: null,
      since: null,
      reason: 'this server is the master',
      code: 'is-master',
    })
  })
})

import { expect, test } from 'vitest'
import { checkClusterHealth } from '../../../../src/cluster/health/cluster-check.ts'
import type { ClusterObservation, HealthSnapshot } from '../../../../src/cluster/health/types.ts'
import { ALERTS_DUTY } from '../../../../src/protocol/alerts/duties.ts'
import { createUnknownHealth, formatClusterHealth } from '../../../../src/protocol/cluster/health.ts'
import { controllerReasons } from '../../../../src/protocol/messages/controller-reasons.ts'
import { decodeServerStatus } from '../../../../src/protocol/messages/server-status.ts'
import { A, B, C, healthSnapshot, master, NOW, replica } from '../../../support/server/health/snapshots.ts'

/** A healthy cluster as seen by its master A, with these statuses instead of `ok`. */
const withStatuses = (statuses: Record<string, string>, changed: Partial<ClusterObservation> = {}) =>
  healthSnapshot(master, {
    observation: {
      servers: [A, B, C].map((server) => ({
        server,
        role: server === A ? 'master' : 'replica',
        master: A,
        status: decodeServerStatus({ status: statuses[server] ?? 'ok' }),
      })),
      ...changed,
    },
  })
/** The view of replica A, given master B's report or its absence. */
const fromReplica = (ofMaster: Partial<typeof master> | undefined, status = 'ok') => {
  const snapshot = healthSnapshot(replica)
  const reports = new Map(snapshot.observation!.reports)
  if (ofMaster) reports.set(B, { redis: { ...master, ...ofMaster } })
  const servers = snapshot.observation!.servers.map((line) =>
    line.server === B ? { ...line, status: decodeServerStatus({ status }) } : line,
  )
  return { ...snapshot, observation: { ...snapshot.observation!, reports, servers } }
}
const alone = {
  formed: false,
  sentinelMaster: undefined,
  servers: [{ server: A, role: 'master', master: A, status: decodeServerStatus({ status: 'ok' }) }],
}
const { observation: _, ...unobserved } = healthSnapshot(master)

/** Each case: title, snapshot, exit status and output line. */
const cases: [string, HealthSnapshot, number, string][] = [
  ['a healthy cluster', healthSnapshot(master), 0, `in order: ${A} is the master and accepts writes`],
  [
    'a healthy cluster, seen from a replica',
    fromReplica({}),
    0,
    `in order: ${B} is the master and accepts writes`,
  ],
  [
    'a single server',
    healthSnapshot({ ...master, replicas: [], minReplicas: 0 }, { observation: alone }),
    0,
    `in order: ${A} is the master and accepts writes`,
  ],
  [
    'a replica is lost',
    withStatuses({ [C]: 'unreachable: no answer within 1.2 s' }),
    1,
    `degraded: ${A} is the master and accepts writes; ${C}: unreachable: no answer within 1.2 s`,
  ],
  [
    'two servers waiting for the third',
    withStatuses(
      { [A]: 'waiting', [B]: 'waiting' },
      { formed: false, activity: controllerReasons.create('said', { sentence: `waiting for ${C}` }) },
    ),
    1,
    `degraded: ${A} is the master and accepts writes; waiting for ${C}; ${A}: waiting; ${B}: waiting`,
  ],
  [
    'the notifier of the master is silent',
    healthSnapshot(master, { mine: { notifierSilentSeconds: 40 } }),
    1,
    `degraded: ${A} is the master and accepts writes; notifications are not being sent: netq-notifier on the master ${A} has been unresponsive for 40s`,
  ],
  [
    'a replica has taken over from the silent notifier of the master',
    healthSnapshot(master, {
      mine: {
        notifierSilentSeconds: 40,
        duties: [{ name: ALERTS_DUTY, server: B, cause: 'silent', failures: [] }],
      },
    }),
    1,
    `degraded: ${A} is the master and accepts writes; netq-notifier on the master ${A} has been unresponsive for 40s, and ${B} has taken over`,
  ],
  [
    'a replica delivers to a channel that refuses the master',
    healthSnapshot(master, {
      mine: {
        duties: [
          { name: 'hook', server: B, cause: 'failed', failures: [{ server: A, problem: '403', time: NOW }] },
        ],
      },
    }),
    0,
    `in order: ${A} is the master and accepts writes; the master's latest attempt to deliver to the channel hook failed (403), so ${B} delivers`,
  ],
  [
    'no server reaches a channel',
    healthSnapshot(master, {
      mine: {
        duties: [
          {
            name: 'hook',
            server: A,
            failingSince: NOW - 20_000,
            failures: [B, A].map((server) => ({ server, problem: '503', time: NOW })),
          },
        ],
      },
    }),
    0,
    `in order: ${A} is the master and accepts writes; no server has been able to deliver to the channel hook for 20s: 503 (from ${A}, ${B}); repair the receiver or the channel's settings, then run: netq test channel hook`,
  ],
  [
    'the notifier of a replica is silent',
    withReport(B, { notifierSilentSeconds: 40 }),
    1,
    `degraded: ${A} is the master and accepts writes; ${B} would not page as the master: its netq-notifier has been unresponsive for 40s`,
  ],
  [
    'the checks of a replica are cold',
    withReport(B, { checksColdSeconds: 40 }),
    0,
    `in order: ${A} is the master and accepts writes; ${B} may page late as the master: its netqd has not completed the checks for 40s`,
  ],
  [
    'a master without replicas',
    healthSnapshot({ ...master, replicas: [] }),
    2,
    `no writes: ${A} is the master but rejects writes: no replica is connected`,
  ],
  [
    'a master with hung replicas, seen from one of them',
    fromReplica({ replicas: master.replicas.map((replicaInfo) => ({ ...replicaInfo, lag: 4 })) }),
    2,
    `no writes: ${B} is the master but rejects writes: no replica is connected`,
  ],
  [
    'a master with an old heartbeat',
    fromReplica({ markerTime: NOW - 8000 }),
    2,
    `no writes: ${B} is the master, but its last successful write was 8s ago`,
  ],
  [
    'an unreachable master',
    fromReplica(undefined, 'unreachable: no answer within 1.2 s'),
    2,
    `not known: no reachable server is the master; an unreachable one may or may not be accepting writes; ${B}: unreachable: no answer within 1.2 s`,
  ],
  [
    'an observation that is 6 s old',
    healthSnapshot(master, { observation: { ageMs: 6000 } }),
    2,
    'not known: the control loop has no recent status for this server (last checked 6s ago)',
  ],
  ['no observation yet', unobserved, 2, 'not known: the control loop has no recent status for this server'],
]

test.each(cases)('%s', (_, snapshot, exit, line) => {
  const checked = checkClusterHealth(snapshot)
  expect(formatClusterHealth(checked, false)).toBe(`${line}\n`)
  expect(checked.exit).toBe(exit)
  const json = JSON.parse(formatClusterHealth(checked, true)) as typeof checked
  expect(json).toEqual(checked)
  expect(line.startsWith(`${json.state}: `)).toBe(true)
  expect(json.writesTaken).toBe(line.startsWith('not known') ? null : exit < 2)
})

test('reports no writes if all servers respond and none is master', () => {
  const snapshot = fromReplica({ role: 'replica' })
  const servers = [A, B].map((server) => ({
    server,
    role: 'replica',
    master: '-',
    status: decodeServerStatus({ status: 'fenced' }),
  }))
  const checked = checkClusterHealth({ ...snapshot, observation: { ...snapshot.observation, servers } })
  expect([checked.exit, checked.writesTaken, checked.reasons[0]?.code]).toEqual([2, false, 'no-master'])
})

test.each([
  ['master', 'not known'],
  ['unknown', 'not known'],
  ['replica', 'no writes'],
])('without a master, an unresponsive Redis in the role %s gives "%s"', (role, state) => {
  const snapshot = healthSnapshot(replica)
  const reports = new Map(snapshot.observation!.reports).set(B, { redisProblem: 'timed out' })
  const servers = [
    { server: A, role: 'replica', master: B, status: decodeServerStatus({ status: 'ok' }) },
    { server: B, role, master: B, status: decodeServerStatus({ status: 'Redis does not answer' }) },
  ]
  const observation = { ...snapshot.observation!, reports, servers }
  expect(checkClusterHealth({ ...snapshot, observation })).toMatchObject({ state, exit: 2 })
})

test('an unreachable cts-auth is not healthy', () => {
  const reason = { code: 'unanswered', facts: {}, sentence: 'cts-auth is not running' }
  expect(formatClusterHealth(createUnknownHealth(reason), false)).toBe('not known: cts-auth is not running\n')
  expect(createUnknownHealth(reason)).toMatchObject({
    state: 'not known',
    exit: 2,
    writesTaken: null,
    ageSeconds: null,
  })
})

function withReport(server, fields) {
  const snapshot = healthSnapshot(master)
  const { reports } = snapshot.observation
  reports.set(server, { ...reports.get(server), ...fields })
  return snapshot
}

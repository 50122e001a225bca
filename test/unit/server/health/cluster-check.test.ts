import { expect, test } from 'vitest'
import { createUnknownHealth, formatClusterHealth } from '../../../../src/model/cluster/health.ts'
import { controllerReasons } from '../../../../src/model/messages/controller-reasons.ts'
import { decodeStatus } from '../../../../src/model/messages/server-status.ts'
import { checkClusterHealth } from '../../../../src/server/health/cluster-check.ts'
import type { ClusterObservation, HealthSnapshot } from '../../../../src/server/health/types.ts'
import { A, B, C, master, NOW, replica, situation } from '../../../support/server/health/situations.ts'

/** A healthy cluster seen by its master A, with these statuses of the servers instead of `ok`. */
const withStatuses = (statuses: Record<string, string>, changed: Partial<ClusterObservation> = {}) =>
  situation(master, {
    look: {
      servers: [A, B, C].map((server) => ({
        server,
        role: server === A ? 'master' : 'replica',
        master: A,
        status: decodeStatus({ status: statuses[server] ?? 'ok' }),
      })),
      ...changed,
    },
  })
/** What the replica A sees when its master B has answered so, or has not answered. */
const fromReplica = (ofMaster: Partial<typeof master> | undefined, status = 'ok') => {
  const seen = situation(replica)
  const reports = new Map(seen.observation!.reports)
  if (ofMaster) reports.set(B, { redis: { ...master, ...ofMaster } })
  const servers = seen.observation!.servers.map((line) =>
    line.server === B ? { ...line, status: decodeStatus({ status }) } : line,
  )
  return { ...seen, look: { ...seen.observation!, reports, servers } }
}
const alone = {
  formed: false,
  named: undefined,
  servers: [{ server: A, role: 'master', master: A, status: decodeStatus({ status: 'ok' }) }],
}
const { observation: _, ...unseen } = situation(master)

/** What is seen, the exit status, and the one line. */
const cases: [string, HealthSnapshot, number, string][] = [
  ['all is well', situation(master), 0, `in order: ${A} is the master and takes writes`],
  ['all is well, by a replica', fromReplica({}), 0, `in order: ${B} is the master and takes writes`],
  [
    'a single server',
    situation({ ...master, replicas: [], minReplicas: 0 }, { look: alone }),
    0,
    `in order: ${A} is the master and takes writes`,
  ],
  [
    'a replica is lost',
    withStatuses({ [C]: 'unreachable: no answer within 1.2 s' }),
    1,
    `degraded: ${A} is the master and takes writes; ${C}: unreachable: no answer within 1.2 s`,
  ],
  [
    'servers that wait for the third to form a cluster',
    withStatuses(
      { [A]: 'waiting', [B]: 'waiting' },
      { formed: false, doing: controllerReasons.create('said', { sentence: `waiting for ${C}` }) },
    ),
    1,
    `degraded: ${A} is the master and takes writes; waiting for ${C}; ${A}: waiting; ${B}: waiting`,
  ],
  [
    'the notifier of the master is silent',
    situation(master, { mine: { notifierSilentSeconds: 40 } }),
    1,
    `degraded: ${A} is the master and takes writes; nobody is told of anything: netq-notifier on ${A}, the master, has been silent for 40s`,
  ],
  [
    'a master without replicas',
    situation({ ...master, replicas: [] }),
    2,
    `no writes: ${A} is the master and takes no writes: no replica is connected`,
  ],
  [
    'a master whose replicas hang, by one of them',
    fromReplica({ replicas: master.replicas.map((one) => ({ ...one, lag: 4 })) }),
    2,
    `no writes: ${B} is the master and takes no writes: no replica is connected`,
  ],
  [
    'a master that wrote its last mark long ago',
    fromReplica({ markerTime: NOW - 8000 }),
    2,
    `no writes: ${B} is the master, but its last write went well 8s ago`,
  ],
  [
    'a master that does not answer',
    fromReplica(undefined, 'unreachable: no answer within 1.2 s'),
    2,
    `not known: no server that answers is the master; whether another one takes writes is not known here; ${B}: unreachable: no answer within 1.2 s`,
  ],
  [
    'a loop that has not looked for 6 s',
    situation(master, { look: { ageMs: 6000 } }),
    2,
    'not known: the control loop has not looked at this server just now, and last did so 6s ago',
  ],
  ['nothing yet', unseen, 2, 'not known: the control loop has not looked at this server just now'],
]

test.each(cases)('%s', (_, given, exit, line) => {
  const checked = checkClusterHealth(given)
  expect(formatClusterHealth(checked, false)).toBe(`${line}\n`)
  expect(checked.exit).toBe(exit)
  const json = JSON.parse(formatClusterHealth(checked, true)) as typeof checked
  expect(json).toEqual(checked)
  expect(line.startsWith(`${json.state}: `)).toBe(true)
  expect(json.writesTaken).toBe(line.startsWith('not known') ? null : exit < 2)
})

test('no master among servers that all answer is known, and no writes', () => {
  const seen = fromReplica({ role: 'replica' })
  const servers = [A, B].map((server) => ({
    server,
    role: 'replica',
    master: '-',
    status: decodeStatus({ status: 'fenced' }),
  }))
  const checked = checkClusterHealth({ ...seen, observation: { ...seen.look, servers } })
  expect([checked.exit, checked.writesTaken, checked.reasons[0]?.code]).toEqual([2, false, 'no-master'])
})

test('a cts-auth that does not answer is not in order', () => {
  const reason = { code: 'unanswered', facts: {}, sentence: 'cts-auth is not running' }
  expect(formatClusterHealth(createUnknownHealth(reason), false)).toBe('not known: cts-auth is not running\n')
  expect(createUnknownHealth(reason)).toMatchObject({
    state: 'not known',
    exit: 2,
    writesTaken: null,
    ageSeconds: null,
  })
})

import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { describe, expect, test } from 'vitest'
import { formatPendingChanges, listPendingChanges } from '../../../../../src/admin/core/pending-changes.ts'
import { buildHealthSnapshot } from '../../../../../src/app/cts-auth/health-snapshot.ts'
import type { ControlDecisionInput } from '../../../../../src/cluster/control/decide/types.ts'
import { buildServerDetail } from '../../../../../src/cluster/control/observe/server-detail.ts'
import {
  buildServerStatusRows,
  formatServerTable,
  toServersJson,
} from '../../../../../src/cluster/control/observe/server-status-table.ts'
import { checkClusterHealth } from '../../../../../src/cluster/health/cluster-check.ts'
import { evaluateProbe } from '../../../../../src/cluster/health/probes.ts'
import { getWriteOutageReason } from '../../../../../src/notifier/write-state.ts'
import type { PeerPollResult } from '../../../../../src/protocol/cluster/server-report.ts'
import { serverStatuses } from '../../../../../src/protocol/messages/server-status.ts'
import {
  A,
  asMaster,
  B,
  C,
  following,
  freeTextReason,
  freeTextUnreachable,
  healthy,
  member,
  online,
  sentinel,
} from '../../../../support/server/model/reports.ts'

const NOW = 1000

/** The rows that the master A shows for a three-server cluster with these changes. */
function buildRows(changed: Parameters<typeof healthy>[1] = {}, without: readonly string[] = []) {
  const withHeartbeats = {
    [A]: { redis: asMaster({ markerTime: NOW }) },
    [B]: { redis: following(A, { markerTime: NOW }) },
    [C]: { redis: following(A, { markerTime: NOW }) },
  }
  const [mine, ...others] = healthy(A, { ...withHeartbeats, ...changed })(A).map((report) => ({
    ...report,
    clock: report.clock || NOW,
  }))
  const peers = new Map(
    others.map((report): [string, PeerPollResult] => [
      report.ip,
      without.includes(report.ip)
        ? { unreachable: freeTextUnreachable('no answer within 1.2 s') }
        : { report },
    ]),
  )
  return buildServerStatusRows({ mine, peers, roles: new Map() })
}

const statuses = (of: ReturnType<typeof buildRows>) => of.map(({ status }) => serverStatuses.format(status))

const replica = (changes: Parameters<typeof following>[1]) => following(A, { markerTime: NOW, ...changes })

test.each([
  ['syncing 2.0 MiB', { redis: replica({ linkUp: false, syncing: 0, syncedBytes: 2 ** 21 }) }],
  ['syncing 40%', { redis: replica({ linkUp: false, syncing: 40, syncedBytes: 2 ** 21 }) }],
  ['full sync keeps failing', { redis: replica({ linkUp: false, syncFailure: 'unknown' }) }],
  ['full sync keeps failing', { redis: replica({ linkUp: false, syncing: 0, syncFailure: 'unknown' }) }],
  ['disk full or failing', { redis: replica({ linkUp: false, syncFailure: 'disk' }) }],
  ['disk full or failing', { isDiskFull: true, redis: replica({ linkUp: false, syncing: 0 }) }],
  ['disk full or failing', { isDiskFull: true, redis: undefined }],
  ['cannot rewrite its append-only file', { redis: replica({ rewriteFailed: true }) }],
  ['disk full or failing', { diskProblem: 'read-only', redis: replica({ linkUp: false }) }],
  ['disk full or failing', { diskProblem: 'read-only', redis: undefined }],
  ['data is not on disk yet', { unsaved: { problem: 'gone' }, redis: replica({ rewriteFailed: true }) }],
  ['data is not on disk', { unsaved: { problem: 'gone', isLasting: true }, redis: replica({}) }],
  [
    'data is not on disk',
    { unsaved: { problem: 'gone', isLasting: true }, redis: replica({ markerTime: 0 }) },
  ],
  [
    'no permission for the Redis data, owned by root',
    {
      redis: undefined,
      denied: { path: '/base', owner: 'root', mode: '600', user: 'redis', remedy: 'chown' },
    },
  ],
] as const)('names the cause: %s', (status, report) => {
  expect(statuses(buildRows({ [C]: report }))).toEqual(['ok', 'ok', status])
})

test.each([
  ['is down on a full disk', { redis: undefined, isDiskFull: true }, true],
  ['hangs on a full disk', { redis: undefined, redisProblem: 'timeout', isDiskFull: true }, true],
  ['is down with damaged data', { redis: undefined, damage: { file: 'base' } }, true],
  [
    'has no replica and no files',
    { redis: asMaster({ replicas: [] }), unsaved: { problem: 'gone', isLasting: true } },
    true,
  ],
  ['is loading', { redis: asMaster({ loading: true }) }, true],
  ['still writes to a full disk', { redis: asMaster({ markerTime: NOW }), isDiskFull: true }, false],
])('the alarm tells whether writes have stopped if the master %s', (_, report, isOutage) => {
  const servers = buildRows({ [A]: report })
  expect(getWriteOutageReason({ self: A, formed: true, servers }) !== undefined).toBe(isOutage)
})

test.each([
  ['data-damaged', 'the Redis data is damaged'],
  ['data-denied', 'Redis has no permission for its data'],
])('the alarm of a cluster without a master names the servers with the status %s', (code, cause) => {
  const servers = [A, C].map((server) => ({ server, role: 'unknown', status: { code } }))
  expect(getWriteOutageReason({ self: A, formed: true, servers })).toContain(`; ${cause} on ${A}, ${C}`)
})

test('a replica needs the memory for the rows, but not for the log', () => {
  const withLimit = (memoryMax: number) => {
    const filled = { taken: 700, most: 1000, log: 300, stats: 100 }
    const load = { memoryUsed: 700, memoryMax, aofBytes: 1, diskFree: 1, diskTotal: 1, connections: 1 }
    const changed = {
      [A]: { redis: asMaster({ markerTime: NOW, filled }) },
      [C]: { redis: replica({ memoryFull: true, load }) },
    }
    return statuses(buildRows(changed))[2]
  }
  expect([withLimit(200), withLimit(400)]).toEqual(['too little memory to take over', 'ok'])
})

describe('the cluster check', () => {
  function check(changed: Parameters<typeof healthy>[1]) {
    const now = Date.now()
    const [mine, ...others] = healthy(
      A,
      changed,
    )(A).map((report) => ({ ...report, clock: now, redis: { ...report.redis!, markerTime: now } }))
    const view = { self: A, mine, peers: new Map(others.map((report) => [report.ip, { report }])) }
    const loop = { last: { view, ageMs: 100 }, rounds: 1, roundAgeMs: 100 }
    const { exit, reasons } = checkClusterHealth(
      buildHealthSnapshot(loop as never, { activity: freeTextReason('its work') }, {}),
    )
    return [exit, ...reasons.slice(1).map(({ sentence }) => sentence)]
  }

  test('names a blocked path that a more urgent status hides', () => {
    const blockedPaths = [{ server: C, port: 6379, problem: 'large-packets' }]
    expect(check({ [B]: { blockedPaths }, [C]: { redis: following(A, { linkUp: false }) } })).toEqual([
      1,
      `${C}: link down`,
      `${C} is blocked from ${B} on port 6379 (large packets)`,
    ])
  })
})

test('reports a lack of quorum only when it lasts', () => {
  const result = (noQuorumMs: number) =>
    buildRows({
      [A]: {
        redis: asMaster({ markerTime: NOW }),
        sentinel: sentinel(A, { quorum: false, noQuorumMs }),
      },
    }).map(({ status }) => serverStatuses.format(status))[0]
  expect(result(0)).toBe('ok')
  expect(result(699)).toBe('ok')
  expect(result(700)).toBe('no quorum')
})

test("the server detail shows the certificate's expiry, and tolerates an invalid certificate", () => {
  const path = '../../../../fixtures/formats/identity/1/4e69027/etc/cts/identity.crt'
  const certificate = readFileSync(join(import.meta.dirname, path), 'utf8')
  const certificateCell = (pem: string, now = Date.now()) => {
    const [row] = buildRows()
    const report = { ...member(A), certificate: pem }
    return new Map(buildServerDetail(row!, { report }, now, undefined, undefined)).get('Certificate')
  }
  expect(certificateCell(certificate)).toMatch(/^valid until 21\d\d-\d\d-\d\d$/)
  expect(certificateCell(certificate, 0)).toMatch(/^not valid before /)
  expect(certificateCell(certificate, Date.UTC(2200, 1))).toMatch(/^expired on 21/)
  expect(certificateCell('x')).toBe('unreadable')
})

test('shows a server that has reached its connection limit', () => {
  const [first, ...others] = buildRows({
    [A]: { redis: asMaster({ markerTime: NOW }), refuses: 'redis' },
  }).map(({ status }) => serverStatuses.format(status))
  expect([first, ...others]).toEqual(['refuses connections', 'ok', 'ok'])
})

test('a Sentinel that knows more Sentinels than there are servers is stale', () => {
  const result = (others: number) =>
    buildRows({ [A]: { redis: asMaster({ markerTime: NOW }), sentinel: sentinel(A, { others }) } }).map(
      ({ status }) => serverStatuses.format(status),
    )[0]
  expect(result(2)).toBe('ok')
  expect(result(3)).toBe('stale sentinel')
})

describe('with clock skew between the servers', () => {
  const HOUR = 3_600_000
  /** The master B's clock reads `clock`, and C's last heartbeat is `age` ms older. A and B are up to date. */
  const withSkew = (clock: number, age = 800) => {
    const markerTime = clock - age
    return {
      [A]: { clock: NOW, redis: following(B, { markerTime: clock - 800 }), sentinel: sentinel(B) },
      [B]: {
        clock,
        redis: asMaster({ markerTime: clock - 800, replicas: online(A, C) }),
        sentinel: sentinel(B),
      },
      [C]: { clock: NOW + HOUR, redis: following(B, { markerTime }), sentinel: sentinel(B) },
    }
  }

  test("servers are ok, because heartbeat age uses the master's clock", () => {
    for (const clock of [NOW - HOUR, NOW - 6000, NOW, NOW + HOUR])
      expect(statuses(buildRows(withSkew(clock)))).toEqual(['ok', 'ok', 'ok'])
  })

  test("a lagging replica is stale, regardless of its clock and the observer's", () => {
    for (const clock of [NOW - HOUR, NOW, NOW + HOUR])
      expect(statuses(buildRows(withSkew(clock, 5001)))).toEqual(['ok', 'ok', 'stale'])
  })

  test('a master without a recent heartbeat shows no writes, even if its clock is behind', () => {
    const { [A]: replica, [B]: master, [C]: other } = withSkew(NOW - HOUR)
    const silent = { ...master, redis: { ...master.redis, markerTime: NOW - HOUR - 5001 } }
    expect(statuses(buildRows({ [A]: replica, [B]: silent, [C]: other }))[1]).toBe('no writes')
  })

  test("without the master's report, heartbeat age uses the replica's own clock", () => {
    const result = buildRows(withSkew(NOW + HOUR), [B])
    expect(result[2]!.status.code).toBe('ok')
  })

  test("the server detail also uses the master's clock", () => {
    const { [A]: mine, [B]: master } = withSkew(NOW - HOUR, 800)
    const [row] = buildRows(withSkew(NOW - HOUR))
    const detail = buildServerDetail(row!, { report: member(A, mine) }, NOW, undefined, member(B, master))
    expect(Object.fromEntries(detail)).toMatchObject({ 'Last heartbeat age': '0s' })
  })

  test("the age of a pending change uses the proposing server's clock", () => {
    const proposal = { id: 'x', order: [B, A, C], base: 1, at: NOW - HOUR - 5000 }
    const pending = listPendingChanges([member(A, { clock: NOW - HOUR, proposal })])
    expect(formatPendingChanges(pending)).toContain(`(on ${A}, 5s ago)`)
  })

  test("health probes and the cluster check use the master's clock", () => {
    const buildSnapshot = (age: number) => {
      const [mine, ...others] = healthy(A, withSkew(NOW - HOUR))(A)
      const redis = { ...mine.redis!, markerTime: NOW - HOUR - age }
      const peers = new Map(others.map((report) => [report.ip, { report }]))
      const view = { self: A, mine: { ...mine, redis }, peers } as unknown as ControlDecisionInput
      const last = { view, ageMs: 100 }
      const loop = { last, rounds: 1, roundAgeMs: 100, gapMs: undefined }
      return buildHealthSnapshot(loop, { activity: freeTextReason('its work') }, {})
    }
    expect(evaluateProbe('replica', buildSnapshot(800))).toMatchObject({
      ok: true,
      reason: { code: 'copy-in-time', facts: { seconds: 0.9 } },
    })
    expect(evaluateProbe('replica', buildSnapshot(6000)).ok).toBe(false)
    expect(checkClusterHealth(buildSnapshot(800))).toMatchObject({
      state: 'in order',
      exit: 0,
      writesTaken: true,
      master: B,
    })
  })
})

describe('a hung replica', () => {
  const master = (...lags: [number, number]) => ({
    [A]: {
      sentinel: sentinel(A),
      redis: asMaster({
        markerTime: NOW,
        replicas: [B, C].map((ip, i) => ({ ip, lag: lags[i]!, offset: 100 })),
      }),
    },
  })

  test('is listed separately, with the time since its last acknowledgment', () => {
    const result = buildRows(master(0, 8), [C])
    expect(result[0]).toMatchObject({
      status: serverStatuses.create('ok'),
      replicas: [B],
      silentReplicas: [{ server: C, silentSeconds: 8 }],
    })
    expect(formatServerTable(result, NOW)).toContain(`${B}, ${C} (unresponsive for 8s)`)
  })

  test('still counts during a short stall', () => {
    expect(buildRows(master(0, 3))[0]).toMatchObject({
      status: serverStatuses.create('ok'),
      replicas: [B, C],
      silentReplicas: [],
    })
  })

  test('is not ok even if it reports its link as up', () => {
    const result = buildRows(master(0, 8))
    expect(statuses(result)).toEqual(['ok', 'ok', `not heard by ${A} for 8s`])
    const { servers } = toServersJson(result) as { servers: object[] }
    expect(servers[2]).toMatchObject({ state: { code: 'not-heard', facts: { by: A, seconds: 8 } } })
  })

  test('leaves the master without writes if the other replica hangs too', () => {
    expect(statuses(buildRows(master(4, 8)))[0]).toBe('no writes: no replica')
  })
})

test('a master that returns after a failover is not ok, although it still lists its replicas', () => {
  const [mine, ...others] = healthy(B, { [A]: { redis: asMaster({ replicas: online(B, C) }) } })(A)
  const peers = new Map<string, PeerPollResult>(others.map((report) => [report.ip, { report }]))
  const rows = buildServerStatusRows({ mine, peers, roles: new Map() })
  expect(rows.map(({ status }) => status.code)).toEqual(['no-writes-replica', 'ok', 'ok'])
})

import { expect, test } from 'vitest'
import { buildHealthSnapshot } from '../../../../src/app/cts-auth/health-snapshot.ts'
import {
  buildServerStatusRows,
  formatEngineFooter,
} from '../../../../src/cluster/control/observe/server-status-table.ts'
import { checkClusterHealth } from '../../../../src/cluster/health/cluster-check.ts'
import { encodeServerReport, serverReportSchema } from '../../../../src/protocol/cluster/peer-report.ts'
import { REDIS_7, REDIS_8, VALKEY_9, withEngines } from '../../../support/server/model/engines.ts'
import { A, asMaster, B, C, following, healthy, lost, view } from '../../../support/server/model/reports.ts'

/** Observes a cluster whose master is A, with reports that went over the wire. */
function observe(engines, changed = {}) {
  const markerTime = Date.now()
  const fresh = {
    [A]: { clock: markerTime, redis: asMaster({ markerTime }) },
    [B]: { redis: following(A, { markerTime }) },
    [C]: { redis: following(A, { markerTime }) },
  }
  const reports = withEngines(engines, healthy(A, { ...fresh, ...changed })(A))
  const seen = view(reports.map((report) => serverReportSchema.parse(encodeServerReport(report))))
  const observer = { last: { view: seen, ageMs: 0 }, rounds: 1, roundAgeMs: 0 }
  const health = checkClusterHealth(buildHealthSnapshot(observer, { activity: seen.mine.doing }, {}))
  const steps = health.reasons.find(({ code }) => code === 'engines-mixed')?.facts.upgrade
  const rows = buildServerStatusRows({ ...seen, roles: new Map() })
  return { health, rows, steps: steps?.map(({ server }) => server) }
}
const stuck = (overrides = {}) => ({ redis: lost(A, { syncFailed: true, ...overrides }) })

test.each([
  ['one engine', [REDIS_7, REDIS_7, REDIS_7], undefined],
  ['versions with one format', [REDIS_8, { ...REDIS_8, version: '8.2.1' }, REDIS_8], undefined],
  ['servers that report no engine', [REDIS_8, undefined, undefined], undefined],
  ['one upgraded replica', [REDIS_7, REDIS_8, REDIS_7], [C, A]],
  ['two upgraded replicas', [REDIS_7, REDIS_8, REDIS_8], [A]],
  ['an upgraded master', [REDIS_8, REDIS_7, REDIS_7], [B, C]],
  ['engines that cannot load each other', [VALKEY_9, REDIS_8, VALKEY_9], [B]],
])('check gives the order of upgrades for %s', (_, [a, b, c], expected) => {
  const { health, steps } = observe({ [A]: a, [B]: b, [C]: c })
  expect([health.exit, steps]).toEqual([expected ? 1 : 0, expected])
})

test('a replica that cannot load its sync says so during the next transfer too, and is upgraded first', () => {
  const { rows, steps } = observe(
    { [A]: REDIS_8, [B]: REDIS_7, [C]: REDIS_7 },
    { [C]: stuck({ syncing: 0 }) },
  )
  expect(rows.map(({ status }) => status.code)).toEqual(['ok', 'ok', 'cannot-load-sync'])
  expect(rows[0].replicas).toEqual([B])
  expect(steps).toEqual([C, B])
})

test('a master accepts no writes if it lists only such replicas as online', () => {
  const { rows, health } = observe(
    { [A]: REDIS_8, [B]: REDIS_7, [C]: REDIS_7 },
    { [B]: stuck(), [C]: stuck() },
  )
  expect([rows[0].status.code, health.state]).toEqual(['no-writes-replica', 'no writes'])
})

test('a failed sync gets advice even if the master reports no engine', () => {
  const { health } = observe({ [B]: REDIS_7 }, { [B]: stuck({ syncing: 0 }) })
  expect(health.reasons).toContainEqual(
    expect.objectContaining({ code: 'sync-failed', facts: { server: B } }),
  )
})

test('a transfer from a compatible master is progress, although an earlier one failed', () => {
  const { rows } = observe({ [A]: REDIS_7, [B]: REDIS_7 }, { [B]: stuck({ syncing: 40 }) })
  expect(rows[1].status).toEqual({ code: 'syncing', facts: { percent: 40 } })
})

test('the table names the engines only if they differ', () => {
  expect(formatEngineFooter(observe({ [A]: REDIS_7, [B]: REDIS_7 }).rows)).toBe('')
  expect(formatEngineFooter(observe({ [A]: REDIS_7, [C]: VALKEY_9 }).rows)).toBe(
    `\nEngines: Redis 7.0.15 on ${A}, Valkey 9.1.0 on ${C}.\n`,
  )
})

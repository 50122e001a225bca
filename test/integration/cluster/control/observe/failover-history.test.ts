import { afterAll, beforeAll, expect, test } from 'vitest'
import {
  formatFailoverHistory,
  readLastMasterChange,
  readMasterChanges,
  toFailoverHistoryJson,
} from '../../../../../src/cluster/control/observe/failover-history.ts'
import { MASTER_CHANGE_CAUSES } from '../../../../../src/protocol/messages/failover-causes.ts'
import { buildStoreKeys } from '../../../../../src/store/client/keys.ts'
import { startStore } from '../../../../support/redis.ts'

let redis: Awaited<ReturnType<typeof startStore>>
beforeAll(async () => {
  redis = await startStore()
})
afterAll(() => redis.stop())

const T = 1_795_000_000_000

/** Adds a master change at T + `at` ms, with the old master's last heartbeat at T + `last` ms. */
const change = (at: number, cause: string, last: number, from = '10.0.0.5') =>
  redis.admin.xadd(
    buildStoreKeys(redis.secrets.prefix).events,
    `${T + at}-0`,
    ...['from', from, 'to', '10.0.0.6', 'epoch', '2', 'why', cause, 'last', String(T + last)],
  )
const batch = (at: number) =>
  redis.admin.xadd(
    buildStoreKeys(redis.secrets.prefix).log,
    `${T + at}-0`,
    ...['h', 'leaf01', 'p', '1', 'q', '2', 't', String(T + at), 'd', ''],
  )

test('a write gap is exact between two writes, an upper bound between heartbeats, and distinct from a full stop', async () => {
  await batch(1100)
  await batch(1700)
  await change(0, 'started as a single server', 0, '')
  await change(2000, 'switchover', 1000)
  await change(12_000, 'switchover', 10_184)
  await change(100_000, 'switchover', 35_000)
  await change(400_000, 'election after a full stop', 101_000)
  await change(500_000, 'failover: the master was lost', 493_000)
  const changes = await readMasterChanges(redis.admin, redis.secrets.prefix)
  const gaps = formatFailoverHistory(changes)
    .split('\n')
    .slice(2, -1)
    .map((line) => line.split(/ {2,}/)[5])
  expect(gaps).toEqual([
    'at most 7000 ms',
    'outage of at most 4m:59s',
    'outage of at most 1m:5s',
    'at most 1816 ms',
    '600 ms',
    '-',
  ])
  const json = toFailoverHistoryJson(changes) as { changes: Record<string, unknown>[] }
  expect(
    json.changes.map(({ time, gapSeconds, stopSeconds, exact }) => [time, gapSeconds, stopSeconds, exact]),
  ).toEqual([
    [T / 1000 + 500, 7, null, false],
    [T / 1000 + 400, null, 299, false],
    [T / 1000 + 100, null, 65, false],
    [T / 1000 + 12, 1.816, null, false],
    [T / 1000 + 2, 0.6, null, true],
    [T / 1000, null, null, null],
  ])
})

test('records a reelection after a full stop once, and ignores a mere epoch change', async () => {
  const prefix = redis.secrets.prefix
  const roles = ['10.0.0.5', 'replica', '10.0.0.6', 'master']
  const heartbeat = (epoch: number, cause: string) =>
    redis.admin.call('FCALL', 'netq_marker', 0, String(epoch), '0', '0', cause, ...roles)
  await heartbeat(2, MASTER_CHANGE_CAUSES.failover)
  const before = (await readMasterChanges(redis.admin, prefix)).length
  await heartbeat(3, MASTER_CHANGE_CAUSES.failover)
  await heartbeat(4, MASTER_CHANGE_CAUSES.election)
  await heartbeat(4, MASTER_CHANGE_CAUSES.election)
  const [again, ...rest] = await readMasterChanges(redis.admin, prefix)
  expect(rest).toHaveLength(before)
  expect(again).toMatchObject({
    from: '10.0.0.6',
    to: '10.0.0.6',
    why: MASTER_CHANGE_CAUSES.election,
    stopped: true,
    epoch: 4,
  })
})

test('reads the log once for the last change, however often it is polled', async () => {
  const countLogReads = async () =>
    /cmdstat_xrange:calls=(\d+)/.exec(await redis.admin.info('commandstats'))![1]
  const [newest] = await readMasterChanges(redis.admin, redis.secrets.prefix)
  expect(await readLastMasterChange(redis.admin, redis.secrets.prefix)).toEqual(newest)
  const before = await countLogReads()
  expect(await readLastMasterChange(redis.admin, redis.secrets.prefix)).toEqual(newest)
  expect(await countLogReads()).toBe(before)
})

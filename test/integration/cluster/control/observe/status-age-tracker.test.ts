import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import type { ServerStatusRow } from '../../../../../src/cluster/control/observe/server-status-table.ts'
import { StatusAgeTracker } from '../../../../../src/cluster/control/observe/status-age-tracker.ts'
import { decodeServerStatus } from '../../../../../src/protocol/messages/server-status.ts'
import { buildStoreKeys } from '../../../../../src/store/client/keys.ts'
import { startStore } from '../../../../support/redis.ts'
import { A, B, C, D } from '../../../../support/server/model/reports.ts'

const T = 1_795_000_000_000
const SECOND = 1000

/** Three rows with A as master. `since` is the stored time of the last change, in seconds after T. */
function buildRows(since: number, changed: Record<string, Partial<ServerStatusRow>> = {}): ServerStatusRow[] {
  return [A, B, C].map((server) => ({
    server,
    role: server === A ? 'master' : 'replica',
    master: A,
    replicas: server === A ? [B, C] : [],
    silentReplicas: [],
    status: decodeServerStatus({ status: 'ok' }),
    since: T + since * SECOND,
    ...changed[server],
  }))
}

/** Returns the Last Changed column at time `at`, both in seconds after T. */
const lastChanged = (ages: StatusAgeTracker, at: number, of: readonly ServerStatusRow[]) =>
  ages
    .update(of, T + at * SECOND)
    .map(({ since }) => (since === undefined ? undefined : (since - T) / SECOND))

describe('Last Changed', () => {
  test('is the time of the master change for all rows that recover soon after it', () => {
    const ages = new StatusAgeTracker()
    expect(lastChanged(ages, 3600, buildRows(0))).toEqual([0, 0, 0])
    const moved = {
      [A]: { role: 'replica', master: B, replicas: [], status: decodeServerStatus({ status: 'link down' }) },
      [B]: { role: 'master', master: B, replicas: [C] },
    }
    expect(lastChanged(ages, 3611, buildRows(3610, moved))).toEqual([3611, 3610, 3610])
    const recovered = { ...moved, [A]: { role: 'replica', master: B, replicas: [] }, [C]: { master: B } }
    expect(lastChanged(ages, 3620, buildRows(3610, recovered))).toEqual([3610, 3610, 3610])
    expect(lastChanged(ages, 9000, buildRows(3610, recovered))).toEqual([3610, 3610, 3610])
  })

  test('reflects a later change of one server in its row and in the master row', () => {
    const ages = new StatusAgeTracker()
    lastChanged(ages, 3600, buildRows(0))
    const gone = {
      [A]: { replicas: [B] },
      [C]: { status: decodeServerStatus({ status: 'unreachable: no answer within 1.2 s' }) },
    }
    expect(lastChanged(ages, 3700, buildRows(0, gone))).toEqual([3700, 0, 3700])
    const refused = {
      ...gone,
      [C]: { status: decodeServerStatus({ status: 'unreachable: cts-auth is not running' }) },
    }
    expect(lastChanged(ages, 3750, buildRows(0, refused))).toEqual([3700, 0, 3700])
    expect(lastChanged(ages, 3800, buildRows(0))).toEqual([3800, 0, 3800])
  })

  test('of a server that was already unhealthy at startup is the time of the first observation', () => {
    const down = { [C]: { status: decodeServerStatus({ status: 'Redis is down' }) } }
    expect(lastChanged(new StatusAgeTracker(), 3600, buildRows(0, down))).toEqual([0, 0, 3600])
  })

  test('is unknown if the store has no time and no change was observed', () => {
    const { since: _, ...line } = buildRows(0)[0]!
    expect(lastChanged(new StatusAgeTracker(), 5, [line])).toEqual([undefined])
  })
})

describe('the store', () => {
  let redis: Awaited<ReturnType<typeof startStore>>
  beforeAll(async () => {
    redis = await startStore()
  })
  afterAll(() => redis.stop())

  test('records the time of the last master or membership change', async () => {
    const keys = buildStoreKeys(redis.secrets.prefix)
    const past = '1000'
    const changedBy = async (roles: Record<string, string>) => {
      await redis.admin.hset(keys.cluster, 'changed', past)
      await redis.admin.call('FCALL', 'netq_marker', 0, '1', '0', '0', 'why', ...Object.entries(roles).flat())
      return (await redis.admin.hget(keys.cluster, 'changed')) !== past
    }
    const first = { [A]: 'master', [B]: 'replica', [C]: 'replica' }
    expect(await changedBy(first)).toBe(true)
    expect(await changedBy(first)).toBe(false)
    const second = { [A]: 'replica', [B]: 'master', [C]: 'replica' }
    expect(await changedBy(second)).toBe(true)
    expect(await changedBy({ [A]: 'replica', [B]: 'master', [D]: 'replica' })).toBe(true)
    expect(await changedBy({ [B]: 'master', [D]: 'replica' })).toBe(true)
  })
})

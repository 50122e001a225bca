import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { decodeStatus } from '../../../../../src/model/messages/server-status.ts'
import type { ServerRow } from '../../../../../src/server/control/observe/server-status.ts'
import { StatusAges } from '../../../../../src/server/control/observe/status-age.ts'
import { buildStoreKeys } from '../../../../../src/store/client/keys.ts'
import { startStore } from '../../../../support/redis.ts'
import { A, B, C, D } from '../../../../support/server/model/reports.ts'

const T = 1_795_000_000_000
const SECOND = 1000

/**
 * Three servers with A as the master; `since`: when the store says that the master or the list changed, in
 * seconds after T.
 */
function lines(since: number, changed: Record<string, Partial<ServerRow>> = {}): ServerRow[] {
  return [A, B, C].map((server) => ({
    server,
    role: server === A ? 'master' : 'replica',
    master: A,
    replicas: server === A ? [B, C] : [],
    silentReplicas: [],
    status: decodeStatus({ status: 'ok' }),
    since: T + since * SECOND,
    ...changed[server],
  }))
}

/** The column Last Changed of the three, in seconds after T, when it is looked at `at`. */
const shown = (times: StatusAges, at: number, of: readonly ServerRow[]) =>
  times
    .update(of, T + at * SECOND)
    .map(({ since }) => (since === undefined ? undefined : (since - T) / SECOND))

describe('Last Changed', () => {
  test('is the same of all rows that are well after a change of master, whenever each was', () => {
    const times = new StatusAges()
    expect(shown(times, 3600, lines(0))).toEqual([0, 0, 0])
    const moved = {
      [A]: { role: 'replica', master: B, replicas: [], status: decodeStatus({ status: 'link down' }) },
      [B]: { role: 'master', master: B, replicas: [C] },
    }
    expect(shown(times, 3611, lines(3610, moved))).toEqual([3611, 3610, 3610])
    const well = { ...moved, [A]: { role: 'replica', master: B, replicas: [] }, [C]: { master: B } }
    expect(shown(times, 3620, lines(3610, well))).toEqual([3610, 3610, 3610])
    expect(shown(times, 9000, lines(3610, well))).toEqual([3610, 3610, 3610])
  })

  test('counts what happens to one server later, in its row and in that of its master', () => {
    const times = new StatusAges()
    shown(times, 3600, lines(0))
    const gone = {
      [A]: { replicas: [B] },
      [C]: { status: decodeStatus({ status: 'unreachable: no answer within 1.2 s' }) },
    }
    expect(shown(times, 3700, lines(0, gone))).toEqual([3700, 0, 3700])
    const refused = {
      ...gone,
      [C]: { status: decodeStatus({ status: 'unreachable: cts-auth is not running' }) },
    }
    expect(shown(times, 3750, lines(0, refused))).toEqual([3700, 0, 3700])
    expect(shown(times, 3800, lines(0))).toEqual([3800, 0, 3800])
  })

  test('of a server that was in trouble when this one began to look is no older than that', () => {
    const down = { [C]: { status: decodeStatus({ status: 'Redis is down' }) } }
    expect(shown(new StatusAges(), 3600, lines(0, down))).toEqual([0, 0, 3600])
  })

  test('is not known where the store says nothing and no change was seen', () => {
    const { since: _, ...line } = lines(0)[0]!
    expect(shown(new StatusAges(), 5, [line])).toEqual([undefined])
  })
})

describe('the store', () => {
  let redis: Awaited<ReturnType<typeof startStore>>
  beforeAll(async () => {
    redis = await startStore()
  })
  afterAll(() => redis.stop())

  test('says when the master or the list of servers changed last', async () => {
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

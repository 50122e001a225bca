import { afterEach, beforeEach, describe, expect, test } from 'vitest'
import { LAB_TIMEOUTS } from '../../../../lab/cluster/admin-connection.ts'
import type { ServiceSecrets } from '../../../../src/config/secrets.ts'
import { type AgentStatusResolver, StoreStatsReader } from '../../../../src/server/health/store-stats.ts'
import { READER_USER } from '../../../../src/store/client/constants.ts'
import { startStore } from '../../../support/redis.ts'
import { until } from '../../../support/until.ts'

let redis: Awaited<ReturnType<typeof startStore>>
let store: StoreStatsReader
let secrets: ServiceSecrets

beforeEach(async () => {
  redis = await startStore()
  secrets = redis.secrets
  store = new StoreStatsReader({ paths: redis.paths, secrets: () => secrets }, byVersion, {
    ...LAB_TIMEOUTS,
    deadlineMs: 60_000,
  })
})
afterEach(async () => {
  store.close()
  await redis.stop()
})

/** Calls an agent by what it says of its version. */
const byVersion: AgentStatusResolver = ({ info }) => ({
  status: info.version as 'Fresh' | 'Waiting' | 'Rotten',
})

async function agent(host: string, info: object): Promise<void> {
  const call = (...words: (string | number)[]) => redis.admin.call('FCALL', ...words.map(String))
  await call('netq_hello', 0, host, 'ab', 'cd', Date.now())
  await call('netq_beat', 0, host, 'cd', Date.now(), JSON.stringify(info))
}

/** How many connections the reading user has. */
async function connections(): Promise<number> {
  return String(await redis.admin.call('CLIENT', 'LIST')).split(`user=${READER_USER} `).length - 1
}

describe('the figures', () => {
  test('are those of the store', async () => {
    const hung = { since: 1, why: 'bgpd hangs' }
    await agent('leaf01', {
      version: 'Fresh',
      spooledBatches: 5,
      unreadable: { bgp: hung, 'of-tomorrow': hung },
    })
    await agent('leaf02', { version: 'Rotten', spooledBatches: 7 })
    await agent('leaf03', { version: 'Rotten', spooledBatches: -3 })
    await agent('leaf04', { version: 'Waiting', spooledBatches: 'many' })
    await redis.admin.call('FCALL', 'netq_apply', 0, 'leaf01', 'cd', 0, 1, 1, 'P\tlink\tswp1\t{"a":1}')
    const memory = await redis.admin.info('memory')
    expect(await store.readStats()).toEqual({
      limited: { rows: 0, tables: 0, bytes: 0, changes: 0, pace: 0 },
      hellosRefused: 0,
      memoryUsedBytes: expect.any(Number),
      memoryMaxBytes: Number(/^maxmemory:(\d+)/m.exec(memory)?.[1]),
      logEntries: 1,
      agents: { fresh: 1, waiting: 1, rotten: 2 },
      reporting: 1,
      unreadable: expect.objectContaining({ bgp: 1, link: 0, other: 1 }),
      asking: 0,
      spooledSum: 12,
      spooledMax: 7,
    })
    expect((await store.readStats()).memoryUsedBytes).toBeGreaterThan(100_000)
  })

  test('cost nothing until somebody asks, and one reading however many ask', async () => {
    expect(await connections()).toBe(0)
    await Promise.all(Array.from({ length: 50 }, () => store.readStats()))
    await store.readStats()
    expect(await redis.admin.info('commandstats')).toMatch(/^cmdstat_xlen:calls=1,/m)
    expect(await connections()).toBe(1)
    store.close()
    await until('the connection is closed', async () => (await connections()) === 0)
  })
})

describe('since', () => {
  test('is when the server took the role; unknown while the store has another role or none', async () => {
    expect(await store.readRoleSince('10.0.0.5', 'master', 1)).toBeUndefined()
    await redis.admin.call('FCALL', 'netq_marker', 0, '1', '0', '0', 'formation', '10.0.0.5', 'replica')
    expect(await store.readRoleSince('10.0.0.5', 'master', 1)).toBeUndefined()
    await redis.admin.call('FCALL', 'netq_marker', 0, '2', '0', '0', 'failover', '10.0.0.5', 'master')
    const since = await store.readRoleSince('10.0.0.5', 'master', 2)
    expect(Math.abs(since! - Date.now())).toBeLessThan(10_000)
  })

  test('is read once in a role and epoch', async () => {
    await redis.admin.call('FCALL', 'netq_marker', 0, '2', '0', '0', 'failover', '10.0.0.5', 'master')
    await redis.admin.config('RESETSTAT')
    for (let i = 0; i < 5; i++) await store.readRoleSince('10.0.0.5', 'master', 2)
    expect(await redis.admin.info('commandstats')).toMatch(/^cmdstat_hget:calls=1,/m)
    await store.readRoleSince('10.0.0.5', 'master', 3)
    expect(await redis.admin.info('commandstats')).toMatch(/^cmdstat_hget:calls=2,/m)
  })
})

test.each([
  ['with its connections open', true],
  ['before the first question', false],
])(
  'a Redis that hangs, %s, is given up in a second, and is read again when it goes on',
  async (_, before) => {
    // With the limits of the product.
    store = new StoreStatsReader({ paths: redis.paths, secrets: () => secrets }, byVersion)
    if (before) await until('it is read', async () => (await store.readStats()).logEntries === 0)
    const pid = Number(/^process_id:(\d+)/m.exec(await redis.admin.info('server'))?.[1])
    process.kill(pid, 'SIGSTOP')
    try {
      // What was read a moment ago is good for a second: the question is put after it.
      await until('the figures are refused', () =>
        store.readStats().then(
          () => false,
          () => true,
        ),
      )
      // 0.9 s; one question may be late for the machine's sake, but not all.
      for (const ask of [() => store.readStats(), () => store.readRoleSince('10.0.0.5', 'master', 9)])
        await until('it is given up in time', async () => {
          const asked = performance.now()
          return (await ask().catch(() => undefined)) === undefined && performance.now() - asked < 1500
        })
    } finally {
      process.kill(pid, 'SIGCONT')
    }
    await until('it is read again', async () => (await store.readStats()).logEntries === 0)
    await until('no connection is left over', async () => (await connections()) === 1)
  },
)

test('a server that joins a cluster is read with the keys of that from then on', async () => {
  await agent('leaf01', { version: 'Fresh' })
  expect((await store.readStats()).agents.fresh).toBe(1)
  secrets = { ...redis.secrets, prefix: 'nq:other:' }
  await until('the reader may not read these', () =>
    store.readStats().then(
      () => false,
      (error: Error) => /NOPERM|permission/.test(error.message),
    ),
  )
  secrets = redis.secrets
  expect((await store.readStats()).agents.fresh).toBe(1)
})

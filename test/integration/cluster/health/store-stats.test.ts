import { afterEach, beforeEach, describe, expect, test } from 'vitest'
import { LAB_TIMEOUTS } from '../../../../lab/cluster/admin-connection.ts'
import type { ServiceSecrets } from '../../../../src/base/config/secrets.ts'
import { type AgentStatusResolver, StoreStatsReader } from '../../../../src/cluster/health/store-stats.ts'
import { READER_USER } from '../../../../src/store/client/constants.ts'
import { AGENT_SECRET } from '../../../support/acceptance.ts'
import { encodeHeartbeat } from '../../../support/heartbeat.ts'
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

/** Uses the agent's version string as its status. */
const byVersion: AgentStatusResolver = ({ info }) => ({
  status: info.version as 'Fresh' | 'Waiting' | 'Rotten',
})

async function agent(host: string, info: object): Promise<void> {
  const call = (...args: (string | number)[]) => redis.admin.call('FCALL', ...args.map(String))
  await call('netq_hello', 0, host, 'ab', 'cd', Date.now(), AGENT_SECRET)
  await call('netq_beat', 0, host, 'cd', Date.now(), encodeHeartbeat(info))
}

/** Counts the connections of the reader user. */
async function connections(): Promise<number> {
  return String(await redis.admin.call('CLIENT', 'LIST')).split(`user=${READER_USER} `).length - 1
}

describe('the statistics', () => {
  test('match the store', async () => {
    const hung = { since: 1, why: 'bgpd hangs' }
    await agent('leaf01', {
      version: 'Fresh',
      spooledBatches: 5,
      unacknowledgedBatches: 2,
      unreadable: { bgp: hung, 'of-tomorrow': hung },
    })
    await agent('leaf02', { version: 'Rotten', spooledBatches: 7, unacknowledgedBatches: 1 })
    await agent('leaf03', { version: 'Rotten', spooledBatches: -3, unacknowledgedBatches: -3 })
    await agent('leaf04', { version: 'Waiting', spooledBatches: 'many', unacknowledgedBatches: 'many' })
    await redis.admin.call('FCALL', 'netq_push', 0, 'leaf01', 'cd', 0, 1, 1, '', 'P\tlink\tswp1\t{"a":1}')
    const memory = await redis.admin.info('memory')
    expect(await store.readStats()).toEqual({
      limited: { rows: 0, tables: 0, bytes: 0, shared: 0, changes: 0, pace: 0 },
      hellosRefused: 0,
      memoryUsedBytes: expect.any(Number),
      memoryMaxBytes: Number(/^maxmemory:(\d+)/m.exec(memory)?.[1]),
      logEntries: 1,
      agents: { fresh: 1, waiting: 1, rotten: 2 },
      reporting: 1,
      unreadable: expect.objectContaining({ bgp: 1, link: 0, other: 1 }),
      pendingApproval: 0,
      spooledSum: 12,
      spooledMax: 7,
      unacknowledged: { sum: 3, max: 2 },
      backlogUnknown: 2,
    })
    expect((await store.readStats()).memoryUsedBytes).toBeGreaterThan(100_000)
  })

  test('have no backlog, instead of 0, if no agent reports one', async () => {
    await agent('leaf01', { version: 'Fresh', spooledBatches: 5 })
    expect(await store.readStats()).toMatchObject({ unacknowledged: undefined, backlogUnknown: 1 })
  })

  test('are read only on demand, and once for concurrent requests', async () => {
    expect(await connections()).toBe(0)
    await Promise.all(Array.from({ length: 50 }, () => store.readStats()))
    await store.readStats()
    expect(await redis.admin.info('commandstats')).toMatch(/^cmdstat_xlen:calls=1,/m)
    expect(await connections()).toBe(1)
    store.close()
    await until('the connection is closed', async () => (await connections()) === 0)
  })
})

describe('readRoleSince', () => {
  test('returns when the server assumed the role, or undefined while the stored role differs', async () => {
    expect(await store.readRoleSince('10.0.0.5', 'master', 1)).toBeUndefined()
    await redis.admin.call('FCALL', 'netq_marker', 0, '1', '0', '0', 'formation', '10.0.0.5', 'replica')
    expect(await store.readRoleSince('10.0.0.5', 'master', 1)).toBeUndefined()
    await redis.admin.call('FCALL', 'netq_marker', 0, '2', '0', '0', 'failover', '10.0.0.5', 'master')
    const since = await store.readRoleSince('10.0.0.5', 'master', 2)
    expect(Math.abs(since! - Date.now())).toBeLessThan(10_000)
  })

  test('reads once per role and epoch', async () => {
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
  ['before the first request', false],
])('a Redis that hangs %s times out in a second, and is read again after it resumes', async (_, before) => {
  // Use the production timeouts.
  store = new StoreStatsReader({ paths: redis.paths, secrets: () => secrets }, byVersion)
  if (before) await until('it is read', async () => (await store.readStats()).logEntries === 0)
  const pid = Number(/^process_id:(\d+)/m.exec(await redis.admin.info('server'))?.[1])
  process.kill(pid, 'SIGSTOP')
  try {
    // The cache stays valid for a second.
    await until('the read fails', () =>
      store.readStats().then(
        () => false,
        () => true,
      ),
    )
    // The deadline is 0.9 s. A busy machine may delay one attempt, but not all.
    for (const read of [() => store.readStats(), () => store.readRoleSince('10.0.0.5', 'master', 9)])
      await until('the read times out promptly', async () => {
        const startedAt = performance.now()
        return (await read().catch(() => undefined)) === undefined && performance.now() - startedAt < 1500
      })
  } finally {
    process.kill(pid, 'SIGCONT')
  }
  await until('it is read again', async () => (await store.readStats()).logEntries === 0)
  await until('no connection is left over', async () => (await connections()) === 1)
})

test('uses the new key prefix after the server joins a cluster', async () => {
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

import { afterEach, describe, expect, test } from 'vitest'
import { createHealthServer } from '../../../../src/cluster/health/http.ts'
import type { HealthSnapshot, StoreStats } from '../../../../src/cluster/health/types.ts'
import { parseExposition } from '../../../support/server/health/exposition-parser.ts'
import { A, B, C, healthSnapshot, master, NOW, replica } from '../../../support/server/health/snapshots.ts'

const storeStats: StoreStats = {
  memoryUsedBytes: 1000,
  memoryMaxBytes: 5000,
  logEntries: 42,
  agents: { fresh: 3, waiting: 1, rotten: 0 },
  reporting: 3,
  unreadable: { bgp: 2, link: 0 },
  pendingApproval: 3,
  spooledSum: 17,
  limited: { rows: 1 },
  hellosRefused: 7,
  spooledMax: 12,
  unacknowledged: { sum: 5, max: 4 },
  backlogUnknown: 1,
}
const historyStats = { begin: NOW - 86_400_000, until: NOW - 500, unknownMs: 60_000, bytes: 1e6, most: 1e9 }
const open: ReturnType<typeof createHealthServer>[] = []
afterEach(async () => {
  for (const server of open.splice(0)) await server.close()
})

/** Creates a health server for this snapshot. `storeCalls` counts the reads from the store. */
function createServer(
  snapshot: HealthSnapshot,
  store: Partial<Parameters<typeof createHealthServer>[0]['store']> = {},
  readHistoryStats: Parameters<typeof createHealthServer>[0]['readHistoryStats'] = async () => historyStats,
) {
  const storeCalls = { figures: 0, since: 0 }
  const logged: string[] = []
  const server = createHealthServer({
    version: '0.1.0',
    log: { error: (line) => logged.push(line) },
    snapshot: () => snapshot,
    readHistoryStats: readHistoryStats,
    readQueryLatencies: () => Promise.reject(new Error('netqd is not running')),
    store: {
      readStats: async () => {
        storeCalls.figures++
        return storeStats
      },
      readRoleSince: async () => {
        storeCalls.since++
        return NOW - 60_000
      },
      ...store,
    },
  })
  open.push(server)
  return { server, storeCalls, logged }
}

describe('the endpoints', () => {
  test.each([
    ['/', 200],
    ['/primary', 200],
    ['/master', 200],
    ['/replica', 503],
    ['/health', 200],
    ['/liveness', 200],
    ['/readiness', 200],
  ])('%s returns %i on the master for GET, HEAD and OPTIONS', async (url, status) => {
    const { server } = createServer(healthSnapshot(master))
    const get = await server.inject({ method: 'GET', url })
    expect(get.statusCode).toBe(status)
    expect(get.json()).toMatchObject({ state: 'ok', role: 'master', master: A, lag: 0, epoch: 7 })
    expect(get.json().since).toBe(NOW / 1000 - 60)
    const head = await server.inject({ method: 'HEAD', url })
    expect([head.statusCode, head.body]).toEqual([status, ''])
    expect(head.headers['content-type']).toBe(get.headers['content-type'])
    const options = await server.inject({ method: 'OPTIONS', url })
    expect([options.statusCode, options.body, options.headers.allow]).toEqual([
      status,
      '',
      'GET, HEAD, OPTIONS',
    ])
  })

  test.each([
    ['/replica', 503],
    ['/replica?lag=60', 200],
    ['/replica?lag=2.5', 503],
    ['/replica?lag=1m', 200],
    ['/replica?lag=2s', 503],
    ['/replica?lag=1x', 400],
    ['/replica?lag=', 400],
    ['/replica?lag=-1', 400],
    ['/replica?lag=ten', 400],
    ['/replica?lag=1&lag=2', 400],
    ['/primary?lag=ten', 503],
  ])('%s returns %i on a replica that lags by 10 s', async (url, status) => {
    const { server } = createServer(healthSnapshot({ ...replica, markerTime: NOW - 10_000 }))
    const response = await server.inject(url)
    expect(response.statusCode).toBe(status)
    expect(response.json().reason).toMatch(/^\S.*[^.]$/)
  })

  test('rejects unknown paths and write methods with a reason', async () => {
    const { server } = createServer(healthSnapshot(master))
    expect((await server.inject('/nothing')).statusCode).toBe(404)
    const post = await server.inject({ method: 'POST', url: '/primary', payload: { a: 1 } })
    expect([post.statusCode, post.json()]).toEqual([
      405,
      { reason: 'method not allowed: this endpoint is read-only' },
    ])
    expect((await server.inject('/%')).statusCode).toBe(400)
  })

  test('an internal error reveals no details to the client', async () => {
    const { server } = createServer(healthSnapshot(master), {
      readRoleSince: async () => {
        throw new Error('secret')
      },
    })
    const response = await server.inject('/primary')
    expect([response.statusCode, response.json()]).toEqual([500, { reason: 'internal server error' }])
  })

  test('logs a recurring internal error once, with its stack, and never logs a bad request', async () => {
    const { server, logged } = createServer(healthSnapshot(master), {
      readRoleSince: () => Promise.reject(new TypeError('x is not a function')),
    })
    expect((await server.inject('/%')).statusCode).toBe(400)
    for (const url of ['/primary', '/health']) expect((await server.inject(url)).statusCode).toBe(500)
    expect(logged).toEqual([
      expect.stringMatching(
        /^internal error in the health server: x is not a function \[at .*http\.test\.ts/,
      ),
    ])
  })

  test.each([
    [new TypeError('x is not a function'), 1],
    [new Error('Redis did not respond within 900 ms'), 0],
  ])('/metrics survives %s from the store, and logs %i lines', async (error, lines) => {
    const { server, logged } = createServer(healthSnapshot(master), {
      readStats: () => Promise.reject(error),
    })
    expect((await server.inject('/metrics')).statusCode).toBe(200)
    expect(logged).toHaveLength(lines)
  })

  test('does not read the store while Redis is down', async () => {
    const { server, storeCalls } = createServer(healthSnapshot(undefined))
    expect((await server.inject('/primary')).statusCode).toBe(503)
    expect((await server.inject('/metrics')).statusCode).toBe(200)
    expect(storeCalls).toEqual({ figures: 0, since: 0 })
  })
})

describe('/metrics', () => {
  async function metrics(...of: Parameters<typeof createServer>) {
    const response = await createServer(...of).server.inject('/metrics')
    expect(response.statusCode).toBe(200)
    expect(response.headers['content-type']).toBe('text/plain; version=0.0.4; charset=utf-8')
    const parsed = parseExposition(response.body)
    return (name: string, labels = '') => parsed.get(`netq_${name}`)?.samples.get(labels)
  }

  test('reports history retention and lag, and when netq-history is down', async () => {
    const of = await metrics(healthSnapshot(master))
    const names = ['up', 'behind_seconds', 'kept_seconds', 'unknown_seconds', 'bytes', 'max_bytes']
    expect(names.map((name) => of(`past_${name}`))).toEqual([1, 0.5, 86_400, 60, 1e6, 1e9])
    const without = await metrics(healthSnapshot(master), {}, () => Promise.reject(new Error('not running')))
    expect(names.map((name) => without(`past_${name}`))).toEqual([0, ...Array(5).fill(undefined)])
  })

  test('on the master', async () => {
    const of = await metrics(healthSnapshot(master, { top: { gapMs: 2240 } }))
    expect(of('build_info', 'version="0.1.0"')).toBe(1)
    expect(of('health_ok', 'check="primary"')).toBe(1)
    expect(of('health_ok', 'check="replica"')).toBe(0)
    expect(of('server_role', `server="${A}",role="master"`)).toBe(1)
    expect(of('server_role', `server="${C}",role="master"`)).toBe(0)
    expect(of('server_role', `server="${C}",role="replica"`)).toBe(1)
    expect(of('server_ok', `server="${B}"`)).toBe(1)
    expect(of('replica_lag_seconds', `replica="${C}"`)).toBe(1)
    expect(of('replica_offset_bytes', `replica="${C}"`)).toBe(1200)
    expect(of('replicas_required')).toBe(1)
    expect(of('replication_lag_seconds')).toBe(0)
    expect(of('replication_link_up')).toBeUndefined()
    expect(of('quorum_ok')).toBe(1)
    expect([of('sentinel_replicas'), of('sentinel_others'), of('sentinel_tilt')]).toEqual([2, 2, 0])
    expect([of('epoch'), of('mark_age_seconds'), of('last_write_gap_seconds')]).toEqual([7, 0.8, 2.24])
    expect([of('batches_applied_total'), of('log_entries')]).toEqual([99, 42])
    expect([of('memory_used_bytes'), of('memory_max_bytes')]).toEqual([1000, 5000])
    expect([of('agents', 'status="fresh"'), of('agents', 'status="waiting"')]).toEqual([3, 1])
    expect([of('agents_spooled_batches'), of('agents_spooled_batches_max')]).toEqual([17, 12])
    const backlog = ['unacknowledged_batches', 'unacknowledged_batches_max', 'backlog_unknown']
    expect(backlog.map((name) => of(`agents_${name}`))).toEqual([5, 4, 1])
    expect([of('control_rounds_total'), of('control_round_age_seconds')]).toEqual([12, 0.3])
  })

  test('on a replica', async () => {
    const of = await metrics(healthSnapshot(replica))
    expect([of('replication_lag_seconds'), of('replication_offset_bytes')]).toEqual([0.8, 1234])
    expect([of('replication_link_up'), of('replication_syncing')]).toEqual([1, 0])
    expect([of('replicas_required'), of('last_write_gap_seconds')]).toEqual([undefined, undefined])
  })

  test('omits unknown values', async () => {
    const of = await metrics(healthSnapshot(master), { readStats: () => Promise.reject(new Error('no')) })
    expect([of('store_readable'), of('log_entries'), of('agents', 'status="fresh"')]).toEqual([
      0,
      undefined,
      undefined,
    ])
    const dead = await metrics(healthSnapshot(undefined))
    expect([dead('redis_up'), dead('sentinel_up'), dead('epoch'), dead('replication_offset_bytes')]).toEqual([
      0,
      1,
      7,
      undefined,
    ])
    const outdated = await metrics(healthSnapshot(master, { observation: { ageMs: 6000 } }))
    expect([
      outdated('redis_up'),
      outdated('server_ok', `server="${A}"`),
      outdated('control_rounds_total'),
    ]).toEqual([undefined, undefined, 12])
  })
})

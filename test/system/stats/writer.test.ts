import { mkdirSync, mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeEach, describe, expect, it, test, vi } from 'vitest'
import { writeSecrets } from '../../../src/base/config/secrets.ts'
import { BackgroundLoop } from '../../../src/base/platform/daemon/background-loop.ts'
import { resolvePaths } from '../../../src/base/platform/paths.ts'
import { findRangesToFetch } from '../../../src/stats/backfill.ts'
import { CardinalityLimiter, MAX_INTERFACES_PER_HOST } from '../../../src/stats/cardinality-limit.ts'
import { InfluxClient } from '../../../src/stats/influx/client.ts'
import { csvToLineProtocol, entryToLineProtocol } from '../../../src/stats/influx/line-protocol.ts'
import { InfluxStore } from '../../../src/stats/influx/store.ts'
import { StatsStreamReader } from '../../../src/stats/redis-stream-reader.ts'
import { StatsWriter } from '../../../src/stats/writer.ts'
import { buildStoreKeys } from '../../../src/store/client/keys.ts'
import { hasInflux, needsInflux, TestInflux } from '../../support/influx.ts'
import { startStore } from '../../support/redis.ts'
import { until } from '../../support/until.ts'

const DAY_MS = 86_400_000

describe('line protocol', () => {
  it('includes every counter at full precision', () => {
    const [point] = entryToLineProtocol({
      id: '1-0',
      host: 'leaf01',
      time: '1795458337000',
      lines: 'swp1\t{"rx_bytes":9007199254740993,"tx_drop":2}',
    })
    expect(point).toBe(
      'interface_stats,hostname=leaf01,interface=swp1 rx_bytes=9007199254740993i,rx_packets=0i,rx_errs=0i,rx_drop=0i,' +
        'rx_frame=0i,rx_multicast=0i,tx_bytes=0i,tx_packets=0i,tx_errs=0i,tx_drop=2i,tx_colls=0i,tx_carrier=0i 1795458337000',
    )
  })

  it('clamps or drops values that InfluxDB would reject', () => {
    const lines = 'swp1\t{"rx_bytes":18446744073709551615,"rx_drop":"many","other":5}'
    const [point] = entryToLineProtocol({ id: '1-0', host: 'leaf01', time: '1', lines })
    expect(point).toContain('rx_bytes=9223372036854775807i,')
    expect(point).toContain('rx_drop=0i,')
    expect(point).not.toContain('other')
  })

  it('round-trips through CSV', () => {
    const csv =
      'name,tags,time,hostname,interface,...\ninterface_stats,,5,leaf01,swp1,9007199254740993,2,3,4,5,6,7,8,9,10,11,12\n'
    expect(csvToLineProtocol(csv)).toEqual([
      expect.stringMatching(
        /^interface_stats,hostname=leaf01,interface=swp1 rx_bytes=9007199254740993i,.*tx_carrier=12i 5$/,
      ),
    ])
    expect(csvToLineProtocol('')).toEqual([])
  })
})

test('fetches the minutes whose counts differ, merged up to the size limit', () => {
  const minute = (n: number) => n * 60_000
  const remote = [1, 2, 3, 5, 6, 9].map((n) => [minute(n), 4] as const)
  const local = [
    [minute(1), 4],
    [minute(5), 3],
    [minute(9), 5],
  ] as const
  const ranges = findRangesToFetch(local, remote, 8).map(({ from, to }) => `${from / 60_000}-${to / 60_000}`)
  expect(ranges).toEqual(['2-4', '5-7', '9-10'])
  expect(findRangesToFetch([], remote, 3)).toHaveLength(6)
})

test('limits the interfaces of one host, logs it once, and leaves other hosts unaffected', () => {
  const logged: string[] = []
  const record = (message: string) => void logged.push(message)
  const limiter = new CardinalityLimiter({ debug: record, info: record, warning: record, error: record })
  const sampled = (host: string, ...names: string[]) => {
    const lines = names.map((name) => `${name}\t{"rx_bytes":1}`).join('\n')
    const points = entryToLineProtocol(limiter.limit({ id: '1-0', host, time: '1', lines }))
    return points.map((point) => /interface=(\S+)/.exec(point)![1])
  }
  const manyNames = Array.from({ length: MAX_INTERFACES_PER_HOST + 100 }, (_, i) => `swp${i}`)
  expect(sampled('rogue', ...manyNames)).toEqual(manyNames.slice(0, MAX_INTERFACES_PER_HOST))
  expect(sampled('rogue', 'eth0', 'eth1')).toEqual([])
  expect(sampled('rogue', 'swp1', 'eth0')).toEqual(['swp1'])
  expect(sampled('leaf01', 'eth0')).toEqual(['eth0'])
  expect(logged).toEqual([
    'rogue reported more than 2000 interfaces; dropping samples for interfaces over the limit',
  ])
})

describe('netq-stats-pushd', () => {
  let store: Awaited<ReturnType<typeof startStore>>
  let influx: TestInflux
  let database: InfluxStore
  let stream: StatsStreamReader
  let root: string
  const logged: string[] = []
  const record = (message: string) => void logged.push(message)
  const log = { debug() {}, info: record, warning: record, error: record }

  beforeEach(async () => {
    needsInflux()
    logged.length = 0
    store = await startStore()
    influx = new TestInflux()
    root = mkdtempSync(join(tmpdir(), 'ps-'))
    const paths = store.ownedBy(resolvePaths(root))
    mkdirSync(join(root, 'etc/cts'), { recursive: true })
    writeSecrets(paths, store.secrets.key)
    stream = new StatsStreamReader(paths)
    database = new InfluxStore(influx.place)
  })
  afterEach(async () => {
    if (!hasInflux) return
    stream.close()
    await influx.remove()
    await store.stop()
    rmSync(root, { recursive: true, force: true })
  })

  const createWriter = () =>
    new StatsWriter({
      stream,
      store: database,
      passwords: () => influx.passwords(),
      retentionDays: 30,
      onGap: () => {},
      log,
    })
  const key = () => buildStoreKeys(store.secrets.prefix).stats
  const add = (id: string, time: number, port = 'swp1') =>
    store.admin.xadd(key(), id, 'h', 'leaf01', 't', String(time), 'd', `${port}\t{"rx_bytes":${time}}`)
  const times = async () => {
    const points = await database.readPoints({ from: 0, to: Date.now() + 3_600_000 })
    return points.map((point) => Number(point.split(' ').at(-1))).sort()
  }

  it('resumes from the checkpoint, and rewinds ten minutes after a change of master', async () => {
    await influx.start()
    const now = Date.now() - 100_000
    await add(`${now}-0`, now)
    await createWriter().step()
    expect(await database.readCheckpoint()).toMatchObject({ id: `${now}-0` })
    // The new master never received that entry, and its clock is 5 s behind.
    await store.admin.call('REPLICAOF', '127.0.0.1', '1')
    await store.admin.call('REPLICAOF', 'NO', 'ONE')
    await store.admin.del(key())
    await add(`${now - 5000}-0`, now - 4000)
    await add(`${now - 4000}-0`, now)
    await createWriter().step()
    expect(await times()).toEqual([now - 4000, now])
    expect(await database.readCheckpoint()).toMatchObject({ id: `${now - 4000}-0` })
    expect(await database.listGaps()).toEqual([])
  })

  it('splits the largest possible batches across several InfluxDB writes', async () => {
    await influx.start()
    // Keep all samples within one minute, the unit of counting.
    const now = Math.floor(Date.now() / 60_000) * 60_000 - 120_000
    const counterNames =
      '"rx_bytes","rx_packets","rx_errs","rx_drop","rx_frame","tx_bytes","tx_packets","tx_errs","tx_drop","tx_colls"'
    const counters = counterNames
      .replaceAll('",', '":9223372036854775807,')
      .replace(/$/, ':9223372036854775807')
    const lines = Array.from({ length: 1000 }, (_, i) => `${'p'.repeat(60)}${i}\t{${counters}}`).join('\n')
    for (let i = 0; i < 50; i++)
      await store.admin.xadd(key(), `${now + i}-0`, 'h', 'h'.repeat(200), 't', now + i, 'd', lines)
    await createWriter().step()
    expect(await database.readCheckpoint()).toMatchObject({ id: `${now + 49}-0` })
    expect(await database.countByMinute({ from: now - 60_000, to: now + 60_000 })).toHaveLength(1)
    expect(logged).toEqual([])
  })

  it('records a gap when the stream was trimmed, until the gap is closed', async () => {
    await influx.start()
    const now = Date.now() - 100_000
    for (let i = 0; i < 3; i++) await add(`${now + i}-0`, now + i)
    await createWriter().step()
    expect(await database.listGaps()).toEqual([])
    for (let i = 10; i < 20; i++) await add(`${now + i}-0`, now + i)
    await store.admin.xtrim(key(), 'MAXLEN', 2)
    await createWriter().step()
    expect(await database.listGaps()).toEqual([now + 18])
    expect((await times()).slice(3)).toEqual([now + 18, now + 19])
    await database.closeGap(now + 18)
    await createWriter().step()
    expect(await database.listGaps()).toEqual([])
  })

  it('records a gap when the stream is trimmed while the writer rewinds', async () => {
    await influx.start()
    const now = Date.now() - 100_000
    await add(`${now}-0`, now)
    await createWriter().step()
    await store.admin.call('REPLICAOF', '127.0.0.1', '1')
    await store.admin.call('REPLICAOF', 'NO', 'ONE')
    const readAfter = stream.readAfter.bind(stream)
    vi.spyOn(stream, 'readAfter').mockImplementationOnce(async (id) => {
      const page = await readAfter(id)
      for (let i = 10; i < 20; i++) await add(`${now + i}-0`, now + i)
      await store.admin.xtrim(key(), 'MAXLEN', 2)
      return page
    })
    await createWriter().step()
    expect(await database.listGaps()).toEqual([now + 18])
  })

  it('deletes samples older than the retention, but not by a clock that has just jumped', async () => {
    await influx.start()
    const client = new InfluxClient(influx.place)
    // Release 0.3.0 left the retention to InfluxDB.
    await database.ensureUsers(...influx.passwords())
    await client.query('CREATE DATABASE netq WITH DURATION 30d NAME netq')
    const now = Date.now()
    const expired = now - 32 * DAY_MS
    const retained = now - 29 * DAY_MS
    const ahead = now + 365 * DAY_MS
    await add(`${now}-0`, expired)
    await add(`${now}-1`, retained)
    await createWriter().step()
    expect(await times()).toEqual([expired, retained])
    const policies = await client.queryRows('SHOW RETENTION POLICIES ON netq')
    expect(policies.map(([, duration]) => duration)).toEqual(['0s', '0s'])

    const { cluster } = buildStoreKeys(store.secrets.prefix)
    await store.admin.hset(cluster, 'marker-time', ahead, 'clock-jump', `${ahead} ${ahead - now}`)
    const clock = vi.spyOn(Date, 'now').mockReturnValue(ahead)
    await createWriter()
      .step()
      .finally(() => clock.mockRestore())
    expect(await times()).toEqual([retained])
    expect(await database.readCheckpoint()).toMatchObject({ id: `${now}-1` })
    await add(`${now}-2`, expired)
    await createWriter().step()
    expect(await times()).toEqual([expired, retained])
  })

  it('drops samples that InfluxDB rejects, logs that once, and writes the rest', async () => {
    await influx.start()
    const now = Date.now() - 1000
    const one = createWriter()
    for (let i = 0; i < 3; i++) {
      await add(`${now + 2 * i}-0`, 10 ** 15 + i, 'swp2')
      await add(`${now + 2 * i + 1}-0`, now + i)
      await one.step()
    }
    expect(await times()).toEqual([now, now + 1, now + 2])
    expect(logged.filter((message) => message.includes('dropped samples'))).toHaveLength(1)
  })

  it('waits for a stopped InfluxDB, logs that once, and loses nothing', async () => {
    const now = Date.now() - 1000
    await add(`${now}-0`, now)
    const one = createWriter()
    const loop = new BackgroundLoop('statistics', log, () => one.step())
    try {
      const message = `statistics: InfluxDB (${influx.place.socket}) is not running`
      await until('the failure is logged', () => logged.includes(message))
      await influx.start()
      await until('the sample is written', async () => (await times()).length === 1)
      await until('the recovery is logged', () => logged.includes('statistics: recovered'))
      await influx.kill()
      await add(`${now + 1}-0`, now + 1)
      await influx.start()
      await until('the next sample is written', async () => (await times()).length === 2)
      // In between, it may also log that the starting InfluxDB closed the connection.
      const once = logged.slice(0, logged.indexOf('statistics: recovered'))
      expect(once.filter((one) => one === message)).toHaveLength(1)
    } finally {
      await loop.stop()
    }
  })
})

import { setTimeout as delay } from 'node:timers/promises'
import type { LabCluster } from '../lab/cluster/cluster.ts'
import { readPid, readUsage } from '../lab/cluster/process-usage.ts'
import { until } from '../lab/util/until.ts'
import { HistoryDb } from '../src/history/storage/history-db.ts'
import { isEntryBefore } from '../src/protocol/core/entry-id.ts'
import { drainAgents, withAgents } from './agents.ts'
import { ADDRESSES, connectToStore, startHistory, withCluster, withFormedCluster } from './clusters.ts'
import { measureRate } from './ingest.ts'
import type { Bench, BenchReport } from './report.ts'
import { DAYS, measurePlainTable, writeMonth } from './synthetic-history.ts'

/** Changes per host and month: 333 a day. */
const CHANGES_PER_HOST = 10_000
/** Time for netq-history to compact the backlog and for Node to release memory. */
const IDLE_WAIT_MS = 90_000
const IDLE_RSS = 'netq-history idle RSS after the load'
const PEAK_RSS = 'netq-history peak RSS'

export const history: Bench = {
  usage:
    '  history [follow|ask] [trials] [--agents N]   history: ingest cost (follow), size and query latency (ask)',
  async run({ parts, trials, agents = 1000 }, report) {
    if (parts.length === 0 || parts.includes('ask')) await measureQueries(agents, trials ?? 10, report)
    if (parts.length === 0 || parts.includes('follow')) await measureIngest(trials ?? 3, report)
  },
}

/** Measures ingest at full speed, alternating with and without netq-history. */
async function measureIngest(trials: number, report: BenchReport): Promise<void> {
  await withFormedCluster(async (cluster) => {
    const master = await cluster.master()
    for (let n = 0; n < trials; n++) {
      const rates: number[] = []
      for (const withHistory of [true, false]) {
        if (withHistory) {
          await startHistory(cluster, report)
          // Otherwise it would process the previous trial's backlog during this one.
          if (n > 0) await waitForHistory(cluster)
        } else for (const { services } of cluster.servers) await services.stop('netq-history')
        const spec = {
          hosts: Array.from({ length: 4 }, (_, i) => `flood${i + 1}-${n}-${withHistory}`),
          folder: `${cluster.folder}/${n}-${withHistory}`,
          servers: ADDRESSES,
          heartbeatMs: 30_000,
          profile: { kind: 'flood', changesPerBatch: 50 } as const,
        }
        const startedAt = performance.now()
        const used = withHistory ? readUsage(readPid(master, 'netq-history')).cpuSeconds : 0
        const changes = await withAgents(spec, 4, async (agents) => {
          rates.push((await measureRate(agents, new Map([['master', readPid(master, 'redis')]]))).rate)
          return drainAgents(agents)
        })
        if (!withHistory) continue
        await waitForHistory(cluster)
        report.add(
          'changes/s consumed by all three histories',
          '1/s',
          (changes / (performance.now() - startedAt)) * 1000,
        )
        const { cpuSeconds, peakResidentBytes } = readUsage(readPid(master, 'netq-history'))
        report.add('netq-history CPU per change', 'us', ((cpuSeconds - used) / changes) * 1e6)
        report.add(PEAK_RSS, 'MB', peakResidentBytes / 1e6)
      }
      const [kept = 0, not = 0] = rates
      report.pair('acknowledged changes/s with netq-history', kept, 'without it', not, '1/s')
    }
    await startHistory(cluster, report)
    await waitForHistory(cluster)
    await delay(IDLE_WAIT_MS)
    for (const server of cluster.servers) {
      const { residentBytes, peakResidentBytes } = readUsage(readPid(server, 'netq-history'))
      report.add(PEAK_RSS, 'MB', peakResidentBytes / 1e6)
      report.add(IDLE_RSS, 'MB', residentBytes / 1e6)
      const database = new HistoryDb(server.paths.history, true)
      for (const { why } of database.metadata.readGaps())
        report.fail(`the history of ${server.name} has a gap: ${why}`)
      database.close()
    }
    report.target(`${IDLE_RSS}, max`, report.quantile(IDLE_RSS, 1), 150, 'MB')
    report.target(`${PEAK_RSS}, max`, report.quantile(PEAK_RSS, 1), 300, 'MB')
    report.target(
      'changes/s consumed by all three histories, median',
      report.quantile('changes/s consumed by all three histories', 0.5),
      20_000,
      '1/s',
      'more',
    )
  })
}

/** Waits until every server's history has reached the current end of the log. */
async function waitForHistory(cluster: LabCluster): Promise<void> {
  const { redis, keys } = await connectToStore(await cluster.master())
  const [[last] = []] = await redis.xrevrange(keys.log, '+', '-', 'COUNT', 1)
  redis.disconnect()
  const databases = cluster.servers.map(({ paths }) => new HistoryDb(paths.history, true))
  await until(
    'history has consumed the log',
    () => databases.every((database) => !isEntryBefore(database.metadata.readCheckpoint()!.cursor, last!)),
    300_000,
  )
  for (const database of databases) database.close()
}

/** Times CLI queries two weeks back in a month of synthetic history. */
async function measureQueries(hosts: number, trials: number, report: BenchReport): Promise<void> {
  await withCluster(async (cluster) => {
    await cluster.start()
    const [server] = cluster.servers
    const { paths, name } = server!
    const startedAt = performance.now()
    const bytesPerHost = writeMonth(paths.history, hosts, CHANGES_PER_HOST, Date.now())
    const changes = hosts * CHANGES_PER_HOST
    report.note(
      `${hosts} hosts, ${changes} changes in ${DAYS} days, generated in ${((performance.now() - startedAt) / 1000).toFixed(0)} s`,
    )
    report.add('history size per change', 'bytes', bytesPerHost / CHANGES_PER_HOST)
    report.add('plain table size per change', 'bytes', measurePlainTable(100_000))
    for (const size of [50, 250, 1000]) {
      const bytesPerYear = (bytesPerHost * size * 365) / DAYS
      report.add(`${size} hosts: years per GB`, 'years', 1e9 / bytesPerYear)
    }
    const host = `leaf${Math.ceil(hosts / 2)}`
    for (const { label, args, targetMs, expected = host } of listQueries(host)) {
      for (let n = 0; n < trials; n++) {
        const since = performance.now()
        const { out, err } = await cluster.spawnNetq(name, ...args).done
        if (!out.includes(expected)) throw new Error(`${label}: ${err || out || 'no output'}`)
        report.add(label, 'ms', performance.now() - since)
      }
      report.target(`${label}, median`, report.quantile(label, 0.5), targetMs, 'ms')
    }
  })
}

/** Changes per interface and hour, over the whole history. */
const FLAPS = `select hostname, interface, substr(lastChanged, 1, 13) as hour, count(*) as flaps
  from link_changes group by 1, 2, 3 order by flaps desc limit 20`

interface TimedQuery {
  readonly label: string
  readonly args: readonly string[]
  /** The target, in milliseconds. */
  readonly targetMs: number
  /** Text expected in the output; default the hostname. */
  readonly expected?: string
}

const listQueries = (host: string): readonly TimedQuery[] => [
  {
    label: 'netq show interfaces around 14d, one host',
    args: [host, 'show', 'interfaces', 'around', '14d'],
    targetMs: 150,
  },
  {
    label: 'netq show ip routes around 14d, all hosts',
    args: ['show', 'ip', 'routes', 'around', '14d'],
    targetMs: 1500,
  },
  {
    label: 'netq show changes of an hour two weeks ago, one host',
    args: [host, 'show', 'changes', 'between', '337h', 'and', '335h'],
    targetMs: 250,
  },
  {
    label: 'netq diff 14d 13d, all hosts',
    args: ['diff', '14d', '13d', 'json'],
    targetMs: 3000,
    expected: '"differences"',
  },
  {
    label: 'netq query: flaps by interface and hour in the month, all hosts',
    args: ['query', FLAPS, 'between', `${DAYS}d`, 'and', 'now', 'json'],
    targetMs: 5000,
    expected: '"flaps"',
  },
]

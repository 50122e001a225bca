import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdirSync, writeFileSync } from 'node:fs'
import { dirname } from 'node:path'
import { setTimeout as delay } from 'node:timers/promises'
import type { Redis } from 'ioredis'
import { admitLabReader, writeLabReaderIdentity } from '../lab/cluster/lab-reader.ts'
import { readPid, readUsage } from '../lab/cluster/process-usage.ts'
import type { LabServer } from '../lab/cluster/server.ts'
import { deriveLabSecret } from '../lab/cluster/store-client.ts'
import { until } from '../lab/util/until.ts'
import { readBodyText } from '../src/base/platform/net/body.ts'
import { callDaemon } from '../src/http/client/rpc-client.ts'
import { sendToUnixSocket } from '../src/http/client/unix-socket.ts'
import type { QueryRequest } from '../src/protocol/cluster/local-api.ts'
import { batchLineEncoders } from '../src/protocol/core/batch.ts'
import { RedisInfo } from '../src/store/client/redis-info.ts'
import { formatRowKey } from '../src/tables/core/table.ts'
import { routeTable } from '../src/tables/l3/route.ts'
import { connectToStore, PROGRAM, withCluster } from './clusters.ts'
import { generateLargeLeaves, LARGE_LEAF_OBJECTS, LARGE_LEAF_VRFS } from './large-leaves.ts'
import type { Bench, BenchReport } from './report.ts'
import { seedStore } from './seed-store.ts'

const QUERY_TIMEOUT_MS = 120_000
const TARGET_MS = 300
const FIRST_LOOKUP_TARGET_MS = 2000
const INDEXING_QUIET_MS = 6000
const WRITE_INTERVAL_MS = 5
/** An IPv6 route flaps on this leaf throughout, which leaves the results of the IPv4 queries unchanged. */
const WRITER = 'leaf1'
const FLAPPING_ROUTE = { vrf: 'default', prefix: '2001:db8::/32', type: 'unicast', metric: 20 }

interface TimedQuery {
  readonly command: string
  readonly request: QueryRequest
  /** The number of matching rows on each leaf. */
  readonly rowsPerLeaf: number
}

const { route: ROUTES, neighbor: NEIGHBORS, mac: MACS } = LARGE_LEAF_OBJECTS
const VRFS = LARGE_LEAF_VRFS.length
const MAC = '02:00:00:00:01:02'
const define = (
  command: string,
  question: string,
  args: QueryRequest['args'],
  rowsPerLeaf: number,
): TimedQuery => ({
  command: `show ${command}`,
  request: { question, args: { ...args, json: true } },
  rowsPerLeaf,
})

const INDEXED_QUERIES = [
  define('ip routes <prefix>', 'ip-routes', { 'ip/prefixlen': '10.32.5.0/24' }, 1),
  // The host route, and the default route of each VRF.
  define('ip routes <address>', 'ip-routes', { ip: '10.1.2.3' }, 1 + VRFS),
  define('ip routes count', 'ip-routes', { count: true }, ROUTES),
  define('ip routes vrf red count', 'ip-routes', { vrf: 'red', count: true }, ROUTES / VRFS),
  define('ip neighbors <address>', 'ip-neighbors', { ip: '10.1.2.3' }, 1),
  define('ip neighbors count', 'ip-neighbors', { count: true }, NEIGHBORS),
  define('macs <mac>', 'macs', { mac: MAC }, 1),
  define('macs <unknown mac>', 'macs', { mac: '02:ff:00:00:00:00' }, 0),
  define('macs count', 'macs', { count: true }, MACS),
]

export const largeQueries: Bench = {
  usage:
    '  large-queries [background|lookups|scans|streams] [trials] [--agents N]   show queries on 250 leaves of 18,000 objects',
  comparison: 'repeated',
  async run({ parts, build, trials = 10, agents: leaves = 250 }, report) {
    const isSelected = (part: string) => parts.length === 0 || parts.includes(part)
    await withCluster(async (cluster) => {
      const [server, node] = cluster.servers
      await server!.start()
      const objects = await seedStore(server!, generateLargeLeaves(leaves))
      const { redis, keys } = await connectToStore(server!)
      try {
        const usedBytes = Number(new RedisInfo(await redis.info('memory')).text('used_memory'))
        report.note(
          `${objects} objects on ${leaves} leaves; ${Math.round(usedBytes / objects)} bytes each in Redis`,
        )
        // Rewriting the append-only file after the bulk load would disturb every measurement.
        await redis.config('SET', 'auto-aof-rewrite-percentage', '0')
        const isRewritten = async () => /aof_rewrite_in_progress:0/.test(await redis.info('persistence'))
        await until('the append-only file is rewritten', isRewritten, QUERY_TIMEOUT_MS)
        const writer = await WriteProbe.connect(redis, keys.agent(WRITER))
        const run: Run = { server: server!, leaves, report, writer }
        await writer.measure('no queries', report, () => delay(3000))
        if (isSelected('background')) await measureBackgroundIndexing(run, redis)
        if (isSelected('lookups')) await measureLookups(run, trials)
        if (isSelected('scans')) await measureScans(run)
        if (isSelected('streams')) {
          // The node runs no agent.
          await admitLabReader(server!)
          writeLabReaderIdentity(node!.paths)
          await measureStreams(run, node!)
        }
        report.note(`peak RSS of netqd: ${formatPeakMemory(server!)}`)
      } finally {
        redis.disconnect()
      }
    }, build?.program)
  },
}

interface Run {
  readonly server: LabServer
  readonly leaves: number
  readonly report: BenchReport
  readonly writer: WriteProbe
}

/** Without any query, a new netqd indexes all tables. It is done when Redis gets no more scans. */
async function measureBackgroundIndexing(run: Run, redis: Redis): Promise<void> {
  await restartNetqd(run.server)
  const countScans = async () => /cmdstat_hscan:calls=(\d+)/.exec(await redis.info('commandstats'))?.[1]
  const startedAt = performance.now()
  let scans = await countScans()
  let lastScanAt = startedAt
  while (performance.now() - lastScanAt < INDEXING_QUIET_MS) {
    await delay(200)
    const current = await countScans()
    if (current !== scans) [scans, lastScanAt] = [current, performance.now()]
  }
  run.report.add('background indexing after a restart', 's', (lastScanAt - startedAt) / 1000)
  await timeQuery(run, INDEXED_QUERIES[0]!, ', first after background indexing')
}

async function measureLookups(run: Run, trials: number): Promise<void> {
  const { server, report, writer } = run
  await restartNetqd(server)
  await writer.measure('first lookups', report, async () => {
    for (const [, [first]] of Map.groupBy(INDEXED_QUERIES, ({ request }) => request.question))
      await timeQuery(run, first!, ', first after a restart')
  })
  const firstLookup = `${INDEXED_QUERIES[0]!.command}, first after a restart`
  report.target(firstLookup, report.quantile(firstLookup, 1), FIRST_LOOKUP_TARGET_MS, 'ms')
  // A lookup scans until the index is built, and a count waits for it.
  for (const query of INDEXED_QUERIES.filter(({ request }) => request.args.count && !request.args.vrf))
    await timeQuery(run, query, ', first after a restart')
  await writer.measure('lookups and counts', report, async () => {
    for (const query of INDEXED_QUERIES) for (let n = 0; n < trials; n++) await timeQuery(run, query)
  })
  for (const { command } of INDEXED_QUERIES)
    report.target(`${command}, median`, report.quantile(command, 0.5), TARGET_MS, 'ms')
  for (let n = 0; n < trials; n++) {
    await timeCommand(run, server, 'show ip routes 10.32.5.0/24', '10.32.5.0/24', run.leaves)
    await timeCommand(run, server, 'show ip routes count', `records: ${run.leaves * ROUTES}\n`, 1)
  }
  report.note(`peak RSS of netqd with all tables indexed: ${formatPeakMemory(server)}`)
}

/** These filters are on fields outside the key, so they read every row. */
async function measureScans(run: Run): Promise<void> {
  await run.writer.measure('scans', run.report, async () => {
    await timeQuery(run, define('ip neighbors <mac>', 'ip-neighbors', { mac: MAC }, 1))
    await timeQuery(
      run,
      define('ip routes origin count', 'ip-routes', { origin: true, count: true }, ROUTES / run.leaves),
    )
  })
}

async function measureStreams(run: Run, node: LabServer): Promise<void> {
  const { server, leaves, report, writer } = run
  await writer.measure('full results', report, async () => {
    await timeCommand(run, server, 'show ip routes json', '"prefix"', leaves * ROUTES)
    await timeCommand(run, server, 'show ip routes', ' leaf', leaves * ROUTES)
  })
  mkdirSync(dirname(node.paths.netqConfig), { recursive: true })
  writeFileSync(node.paths.netqConfig, `netq-agent:\n  servers: [${server.address}]\n`)
  await restartNetqd(node)
  await timeCommand(run, node, 'show ip routes json', '"prefix"', leaves * ROUTES)
  report.note(`peak RSS of the node's relay: ${formatPeakMemory(node)}`)
  await measurePages(run)
}

/** Pages through the routes of the first leaves. */
async function measurePages({ server, leaves, report }: Run): Promise<void> {
  const seen = new Set<string>()
  let cursor: string | undefined
  do {
    const startedAt = performance.now()
    const { body } = await sendToUnixSocket(server.paths.netqdSocket, {
      path: `/api/v1/ip-routes?hostname=leaf[1-3]&limit=4000${cursor ? `&cursor=${cursor}` : ''}`,
      headers: { authorization: 'Bearer bench' },
    })
    const page = JSON.parse((await readBodyText(body, 2 ** 26))!) as {
      route: Record<string, string>[]
      nextCursor?: string
    }
    report.add('REST page of 4,000 routes', 'ms', performance.now() - startedAt)
    for (const { hostname, vrf, prefix } of page.route) seen.add(`${hostname} ${vrf} ${prefix}`)
    cursor = page.nextCursor
  } while (cursor)
  if (seen.size !== Math.min(3, leaves) * ROUTES) report.fail(`the pages have ${seen.size} distinct routes`)
}

async function restartNetqd(server: LabServer): Promise<void> {
  await server.services.stop('netqd', 8000)
  await server.services.start('netqd')
  await until('netqd responds', () => callDaemon(server.paths.netqdSocket, '/v1/alive').then(() => true))
}

async function timeQuery({ server, leaves, report }: Run, query: TimedQuery, remark = ''): Promise<void> {
  const startedAt = performance.now()
  const result = await callDaemon<Record<string, unknown>>(
    server.paths.netqdSocket,
    '/v1/show',
    query.request,
    QUERY_TIMEOUT_MS,
  )
  report.add(query.command + remark, 'ms', performance.now() - startedAt)
  const rows = result.count ?? ((result.route ?? result.neighbor ?? result.mac) as unknown[]).length
  const expected = Math.round(leaves * query.rowsPerLeaf)
  if (rows !== expected || result.truncatedResult !== false)
    report.fail(`${query.command} returned ${rows} of ${expected} rows`)
}

/** Runs the CLI, and expects `marker` in its output `expected` times. */
async function timeCommand(
  { server, report }: Run,
  host: LabServer,
  command: string,
  marker: string,
  expected: number,
): Promise<void> {
  const startedAt = performance.now()
  const child = spawn(process.execPath, [PROGRAM, ...command.split(' ')], {
    env: { ...process.env, NETQ_ROOT: host.paths.root },
    stdio: ['ignore', 'pipe', 'inherit'],
  })
  const closed = once(child, 'close')
  let found = 0
  let tail = ''
  for await (const chunk of child.stdout.setEncoding('latin1')) {
    const text = tail + chunk
    for (let at = text.indexOf(marker); at >= 0; at = text.indexOf(marker, at + 1)) found++
    tail = text.slice(1 - marker.length)
  }
  const [status] = await closed
  const label = `netq ${command}${host === server ? '' : ' on a node'}, the whole command`
  report.add(label, 'ms', performance.now() - startedAt)
  if (status !== 0 || found !== expected)
    report.fail(`${label}: ${found} of ${expected} rows, exit status ${status}`)
}

const formatPeakMemory = (server: LabServer) =>
  `${Math.round(readUsage(readPid(server, 'netqd')).peakResidentBytes / 2 ** 20)} MiB`

/** Applies one small batch after another, as an agent does, to show what queries cost the writers. */
class WriteProbe {
  private readonly redis: Redis
  private seq: number

  private constructor(redis: Redis, seq: number) {
    this.seq = seq
    this.redis = redis
  }

  static async connect(redis: Redis, agentKey: string): Promise<WriteProbe> {
    await redis.call('FCALL', 'netq_hello', 0, WRITER, 'aa', 'bb', Date.now(), deriveLabSecret(WRITER))
    await redis.config('SET', 'slowlog-log-slower-than', '1000', 'slowlog-max-len', '100000')
    return new WriteProbe(redis, Number(await redis.hget(agentKey, 'mark')))
  }

  /** Reports the write latency during `work`, and the Redis commands that took longest. */
  async measure(label: string, report: BenchReport, work: () => Promise<void>): Promise<void> {
    await this.redis.slowlog('RESET')
    const latencies: number[] = []
    let isDone = false
    const write = async () => {
      while (!isDone) {
        const startedAt = performance.now()
        const key = formatRowKey(routeTable, FLAPPING_ROUTE)
        const line =
          this.seq % 2
            ? batchLineEncoders.put('route', key, JSON.stringify(FLAPPING_ROUTE))
            : batchLineEncoders.delete('route', key)
        await this.redis.call(
          'FCALL',
          'netq_push',
          0,
          WRITER,
          'bb',
          this.seq,
          ++this.seq,
          Date.now(),
          '',
          line,
        )
        latencies.push(performance.now() - startedAt)
        await delay(WRITE_INTERVAL_MS)
      }
    }
    await Promise.all([
      write(),
      work().finally(() => {
        isDone = true
      }),
    ])
    latencies.sort((a, b) => a - b)
    const at = (fraction: number) => latencies[Math.ceil(fraction * latencies.length) - 1]!.toFixed(1)
    const slow = (await this.redis.slowlog('GET', -1)) as [
      id: number,
      time: number,
      us: number,
      args: string[],
    ][]
    const [slowest] = slow.sort((a, b) => b[2] - a[2])
    report.note(
      `write latency, ${label}: median ${at(0.5)} ms, p99 ${at(0.99)} ms, max ${at(1)} ms of ${latencies.length}; ` +
        `Redis commands over 5 ms: ${slow.filter(([, , us]) => us > 5000).length}` +
        (slowest ? `, slowest ${slowest[3][0]} with ${(slowest[2] / 1000).toFixed(1)} ms` : ''),
    )
  }
}

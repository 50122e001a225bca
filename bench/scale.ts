import { setTimeout as delay } from 'node:timers/promises'
import type { Redis } from 'ioredis'
import type { LabCluster } from '../lab/cluster/cluster.ts'
import { formatCpuUsage, readPid, readUsage, startCpuMeter } from '../lab/cluster/process-usage.ts'
import type { LabServer } from '../lab/cluster/server.ts'
import { until } from '../lab/util/until.ts'
import { callDaemon } from '../src/http/client/rpc-client.ts'
import type { QueryRequest } from '../src/protocol/cluster/local-api.ts'
import { type AgentGroup, sumReports, withFabric } from './agents.ts'
import { connectToStore, withFormedCluster } from './clusters.ts'
import { type Bench, type BenchReport, printProgress } from './report.ts'

const OBJECTS = 200
/** 100,000 routes are about 50 MB. */
const MAX_RESPONSE_BYTES = 2 ** 28
const QUERY_TRIALS = 10

const QUERIES = ['agents', 'interfaces', 'ip-routes', 'ip-neighbors', 'macs'] as const

export const scale: Bench = {
  usage:
    '  scale [--agents N] [--minutes N]   1,000 agents with 200 objects each, each changing once per second, for 5 minutes',
  async run({ agents: count = 1000, minutes = 5 }, report) {
    await withFormedCluster(async (cluster) => {
      const master = await cluster.master()
      const replica = cluster.servers.find((server) => server !== master)!
      const { redis, keys } = await connectToStore(master)
      try {
        const empty = await readUsedMemory(redis)
        const startedAt = Date.now()
        await withFabric(
          cluster,
          { count, profile: { kind: 'node' }, sources: 'distinct' },
          async (agents) => {
            await until(
              'every object is stored',
              () => sumReports(agents, 'acknowledged') >= count * OBJECTS,
              180_000,
            )
            const label = `${count} agents in ${agents.length} processes, all ${count * OBJECTS} objects stored`
            report.target(label, (Date.now() - startedAt) / 1000, 60, 's')
            await measureLoad(agents, master, replica, minutes, report)
            await measureQueries(cluster, replica, count, report)
          },
        )
        const state = await measureKeys(redis, keys.state('*', '*'))
        const log = await measureKeys(redis, keys.log)
        const changes = await redis.xlen(keys.log)
        const perAgent = await measureKeys(redis, keys.agent('*'))
        report.note(
          `in Redis: ${(state / count / OBJECTS).toFixed(0)} bytes per object, ${(perAgent / count).toFixed(0)} more per agent, ` +
            `${(log / 2 ** 20).toFixed(0)} MB of log (${changes} batches, including the initial full syncs; retained for a day); ${((await readUsedMemory(redis)) - empty) >> 20} MB more than empty`,
        )
      } finally {
        redis.disconnect()
      }
    })
  },
}

async function measureLoad(
  agents: readonly AgentGroup[],
  master: LabServer,
  replica: LabServer,
  minutes: number,
  report: BenchReport,
): Promise<void> {
  const pids = new Map<string, number>()
  for (const [role, server] of [
    ['master', master],
    ['replica', replica],
  ] as const) {
    pids.set(`Redis of the ${role}`, readPid(server, 'redis'))
    pids.set(`cts-auth of the ${role}`, readPid(server, 'cts-auth'))
    pids.set(`netqd of the ${role}`, readPid(server, 'netqd'))
  }
  const used = startCpuMeter(pids)
  const agentCpu = startCpuMeter(new Map(agents.map(({ pid }, i) => [`process ${i + 1}`, pid])))
  const before = sumReports(agents, 'acknowledged')
  const startedAt = Date.now()
  for (const end = startedAt + minutes * 60_000; Date.now() < end; ) {
    await delay(Math.min(10_000, end - Date.now()))
    const behind = sumReports(agents, 'made') - sumReports(agents, 'acknowledged')
    report.add('changes not acknowledged yet', '', behind)
  }
  const rate = ((sumReports(agents, 'acknowledged') - before) * 1000) / (Date.now() - startedAt)
  report.note(
    `${rate.toFixed(0)} changes/s acknowledged over ${minutes} minutes; CPU: ${formatCpuUsage(used())}`,
  )
  report.note(`the agents: ${formatCpuUsage(agentCpu())}`)
  const resident = (pid: number) => (readUsage(pid).residentBytes / 1e6).toFixed(0)
  report.note(`RSS: ${[...pids].map(([name, pid]) => `${name} ${resident(pid)} MB`).join(', ')}`)
}

/** Times each query on a replica's netqd, for all hosts and for one, including the whole response. */
async function measureQueries(
  cluster: LabCluster,
  replica: LabServer,
  count: number,
  report: BenchReport,
): Promise<void> {
  const socket = replica.paths.netqdSocket
  const json = { json: true } as const
  const { agents = [] } = await callDaemon<{ agents?: { status: string }[] }>(
    socket,
    '/v1/show',
    buildRequest('agents', json),
  )
  const fresh = agents.filter(({ status }) => status === 'Fresh').length
  if (fresh !== count) report.fail(`${fresh} of ${count} agents are fresh`)
  else report.note(`all ${count} agents are fresh`)
  const one = `leaf${Math.ceil(count / 2)}`
  for (const query of QUERIES) {
    for (let n = 0; n < QUERY_TRIALS; n++) {
      if (n < 3)
        report.add(`show ${query}, all hosts`, 'ms', await timeQuery(socket, buildRequest(query, json)))
      if (query === 'agents') continue
      report.add(`show ${query}, one host`, 'ms', await timeQuery(socket, buildRequest(query, json, one)))
    }
  }
  for (let n = 0; n < QUERY_TRIALS; n++) {
    const startedAt = performance.now()
    const { status, err } = await cluster.netq(replica.name, one, 'show', 'interfaces')
    if (status !== 0) throw new Error(err)
    report.add('netq <host> show interfaces, the whole command', 'ms', performance.now() - startedAt)
  }
  report.target(
    `netq <host> show interfaces of ${count * OBJECTS} objects, median`,
    report.quantile('netq <host> show interfaces, the whole command', 0.5),
    200,
    'ms',
  )
}

const buildRequest = (question: string, args: QueryRequest['args'], hostname?: string): QueryRequest => ({
  question,
  args,
  ...(hostname === undefined ? {} : { hostname }),
})

async function timeQuery(socket: string, request: QueryRequest): Promise<number> {
  const startedAt = performance.now()
  await callDaemon(socket, '/v1/show', request, 60_000, { maxBytes: MAX_RESPONSE_BYTES })
  return performance.now() - startedAt
}

async function readUsedMemory(redis: Redis): Promise<number> {
  return Number(/^used_memory:(\d+)/m.exec(await redis.info('memory'))?.[1])
}

/**
 * Returns the memory of the matching keys. It samples all entries, because the initial full syncs are larger
 * than the rest of the log.
 */
async function measureKeys(redis: Redis, pattern: string): Promise<number> {
  const keys = await redis.keys(pattern)
  printProgress(`${keys.length} keys match ${pattern.replace(/^[^:]*:[^:]*:/, '')}`)
  const pipeline = redis.pipeline()
  for (const key of keys) pipeline.call('MEMORY', 'USAGE', key, 'SAMPLES', '0')
  return ((await pipeline.exec()) ?? []).reduce((total, [, bytes]) => total + Number(bytes ?? 0), 0)
}

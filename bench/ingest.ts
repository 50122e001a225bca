import { execFile } from 'node:child_process'
import { setTimeout as delay } from 'node:timers/promises'
import { promisify } from 'node:util'
import type { Redis } from 'ioredis'
import { formatCpuUsage, readPid, startCpuMeter } from '../lab/cluster/process-usage.ts'
import { iterateLog } from '../lab/verify/read-log.ts'
import { splitPayloadLines } from '../src/protocol/core/batch.ts'
import { REDIS_PORT } from '../src/store/client/constants.ts'
import { type AgentGroup, drainAgents, withAgents } from './agents.ts'
import { ADDRESSES, connectToStore, withFormedCluster } from './clusters.ts'
import { type Bench, printProgress } from './report.ts'

/** Measured duration of a trial, after a warm-up of the same length. */
const TRIAL_S = 5
/** Changes per batch. */
const BATCH_SIZES: Readonly<Record<string, number>> = { single: 1, burst: 50, table: 500 }
/** Pipeline depth of redis-benchmark, equal to the agent's. */
const PIPELINE_DEPTH = 64

export const ingest: Bench = {
  usage:
    '  ingest [single|burst|table] [trials] [--agents N]   acknowledged changes per second, alternating with raw XADD',
  comparison: 'repeated',
  async run({ parts, build, trials = 5, agents: count = 4 }, report) {
    await withFormedCluster(async (cluster) => {
      const master = await cluster.master()
      const { redis, keys } = await connectToStore(master)
      const replicas = cluster.servers.filter((server) => server !== master)
      const servers = new Map([
        ['master', readPid(master, 'redis')],
        ['replicas', readPid(replicas[0]!, 'redis')],
      ])
      const hosts = Array.from({ length: count }, (_, i) => `flood${i + 1}`)
      try {
        await redis.call('ACL', 'SETUSER', 'bench', 'on', 'nopass', '~bench:*', '-@all', '+xadd')
        for (const size of selectBatchSizes(parts)) {
          const name = `changes/s, ${size} per batch`
          let bytes = 0
          let replayed = 0
          for (let n = 0; n < trials; n++) {
            const folder = `${cluster.folder}/${size}-${n}`
            const spec = {
              hosts: hosts.map((host) => `${host}-${size}-${n}`),
              folder,
              servers: ADDRESSES,
              heartbeatMs: 30_000,
              profile: { kind: 'flood', changesPerBatch: size } as const,
            }
            const measured = await withAgents(spec, count, async (agents) => {
              const rate = await measureRate(agents, servers)
              const made = await drainAgents(agents)
              replayed += agents.reduce((sum, { report }) => sum + report!.replayed, 0)
              const logged = await countLoggedChanges(redis, keys.log, new Set(spec.hosts))
              if (logged !== made) report.fail(`${made} changes were acknowledged, and the log has ${logged}`)
              return rate
            })
            bytes = measured.bytesPerChange
            // UNLINK, because freeing a million entries synchronously blocks Redis long enough to cause a
            // failover.
            await redis.unlink(keys.log)
            const raw = await measureRawRate(
              master.address,
              count,
              'x'.repeat(Math.round(bytes)),
              measured.rate,
            )
            await redis.unlink('bench:raw')
            report.pair(name, Math.round(measured.rate), `raw XADD/s beside ${size} per batch`, raw, '1/s')
          }
          report.note(
            `${size} per batch: ${bytes.toFixed(0)} bytes per change, one XADD each in the raw run; ${replayed} batches resent`,
          )
          const ratio = report.quantile(`${name} / raw XADD/s beside ${size} per batch`, 0.5)
          report.target(
            `ingest / raw, ${size} per batch, median`,
            ratio,
            size === 1 ? 0.15 : 0.7,
            'x',
            'more',
          )
        }
      } finally {
        redis.disconnect()
      }
    }, build?.program)
  },
}

function selectBatchSizes(parts: readonly string[]): number[] {
  const unknown = parts.find((part) => BATCH_SIZES[part] === undefined)
  if (unknown !== undefined)
    throw new Error(`unknown part ${unknown}: ${Object.keys(BATCH_SIZES).join(', ')}`)
  return parts.length === 0 ? Object.values(BATCH_SIZES) : parts.map((part) => BATCH_SIZES[part]!)
}

/** Measures acknowledged changes per second and bytes per change. */
export async function measureRate(agents: readonly AgentGroup[], servers: ReadonlyMap<string, number>) {
  await delay(TRIAL_S * 1000)
  const before = agents.map(({ report }) => report!)
  const used = startCpuMeter(
    new Map([...servers, ...agents.map(({ pid }, i) => [`agent ${i + 1}`, pid] as const)]),
  )
  await delay(TRIAL_S * 1000)
  const usage = used()
  let rate = 0
  let changes = 0
  let bytes = 0
  for (const [i, { report }] of agents.entries()) {
    const from = before[i]!
    const seconds = (report!.time - from.time) / 1000
    rate += (report!.acknowledged - from.acknowledged) / seconds
    changes += report!.acknowledged - from.acknowledged
    bytes += report!.acknowledgedBytes - from.acknowledgedBytes
  }
  printProgress(`CPU: ${formatCpuUsage(usage)}`)
  return { rate, usage, bytesPerChange: bytes / changes }
}

/**
 * Measures XADDs per second with redis-benchmark, with as many connections and about the duration of a trial.
 */
async function measureRawRate(host: string, clients: number, value: string, guess: number): Promise<number> {
  const requests = Math.max(100_000, Math.round(guess * TRIAL_S))
  const options = [
    '-h',
    host,
    '-p',
    String(REDIS_PORT),
    '--user',
    'bench',
    '-a',
    'none',
    '--csv',
    '--tls',
    '--insecure',
  ]
  const load = ['-c', String(clients), '-P', String(PIPELINE_DEPTH), '-n', String(requests)]
  const { stdout } = await promisify(execFile)('redis-benchmark', [
    ...[...options, ...load, 'XADD', 'bench:raw', '*', 'd', value],
  ])
  return Number(/","([\d.]+)"/.exec(stdout.split('\n').find((line) => line.startsWith('"XADD')) ?? '')?.[1])
}

/** Counts the logged changes of these hosts; the log also has the servers' own entries. */
async function countLoggedChanges(redis: Redis, log: string, hosts: ReadonlySet<string>): Promise<number> {
  let lines = 0
  for await (const { host, text } of iterateLog(redis, log))
    if (hosts.has(host)) lines += splitPayloadLines(text).length
  return lines
}

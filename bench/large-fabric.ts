import { rmSync } from 'node:fs'
import { setTimeout as delay } from 'node:timers/promises'
import type { LabCluster } from '../lab/cluster/cluster.ts'
import { formatCpuUsage, readPid, readUsage, startCpuMeter } from '../lab/cluster/process-usage.ts'
import type { LabServer } from '../lab/cluster/server.ts'
import { until } from '../lab/util/until.ts'
import { listBackups } from '../src/cluster/backup/files.ts'
import { RedisInfo } from '../src/store/client/redis-info.ts'
import { type AgentGroup, measureRecovery, sumReports, withFabric } from './agents.ts'
import { connectToStore, countFailovers, waitUntilHealthy, withFormedCluster } from './clusters.ts'
import { LARGE_LEAF_OBJECTS } from './large-leaves.ts'
import { type Bench, type BenchReport, printProgress } from './report.ts'

const OBJECTS_PER_LEAF = Object.values(LARGE_LEAF_OBJECTS).reduce((sum, count) => sum + count, 0)
const TIMEOUT_MS = 900_000
const SETTLE_MS = 5000
const MEGABYTE = 1e6

export const largeFabric: Bench = {
  usage:
    '  large-fabric [load] [--agents N]   250 leaves of 18,000 objects: first load, memory, failover, replica resync and backup',
  async run({ agents: leaves = 250, parts }, report) {
    await withFormedCluster(async (cluster) => {
      const master = await cluster.master()
      const before = await countFailovers(master)
      const startedAt = Date.now()
      await withFabric(
        cluster,
        { count: leaves, profile: { kind: 'leaf', leaves }, sources: 'distinct' },
        async (agents) => {
          await waitForFirstLoad(master, agents, leaves, report)
          const label = `first load of ${leaves} leaves`
          report.target(label, (Date.now() - startedAt) / 1000, Math.max(40, 0.4 * leaves), 's')
          await waitUntilHealthy(cluster, TIMEOUT_MS)
          const failovers = (await countFailovers(await cluster.master())) - before
          if (failovers > 0) report.fail(`${failovers} failovers during the first load`)
          await reportMemory(await cluster.master(), leaves, report)
          if (parts.includes('load')) return
          await delay(SETTLE_MS)
          const lost = await cluster.master()
          const { firstMs, caughtUpMs, cpu } = await measureRecovery(agents, lost, cluster.servers)
          report.note(cpu)
          report.target('master killed, until the first acknowledgment', firstMs, 1000, 'ms')
          report.note(`master killed, until every agent has caught up: ${caughtUpMs} ms`)
          await measureResync(cluster, lost, report)
          for (const server of cluster.servers) await verifyRowCounts(server, leaves, report)
          await measureBackup(lost, report)
        },
      )
    })
  },
}

async function waitForFirstLoad(
  master: LabServer,
  agents: readonly AgentGroup[],
  leaves: number,
  report: BenchReport,
): Promise<void> {
  const pids = agents.map(({ pid }, i) => [`agent process ${i + 1}`, pid] as const)
  const readCpu = startCpuMeter(new Map([['Redis of the master', readPid(master, 'redis')], ...pids]))
  const { redis, keys } = await connectToStore(master)
  let printedAt = Date.now()
  const isLoaded = async () => {
    const acknowledged = sumReports(agents, 'acknowledged')
    if (Date.now() - printedAt > SETTLE_MS) {
      printedAt = Date.now()
      printProgress(`${acknowledged} objects acknowledged`)
    }
    // The count includes the changes that follow the first load, so the tables decide.
    if (acknowledged < leaves * OBJECTS_PER_LEAF) return false
    return (await countRows(redis, keys, leaves)) === leaves * OBJECTS_PER_LEAF
  }
  await until('every object is stored', isLoaded, TIMEOUT_MS).finally(() => redis.disconnect())
  report.note(`CPU during the first load: ${formatCpuUsage(readCpu())}`)
}

type Store = Awaited<ReturnType<typeof connectToStore>>

const listTableKeys = (keys: Store['keys'], leaves: number) =>
  Object.keys(LARGE_LEAF_OBJECTS).flatMap((table) =>
    Array.from({ length: leaves }, (_, i) => keys.state(table, `leaf${i + 1}`)),
  )

async function countRows(redis: Store['redis'], keys: Store['keys'], leaves: number): Promise<number> {
  const counts = await Promise.all(listTableKeys(keys, leaves).map((key) => redis.hlen(key)))
  return counts.reduce((sum, count) => sum + count, 0)
}

async function verifyRowCounts(server: LabServer, leaves: number, report: BenchReport): Promise<void> {
  const { redis, keys } = await connectToStore(server)
  const rows = await countRows(redis, keys, leaves).finally(() => redis.disconnect())
  if (rows !== leaves * OBJECTS_PER_LEAF) report.fail(`${server.name} has ${rows} objects`)
}

async function reportMemory(master: LabServer, leaves: number, report: BenchReport): Promise<void> {
  const { redis, keys } = await connectToStore(master)
  try {
    const measure = async (key: string) => Number(await redis.call('MEMORY', 'USAGE', key, 'SAMPLES', 500))
    let tableBytes = 0
    for (const key of listTableKeys(keys, leaves)) tableBytes += await measure(key)
    const objects = leaves * OBJECTS_PER_LEAF
    const info = new RedisInfo(await redis.info('memory', 'persistence'))
    const toMegabytes = (bytes: number) => `${Math.round(bytes / MEGABYTE)} MB`
    report.note(
      `Redis: ${Math.round(tableBytes / objects)} bytes per object in the tables, and ` +
        `${Math.round((await measure(keys.log)) / objects)} in the log until it expires; ` +
        `${toMegabytes(info.number('used_memory'))} used, ` +
        `peak RSS ${toMegabytes(readUsage(readPid(master, 'redis')).peakResidentBytes)}, ` +
        `append-only files ${toMegabytes(info.number('aof_current_size'))}`,
    )
  } finally {
    redis.disconnect()
  }
}

/** Restarts a killed server without its data, as after a disk replacement, while the agents write. */
async function measureResync(cluster: LabCluster, server: LabServer, report: BenchReport): Promise<void> {
  const before = await countFailovers(cluster.servers.find((other) => other !== server)!)
  rmSync(server.paths.redisData, { recursive: true })
  const startedAt = Date.now()
  await server.start()
  await waitUntilHealthy(cluster, TIMEOUT_MS)
  report.note(`full resync of an empty replica: ${((Date.now() - startedAt) / 1000).toFixed(1)} s`)
  const failovers = (await countFailovers(await cluster.master())) - before
  // The new master records the measured failover with its first heartbeat, which may come after `before`.
  if (failovers > 1) report.fail(`${failovers - 1} failovers during the resync`)
}

async function measureBackup(server: LabServer, report: BenchReport): Promise<void> {
  const startedAt = Date.now()
  const { status, out, err } = await server.runBackupIfDue().done
  const [backup] = listBackups(server.paths)
  if (status !== 0 || !backup) return report.fail(`the backup failed: ${out}${err}`)
  const seconds = ((Date.now() - startedAt) / 1000).toFixed(1)
  report.note(`backup of the store, verified: ${seconds} s, ${Math.round(backup.bytes / MEGABYTE)} MB`)
}

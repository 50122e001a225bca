/** What a server costs while one agent reports and nothing changes. */

import { once } from 'node:events'
import { existsSync } from 'node:fs'
import type { IncomingMessage } from 'node:http'
import { get } from 'node:https'
import { setTimeout as delay } from 'node:timers/promises'
import type { LabCluster } from '../lab/cluster/cluster.ts'
import { expectSuccess } from '../lab/cluster/form.ts'
import type { SchedulerUsage } from '../lab/cluster/process-usage.ts'
import { readMemory, readSchedulerUsage } from '../lab/cluster/process-usage.ts'
import type { LabServer } from '../lab/cluster/server.ts'
import { CONSOLE_PORT } from '../src/contracts/protocol/console-api.ts'
import type { ServiceName } from '../src/platform/service-catalog.ts'
import { filterServices } from '../src/platform/service-catalog.ts'
import { waitUntilHealthy, withCluster } from './clusters.ts'
import { withNodeAgent } from './node-agent.ts'
import type { Bench, BenchReport } from './report.ts'
import { sum } from './seeded-server.ts'

const SERVICES = filterServices(
  ({ supervisedByCtsAuth, optional }) => supervisedByCtsAuth === true || optional === true,
).concat('cts-auth', 'netqd')
/** Long enough for the first results of the checks, and for the unused daemons to release their memory. */
const SETTLE_MS = 60_000
const DEFAULT_MINUTES = 1
const MIB = 2 ** 20
const TARGETS = { cpuPercent: 3.5, pssMib: 200, firstQueryMs: 1000 }

export const idle: Bench = {
  usage:
    '  idle [standalone] [cluster] [--minutes N]   CPU, wake-ups and PSS of each process of a server with one agent and nothing to do',
  comparison: 'repeated',
  async run({ parts, minutes = DEFAULT_MINUTES, build }, report) {
    for (const part of parts.length > 0 ? parts : ['standalone', 'cluster']) {
      if (part !== 'standalone' && part !== 'cluster') throw new Error('the parts are standalone and cluster')
      await withCluster(async (cluster) => {
        if (part === 'standalone') cluster.servers.splice(1)
        await startAllServices(cluster)
        await withNodeAgent([], cluster.folder, cluster.addresses, async () => {
          await delay(SETTLE_MS)
          await measure(part, cluster.servers, minutes * 60_000, report)
          await measureFirstQueries(part, cluster, report)
        })
      }, build?.program)
    }
  },
}

async function startAllServices(cluster: LabCluster): Promise<void> {
  const extras = filterServices(
    ({ optional, requires }) => optional === true && (requires === undefined || existsSync(requires)),
  )
  for (const server of cluster.servers) server.extras = extras
  await cluster.start()
  await cluster.waitUntilResponsive('ts01')
  if (cluster.servers.length === 1) return
  await cluster.enableHa()
  await waitUntilHealthy(cluster)
}

interface Reading extends SchedulerUsage {
  readonly service: ServiceName
  readonly pid: number
}

async function readProcesses(servers: readonly LabServer[]): Promise<Reading[]> {
  const readings: Reading[] = []
  for (const server of servers)
    for (const service of SERVICES) {
      const { pid } = (await server.services.running(service)) ?? {}
      if (pid !== undefined) readings.push({ service, pid, ...readSchedulerUsage(pid) })
    }
  return readings
}

/** Reports the mean of the servers. InfluxDB is optional, and is not part of the totals. */
async function measure(
  part: string,
  servers: readonly LabServer[],
  windowMs: number,
  report: BenchReport,
): Promise<void> {
  const before = await readProcesses(servers)
  await delay(windowMs)
  const after = await readProcesses(servers)
  if (before.map(({ pid }) => pid).join() !== after.map(({ pid }) => pid).join())
    throw new Error('a process has restarted')
  const serverSeconds = (servers.length * windowMs) / 1000
  const costs = after.map(({ service, pid, cpuSeconds, wakeUps }, i) => ({
    service,
    cpuPercent: (100 * (cpuSeconds - before[i]!.cpuSeconds)) / serverSeconds,
    wakeUpsPerSecond: (wakeUps - before[i]!.wakeUps) / serverSeconds,
    pssMib: readMemory(pid).proportionalBytes / MIB / servers.length,
  }))
  const addUp = (group: typeof costs) => ({
    cpuPercent: sum(group.map(({ cpuPercent }) => cpuPercent)),
    wakeUpsPerSecond: sum(group.map(({ wakeUpsPerSecond }) => wakeUpsPerSecond)),
    pssMib: sum(group.map(({ pssMib }) => pssMib)),
  })
  const groups = new Map<string, typeof costs>(Map.groupBy(costs, ({ service }) => service))
  const required = costs.filter(({ service }) => service !== 'netq-influxdb')
  for (const [name, group] of groups.set('all but InfluxDB', required)) {
    const { cpuPercent, wakeUpsPerSecond, pssMib } = addUp(group)
    report.note(
      `${part}, ${name}: ${cpuPercent.toFixed(2)} % of a core, ${wakeUpsPerSecond.toFixed(1)} wake-ups/s, ${pssMib.toFixed(1)} MiB`,
    )
  }
  report.target(`${part}: CPU of a server`, addUp(required).cpuPercent, TARGETS.cpuPercent, '% of a core')
  report.target(`${part}: PSS of a server`, addUp(required).pssMib, TARGETS.pssMib, 'MiB')
}

/** Times the first requests after the idle period, each of which may have to load a thread or a daemon. */
async function measureFirstQueries(part: string, cluster: LabCluster, report: BenchReport): Promise<void> {
  const server = cluster.getServer('ts01')
  const time = async (label: string, request: () => Promise<unknown>) => {
    const startedAt = performance.now()
    await request()
    report.target(`${part}: first ${label}`, performance.now() - startedAt, TARGETS.firstQueryMs, 'ms')
  }
  for (const query of ['show agents', 'show changes', 'check agents'])
    await time(query, () => expectSuccess(cluster.spawnNetq(server.name, ...query.split(' ')).done))
  await time('page of the console', () => fetchLoginPage(server.address))
}

async function fetchLoginPage(host: string): Promise<void> {
  const request = get({ host, port: CONSOLE_PORT, rejectUnauthorized: false, agent: false })
  const [response] = (await once(request, 'response')) as [IncomingMessage]
  await once(response.resume(), 'end')
  if (response.statusCode !== 200) throw new Error(`the console responded with ${response.statusCode}`)
}

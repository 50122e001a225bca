/** Measures the CPU time, the wake-ups and the memory of each process of the servers. */
import { existsSync } from 'node:fs'
import { setTimeout as delay } from 'node:timers/promises'
import type { LabCluster } from '../lab/cluster/cluster.ts'
import type { SchedulerUsage } from '../lab/cluster/process-usage.ts'
import { readMemory, readSchedulerUsage } from '../lab/cluster/process-usage.ts'
import type { LabServer } from '../lab/cluster/server.ts'
import type { ServiceName } from '../src/base/platform/service-catalog.ts'
import { filterServices } from '../src/base/platform/service-catalog.ts'
import { waitUntilHealthy } from './clusters.ts'
import type { BenchReport } from './report.ts'
import { sum } from './seeded-server.ts'

const SERVICES = filterServices(
  ({ supervisedByCtsAuth, optional }) => supervisedByCtsAuth === true || optional === true,
).concat('cts-auth', 'netqd')
const MIB = 2 ** 20

export async function startAllServices(cluster: LabCluster): Promise<void> {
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
export async function reportServerCost(
  part: string,
  servers: readonly LabServer[],
  windowMs: number,
  targets: { readonly cpuPercent: number; readonly pssMib: number },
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
  report.target(`${part}: CPU of a server`, addUp(required).cpuPercent, targets.cpuPercent, '% of a core')
  report.target(`${part}: PSS of a server`, addUp(required).pssMib, targets.pssMib, 'MiB')
}

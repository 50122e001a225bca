import { setTimeout as delay } from 'node:timers/promises'
import type { LabCluster } from '../lab/cluster/cluster.ts'
import { expectSuccess } from '../lab/cluster/form.ts'
import { readPid, readUsage, startCpuMeter } from '../lab/cluster/process-usage.ts'
import type { LabServer } from '../lab/cluster/server.ts'
import { until } from '../lab/util/until.ts'
import type { Event } from '../src/protocol/alerts/notifications.ts'
import { startAlertWebhook } from './alert-webhook.ts'
import { Clos } from './clos.ts'
import { FAULTS, readFaultChanges } from './clos-faults.ts'
import { connectToStore, waitUntilHealthy, withFormedCluster } from './clusters.ts'
import type { Bench, BenchReport } from './report.ts'
import { type RowChange, RowWriter } from './row-writer.ts'
import { seedStore } from './seed-store.ts'
import { pauseRandomly, sum, timeUntil } from './seeded-server.ts'

const TARGET_SECONDS = 8
const TIMEOUT_MS = 600_000
/** A second page would come within this time of the checks' first results. */
const HOLD_MS = 20_000
const IDLE = { ms: 5000, maxShare: 0.4 }

interface Trial {
  readonly label: string
  listChanges(clos: Clos, leaf: number, reader: RowWriter): Promise<RowChange[]>
}

const TRIALS: readonly Trial[] = [
  {
    label: 'dead-switch',
    listChanges: (clos, leaf, reader) => readFaultChanges(reader, FAULTS.at(-1)!.listEdits(clos, leaf)),
  },
  {
    label: 'blackhole',
    async listChanges(clos, leaf) {
      const route = {
        vrf: 'default',
        prefix: `${clos.describeLeaf(0).loopback}/32`,
        type: 'blackhole',
        metric: 0,
      }
      const broken = { ...route, origin: false, protocol: 'boot', nexthops: [] }
      return [{ hostname: clos.leaves[leaf]!.name, table: 'route', healthy: undefined, broken }]
    },
  },
]

interface Rig {
  readonly cluster: LabCluster
  readonly clos: Clos
  readonly received: Event[]
  readonly report: BenchReport
}

export const takeover: Bench = {
  usage:
    '  takeover [dead-switch] [blackhole] [trials]   at 1,000 nodes, the page for a fault at the instant of the loss of the master',
  comparison: 'repeated',
  run: ({ parts, trials = parts.length || TRIALS.length, build }, report) =>
    withFormedCluster(async (cluster) => {
      const chosen = TRIALS.filter(({ label }) => parts.length === 0 || parts.includes(label))
      if (chosen.length < parts.length) throw new Error('the parts are dead-switch and blackhole')
      const clos = new Clos()
      const { received, command, close } = await startAlertWebhook()
      await seedStore(await cluster.master(), clos.generateTables())
      await waitUntilHealthy(cluster, TIMEOUT_MS)
      for (const server of cluster.servers) {
        server.extras = ['netq-history', 'netq-notifier']
        for (const name of server.extras) await server.services.start(name)
      }
      await waitUntilIdle(cluster.servers)
      for (const words of [command, ['learn', 'baseline']])
        await expectSuccess(cluster.netq('ts01', ...words))
      for (let n = 0; n < trials; n++) {
        await waitUntilIdle(cluster.servers)
        const lost = await runTrial({ cluster, clos, received, report }, chosen[n % chosen.length]!, 1 + n)
        if (n + 1 < trials) await restart(cluster, lost)
      }
      close()
      report.target('page, worst', report.quantile('page', 1), TARGET_SECONDS, 's')
    }, build?.program),
}

/** Returns the server that was killed. */
async function runTrial(
  { cluster, clos, received, report }: Rig,
  trial: Trial,
  leaf: number,
): Promise<LabServer> {
  const lost = await cluster.master()
  const survivors = cluster.servers.filter((server) => server !== lost)
  const reader = new RowWriter(await connectToStore(lost))
  const changes = await trial.listChanges(clos, leaf, reader).finally(() => reader.close())
  const sizes = survivors.map((server) =>
    Math.round(readUsage(readPid(server, 'netqd')).residentBytes / 2 ** 20),
  )
  report.note(`netqd on the replicas: ${sizes.join(' and ')} MiB`)
  await pauseRandomly()
  const startedAt = performance.now()
  const since = new Date().toISOString()
  await lost.kill()
  // The agents would hold the changes until there is a master.
  const { server, writer } = await connectToSuccessor(survivors)
  await Promise.all(changes.map((one) => writer.write(one.hostname, one.table, one.healthy, one.broken)))
  const writtenSeconds = ((performance.now() - startedAt) / 1000).toFixed(1)
  report.add('page', 's', await timeUntil('a page', () => received.length > 0, startedAt, TIMEOUT_MS))
  await waitUntilIdle(survivors)
  await delay(HOLD_MS)
  const ask = async (...words: string[]) =>
    JSON.parse((await cluster.netq(server.name, 'show', ...words, 'json')).out)
  const { outages, unknown: gaps } = await ask('outages', 'between', since, 'and', 'now')
  const { waits } = (await ask('alerts', received[0]!.alert!.id)).alerts[0]
  report.note(`${trial.label}: stored after ${writtenSeconds} s; waits: ${JSON.stringify(waits)}`)
  const pages = received.splice(0)
  for (const { severity, message } of pages) report.note(`${severity} ${message}`)
  if (pages.length !== 1) report.fail(`${trial.label} has paged ${pages.length} times`)
  // A dead switch reports no change, so its page has no other cause than its subject.
  const { summary, cause = summary.includes('appears to be down') ? summary : '' } = pages[0]!.alert!
  if (!cause.startsWith(`${clos.leaves[leaf]!.name} `))
    report.fail(`the page for ${trial.label} lacks its cause`)
  if (outages.length !== 1 || gaps.length > 0)
    report.fail(`${trial.label}: ${outages.length} outages, and the gaps ${JSON.stringify(gaps)}`)
  await Promise.all(changes.map((one) => writer.write(one.hostname, one.table, one.broken, one.healthy)))
  await until('the alert is resolved', () => received.splice(0).some(({ recovers }) => recovers), TIMEOUT_MS)
  writer.close()
  return lost
}

/** The notifier starts last, or it would look idle while it backs off from a Redis that is loading. */
async function restart(cluster: LabCluster, server: LabServer): Promise<void> {
  server.extras = ['netq-history']
  await server.start()
  await waitUntilHealthy(cluster, TIMEOUT_MS)
  await server.services.start('netq-notifier')
}

async function connectToSuccessor(servers: readonly LabServer[]) {
  let found: LabServer | undefined
  await until('a replica is promoted and followed', async () => {
    for (const server of servers) {
      const { redis } = await connectToStore(server)
      const info = await redis.info('replication').finally(() => redis.disconnect())
      if (/role:master/.test(info) && /state=online/.test(info)) found = server
    }
    return found !== undefined
  })
  return { server: found!, writer: new RowWriter(await connectToStore(found!)) }
}

/** Waits until the models, the key indexes and the histories are built. */
function waitUntilIdle(servers: readonly LabServer[]): Promise<void> {
  const services = ['netqd', 'redis', 'netq-history'] as const
  const isIdle = async () => {
    const pids = servers.flatMap((one) =>
      services.map((name) => [`${one.name} ${name}`, readPid(one, name)] as const),
    )
    const readCpu = startCpuMeter(new Map(pids))
    await delay(IDLE.ms)
    return sum(readCpu().values()) < IDLE.maxShare
  }
  return until('the servers are idle', isIdle, TIMEOUT_MS)
}

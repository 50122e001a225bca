/** What a server costs while one agent reports and nothing changes. */

import { once } from 'node:events'
import type { IncomingMessage } from 'node:http'
import { get } from 'node:https'
import { setTimeout as delay } from 'node:timers/promises'
import type { LabCluster } from '../lab/cluster/cluster.ts'
import { expectSuccess } from '../lab/cluster/form.ts'
import { CONSOLE_PORT } from '../src/protocol/console/console-api.ts'
import { withCluster } from './clusters.ts'
import { withNodeAgent } from './node-agent.ts'
import type { Bench, BenchReport } from './report.ts'
import { reportServerCost, startAllServices } from './server-cost.ts'

/** Long enough for the first results of the checks, and for the unused daemons to release their memory. */
const SETTLE_MS = 75_000
const DEFAULT_MINUTES = 1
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
          await reportServerCost(part, cluster.servers, minutes * 60_000, TARGETS, report)
          await measureFirstQueries(part, cluster, report)
        })
      }, build?.program)
    }
  },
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

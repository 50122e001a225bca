import { setTimeout as delay } from 'node:timers/promises'
import { readUsage } from '../lab/cluster/process-usage.ts'
import { until } from '../lab/util/until.ts'
import { callDaemon } from '../src/http/client/rpc-client.ts'
import type { QueryRequest } from '../src/protocol/cluster/local-api.ts'
import { connectToStore, withNamespacedCluster } from './clusters.ts'
import { addPort, HOST, withNodeAgent } from './node-agent.ts'
import type { Bench } from './report.ts'

const ROUTES = 1_000_000
const ROUTES_PER_BATCH = 50_000
const REPORT_TIMEOUT_MS = 300_000

export const fullTable: Bench = {
  usage: '  full-table            a real agent that starts on a host with 1,000,000 routes: its first report',
  async run(_options, report) {
    await withNamespacedCluster(async (cluster, _network, inside) => {
      const ip = await addPort(inside, '10.200.0.1/16')
      // `ip` holds 4 kB per line until it exits.
      for (let from = 0; from < ROUTES; from += ROUTES_PER_BATCH)
        await ip(
          Array.from(
            { length: ROUTES_PER_BATCH },
            (_, i) => `route add ${buildPrefix(from + i)} via 10.200.0.2 dev swp1`,
          ),
        )
      const server = cluster.servers[1]!
      const { redis, keys } = await connectToStore(server)
      /** After sending all rows within its quota, the agent reports how many it left out. */
      const isComplete = async () => {
        const request: QueryRequest = { question: 'agents', hostname: HOST, args: { json: true } }
        const { notes = [] } = await callDaemon<{ notes?: { code: string }[] }>(
          server.paths.netqdSocket,
          '/v1/show',
          request,
        )
        return notes.some(({ code }) => code === 'left-out')
      }
      const startedAt = performance.now()
      await withNodeAgent(inside, cluster.folder, cluster.addresses, async (pid) => {
        for (let i = 3; !(await isComplete()); i++) {
          const address = `10.200.${i >> 8}.${i & 255}`
          const added = performance.now()
          await ip([`neigh add ${address} lladdr 02:00:00:00:00:02 dev swp1`])
          const isReported = async () =>
            (await redis.hvals(keys.state('neighbor', HOST))).some((row) => row.includes(`"${address}"`))
          await until('a new neighbor is reported', isReported, REPORT_TIMEOUT_MS)
          report.add('new neighbor reported during the sync', 'ms', performance.now() - added)
          await delay(1000)
        }
        const { cpuSeconds, peakResidentBytes } = readUsage(pid)
        report.add('CPU', 's', cpuSeconds)
        report.target('first report complete', (performance.now() - startedAt) / 1000, 60, 's')
        report.target('peak RSS', peakResidentBytes / 1e6, 250, 'MB')
      }).finally(() => redis.disconnect())
    })
  },
}

/** Returns the i-th /24, starting at 11.0.0.0/24. */
const buildPrefix = (i: number) => `${11 + (i >> 16)}.${(i >> 8) & 255}.${i & 255}.0/24`

import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { setTimeout as delay } from 'node:timers/promises'
import { type ProcessUsage, readUsage } from '../lab/cluster/process-usage.ts'
import { until } from '../lab/util/until.ts'
import { callDaemon } from '../src/http/client/rpc-client.ts'
import type { QueryRequest } from '../src/protocol/cluster/local-api.ts'
import { withNamespacedCluster } from './clusters.ts'
import { addPort, HOST, withNodeAgent } from './node-agent.ts'
import type { Bench, BenchReport } from './report.ts'

const ROUTES = 10_000
const CHANGES_PER_SECOND = 100
/** Each interval sends one batch of commands to `ip`. */
const CHURN_INTERVAL_MS = 100
/** Length of one sample: two periods of the agent's slow polls. */
const WINDOW_S = 30

export const agent: Bench = {
  usage:
    '  agent [--minutes N]   memory and CPU of a real agent: idle, and with 10,000 routes changing at 100/s',
  async run({ minutes = 2 }, report) {
    const windows = Math.max(1, Math.round((minutes * 60) / WINDOW_S))
    await withNamespacedCluster(async (cluster, _network, inside) => {
      const ip = await addPort(inside, '10.200.0.1/24')
      await withNodeAgent(inside, cluster.folder, cluster.addresses, async (pid) => {
        // Skip the initial full sync.
        await delay(10_000)
        await measure('idle', pid, windows, report)
        report.target('idle, median', report.quantile('CPU idle', 0.5), 0.5, '% of a core')

        await ip(Array.from({ length: ROUTES }, (_, i) => routeLine('add', i, 1)))
        await until('all routes are shown', async () => {
          return (await countRoutes(cluster.servers[1]!.paths.netqdSocket)) >= ROUTES
        })
        await measure('10,000 routes', pid, 1, report)
        const churn = new Churn(inside)
        try {
          await measure('10,000 routes, 100/s change', pid, windows, report)
        } finally {
          await churn.stop()
        }
        report.note(`${churn.changes} route changes`)
        report.target(
          'RSS, 10,000 routes, 100/s change, max',
          report.quantile('RSS 10,000 routes, 100/s change', 1),
          100,
          'MB',
        )
        report.target(
          'CPU, 10,000 routes, 100/s change, median',
          report.quantile('CPU 10,000 routes, 100/s change', 0.5),
          5,
          '% of a core',
        )
      })
    })
  },
}

async function measure(phase: string, pid: number, windows: number, report: BenchReport): Promise<void> {
  for (let n = 0; n < windows; n++) {
    const before = readUsage(pid)
    const startedAt = performance.now()
    let peakBytes = before.residentBytes
    let after: ProcessUsage = before
    while (performance.now() - startedAt < WINDOW_S * 1000) {
      await delay(500)
      after = readUsage(pid)
      peakBytes = Math.max(peakBytes, after.residentBytes)
    }
    const seconds = (performance.now() - startedAt) / 1000
    report.add(`CPU ${phase}`, '% of a core', (100 * (after.cpuSeconds - before.cpuSeconds)) / seconds)
    report.add(`RSS ${phase}`, 'MB', peakBytes / 1e6)
  }
}

async function countRoutes(socket: string): Promise<number> {
  const request: QueryRequest = { question: 'ip-routes', hostname: HOST, args: { count: true, json: true } }
  return (await callDaemon<{ count: number }>(socket, '/v1/show', request)).count
}

const routeLine = (verb: string, i: number, via: number) =>
  `route ${verb} 10.${100 + (i >> 8)}.${i & 255}.0/24 via 10.200.0.${via + 1} dev swp1`

/** Changes the gateway of one route after another, through a long-running `ip -batch`. */
class Churn {
  changes = 0
  private readonly ip
  private readonly timer: NodeJS.Timeout
  private readonly begun = performance.now()

  constructor(inside: readonly string[]) {
    this.ip = spawn(inside[0]!, [...inside.slice(1), 'ip', '-batch', '-'], {
      stdio: ['pipe', 'ignore', 'inherit'],
    })
    this.timer = setInterval(() => this.change(), CHURN_INTERVAL_MS)
  }

  async stop(): Promise<void> {
    clearInterval(this.timer)
    const exited = once(this.ip, 'exit')
    this.ip.stdin.end()
    await exited
  }

  private change(): void {
    const due = Math.floor(((performance.now() - this.begun) / 1000) * CHANGES_PER_SECOND)
    for (; this.changes < due; this.changes++) {
      const gateway = 1 + (Math.floor(this.changes / ROUTES) % 2 === 0 ? 1 : 2)
      this.ip.stdin.write(`${routeLine('replace', this.changes % ROUTES, gateway)}\n`)
    }
  }
}

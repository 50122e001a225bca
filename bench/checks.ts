import { readFileSync } from 'node:fs'
import { readPid, readUsage } from '../lab/cluster/process-usage.ts'
import type { LabServer } from '../lab/cluster/server.ts'
import { callDaemon } from '../src/http/client/rpc-client.ts'
import type { QueryRequest } from '../src/protocol/cluster/local-api.ts'
import { checkSpecs } from '../src/protocol/query/check-specs.ts'
import { Clos } from './clos.ts'
import { withCluster } from './clusters.ts'
import type { Bench, BenchReport } from './report.ts'
import { seedStore } from './seed-store.ts'

const LIMITS = { maxBytes: 2 ** 26 }
/** Checks that do not apply to this network. */
const NOT_APPLICABLE = ['ospf', 'isis', 'rip', 'bfd', 'clag', 'vrrp', 'tunnels', 'license', 'topology', 'own']
const ALL = 'netq check all'
const TRACE = 'netq trace, through a tunnel over five stages'

export const checks: Bench = {
  usage: '  checks [trials]       all checks, and traces, of a Clos network of 1,000 nodes with EVPN',
  async run({ trials = 10 }, report) {
    await withCluster(async (cluster) => {
      const [server] = cluster.servers
      await server!.start()
      const clos = new Clos()
      const rows = await seedStore(server!, clos.generateTables())
      report.note(`${rows} rows of ${clos.leaves.length} leaves and their spines`)
      const netqd = readPid(server!, 'netqd')
      /** Records a query's latency and its CPU time in netqd, which is less sensitive to other load. */
      const timed = async (label: string, query: string, args: QueryRequest['args'] = {}) => {
        const startedAt = performance.now()
        const before = readUsage(netqd).cpuSeconds
        const response = await sendQuery(server!, { question: query, args: { ...args, json: true } })
        report.add(label, 'ms', performance.now() - startedAt)
        report.add(`${label}, netqd CPU`, 'ms', 1000 * (readUsage(netqd).cpuSeconds - before))
        return response
      }
      // The first check starts the worker thread.
      await sendQuery(server!, { question: checkSpecs.agents.name, args: { json: true } })
      const first = clos.leaves[0]!
      const last = clos.leaves.length - 1
      const traceArgs = { ip: clos.getHostAddress(last), source: first.name, vrf: 'red' }
      for (let n = 0; n < trials; n++) {
        const { verdict, pathCount, paths } = await timed(TRACE, 'trace', traceArgs)
        if (verdict !== 'delivered')
          report.fail(`the trace returned ${JSON.stringify((paths as TracePath[])[0])}`)
        if (n === 0)
          report.note(
            `the trace has ${pathCount} paths of ${(paths as TracePath[])[0]?.hops.length} nodes each`,
          )
      }
      for (const name of ['bgp', 'mtu', 'vxlan', 'addresses'] as const)
        await timed(`netq check ${name}`, checkSpecs[name].name)
      for (let n = 0; n < trials; n++) {
        const { checks } = await timed(ALL, checkSpecs.all.name)
        if (n === 0) expectHealthy(checks as CheckRow[], report)
      }
      const status = readFileSync(`/proc/${netqd}/status`, 'utf8')
      const peak = Number(/^VmHWM:\s+(\d+)/m.exec(status)?.[1]) / 1024
      report.target(`${ALL}, median`, report.quantile(ALL, 0.5), 1000, 'ms')
      report.target('peak memory of netqd', peak, 500, 'MiB')
      report.target(`${TRACE}, median`, report.quantile(TRACE, 0.5), 300, 'ms')
    })
  },
}

interface CheckRow {
  readonly check: string
  readonly verdict: string
  readonly judged: number
}
interface TracePath {
  readonly hops: readonly unknown[]
}

export function sendQuery({ paths }: LabServer, request: QueryRequest): Promise<Record<string, unknown>> {
  return callDaemon(paths.netqdSocket, '/v1/show', request, 60_000, LIMITS)
}

/** The network is healthy, so a failing check means that the wrong code path was measured. */
export function expectHealthy(lines: readonly CheckRow[], report: BenchReport): void {
  const judged = lines.filter(({ check }) => check !== 'cluster' && !NOT_APPLICABLE.includes(check))
  for (const { check, verdict } of judged)
    if (verdict !== 'passed') report.fail(`check ${check} is ${verdict} on a healthy network`)
  report.note(`checked: ${judged.map(({ check, judged: count }) => `${count} by ${check}`).join(', ')}`)
}

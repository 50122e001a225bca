import { readFileSync } from 'node:fs'
import type { LabServer } from '../lab/cluster/server.ts'
import type { ShowRequest } from '../src/model/protocol/local-api.ts'
import { checkSpecs } from '../src/model/queries/check-specs.ts'
import { callDaemon } from '../src/platform/net/rpc-client.ts'
import { Clos } from './clos.ts'
import { withCluster } from './clusters.ts'
import type { Bench, Findings } from './frame.ts'
import { pushed } from './stored.ts'
import { pidOf, usageOf } from './usage.ts'

const LIMITS = { maxBytes: 2 ** 26 }
/** Checks that do not apply to this network. */
const WITHOUT = ['ospf', 'bfd', 'clag', 'license', 'topology', 'own']
const [ALL, TRACE] = ['netq check all', 'netq trace, through a tunnel over five stages']

export const checks: Bench = {
  usage: '  checks [trials]       all checks, and traces, of a Clos network of 1,000 nodes with EVPN',
  async run({ trials = 10 }, findings) {
    await withCluster(async (cluster) => {
      const [server] = cluster.servers
      await server!.start()
      const clos = new Clos()
      const rows = await pushed(server!, clos.told())
      findings.fact(`${rows} rows of ${clos.leaves.length} leaves and their spines`)
      const netqd = pidOf(server!, 'netqd')
      /** Records a query's latency and its CPU time in netqd, which is less sensitive to other load. */
      const timed = async (what: string, question: string, args: ShowRequest['args'] = {}) => {
        const [begun, before] = [performance.now(), usageOf(netqd).cpuSeconds]
        const answer = await answered(server!, { question, args: { ...args, json: true } })
        findings.add(what, 'ms', performance.now() - begun)
        findings.add(`${what}, netqd CPU`, 'ms', 1000 * (usageOf(netqd).cpuSeconds - before))
        return answer
      }
      // The first check starts the worker thread.
      await answered(server!, { question: checkSpecs.agents.name, args: { json: true } })
      const [first, last] = [clos.leaves[0]!, clos.leaves.length - 1]
      const way = { ip: clos.hostOn(last), source: first.name, vrf: 'red' }
      for (let n = 0; n < trials; n++) {
        const { verdict, pathCount, paths } = await timed(TRACE, 'trace', way)
        if (verdict !== 'delivered')
          findings.wrong(`the trace returned ${JSON.stringify((paths as Way[])[0])}`)
        if (n === 0)
          findings.fact(`the trace has ${pathCount} paths of ${(paths as Way[])[0]?.hops.length} nodes each`)
      }
      for (const name of ['bgp', 'mtu', 'vxlan', 'addresses'] as const)
        await timed(`netq check ${name}`, checkSpecs[name].name)
      for (let n = 0; n < trials; n++) {
        const { checks } = await timed(ALL, checkSpecs.all.name)
        if (n === 0) healthy(checks as Line[], findings)
      }
      const status = readFileSync(`/proc/${netqd}/status`, 'utf8')
      const peak = Number(/^VmHWM:\s+(\d+)/m.exec(status)?.[1]) / 1024
      findings.aim(`${ALL}, median`, findings.at(ALL, 0.5), 10_000, 'ms')
      findings.aim('peak memory of netqd', peak, 500, 'MiB')
      findings.aim(`${TRACE}, median`, findings.at(TRACE, 0.5), 300, 'ms')
    })
  },
}

interface Line {
  readonly check: string
  readonly verdict: string
  readonly judged: number
}
interface Way {
  readonly hops: readonly unknown[]
}

function answered({ paths }: LabServer, request: ShowRequest): Promise<Record<string, unknown>> {
  return callDaemon(paths.netqdSocket, '/v1/show', request, 60_000, LIMITS)
}

/** The network is healthy, so a failing check means that the wrong code path was measured. */
function healthy(lines: readonly Line[], findings: Findings): void {
  const judged = lines.filter(({ check }) => check !== 'cluster' && !WITHOUT.includes(check))
  for (const { check, verdict } of judged)
    if (verdict !== 'passed') findings.wrong(`check ${check} is ${verdict} on a healthy network`)
  findings.fact(`checked: ${judged.map(({ check, judged: things }) => `${things} by ${check}`).join(', ')}`)
}

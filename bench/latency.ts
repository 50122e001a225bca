import { execFile } from 'node:child_process'
import { setTimeout as delay } from 'node:timers/promises'
import { promisify } from 'node:util'
import { callDaemon } from '../src/http/client/rpc-client.ts'
import type { QueryRequest } from '../src/protocol/cluster/local-api.ts'
import { withNamespacedCluster } from './clusters.ts'
import { HOST, withNodeAgent } from './node-agent.ts'
import type { Bench } from './report.ts'

const INTERFACE = 'swp1'
const MIN_PAUSE_MS = 700

const exec = promisify(execFile)

export const latency: Bench = {
  usage:
    '  latency [trials]      `ip link set swp1 down` on a node until netqd shows it, on each server in turn',
  async run({ trials = 60 }, report) {
    await withNamespacedCluster(async (cluster, _network, inside) => {
      const ip = (...words: string[]) => exec(inside[0]!, [...inside.slice(1), 'ip', ...words])
      await ip('link', 'add', INTERFACE, 'type', 'veth', 'peer', 'name', 'peer1')
      for (const name of ['peer1', INTERFACE]) await ip('link', 'set', name, 'up')
      await withNodeAgent(inside, cluster.folder, cluster.addresses, async () => {
        for (let n = 0; n < trials; n++) {
          const server = cluster.servers[n % 3]!
          const verb = n % 2 === 0 ? 'down' : 'up'
          await delay(MIN_PAUSE_MS + Math.random() * 1000)
          const startedAt = performance.now()
          await ip('link', 'set', INTERFACE, verb)
          const changedAt = performance.now()
          while ((await fetchLinkState(server.paths.netqdSocket)) !== verb) {
            if (performance.now() - startedAt > 20_000) throw new Error(`${server.name} never showed ${verb}`)
            await delay(2)
          }
          const shownAt = performance.now()
          // The sample includes the few milliseconds that `ip` itself takes.
          report.add(
            'link changed until shown',
            'ms',
            shownAt - startedAt,
            `${verb} on ${server.name}, ip ${Math.round(changedAt - startedAt)}`,
          )
        }
      })
      report.target(
        'link changed until shown, p99',
        report.quantile('link changed until shown', 0.99),
        500,
        'ms',
      )
    })
  },
}

/** Sends the query of `netq leaf01 show interfaces swp1 json`; undefined while the interface is unknown. */
async function fetchLinkState(socket: string): Promise<string | undefined> {
  const request: QueryRequest = {
    question: 'interfaces',
    hostname: HOST,
    args: { 'remote-interface': INTERFACE, json: true },
  }
  const response = await callDaemon<{ link?: { interface: string; state: string }[] }>(
    socket,
    '/v1/show',
    request,
  )
  return response.link?.find((row) => row.interface === INTERFACE)?.state
}

import { execFile, spawn } from 'node:child_process'
import { once } from 'node:events'
import { existsSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as delay } from 'node:timers/promises'
import { promisify } from 'node:util'
import { startCpuMeter } from '../lab/cluster/process-usage.ts'
import { until } from '../lab/util/until.ts'
import { callDaemon } from '../src/http/client/rpc-client.ts'
import type { QueryRequest } from '../src/protocol/cluster/local-api.ts'
import { withNamespacedCluster } from './clusters.ts'
import { addPort, HOST, withNodeAgent } from './node-agent.ts'
import type { Bench } from './report.ts'

const METRIC = 'session failed until stamped'
const IDLE_MS = 30_000
const exec = promisify(execFile)

export const bgpLatency: Bench = {
  usage:
    '  bgp-latency [trials]  a BGP peer shuts its session down until the agent stamps it; idle CPU with bgpd',
  async run({ trials = 20 }, report) {
    await withNamespacedCluster(async (cluster, _network, inside) => {
      const ip = await addPort(inside, '192.0.2.1/24')
      await ip(['addr add 192.0.2.2/24 dev swp1'])
      const routers = await Promise.all([startBgpd(inside, 1, 2), startBgpd(inside, 2, 1)])
      const [local, peer] = routers
      // The agent gets a private /run, in which it finds only the local bgpd.
      const script = 'mount -t tmpfs tmpfs /run && ln -s "$0" /run/frr && exec "$@"'
      const host = [...inside, 'unshare', '--mount', 'sh', '-c', script, local.directory]
      const awaitState = async (state: string) => {
        const fetch = () => fetchSession(cluster.servers[1]!.paths.netqdSocket)
        await until(`the session is ${state}`, async () => (await fetch())?.state === state, 30_000)
        return (await fetch())!
      }
      try {
        await withNodeAgent(host, cluster.folder, cluster.addresses, async (pid) => {
          for (let n = 0; n < trials; n++) {
            await awaitState('established')
            await delay(Math.random() * 1000)
            await peer.configure('neighbor 192.0.2.1 shutdown')
            const failedAt = Date.now()
            report.add(METRIC, 'ms', (await awaitState('failed')).lastChanged * 1000 - failedAt)
            await peer.configure('no neighbor 192.0.2.1 shutdown')
          }
          await awaitState('established')
          const readCpu = startCpuMeter(
            new Map([
              ['agent', pid],
              ['bgpd', local.pid],
            ]),
          )
          await delay(IDLE_MS)
          for (const [name, share] of readCpu()) report.add(`idle CPU of ${name}`, '% of a core', 100 * share)
        })
      } finally {
        await Promise.all(routers.map((router) => router.stop()))
      }
      report.target(`${METRIC}, max`, report.quantile(METRIC, 1), 1000, 'ms')
    })
  },
}

/** Starts a bgpd without zebra on 192.0.2.<id>. */
async function startBgpd(inside: readonly string[], id: number, peerId: number) {
  const directory = mkdtempSync('/tmp/netq-bgpd-')
  const router = `router bgp 6500${id}`
  const neighbor = `neighbor 192.0.2.${peerId}`
  const settings = [`remote-as 6500${peerId}`, `update-source 192.0.2.${id}`, 'timers connect 1']
  const lines = [router, `bgp router-id 192.0.2.${id}`, ...settings.map((text) => `${neighbor} ${text}`)]
  writeFileSync(join(directory, 'bgpd.conf'), `${lines.join('\n')}\n`)
  const options = ['-S', '-Z', '-P', '0', '-l', `192.0.2.${id}`, '--vty_socket', directory]
  const files = ['-i', join(directory, 'bgpd.pid'), '-f', join(directory, 'bgpd.conf')]
  const child = spawn(inside[0]!, [...inside.slice(1), '/usr/lib/frr/bgpd', ...options, ...files], {
    stdio: 'ignore',
  })
  const exited = once(child, 'exit')
  await until('bgpd listens', () => existsSync(join(directory, 'bgpd.vty')))
  return {
    directory,
    pid: child.pid!,
    configure: (line: string) =>
      exec('vtysh', [
        '--vty_socket',
        directory,
        ...['configure terminal', router, line].flatMap((text) => ['-c', text]),
      ]),
    async stop() {
      child.kill('SIGKILL')
      await exited
      rmSync(directory, { recursive: true })
    },
  }
}

async function fetchSession(socket: string): Promise<{ state: string; lastChanged: number } | undefined> {
  const request: QueryRequest = { question: 'bgp', hostname: HOST, args: { json: true } }
  const { bgp } = await callDaemon<{ bgp?: { state: string; lastChanged: number }[] }>(
    socket,
    '/v1/show',
    request,
  )
  return bgp?.[0]
}

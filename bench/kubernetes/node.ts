import { execFile } from 'node:child_process'
import { setTimeout as delay } from 'node:timers/promises'
import { promisify } from 'node:util'
import { readUsage } from '../../lab/cluster/process-usage.ts'
import { until } from '../../lab/util/until.ts'
import { readFileIfExists } from '../../src/base/platform/files.ts'
import type { ServiceAddress } from '../../src/tables/l3/kube-proxy/service-rules.ts'
import { connectToStore, withNamespacedCluster } from '../clusters.ts'
import { HOST, withNodeAgent } from '../node-agent.ts'
import type { BenchReport } from '../report.ts'
import { sum } from '../seeded-server.ts'
import {
  formatIptablesChains,
  formatIptablesSave,
  formatNftablesChains,
  formatNftablesScript,
  listServices,
} from './rules.ts'

const TARGET_MB = 200
const SAMPLE_INTERVAL_MS = 50
const TIMEOUT_MS = 120_000
/** Lets the agent send whatever else a change causes. */
const SETTLE_MS = 2000

type Services = readonly ServiceAddress[]

const toIptablesMode = (program: string) => ({
  argv: [program, '--counters'],
  // With this option, the first load would take minutes.
  updateOptions: ['--noflush'],
  create: formatIptablesSave,
  update: (services: Services) => `*nat\n${formatIptablesChains(services)}COMMIT\n`,
})

export const PROXY_MODES = {
  iptables: toIptablesMode('iptables-nft-restore'),
  legacy: toIptablesMode('iptables-legacy-restore'),
  nftables: {
    argv: ['nft', '-f', '-'],
    updateOptions: [],
    create: formatNftablesScript,
    update: formatNftablesChains,
  },
}

/** Returns the RSS of a process and of all that it runs. */
function readTreeBytes(pid: number): number {
  try {
    const children = readFileIfExists(`/proc/${pid}/task/${pid}/children`)?.match(/\d+/g) ?? []
    const isForked = (child: string) =>
      readFileIfExists(`/proc/${child}/cmdline`) === readFileIfExists(`/proc/${pid}/cmdline`) &&
      readFileIfExists(`/proc/${pid}/comm`) !== 'sh\n'
    // Until it starts its program, a child shows the memory of its parent.
    const started = children.filter((child) => !isForked(child))
    return (readUsage(pid).residentBytes || 0) + sum(started.map((child) => readTreeBytes(Number(child))))
  } catch {
    // It has exited.
    return 0
  }
}

/** Runs a real agent on a node with these rules in its kernel, and replaces one endpoint after another. */
export async function measureNode(mode: keyof typeof PROXY_MODES, trials: number, report: BenchReport) {
  const { argv, updateOptions, create, update } = PROXY_MODES[mode]
  const services = listServices((n) => `10.244.${(n % 100) + 1}.${60 + Math.floor(n / 100)}:8080`)
  await withNamespacedCluster(async (cluster, _network, [command = '', ...inside]) => {
    const load = async (text: string, options: readonly string[] = []) => {
      const call = promisify(execFile)(command, [...inside, ...argv, ...options])
      call.child.stdin!.end(text)
      await call
    }
    await load(create(services))
    const { redis, keys } = await connectToStore(cluster.servers[0]!)
    const table = keys.state('kube-service', HOST)
    const listChanges = async (after: string) =>
      (await redis.xrange(keys.log, `(${after}`, '+')).map(
        ([, fields]) => fields[fields.indexOf('d') + 1] ?? '',
      )
    const replaceEndpoint = async (pid: number, trial: number) => {
      const service = services.findLast(({ name }) => name === `default/svc-${trial + 1}:http`)!
      const endpoint = `10.244.200.${trial + 1}:8080`
      const [[last] = ['0']] = await redis.xrevrange(keys.log, '+', '-', 'COUNT', 1)
      const secondsBefore = readUsage(pid).cpuSeconds
      await load(update([{ ...service, endpoints: service.endpoints.with(0, endpoint) }]), updateOptions)
      const startedAt = performance.now()
      await until(
        'the change is stored',
        async () => (await listChanges(last)).join().includes(endpoint),
        TIMEOUT_MS,
      )
      report.add(`${mode}, until an endpoint is stored`, 's', (performance.now() - startedAt) / 1000)
      await delay(SETTLE_MS)
      report.add(`${mode}, CPU for an endpoint`, 's', readUsage(pid).cpuSeconds - secondsBefore)
      report.add(`${mode}, sent for an endpoint`, 'bytes', (await listChanges(last)).join('').length)
    }
    const measure = async (pid: number) => {
      let peakBytes = 0
      const timer = setInterval(() => {
        peakBytes = Math.max(peakBytes, readTreeBytes(pid))
      }, SAMPLE_INTERVAL_MS)
      try {
        await until(
          'all services are stored',
          async () => (await redis.hlen(table)) >= services.length,
          TIMEOUT_MS,
        )
        const unfolded = (await redis.hvals(table)).filter((text) => text.includes('"shape":null'))
        if (unfolded.length > 0) report.fail(`${mode}: ${unfolded.length} rows kept their rules`)
        for (let trial = 0; trial < trials; trial++) await replaceEndpoint(pid, trial)
      } finally {
        clearInterval(timer)
      }
      report.target(`${mode}, peak RSS of the agent`, readUsage(pid).peakResidentBytes / 1e6, TARGET_MB, 'MB')
      report.target(`${mode}, peak RSS with its programs`, peakBytes / 1e6, TARGET_MB, 'MB')
    }
    try {
      await withNodeAgent([command, ...inside], cluster.folder, cluster.addresses, measure)
    } finally {
      redis.disconnect()
    }
  })
}

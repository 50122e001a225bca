import { buildCommit } from '../lab/cluster/commit-build.ts'
import { errorMessage } from '../src/base/platform/log.ts'
import { agent } from './agent.ts'
import { runSyntheticNodes } from './agents-child.ts'
import { alerts } from './alerts.ts'
import { backup } from './backup.ts'
import { bgpLatency } from './bgp-latency.ts'
import { checks } from './checks.ts'
import { cli } from './cli.ts'
import { consoles } from './console.ts'
import { devices } from './devices.ts'
import { fabricServer } from './fabric-server.ts'
import { failover, processLost, switchover } from './failover.ts'
import { formation } from './formation.ts'
import { fullTable } from './full-table.ts'
import { history } from './history.ts'
import { idle } from './idle.ts'
import { impact } from './impact.ts'
import { ingest } from './ingest.ts'
import { kubernetes } from './kubernetes/kubernetes.ts'
import { largeAnalysis } from './large-analysis.ts'
import { largeFabric } from './large-fabric.ts'
import { largeQueries } from './large-queries.ts'
import { latency } from './latency.ts'
import { outages } from './outages.ts'
import { probes } from './probes.ts'
import { prometheus } from './prometheus.ts'
import { reconnect } from './reconnect.ts'
import { relay } from './relay.ts'
import { type Bench, type BenchOptions, BenchReport } from './report.ts'
import { scale } from './scale.ts'
import { shapes } from './shapes.ts'
import { sideBySide } from './side-by-side/side-by-side.ts'
import { sites } from './sites.ts'
import { runFakeSwitch, snmp } from './snmp.ts'
import { sockets } from './sockets.ts'
import { stanford } from './stanford.ts'
import { takeover } from './takeover.ts'
import { runThresholdSource, thresholds } from './thresholds.ts'
import { topology } from './topology.ts'
import { traceHistory } from './trace-history.ts'
import { watchLab } from './watch-lab.ts'

const benches: Record<string, Bench> = {
  failover,
  switchover,
  process: processLost,
  formation,
  idle,
  'fabric-server': fabricServer,
  ingest,
  latency,
  'bgp-latency': bgpLatency,
  scale,
  'large-queries': largeQueries,
  reconnect,
  'large-fabric': largeFabric,
  agent,
  relay,
  sites,
  probes,
  sockets,
  devices,
  'full-table': fullTable,
  cli,
  history,
  outages,
  'trace-history': traceHistory,
  backup,
  checks,
  alerts,
  takeover,
  shapes,
  kubernetes,
  impact,
  stanford,
  thresholds,
  topology,
  'large-analysis': largeAnalysis,
  console: consoles,
  prometheus,
  snmp,
  'side-by-side': sideBySide,
  'watch-lab': watchLab,
}

const usage = `Usage: npm run bench -- <benchmark> [part...] [trials] [--minutes N] [--agents N]
${Object.values(benches)
  .map((bench) => bench.usage)
  .join('\n')}
With --against <commit>, these also measure that commit, and report the ratios:
  ${Object.keys(benches)
    .filter((name) => benches[name]!.comparison)
    .join(', ')}
`

async function main(args: readonly string[]): Promise<number> {
  const [name = '', ...rest] = args
  // The entry points of the child processes of bench/agents.ts, bench/thresholds.ts and bench/snmp.ts.
  if (name === 'synthetic-nodes') return runSyntheticNodes(rest[0]!)
  if (name === 'threshold-source') return runThresholdSource(rest[0]!)
  if (name === 'fake-switch') return runFakeSwitch()
  const bench = Object.hasOwn(benches, name) ? benches[name] : undefined
  const options = parseOptions(rest)
  if (!bench || !options || (options.against !== undefined && !bench.comparison)) {
    process.stderr.write(usage)
    return 2
  }
  const { against: commit } = options
  const build = commit !== undefined && bench.comparison === 'repeated' ? buildCommit(commit) : undefined
  const command = `npm run bench -- ${args.join(' ')}`
  const report = await runBench(bench, options)
  if (build) {
    // The failures of an earlier commit are part of the result, and do not fail the benchmark.
    const earlier = await runBench(bench, { ...options, build })
    process.stdout.write(
      `\nCommit ${commit}:${earlier.summary(command)}\nThis build:${report.summary(command)}`,
    )
    process.stdout.write(report.compare(earlier, commit!))
  } else process.stdout.write(report.summary(command))
  return report.failed ? 1 : 0
}

async function runBench(bench: Bench, options: BenchOptions): Promise<BenchReport> {
  const report = new BenchReport()
  try {
    await bench.run(options, report)
  } catch (error) {
    report.fail(`the benchmark was aborted: ${errorMessage(error)}`)
  }
  return report
}

/** Parses the arguments after the benchmark's name; undefined if they are invalid. */
function parseOptions(args: readonly string[]): BenchOptions | undefined {
  const options: { -readonly [K in keyof BenchOptions]: BenchOptions[K] } & { parts: string[] } = {
    parts: [],
  }
  for (let i = 0; i < args.length; i++) {
    if (args[i] === '--against') {
      const commit = args[++i]
      if (commit === undefined) return undefined
      options.against = commit
      continue
    }
    const option = /^--(minutes|agents)$/.exec(args[i]!)?.[1] as 'minutes' | 'agents' | undefined
    const number = Number(option ? args[++i] : args[i])
    if (Number.isNaN(number) && !option && /^[\w./]/.test(args[i]!)) options.parts.push(args[i]!)
    else if (!(number > 0)) return undefined
    else options[option ?? 'trials'] = number
  }
  return options
}

main(process.argv.slice(2)).then(
  (status) => process.exit(status),
  (error: unknown) => {
    process.stderr.write(`bench: ${errorMessage(error)}\n`)
    process.exit(1)
  },
)

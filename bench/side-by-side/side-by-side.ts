import { randomInt } from 'node:crypto'
import { join } from 'node:path'
import { setTimeout as delay } from 'node:timers/promises'
import type { LabCluster } from '../../lab/cluster/cluster.ts'
import { formCluster } from '../../lab/cluster/form.ts'
import { Progress } from '../../lab/demo/progress.ts'
import { turnProbesOn, waitForProbes } from '../../lab/fabric/agent-probes.ts'
import type { AlertReceivers } from '../../lab/fabric/alert-receivers.ts'
import { churnFabric } from '../../lab/fabric/churn.ts'
import type { FabricNetwork } from '../../lab/fabric/network.ts'
import { deadSwitch, outages } from '../../lab/fabric/outages.ts'
import { Random } from '../../lab/faults/random.ts'
import { ChangeChooser } from '../../lab/random/changes/chooser.ts'
import type { Bench, BenchOptions, BenchReport } from '../report.ts'
import { withWatchedFabric } from '../watched-fabric.ts'
import { compareOnGrayFaults } from './gray.ts'
import { findPingMesh, listEndpoints } from './ping-mesh.ts'
import { type Page, PrometheusStack } from './stack.ts'
import {
  type Contest,
  DEADLINE_MS,
  type Fault,
  runTrial,
  TOOLS,
  type Trial,
  waitUntilQuiet,
} from './trials.ts'
import { reportUsage } from './usage.ts'

const PARTS = ['churn', 'outages', 'random']
const OUTAGES: readonly Fault[] = [...outages, deadSwitch]

export const sideBySide: Bench = {
  usage: `  side-by-side [churn] [outages] [random] [<outage>...] [probes] [seed=N] [changes] [--minutes N]
                               netq beside Prometheus, Alertmanager and three exporters, on one fabric (root)
  side-by-side [gray=N] [gray-quiet=M] [probes] [seed=N] [<option>=<value>...]
                               the same for the cable faults of lab fabric --gray, with its options (root)`,
  async run(options, report) {
    const { parts, trials = 20, minutes = 5 } = options
    if (parts.some((part) => part.startsWith('gray'))) return compareOnGrayFaults(parts, report)
    const named = OUTAGES.filter(({ name }) => parts.includes(name))
    const has = (part: string) =>
      parts.includes(part) || (named.length === 0 && !PARTS.some((one) => parts.includes(one)))
    const seed = Number(/\bseed=(\d+)/.exec(parts.join())?.[1] ?? randomInt(10 ** 9))
    report.note(`seed=${seed}`)
    const results = new Map<string, Trial[]>([
      ['outages', []],
      ['random changes', []],
    ])
    const queue = has('outages') ? [...OUTAGES] : named
    let changes: Fault[] | undefined = has('random') ? undefined : []
    // A fabric that does not recover from a fault is built again.
    for (let builds = 0; builds === 0 || queue.length + changes!.length > 0; builds++)
      await withContest(options, async (contest, cluster) => {
        changes ??= await pickChanges(contest.fabric, seed, trials)
        if (builds === 0 && has('churn')) {
          await reportUsage(contest, cluster, report)
          await runChurn(contest, seed, minutes, report)
        }
        for (const [kind, faults] of [
          ['outages', queue],
          ['random changes', changes],
        ] as const)
          while (faults.length > 0) {
            const { trial, problem } = await runTrial(contest, faults.shift()!)
            results.get(kind)!.push(trial)
            printTrial(trial)
            if (problem)
              return report.note(`The fabric was built again after ${trial.fault.name}: ${problem}`)
          }
      })
    for (const [kind, list] of results) if (list.length > 0) reportTrials(kind, list, report)
  },
}

async function withContest(
  options: BenchOptions,
  run: (contest: Contest, cluster: LabCluster) => Promise<void>,
): Promise<void> {
  const hasProbes = options.parts.includes('probes')
  await withWatchedFabric(DEADLINE_MS, options, async (watched) => {
    const { cluster, fabric, network, netq } = watched
    const stack = new PrometheusStack()
    for (const server of cluster.servers) server.extras = ['netq-history', 'netq-notifier']
    await cluster.start()
    await formCluster(cluster, new Progress(process.stderr))
    if (hasProbes) await turnProbesOn(netq)
    await watched.startNodes()
    const contest = {
      fabric,
      runner: watched.alertRunner,
      stack,
      listPages: (since: number) => listPages(watched.receivers, stack, since),
      mesh: await findPingMesh(fabric),
    }
    watched.onRemove(() => stack.stop())
    await stack.start(fabric, network, contest.mesh, join(watched.folder, 'prometheus'))
    // Prometheus's first scrapes and evaluations take about as long as netq's first probes.
    await Promise.all([delay(25_000), hasProbes && waitForProbes(fabric.topology, netq)])
    await watched.outageRunner.learnBaseline()
    await waitUntilQuiet(contest)
    await watched.startReceivers()
    console.error(`Prometheus pings ${contest.mesh.length} pairs.`)
    await run(contest, cluster)
  })
}

/** Lists each tool's pages after a time, with their delays. */
function listPages(receivers: AlertReceivers, stack: PrometheusStack, since: number) {
  const select = (pages: readonly Page[]) =>
    pages
      .filter(({ receivedAt }) => receivedAt > since)
      .map(({ text, receivedAt }) => ({ text, receivedAt: receivedAt - since }))
  const sent = receivers.notifications.filter(
    ({ receiver, isResolution, text }) => receiver === 'webhook' && !isResolution && !/^info/i.test(text),
  )
  return { netq: select(sent), Prometheus: select(stack.pages) }
}

/** The changes of the random networks, made to the fabric. */
async function pickChanges(fabric: FabricNetwork, seed: number, count: number): Promise<Fault[]> {
  const nodes = fabric.topology.nodes.map((node) => ({
    name: node.name,
    hasAgent: true,
    isOutside: false,
    endpoints: listEndpoints(node),
    otherAddresses: [],
  }))
  const chooser = await ChangeChooser.inspect(seed, { nodes }, (name, script) =>
    fabric.getNode(name).script(script),
  )
  return Array.from({ length: count }, () => {
    const { node, summary, apply, undo } = chooser.pick()
    const script = undo
      .replace('start-frr', '/usr/lib/frr/frrinit.sh restart >/dev/null 2>&1')
      .replace('restore-ruleset', 'nft flush ruleset')
    // Addresses and routes vanish with their port.
    const heal = `${script}\ngrep -E '^(addr|route) ' /etc/lab/ip | ip -force -batch -; true`
    return { name: `${node}: ${summary}`, nodes: [node], begin: `${apply}\ntrue`, heal }
  })
}

async function runChurn(contest: Contest, seed: number, minutes: number, report: BenchReport): Promise<void> {
  const startedAt = performance.now()
  const { runs } = await churnFabric(
    contest.fabric,
    contest.runner.netq,
    new Random(seed),
    minutes * 60_000,
    console.error,
  )
  await waitUntilQuiet(contest)
  for (const [tool, pages] of Object.entries(contest.listPages(startedAt)))
    report.add(
      `${tool}: pages during healthy churn`,
      'pages',
      pages.length,
      `in ${runs} changes ${pages[0]?.text ?? ''}`,
    )
}

function printTrial({ fault, losesPings, pages }: Trial): void {
  console.error(`${losesPings ? 'loss' : 'no loss'}: ${fault.name}`)
  for (const tool of TOOLS) {
    const lines = pages[tool].map(({ receivedAt, text }) => `${(receivedAt / 1000).toFixed(1)} s ${text}`)
    for (const line of lines.length > 0 ? lines : ['no page']) console.error(`  ${tool}: ${line}`)
  }
}

function reportTrials(kind: string, trials: readonly Trial[], report: BenchReport): void {
  const { loss = [], other = [] } = Object.groupBy(trials, ({ losesPings }) =>
    losesPings ? 'loss' : 'other',
  )
  for (const tool of TOOLS) {
    const found = loss.filter(({ pages }) => pages[tool].length > 0)
    const naming = found.filter(({ fault, pages }) =>
      fault.nodes.some((node) => pages[tool][0]!.text.includes(node)),
    )
    for (const { pages } of found) {
      const { receivedAt, text } = pages[tool][0]!
      report.addQuietly(`${kind}, ${tool}: time to the page`, 'ms', receivedAt)
      report.addQuietly(
        `${kind}, ${tool}: nodes in the page`,
        'nodes',
        new Set(text.match(/(spine|leaf|exit|server)\d+/g)).size,
      )
    }
    const count = (pattern: RegExp) =>
      other.filter(({ pages }) => pages[tool].some(({ text }) => pattern.test(text))).length
    const sent = found.flatMap(({ pages }) => pages[tool]).length
    report.note(
      `${kind}, ${tool}: found ${found.length} of ${loss.length} losses, with ${sent} pages; ${naming.length} first pages name the faulty node. Of ${other.length} changes without a loss, ${count(/./)} paged, ${count(/^critical/i)} as critical.`,
    )
  }
}

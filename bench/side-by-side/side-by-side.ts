import { randomInt } from 'node:crypto'
import { mkdtempSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { setTimeout as delay } from 'node:timers/promises'
import type { LabCluster } from '../../lab/cluster/cluster.ts'
import { formCluster } from '../../lab/cluster/form.ts'
import { AGENTS_ADDRESS, createNamespacedCluster } from '../../lab/cluster/netns.ts'
import { createFirstBackups } from '../../lab/demo/backups.ts'
import { Progress } from '../../lab/demo/progress.ts'
import { turnProbesOn, waitForProbes } from '../../lab/fabric/agent-probes.ts'
import { AlertReceivers } from '../../lab/fabric/alert-receivers.ts'
import { AlertRunner } from '../../lab/fabric/alert-run.ts'
import { churnFabric } from '../../lab/fabric/churn.ts'
import { evpn } from '../../lab/fabric/evpn.ts'
import { FabricNetwork, findFabricBlocker } from '../../lab/fabric/network.ts'
import { OutageRunner } from '../../lab/fabric/outage-run.ts'
import { deadSwitch, outages } from '../../lab/fabric/outages.ts'
import { withoutKernelNexthops } from '../../lab/fabric/random-faults.ts'
import { DEFAULT_SIZES } from '../../lab/fabric/topology.ts'
import { Random } from '../../lab/faults/random.ts'
import { ChangeChooser } from '../../lab/random/changes/chooser.ts'
import { removeFolder, runCleanups } from '../../lab/util/cleanup.ts'
import { waitForStopSignal } from '../../lab/util/wait-signal.ts'
import type { Bench, BenchOptions, BenchReport } from '../report.ts'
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
                               netq beside Prometheus, Alertmanager and three exporters, on one fabric (root)`,
  async run(options, report) {
    const { parts, trials = 20, minutes = 5 } = options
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
  { parts }: BenchOptions,
  run: (contest: Contest, cluster: LabCluster) => Promise<void>,
): Promise<void> {
  const blocker = findFabricBlocker()
  if (blocker !== undefined) throw new Error(blocker)
  const [checkout, folder] = [dirname(import.meta.dirname), mkdtempSync(join(tmpdir(), 'netq-beside-'))]
  const { cluster, network } = createNamespacedCluster(
    `nq${process.pid}-${folder.slice(-3)}-`,
    folder,
    join(checkout, 'dist/netq.cjs'),
  )
  const management = { network, servers: cluster.addresses, checkout, stats: true }
  const fabric = new FabricNetwork(
    withoutKernelNexthops(evpn),
    DEFAULT_SIZES,
    join(folder, 'nodes'),
    management,
  )
  const netq = (...words: string[]) => cluster.netq('ts01', ...words)
  const [receivers, stack] = [new AlertReceivers(), new PrometheusStack()]
  const runner = new AlertRunner(fabric, netq, receivers, { deadlineMs: DEADLINE_MS, holdMs: 0 })
  const listPages = (since: number) => {
    const select = (pages: readonly Page[]) =>
      pages
        .filter(({ receivedAt }) => receivedAt > since)
        .map(({ text, receivedAt }) => ({ text, receivedAt: receivedAt - since }))
    const sent = receivers.notifications.filter(
      ({ receiver, isResolution, text }) => receiver === 'webhook' && !isResolution && !/^info/i.test(text),
    )
    return { netq: select(sent), Prometheus: select(stack.pages) }
  }
  const start = async () => {
    network.create()
    for (const server of cluster.servers) server.extras = ['netq-history', 'netq-notifier']
    await cluster.start()
    await formCluster(cluster, new Progress(process.stderr))
    if (parts.includes('probes')) await turnProbesOn(netq)
    await fabric.create()
    await fabric.waitForConvergence()
    await createFirstBackups(cluster)
    const outageRunner = new OutageRunner(fabric, netq, DEADLINE_MS)
    await outageRunner.waitUntilHealthy()
    const contest = { fabric, runner, stack, listPages, mesh: await findPingMesh(fabric) }
    await stack.start(fabric, network, contest.mesh, join(folder, 'prometheus'))
    // Prometheus's first scrapes and evaluations take about as long as netq's first probes.
    await Promise.all([delay(25_000), parts.includes('probes') && waitForProbes(fabric.topology, netq)])
    await outageRunner.learnBaseline()
    await waitUntilQuiet(contest)
    await receivers.start(network, AGENTS_ADDRESS, netq)
    console.error(`Prometheus pings ${contest.mesh.length} pairs.`)
    await run(contest, cluster)
  }
  await Promise.race([
    start(),
    waitForStopSignal().then(() => Promise.reject(new Error('interrupted'))),
  ]).finally(() =>
    runCleanups(
      () => stack.stop(),
      () => receivers.stop(),
      () => fabric.remove(),
      () => cluster.stop(),
      () => network.remove(),
      () => removeFolder(folder),
    ),
  )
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

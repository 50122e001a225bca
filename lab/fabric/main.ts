import { mkdtempSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { errorMessage } from '../../src/base/platform/log.ts'
import { formCluster } from '../cluster/form.ts'
import { createNamespacedCluster } from '../cluster/netns.ts'
import { formatHints } from '../demo/hints.ts'
import { Progress } from '../demo/progress.ts'
import { Random } from '../faults/random.ts'
import { removeFolder, runCleanups } from '../util/cleanup.ts'
import { waitForStopSignal } from '../util/wait-signal.ts'
import { turnProbesOn, waitForProbes } from './agent-probes.ts'
import { measureAlerts } from './alert-measurements.ts'
import { AlertReceivers } from './alert-receivers.ts'
import { expectMatchingState } from './compare.ts'
import { type GrayOptions, grayUsage, isGrayRun, parseGrayOptions } from './gray/options.ts'
import { runGray } from './gray/run.ts'
import { GrayTestbed } from './gray/testbed.ts'
import { measureChurn, measureImpact, measureOutages, print } from './measurements.ts'
import { FabricNetwork, findFabricBlocker } from './network.ts'
import { type FabricOptions, parseOptions, usage } from './options.ts'
import { runForwarder } from './port-forward.ts'
import { injectRandomFaults, withoutKernelNexthops } from './random-faults.ts'
import { installShellCommands, runFaultCommand } from './shell-commands.ts'
import { runSoak } from './soak.ts'

/** This file is bundled as dist/fabric.js. */
const checkout = dirname(import.meta.dirname)

async function main(words: readonly string[]): Promise<number> {
  if (words[0] === 'fault') return runFaultCommand(words.slice(1))
  if (words[0] === 'forward') return runForwarder().then(() => 0)
  const options = isGrayRun(words) ? tryParseGrayOptions(words) : parseOptions(words)
  if (!options) {
    process.stdout.write(usage + grayUsage)
    return 2
  }
  const blocker = findFabricBlocker()
  if (blocker !== undefined) {
    process.stderr.write(`lab: ${blocker}. Nothing was started.\n`)
    return 1
  }
  const interrupted = waitForStopSignal()
  const folder = mkdtempSync(join(tmpdir(), 'netq-fabric-'))
  try {
    if ('hasProbes' in options) return await runGrayMode(options, folder, interrupted)
    return await run(options, folder, interrupted)
  } catch (error) {
    process.stderr.write(`lab: ${errorMessage(error)}\n`)
    return 1
  } finally {
    await removeFolder(folder)
  }
}

function tryParseGrayOptions(words: readonly string[]): GrayOptions | undefined {
  try {
    return parseGrayOptions(words)
  } catch (error) {
    process.stderr.write(`lab: ${errorMessage(error)}. Nothing was started.\n`)
    return undefined
  }
}

async function runGrayMode(
  options: GrayOptions,
  folder: string,
  interrupted: Promise<void>,
): Promise<number> {
  const progress = new Progress(process.stdout)
  const testbed = new GrayTestbed(options, folder, checkout)
  const runAll = async (): Promise<number> => {
    await testbed.start(progress)
    await testbed.warmUp(progress)
    return (await runGray(testbed, [], print)) ? 0 : 1
  }
  try {
    return await Promise.race([runAll(), interrupted.then(() => 130)])
  } finally {
    await testbed.remove()
  }
}

async function run(
  { scenario, sizes, bare, impact, faults, outages, churn, soak, alerts, seed }: FabricOptions,
  folder: string,
  interrupted: Promise<void>,
): Promise<number> {
  const progress = new Progress(process.stdout)
  const program = join(checkout, 'dist/netq.cjs')
  const { cluster, network } = createNamespacedCluster(`nq${process.pid}-`, folder, program)
  const management = bare
    ? undefined
    : { network, servers: cluster.addresses, firstServer: cluster.servers[0]!, checkout }
  const configured =
    impact || faults || outages || soak || alerts ? withoutKernelNexthops(scenario) : scenario
  const fabric = new FabricNetwork(configured, sizes, join(folder, 'nodes'), management)
  const netq = (...words: string[]) => cluster.netq('ts01', ...words)
  const receivers = new AlertReceivers()
  const startServers = async () => {
    // `explain` reads the history.
    for (const server of cluster.servers)
      server.extras = [
        'netq-history',
        'netq-poller',
        ...(alerts || soak ? (['netq-notifier'] as const) : []),
        ...(soak ? (['netq-gui'] as const) : []),
      ]
    await progress.step('three telemetry servers start', () => cluster.start())
    await formCluster(cluster, progress)
    // A probe takes several seconds to recover from each failure.
    if (!impact) await progress.step('netq set probes on', () => turnProbesOn(netq))
  }
  const startNodes = async () => {
    await progress.step(`${fabric.nodes.length} nodes start`, () => fabric.create())
    await progress.step('the network has converged', () => fabric.waitForConvergence())
  }
  const compareState = () => expectMatchingState(fabric, netq)
  const injectFaults = async (count: number) => {
    await progress.step('netq matches the state of the nodes', compareState)
    if (count === 0) return
    await progress.step(`${count} faults are injected and healed`, () =>
      injectRandomFaults(fabric, new Random(seed), count, print),
    )
    await progress.step('the network has converged', () => fabric.waitForConvergence())
    await progress.step('netq matches the state of the nodes', compareState)
  }
  const runAll = async () => {
    if (!bare) network.create()
    await Promise.all([startNodes(), ...(bare ? [] : [startServers()])])
    if (faults !== undefined) return injectFaults(faults)
    if (outages !== undefined) return measureOutages(fabric, netq, new Random(seed), outages)
    if (impact) return measureImpact(fabric, netq)
    if (churn !== undefined) return measureChurn(fabric, netq, new Random(seed), churn)
    if (soak) return runSoak({ fabric, cluster, network, receivers }, soak, seed)
    if (alerts) return measureAlerts({ fabric, cluster, network, receivers }, alerts, seed)
    if (!bare) await progress.step('netqd starts on every node', () => fabric.startQueryRelays())
    if (!bare) await progress.step('the agents probe each other', () => waitForProbes(fabric.topology, netq))
    const { on, fault } = installShellCommands(
      folder,
      checkout,
      fabric,
      bare ? undefined : { cluster, network },
    )
    const hints = formatHints('From a second terminal, as root:', [
      [`${on} leaf01`, 'open a shell on leaf01'],
      [`${on} leaf01 vtysh -c 'show bgp summary'`, 'run one command there'],
      ...(bare ? [] : [[`${on} leaf01 netq show bgp`, 'query the telemetry servers'] as const]),
      [fault, 'list, inject and heal faults'],
    ])
    process.stdout.write(`\n${hints}Ctrl-C stops and removes everything.\n`)
    return interrupted
  }
  try {
    return await Promise.race([runAll().then(() => 0), interrupted.then(() => 130)])
  } finally {
    await runCleanups(
      () => receivers.stop(),
      () => fabric.remove(),
      () => (bare ? undefined : cluster.stop()),
      () => network.remove(),
    )
  }
}

process.exitCode = await main(process.argv.slice(2))
process.exit()

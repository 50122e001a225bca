import { mkdtempSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { errorMessage } from '../../src/platform/log.ts'
import { formCluster } from '../cluster/form.ts'
import { clusterInNamespaces } from '../cluster/netns.ts'
import { Progress } from '../demo/progress.ts'
import { Random } from '../faults/random.ts'
import { each, removeFolder } from '../util/cleanup.ts'
import { signalled } from '../util/wait-signal.ts'
import { expectSame } from './compare.ts'
import { FabricNetwork, whyNoFabric } from './network.ts'
import { type Options, optionsOf, usage } from './options.ts'
import { disturb, enduring } from './random-faults.ts'
import { byHand, strikeByHand } from './shell-commands.ts'

/** The checkout: this file is dist/fabric.js in it. */
const checkout = dirname(import.meta.dirname)

async function main(words: readonly string[]): Promise<number> {
  if (words[0] === 'fault') return strikeByHand(words.slice(1))
  const options = optionsOf(words)
  if (!options) {
    process.stdout.write(usage)
    return 2
  }
  const why = whyNoFabric()
  if (why !== undefined) {
    process.stderr.write(`lab: ${why}. Nothing was started.\n`)
    return 1
  }
  const interrupted = signalled()
  const folder = mkdtempSync(join(tmpdir(), 'netq-fabric-'))
  try {
    return await run(options, folder, interrupted)
  } catch (error) {
    process.stderr.write(`lab: ${errorMessage(error)}\n`)
    return 1
  } finally {
    await removeFolder(folder)
  }
}

async function run(
  { scenario, sizes, bare, faults, seed }: Options,
  folder: string,
  interrupted: Promise<void>,
): Promise<number> {
  const progress = new Progress(process.stdout)
  const program = join(checkout, 'dist/netq.cjs')
  const { cluster, network } = clusterInNamespaces(`nq${process.pid}-`, folder, program)
  const management = bare ? undefined : { network, servers: cluster.addresses, checkout }
  const made = faults ? enduring(scenario) : scenario
  const fabric = new FabricNetwork(made, sizes, join(folder, 'nodes'), management)
  const servers = async () => {
    await progress.step('three telemetry servers start', () => cluster.start())
    await formCluster(cluster, progress)
  }
  const nodes = async () => {
    await progress.step(`${fabric.nodes.length} nodes start`, () => fabric.create())
    await progress.step('the network is as it was configured', () => fabric.settled())
  }
  const same = () => expectSame(fabric, (...words) => cluster.netq('ts01', ...words))
  const trial = async (count: number) => {
    await progress.step('netq shows what the nodes say', same)
    if (count === 0) return
    const say = (line: string) => process.stdout.write(`      ${line}\n`)
    await progress.step(`${count} faults, and all are healed`, () =>
      disturb(fabric, new Random(seed), count, say),
    )
    await progress.step('the network is as it was configured', () => fabric.settled())
    await progress.step('netq shows what the nodes say', same)
  }
  const whole = async () => {
    if (!bare) network.create()
    await Promise.all([nodes(), ...(bare ? [] : [servers()])])
    if (faults !== undefined) return trial(faults)
    const hints = byHand(folder, checkout, fabric, bare ? undefined : { cluster, network })
    process.stdout.write(`${hints}Ctrl-C ends and removes everything.\n`)
    return interrupted
  }
  try {
    return await Promise.race([whole().then(() => 0), interrupted.then(() => 130)])
  } finally {
    await each(
      () => fabric.remove(),
      () => (bare ? undefined : cluster.stop()),
      () => network.remove(),
    )
  }
}

process.exitCode = await main(process.argv.slice(2))
process.exit()

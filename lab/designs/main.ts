import { dirname } from 'node:path'
import { errorMessage } from '../../src/base/platform/log.ts'
import { Progress } from '../demo/progress.ts'
import { findFabricBlocker } from '../fabric/network.ts'
import { waitForStopSignal } from '../util/wait-signal.ts'
import { designs } from './catalog.ts'
import type { Design } from './design.ts'
import { DesignTrial } from './trial.ts'

/** netq promises an alert within this time, so a false one would have fired too. */
const QUIET_MS = 30_000
/** This file is bundled as dist/designs.js. */
const checkout = dirname(import.meta.dirname)

const USAGE = `Usage: npm run lab -- designs [<name>...]

${designs.map(({ name, summary }) => `  ${name.padEnd(14)}${summary}\n`).join('')}`

async function main(names: readonly string[]): Promise<number> {
  const unknown = names.find((name) => !designs.some((design) => design.name === name))
  if (unknown !== undefined) {
    process.stderr.write(`lab: there is no design ${unknown}. Nothing was started.\n${USAGE}`)
    return 2
  }
  const blocker = findFabricBlocker()
  if (blocker !== undefined) {
    process.stderr.write(`lab: ${blocker}. Nothing was started.\n`)
    return 1
  }
  const interrupted = waitForStopSignal().then(() => 130)
  let status = 0
  for (const design of designs.filter(({ name }) => names.length === 0 || names.includes(name))) {
    // The guard of the previous network may still be deleting namespaces by their names.
    const trial = new DesignTrial(design, {
      checkout,
      prefix: `nq${process.pid}-${designs.indexOf(design)}-`,
      quietMs: QUIET_MS,
    })
    const outcome = await Promise.race([runTrial(design, trial), interrupted]).finally(() => trial.remove())
    if (outcome === 130) return outcome
    status ||= outcome
  }
  return status
}

async function runTrial({ name, changes }: Design, trial: DesignTrial): Promise<number> {
  const progress = new Progress(process.stdout)
  try {
    await progress.step(`${name}: healthy`, () => trial.start())
    for (const change of changes) await progress.step(`${name}: ${change.name}`, () => trial.test(change))
    return 0
  } catch (error) {
    process.stderr.write(`lab: ${errorMessage(error)}\n`)
    return 1
  }
}

process.exitCode = await main(process.argv.slice(2))
process.exit()

import { appendFileSync, createReadStream, mkdirSync, mkdtempSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { createInterface } from 'node:readline'
import { errorMessage } from '../../src/base/platform/log.ts'
import { formatDuration } from '../../src/base/text/format/duration.ts'
import { findFabricBlocker } from '../fabric/network.ts'
import { print, printUsage, resolveArgument } from '../util/command-line.ts'
import { waitForStopSignal } from '../util/wait-signal.ts'
import { IS_IN_GUEST, SLOWDOWN } from './guest/environment.ts'
import { runInGuest } from './guest/run-in-guest.ts'
import { KNOWN_FAILURES } from './known-failures.ts'
import { createPlan, describePlan, listKernelFeatures, type NetworkPlan } from './network/plan.ts'
import { parseOptions, type RandomLabOptions, USAGE } from './options.ts'
import type { Trial } from './recording.ts'
import { describeCase, readCase, toCaseName, writeCase } from './saved-case.ts'
import { formatSignature, type TrialScore } from './score/outcome.ts'
import { formatMix, RunTally } from './score/tally.ts'
import { SeedRun } from './seed-run.ts'
import { replayTrial } from './server/replay.ts'
import { shrinkCase } from './shrink.ts'

/** This file is bundled as dist/random.js. */
const environment = {
  checkout: dirname(import.meta.dirname),
  prefix: `nq${process.pid}-`,
  slowdown: SLOWDOWN,
}
const interruption = new AbortController()
const { signal } = interruption

async function main(words: string[]): Promise<number> {
  const options = parseOptions(words)
  if (typeof options === 'string') return printUsage(words, options, USAGE)
  if (options.replay?.endsWith('.jsonl')) return replayRun(resolveArgument(options.replay), options.flows)
  if (options.replay !== undefined) return replay(resolveArgument(options.replay))
  const blocker = options.kernel ? undefined : findFabricBlocker()
  if (blocker !== undefined) throw new Error(`${blocker}. Nothing was started`)
  void waitForStopSignal().then(() => {
    if (!IS_IN_GUEST) print('Stopping after the current changes.')
    interruption.abort()
  })
  const status = await (options.shrink === undefined
    ? runSeeds(options)
    : shrink(resolveArgument(options.shrink)))
  return signal.aborted ? 130 : status
}

async function replay(path: string): Promise<number> {
  const saved = readCase(path)
  print(describeCase(saved).slice(0, -1).join('\n'))
  const failures = (await replayTrial(saved.trial)).outcomes.flatMap(({ failure }) => failure ?? [])
  const bySignature = Map.groupBy(failures, formatSignature)
  for (const [signature, [first, ...others]] of bySignature)
    print(`${signature}${others.length > 0 ? ` (${others.length + 1} times)` : ''}\n  ${first!.text}`)
  const isFailing = bySignature.has(formatSignature(saved.failure))
  print(`The saved failure, ${formatSignature(saved.failure)}, ${isFailing ? 'remains' : 'is gone'}.`)
  return Number(isFailing)
}

/** Scores the trials of an earlier run with the present code. */
async function replayRun(path: string, hasFlows = false): Promise<number> {
  const tally = new RunTally()
  const plans = new Map<number, NetworkPlan>()
  for await (const line of createInterface(createReadStream(path))) {
    const trial = { ...(JSON.parse(line) as Trial), hasFlows }
    tally.add(trial, await replayTrial(trial, !plans.has(trial.plan.seed)))
    plans.set(trial.plan.seed, trial.plan)
  }
  print(formatMix([...plans.values()]))
  return Number(!report(tally, dirname(path)))
}

async function shrink(path: string): Promise<number> {
  const saved = readCase(path)
  const features = listKernelFeatures(saved.trial.plan)
  if (features.length > 0)
    throw new Error(
      `${path} needs the lab's own kernel (${features.join(', ')}), which is too slow for --shrink. ` +
        'The case was not changed, and --replay still scores it',
    )
  const shrunk = await shrinkCase(saved, environment, { signal, print })
  writeCase(path, shrunk)
  print(`Saved ${path}:\n  ${describeCase(shrunk).join('\n  ')}`)
  return 0
}

async function runSeeds(options: RandomLabOptions): Promise<number> {
  const startedAt = performance.now()
  const out =
    options.out === undefined ? mkdtempSync(join(tmpdir(), 'netq-random-')) : resolveArgument(options.out)
  mkdirSync(out, { recursive: true })
  if (options.kernel && !IS_IN_GUEST) {
    const { seed, networks, changes } = options
    const args = Object.entries({ seed, networks, changes, out }).map(([name, value]) => `--${name}=${value}`)
    const program = { bundle: 'random.js', args: ['--kernel', ...args] }
    return runInGuest(program, { ...environment, out, signal, print })
  }
  const plans = Array.from({ length: options.networks }, (_, i) =>
    createPlan(options.seed + i, options.kernel),
  )
  print(formatMix(plans))
  const tally = new RunTally()
  const trialsPath = join(out, 'trials.jsonl')
  writeFileSync(trialsPath, '')
  const onTrial = (trial: Trial, score: TrialScore) => {
    tally.add(trial, score)
    appendFileSync(trialsPath, `${JSON.stringify(trial)}\n`)
  }
  const problems: string[] = []
  let hasFailed = false
  const runSeed = async (plan: NetworkPlan) => {
    const onProblem = (text: string) => void problems.push(`seed ${plan.seed}: ${text}`)
    const settings = { ...environment, changes: options.changes, usesRealServer: options.real, signal }
    await new SeedRun(plan, { ...settings, onProblem, onTrial }).run().catch((error) => {
      if (signal.aborted) return
      hasFailed = true
      onProblem(errorMessage(error))
    })
    print(
      `${String(tally.changes.length).padStart(5)} changes after seed ${plan.seed}: ${describePlan(plan)}`,
    )
  }
  const queue = plans.values()
  const work = async () => {
    for (const plan of queue) if (!signal.aborted) await runSeed(plan)
  }
  await Promise.all(Array.from({ length: options.jobs }, work))
  const hasOnlyKnownFailures = report(tally, out)
  for (const problem of problems) print(`Trouble in the lab, ${problem}`)
  print(`The run took ${formatDuration(1000 * Math.round((performance.now() - startedAt) / 1000))}.`)
  return Number(hasFailed || !hasOnlyKnownFailures)
}

/** Prints the score. Returns true if all its kinds of failure are known. */
function report(tally: RunTally, out: string): boolean {
  print(`\n${tally.formatChanges()}\n${tally.formatScore()}\n${tally.formatPaging()}`)
  saveExamples(tally, out)
  const kinds = new Set([...tally.examples.values()].map(({ failure }) => failure.kind))
  const unlisted = [...kinds.difference(KNOWN_FAILURES)]
  if (unlisted.length > 0) print(`Not among the known failures: ${unlisted.join(', ')}`)
  return unlisted.length === 0
}

function saveExamples(tally: RunTally, out: string): void {
  const entries = [...tally.countFailures()].sort().map(([signature, count]) => {
    const example = tally.examples.get(signature)!
    const name = `${toCaseName(example.failure)}.json`
    writeCase(join(out, name), example)
    return [`${signature} (${count}): ${name}`, ...describeCase(example)].join('\n  ')
  })
  writeFileSync(join(out, 'failures.txt'), entries.map((entry) => `${entry}\n`).join(''))
  print(`An example of each of ${entries.length} failures is listed in ${join(out, 'failures.txt')}.`)
}

process.exitCode = await main(process.argv.slice(2)).catch((error: unknown) => {
  process.stderr.write(`lab: ${errorMessage(error)}.\n`)
  return 1
})
process.exit()

import { setTimeout as delay } from 'node:timers/promises'
import { Random } from '../../faults/random.ts'
import { churnFabric } from '../churn.ts'
import { churnHosts } from '../host-churn.ts'
import { print } from '../measurements.ts'
import { withRouterMacRepair } from '../router-mac-repair.ts'
import { countZeroWindows, saturatePorts } from './congestion.ts'
import type { Pager } from './pager.ts'
import { listLoadedCables, planFaults } from './plan.ts'
import { formatPage, formatSummary, formatTrial } from './report.ts'
import type { GrayTestbed } from './testbed.ts'
import { type Trial, TrialRunner } from './trial.ts'

/**
 * Runs the faults and then the quiet minutes on a warm testbed. Returns true if netq got all of them right.
 * @param rivals other systems that watch the same network
 * @param summarize receives each result, also if a later step fails
 */
export async function runGray(
  testbed: GrayTestbed,
  rivals: readonly Pager[],
  summarize: (text: string) => void,
): Promise<boolean> {
  const pagers = [testbed.pager, ...rivals]
  const { faultCount, quietMinutes } = testbed.options
  const areFaultsRight = faultCount === 0 || (await runFaults(testbed, pagers, summarize))
  const isQuiet = quietMinutes === 0 || (await runQuietMinutes(testbed, pagers, summarize))
  return areFaultsRight && isQuiet
}

function formatSettings({ options: { hasProbes, hasOffloads, seed } }: GrayTestbed): string {
  return `Probes ${hasProbes ? 'on' : 'off'}, offloads ${hasOffloads ? 'on' : 'off'}, seed ${seed}`
}

async function runFaults(
  testbed: GrayTestbed,
  pagers: readonly Pager[],
  summarize: (text: string) => void,
): Promise<boolean> {
  const { options, fabric } = testbed
  const names = pagers.map(({ name }) => name)
  const runner = new TrialRunner(testbed, pagers)
  const trials: Trial[] = []
  const endsAt = performance.now() + options.budgetMs
  try {
    for (const fault of planFaults(new Random(options.seed), listLoadedCables(fabric.topology), options)) {
      const trial = await runner.run(fault)
      trials.push(trial)
      print(`${trials.length}. ${formatTrial(fabric.topology, names, trial)}`)
      if (performance.now() > endsAt) break
    }
  } finally {
    if (trials.length > 0) summarize(`${formatSettings(testbed)}:\n${formatSummary(names, trials)}`)
  }
  return trials.every(({ scores, errors }) => scores[0]!.problem === undefined && errors.length === 0)
}

/** Rejects if no queue overflowed or no receiver was slow, because the silence would then prove nothing. */
async function runQuietMinutes(
  testbed: GrayTestbed,
  pagers: readonly Pager[],
  summarize: (text: string) => void,
): Promise<boolean> {
  const { fabric, netq, options } = testbed
  const durationMs = options.quietMinutes * 60_000
  const earlierZeroWindows = await countZeroWindows(fabric)
  const startedAt = performance.now()
  const [dropped, churn, hostChanges] = await withRouterMacRepair(fabric, () =>
    Promise.all([
      saturatePorts(fabric, new Random(options.seed), durationMs),
      churnFabric(fabric, netq, new Random(options.seed), durationMs, print),
      churnHosts(fabric, new Random(options.seed), durationMs),
    ]),
  )
  await delay(options.holdMs)
  const zeroWindows = (await countZeroWindows(fabric)) - earlierZeroWindows
  summarize(
    `${formatSettings(testbed)}: in ${options.quietMinutes} minutes without a fault, queues dropped ${dropped} packets, receivers closed their window ${zeroWindows} times, and ${churn.runs + hostChanges} changes were made.`,
  )
  const counts = pagers.map((pager) => {
    const pages = pager.listPages().filter(({ receivedAt }) => receivedAt >= startedAt)
    for (const page of pages) print(`${pager.name} ${formatPage(page, startedAt)}`)
    summarize(`Pages of ${pager.name} without a fault: ${pages.length}`)
    return pages.length
  })
  if (counts[0] !== 0) print((await netq('show', 'alerts', 'all')).out)
  if (dropped === 0 || zeroWindows === 0) throw new Error('the load did not congest the network')
  return counts[0] === 0
}

import { errorMessage } from '../../src/base/platform/log.ts'
import type { Random } from '../faults/random.ts'
import { waitForProbes } from './agent-probes.ts'
import { churnFabric } from './churn.ts'
import type { NetqRunner } from './compare.ts'
import { ImpactTrial, listFailures, waitForCables } from './impact-trial.ts'
import type { FabricNetwork } from './network.ts'
import { formatOutageResult, type OutageResult, OutageRunner } from './outage-run.ts'
import { outages } from './outages.ts'
import { withRouterMacRepair } from './router-mac-repair.ts'

export const DEADLINE_MS = 30_000
const MIN_EXPLAINED_SHARE = 0.8

export const print = (text: string) => process.stdout.write(`${text.replace(/^/gm, '      ')}\n`)

/** Waits until netq sees a healthy network, and the probes have settled. */
export async function prepareOutageRunner(fabric: FabricNetwork, netq: NetqRunner): Promise<OutageRunner> {
  const runner = new OutageRunner(fabric, netq, DEADLINE_MS)
  await runner.waitUntilHealthy()
  await waitForProbes(fabric.topology, netq)
  await runner.learnBaseline()
  return runner
}

/** Prints a line per outage. Rejects if `check all` or trace misses one, or if `explain` misses too many. */
export async function measureOutages(
  fabric: FabricNetwork,
  netq: NetqRunner,
  random: Random,
  count: number,
): Promise<void> {
  const runner = await prepareOutageRunner(fabric, netq)
  const selected = random.shuffle(outages).slice(0, count)
  const results: OutageResult[] = []
  for (const outage of selected) {
    const result = await runner
      .run(outage)
      .catch((error) => void print(`${outage.name}: ${errorMessage(error)}`))
    if (!result) continue
    results.push(result)
    print(formatOutageResult(result))
    if (Object.values(result).includes(undefined)) print(result.outputs)
  }
  const countMet = (time: keyof OutageResult) =>
    results.filter((result) => Number(result[time]) <= DEADLINE_MS).length
  const failed = countMet('checkFailedMs')
  const stopped = countMet('traceStoppedMs')
  const explained = countMet('explainedMs')
  const summary = `Of ${selected.length} outages, check all failed on ${failed}, trace did not deliver ${stopped}, and explain named ${explained}.`
  if (Math.min(failed, stopped) < selected.length || explained < MIN_EXPLAINED_SHARE * selected.length)
    throw new Error(summary)
  print(summary)
}

/** Learns the baseline, by which `check redundancy` tells when all next hops are back after a failure. */
export async function prepareImpactTrial(fabric: FabricNetwork, netq: NetqRunner): Promise<ImpactTrial> {
  const runner = new OutageRunner(fabric, netq, DEADLINE_MS)
  const waitUntilHealthy = async () => {
    await runner.waitUntilHealthy()
    await waitForCables(netq, fabric.topology.cables.length)
  }
  await waitUntilHealthy()
  await runner.learnBaseline()
  return new ImpactTrial(fabric.nodes, netq, waitUntilHealthy)
}

export async function measureImpact(fabric: FabricNetwork, netq: NetqRunner): Promise<void> {
  const trial = await prepareImpactTrial(fabric, netq)
  await withRouterMacRepair(fabric, () => trial.runAll(listFailures(fabric.topology.cables), print))
}

/** Rejects if any check fails on the healthy fabric. */
export async function measureChurn(
  fabric: FabricNetwork,
  netq: NetqRunner,
  random: Random,
  minutes: number,
): Promise<void> {
  await prepareOutageRunner(fabric, netq)
  const { runs, failures } = await churnFabric(fabric, netq, random, minutes * 60_000, print)
  const summary = `In ${minutes} minutes of churn, ${failures} of ${runs} runs of check all failed.`
  if (failures > 0) throw new Error(summary)
  print(summary)
}

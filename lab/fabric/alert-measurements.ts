import { setTimeout as delay } from 'node:timers/promises'
import type { LabCluster } from '../cluster/cluster.ts'
import { AGENTS_ADDRESS, type LabNetwork } from '../cluster/netns.ts'
import { createFirstBackups } from '../demo/backups.ts'
import { Random } from '../faults/random.ts'
import { runPair } from './alert-pairs.ts'
import type { AlertReceivers } from './alert-receivers.ts'
import { type AlertResult, AlertRunner, formatAlertResult } from './alert-run.ts'
import { formatNotifications } from './alert-verdict.ts'
import { runDay, WEEK } from './alert-week.ts'
import { churnFabric } from './churn.ts'
import { churnHosts } from './host-churn.ts'
import { DEADLINE_MS, prepareOutageRunner, print } from './measurements.ts'
import type { FabricNetwork } from './network.ts'
import type { AlertOptions } from './options.ts'
import { outages as allOutages, type Outage } from './outages.ts'
import {
  assessComparison,
  compareWithPing,
  getTimeSeconds,
  injectBriefly,
  type PingVerdict,
} from './ping-comparison.ts'
import { startPings } from './ping-record.ts'
import { withRouterMacRepair } from './router-mac-repair.ts'

const BRIEF_FAULT_S = 2
const HEALTHY_STRETCH_MS = 30_000

export interface AlertLab {
  readonly fabric: FabricNetwork
  readonly cluster: LabCluster
  readonly network: LabNetwork
  /** Not started yet. The caller stops them, also after an interrupt. */
  readonly receivers: AlertReceivers
}

/** Rejects unless each outage gives one notification and one resolution, and the quiet minutes give none. */
export async function measureAlerts(
  { fabric, cluster, network, receivers }: AlertLab,
  { outages, pairs, hasWeek, quietMinutes, holdMs, killsMaster, hasPing }: AlertOptions,
  seed: number,
): Promise<void> {
  const netq = (...words: string[]) => cluster.netq('ts01', ...words)
  const settings = { deadlineMs: DEADLINE_MS, holdMs, killMasterOf: killsMaster ? cluster : undefined }
  const runner = new AlertRunner(fabric, netq, receivers, settings)
  // The hourly check `upkeep` reports a server without a backup.
  await createFirstBackups(cluster)
  await prepareOutageRunner(fabric, netq)
  // The network's start raises alerts of its own.
  await runner.waitUntilQuiet()
  await receivers.start(network, AGENTS_ADDRESS, netq)
  const failed = hasPing ? await runWithPing(fabric, runner, outages) : await runOutages(runner, outages)
  const verdicts: boolean[] = []
  await withRouterMacRepair(fabric, async () => {
    for (const hasFault of hasWeek ? [false, true] : [])
      for (const work of WEEK) verdicts.push(await runDay(runner, work, hasFault))
    for (const pair of pairs) verdicts.push(await runPair(runner, pair))
  })
  const quietAt = performance.now()
  if (quietMinutes > 0) {
    const [, changes] = await Promise.all([
      churnFabric(fabric, netq, new Random(seed), quietMinutes * 60_000, print),
      churnHosts(fabric, new Random(seed), quietMinutes * 60_000),
    ])
    print(`Hosts without an agent started, stopped, moved or aged out ${changes} times.`)
  }
  await delay(holdMs)
  const unexpected = runner.takeUnjudged()
  const period = quietMinutes > 0 ? `In ${quietMinutes} minutes of harmless changes` : 'Afterward'
  print(`${period}, the receivers got ${unexpected.length} notifications.`)
  if (unexpected.length > 0) {
    print(formatNotifications(unexpected, quietAt))
    print((await netq('show', 'alerts', 'all', 'json')).out.replace(/\n */g, ''))
  }
  if (failed.length > 0)
    throw new Error(`not every outage passed. To repeat those: --only ${failed.join(',')}`)
  if (verdicts.includes(false)) throw new Error('not every day or pair passed')
  if (unexpected.length > 0) throw new Error('the healthy network caused notifications')
}

/** Like `runOutages`, after a healthy stretch and a brief blackhole. The times are measured, not required. */
async function runWithPing(
  fabric: FabricNetwork,
  runner: AlertRunner,
  outages: readonly Outage[],
): Promise<string[]> {
  await startPings(fabric)
  const verdicts: PingVerdict[] = []
  let start = getTimeSeconds()
  const compare = async ({ target }: Outage, label = '') => {
    const since = start
    start = getTimeSeconds()
    const comparison = await compareWithPing(fabric, runner.netq, target, since)
    const verdict = assessComparison(comparison)
    verdicts.push(verdict)
    print(`     ${label}${verdict.line}`)
    if (!verdict.outagesAgree || !verdict.traceAgrees) print(`     ${JSON.stringify(comparison)}`)
  }
  const blackhole = allOutages.find(({ name }) => name === 'blackhole')!
  await delay(HEALTHY_STRETCH_MS)
  await compare(blackhole, 'healthy: ')
  await injectBriefly(fabric, blackhole, BRIEF_FAULT_S)
  await runner.awaitRecovery()
  await compare(blackhole, `blackhole of ${BRIEF_FAULT_S} s: `)
  runner.takeUnjudged()
  const failed = await runOutages(runner, outages, compare)
  const modeled = verdicts.filter(({ isModeled }) => isModeled)
  const count = (field: keyof PingVerdict) => modeled.filter((verdict) => verdict[field]).length
  print(
    `Of ${verdicts.length} stretches, the model covers ${modeled.length}. Within 1 s of the ping: show outages in ${count('outagesAgree')}, trace in ${count('traceAgrees')}.`,
  )
  print((await runner.netq('show', 'outages')).out)
  return failed
}

/** Prints a line per outage, and returns the names of those that failed or could not run. */
async function runOutages(
  runner: AlertRunner,
  outages: readonly Outage[],
  afterEach?: (outage: Outage) => Promise<void>,
): Promise<string[]> {
  if (outages.length === 0) return []
  print('Seconds until the webhook/Alertmanager were told, then the summary <- the cause:')
  const results: AlertResult[] = []
  for (const outage of outages) {
    const result = await runner.run(outage)
    results.push(result)
    print(formatAlertResult(result))
    await afterEach?.(outage)
    if (result.problems.length === 0) continue
    print([...result.problems, result.evidence].join('\n').replace(/^/gm, '     '))
    // An alert that stays open would absorb the outages that follow.
    const isQuiet = await runner.waitUntilQuiet(DEADLINE_MS).then(
      () => true,
      () => false,
    )
    if (!isQuiet) break
  }
  const passed = results.filter(({ problems }) => problems.length === 0)
  const duplicates = results.reduce((sum, result) => sum + result.duplicates, 0)
  const times = results.map(({ firedMs: [ms = Infinity] }) => ms / 1000).sort((a, b) => a - b)
  const median = times[times.length >> 1]!.toFixed(1)
  const slowest = times.at(-1)!.toFixed(1)
  print(
    `Of ${outages.length} outages, ${results.length} ran and ${passed.length} passed. The webhook was told after a median of ${median} s, and at most ${slowest} s. Duplicate deliveries: ${duplicates}.`,
  )
  return outages.map(({ name }) => name).filter((name) => !passed.some((result) => result.name === name))
}

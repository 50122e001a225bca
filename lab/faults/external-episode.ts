import { setTimeout as delay } from 'node:timers/promises'
import { monotonicMs } from '../verify/agent-journal.ts'
import { CanaryChecker } from './checkers/canary.ts'
import type { RoundChecker } from './checkers/checker.ts'
import { findFalseAlarm } from './checkers/false-alarm.ts'
import type { ReceiverWatch } from './checkers/receiver-watch.ts'
import type { CheckTally } from './checkers/tally.ts'
import type { ExternalFault } from './kinds/external/external-fault.ts'
import type { ExternalEpisode, Injection } from './plan.ts'
import { Random } from './random.ts'
import type { Testbed } from './testbed/testbed.ts'

interface EpisodeDeps {
  readonly testbed: Testbed
  readonly checker: RoundChecker
  readonly receiverWatch: ReceiverWatch
  readonly tally: CheckTally
  print(line: string): void
  /** Injects and heals a fault of the cluster, and waits for the servers to converge. */
  overlap(injection: Injection): Promise<void>
}

/**
 * Plays an external fault. The overlapping fault, if any, comes and goes first, so that the deadlines apply
 * to what a failover or a reboot has left.
 */
export async function runExternalEpisode(
  fault: ExternalFault,
  { kind, hold, choice, overlapping }: ExternalEpisode,
  deps: EpisodeDeps,
): Promise<void> {
  const { testbed, checker, receiverWatch, tally, print } = deps
  const record = (violation: string | undefined) =>
    tally.record('external', violation && `${kind}: ${violation}`)
  await testbed.startSwitch(testbed.canary)
  let calmSince = monotonicMs()
  const context = { testbed, checker, isAlone: overlapping === undefined, record, print }
  const active = await fault.begin(context, new Random(choice))
  print(`${kind}: ${active.target}, for at least ${(hold / 1000).toFixed(1)} s`)
  const held = delay(hold)
  if (overlapping) {
    const failure = testbed.canary.failPorts()
    await deps.overlap(overlapping)
    failure.repair()
    calmSince = monotonicMs()
  }
  const [canWrite] = await Promise.all([
    new CanaryChecker(deps).checkDelivery(kind),
    active.checkDuring?.(),
    held,
  ])
  record(canWrite ? undefined : 'the agents cannot write')
  await active.heal()
  print(`${kind}: healed`)
  await active.checkAfter?.()
  await receiverWatch.check()
  const events = testbed.receivers!.all.flatMap((receiver) => receiver.events)
  const measureWriteGap = (from: number, to: number) => checker.measureWriteGap(from, to)
  tally.record('false alarm', findFalseAlarm(events, calmSince, measureWriteGap, Date.now() - monotonicMs()))
}

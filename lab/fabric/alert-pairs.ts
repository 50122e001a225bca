import { setTimeout as delay } from 'node:timers/promises'
import { errorMessage } from '../../src/base/platform/log.ts'
import type { Random } from '../faults/random.ts'
import type { AlertRunner } from './alert-run.ts'
import { formatNotifications, listPages } from './alert-verdict.ts'
import { print } from './measurements.ts'
import { type Outage, outages } from './outages.ts'

export type OutagePair = readonly [first: Outage, second: Outage]

/** Longer than the wait for a resolution, so that a false one would show. */
const OVERLAP_MS = 15_000

/** The scripts of two outages on one node may undo each other. */
export function pickPairs(random: Random, count: number): OutagePair[] {
  return Array.from({ length: count }, () => {
    const first = random.pick(outages)
    return [
      first,
      random.pick(outages.filter(({ nodes }) => !nodes.some((node) => first.nodes.includes(node)))),
    ]
  })
}

/**
 * Begins the second outage once the first has paged, and repairs them in the same order. Both break the same
 * ping, so the first may mask the second, which must then page when the first is repaired.
 * @returns true if each paged once under its own node, and nothing was resolved while both lasted
 */
export async function runPair(runner: AlertRunner, [first, second]: OutagePair): Promise<boolean> {
  const startedAt = performance.now()
  const problems: string[] = []
  const note = (error: unknown) => void problems.push(errorMessage(error))
  await runner.apply(first, 'begin').catch(note)
  const firstId = await runner.waitForPage(first).catch(note)
  await runner.apply(second, 'begin').catch(note)
  await delay(OVERLAP_MS)
  const repairedAt = performance.now()
  await runner.apply(first, 'heal').catch(note)
  await runner.waitForPage(second, firstId).catch(note)
  await runner.apply(second, 'heal').catch(note)
  await runner.awaitRecovery().catch(note)
  const received = runner.takeUnjudged().filter(({ receiver }) => receiver === 'webhook')
  if (listPages(received).length !== 2) problems.push(`${listPages(received).length} pages`)
  if (received.some(({ isResolution, receivedAt }) => isResolution && receivedAt < repairedAt))
    problems.push('resolved before the repair')
  print(`${problems.length > 0 ? 'FAIL' : 'ok  '} ${first.name}, then ${second.name}`)
  print(
    [...problems, formatNotifications(problems.length > 0 ? received : listPages(received), startedAt)].join(
      '\n',
    ),
  )
  return problems.length === 0
}

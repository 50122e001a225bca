import type { NotedResponse } from '../../../src/protocol/alerts/api-alerts.ts'
import { type ChangeLogEntry, getEntryTime, parseBatchPayload } from '../../../src/protocol/core/batch.ts'
import { formatRoutePrefix, type RouteRange, STEADY_PORT } from '../testbed/switch-source.ts'

/** The time that a node has to recover once it is within its quota. */
export const LEAK_RECOVERY_MS = 90_000
/** The store rejects a batch for a few seconds before the node gives up a table. */
const MAX_CHANGE_DELAY_MS = 15_000

/** A change of the steady port's MTU, which is unique. */
export interface MtuChange {
  readonly mtu: number
  /** In ms since the epoch. */
  readonly time: number
  /** False if another fault may have delayed it. */
  readonly isTimed: boolean
}

export const hasNote = ({ notes = [] }: NotedResponse, code: string): boolean =>
  notes.some((note) => note.code === code)

/** Requires that each change of another table than the leaking one is in the node's log, in time. */
export function findStaleTableViolation(
  changes: readonly MtuChange[],
  log: readonly Pick<ChangeLogEntry, 'id' | 'clockTime' | 'text'>[],
): string | undefined {
  const storedTimes = new Map<number, number>()
  for (const entry of log.toReversed())
    for (const line of parseBatchPayload(entry.text))
      if (line.op === 'P' && line.table === 'link' && line.key === STEADY_PORT)
        storedTimes.set(JSON.parse(line.row).mtu, getEntryTime(entry))
  const lost = changes.filter(({ mtu }) => !storedTimes.has(mtu))
  if (lost.length > 0)
    return `${lost.length} of ${changes.length} changes of a port are not in the log, from MTU ${lost[0]!.mtu} on`
  const delays = changes.filter(({ isTimed }) => isTimed).map(({ mtu, time }) => storedTimes.get(mtu)! - time)
  const delayMs = Math.max(...delays)
  return delayMs > MAX_CHANGE_DELAY_MS
    ? `a change of a port was stored after ${(delayMs / 1000).toFixed(1)} s`
    : undefined
}

/** Requires that the output of `show ip routes json` has exactly these routes, and calls them current. */
export function findRouteViolation(
  response: NotedResponse,
  ranges: readonly RouteRange[],
): string | undefined {
  const shown = new Set(JSON.stringify(response).match(/(?<="prefix":")[^"]+/g))
  const actual = new Set(
    ranges.flatMap(({ first, count }) =>
      Array.from({ length: count }, (_, i) => formatRoutePrefix(first + i)),
    ),
  )
  const missing = actual.difference(shown).size
  const extra = shown.difference(actual).size
  if (missing + extra > 0) return `${missing} routes are missing, and ${extra} that are gone are shown`
  return hasNote(response, 'unreadable') ? 'the routes are still unknown' : undefined
}

/** Requires a declared gap in the changes of the routes, and none in those of the interfaces. */
export function findGapViolation(routes: NotedResponse, interfaces: NotedResponse): string | undefined {
  if (!hasNote(routes, 'changes-lost'))
    return 'the changes of the routes that were given up are no declared gap'
  return hasNote(interfaces, 'changes-lost') ? 'the declared gap also covers the interfaces' : undefined
}

import {
  findRangeReference,
  isSnapshotName,
  parseTime,
  readTime,
  shareQueryZone,
  shareZone,
  toPortableTime,
} from '../../base/text/parse/time.ts'
import { getStringArgument } from '../../tables/core/filters.ts'
import type { QueryArguments } from '../../tables/core/table.ts'

const TIME_VALUES = ['text-time', 'text-endtime']
const OVER_A_YEAR_MS = 400 * 86_400_000

/**
 * Rewrites the times of a query in spellings that servers of every release accept. Snapshot names, and times
 * such as `05:12` that need a clock, are left to the server: a switch's clock may be wrong.
 */
export function toPortableTimes(args: QueryArguments, now: number): QueryArguments {
  const result = { ...args }
  const zoned = shareQueryZone(args, now)
  for (const name of TIME_VALUES) {
    const text = zoned[name]
    if (typeof text !== 'string' || isSnapshotName(String(args[name]))) continue
    const portable = toPortableTime(text, now)
    result[name] = portable === toPortableTime(text, now - OVER_A_YEAR_MS) ? portable : text
  }
  return result
}

/**
 * Resolves the times with this host's clock, after a server of an earlier release has rejected one. Returns
 * undefined if that changes nothing.
 */
export function resolveRejectedTimes(
  args: QueryArguments,
  rejected: unknown,
  now: number,
): QueryArguments | undefined {
  const [start = '', end = ''] = TIME_VALUES.map((name) => getStringArgument(args, name))
  const reference = args.around || args.against ? now : findRangeReference([start, end], now)
  // `against` counts back from the time of `around`, which is unknown for a snapshot.
  const references = [reference, args.around ? parseTime(start, now) : reference]
  const changes = [start, end].flatMap((text, index) => {
    const at = references[index]
    if (at === undefined || (isSnapshotName(text) && text !== rejected)) return []
    const portable = toPortableTime(text, at)
    return portable === text ? [] : [[TIME_VALUES[index]!, portable] as const]
  })
  return changes.length === 0 ? undefined : { ...args, ...Object.fromEntries(changes) }
}

/** Warns if a time has no zone and this host is not on UTC, as its logs probably show local time. */
export function formatZoneWarning(args: QueryArguments, now: number): string | undefined {
  const texts = [args['text-time'], args['text-endtime'], args.time, args.start, args.end]
  for (const text of shareZone(
    texts.filter((one) => typeof one === 'string'),
    now,
  )) {
    const reading = /\d/.test(text) ? readTime(text, now) : undefined
    if (reading?.ms === undefined || !reading.assumesUtc) continue
    const offset = /GMT([+-]\d{4})/.exec(new Date(reading.ms).toString())?.[1]
    if (offset !== '+0000')
      return `netq: a time without a zone is UTC. For this host's local time, add ${offset} after the time of day.\n`
  }
  return undefined
}

import { readTime, shareZone } from '../../base/text/parse/time.ts'
import type { QueryArguments } from '../../tables/core/table.ts'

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

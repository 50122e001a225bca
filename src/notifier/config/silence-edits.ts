/** Silences are stored with the notifier's settings, but the configuration file does not have them. */

import { formatIsoSeconds } from '../../base/text/parse/time.ts'
import { ApiError, apiErrors } from '../../protocol/messages/errors.ts'
import type { Silence, SilenceEntry } from '../../protocol/notifier/silence.ts'
import { MAX_CREATION_LEAD_MS } from '../../settings/framework/named-setting.ts'
import { createRefusal } from './silence-requests.ts'

/** The notifier's sections of netq.yml as plain, unvalidated values. */
export interface RawNotifierSections {
  'netq-notifier'?: Record<string, unknown> | null
  'notifier-integrations'?: SectionEntry[] | null
  'notifier-filters'?: SectionEntry[] | null
  'notifier-silences'?: SectionEntry[] | null
}

export type SectionEntry = { name: string } & Record<string, unknown>

/** All silences travel in one message between the servers, and are matched against every event. */
const MAX_SILENCES = 200

/** Use a filter to drop events permanently. */
const MAX_SILENCE_MS = 366 * 24 * 3600 * 1000

/**
 * Adds a silence under the first free name, and drops those that have ended.
 * @param settledNow the time without recent jumps of the clock
 */
export function appendSilence(
  sections: RawNotifierSections,
  silence: Omit<Silence, 'name'>,
  now: number,
  settledNow: number,
): SilenceEntry {
  const { from = now, until, ...rest } = silence
  if (until <= now && !rest.weekly) throw new ApiError(apiErrors.create('silence-past'))
  if (until - Math.max(from, now) > MAX_SILENCE_MS) throw new ApiError(apiErrors.create('silence-long'))
  const items = (sections['notifier-silences'] ?? []).filter(
    (item) => item.weekly || Date.parse(String(item.until)) > settledNow,
  )
  const used = new Set(items.map(({ name }) => name))
  let n = 1
  while (used.has(`silence-${n}`)) n += 1
  // If the clock is ahead, a silence without a start would be in effect from the correction until its end.
  const mayBeAhead = now - settledNow > MAX_CREATION_LEAD_MS
  const start = from > now || rest.weekly ? from : mayBeAhead && now - MAX_CREATION_LEAD_MS
  const times = { ...(start && { from: formatIsoSeconds(start) }), until: formatIsoSeconds(until) }
  const entry = { name: `silence-${n}`, ...rest, ...times }
  sections['notifier-silences'] = [...items, entry]
  return entry
}

export function requireSilenceLimit(sections: RawNotifierSections): void {
  if (sections['notifier-silences']!.length <= MAX_SILENCES) return
  throw createRefusal(
    `There can be at most ${MAX_SILENCES} silences. Cover several nodes with a pattern or a label`,
  )
}

export function removeSilences(
  sections: RawNotifierSections,
  matches: (entry: SectionEntry) => boolean,
): void {
  sections['notifier-silences'] &&= sections['notifier-silences'].filter((entry) => !matches(entry))
}

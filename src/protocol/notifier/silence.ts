import { parseIsoTime } from '../../base/text/parse/time.ts'
import { findZoneOffset } from '../../base/text/parse/timestamp.ts'
import type { FilterRule } from '../alerts/notifications.ts'

/** The keys of a filter, and `rule`: the exact name of the threshold rule whose breaches match. */
export type SilenceRule = FilterRule & { readonly rule?: string }

/** Holds back the notifications that match its rule. Times are in epoch milliseconds. */
export interface Silence {
  readonly name: string
  readonly rule: SilenceRule
  /** Absent if it took effect when it was added. */
  readonly from?: number
  readonly until: number
  /** Set if the window recurs every week: the time zone whose wall clock it follows. */
  readonly weekly?: string
  readonly comment?: string
  readonly by?: string
  /** The name of the planned change whose end also ends it. */
  readonly change?: string
}

/** A silence as it is written in netq.yml and in the store. */
export interface SilenceEntry {
  readonly name: string
  readonly rule?: object | null | undefined
  readonly from?: string | null | undefined
  readonly until: string
  readonly weekly?: string | null | undefined
  readonly comment?: string | null | undefined
  readonly by?: string | null | undefined
  readonly change?: string | null | undefined
}

/** @param entry must have been validated */
export function toSilence({ name, rule, from, until, weekly, comment, by, change }: SilenceEntry): Silence {
  return {
    name,
    rule: rule ?? {},
    ...(from && { from: parseIsoTime(from)! }),
    until: parseIsoTime(until)!,
    ...(weekly && { weekly }),
    ...(comment && { comment }),
    ...(by && { by }),
    ...(change && { change }),
  }
}

/** @param text the notifier settings in the store */
export const listSilenceEntries = (text: string): SilenceEntry[] =>
  (JSON.parse(text || '{}') as { 'notifier-silences'?: SilenceEntry[] | null })['notifier-silences'] ?? []

/** True for the silence that `suppress_until` stands for: one window for every breach of that rule. */
export function coversThresholdRule(
  { rule, weekly }: { readonly name: string; readonly rule?: unknown; readonly weekly?: unknown },
  ruleName: string,
): boolean {
  const { rule: name, ...fields } = (rule ?? {}) as SilenceRule
  return name === ruleName && !weekly && Object.keys(fields).length === 0
}

export const WEEK_MS = 7 * 86_400_000

/** Returns a silence with the times of its present window, or else of its next one. */
export function findWindow(silence: Silence, time: number): Silence {
  const { from = 0, until, weekly } = silence
  if (weekly === undefined || time < until) return silence
  const getOffsetMs = (at: number) => findZoneOffset({ region: weekly.toLowerCase() }, at) ?? 0
  const addWeeks = (first: number, weeks: number) => {
    const wallMs = first + getOffsetMs(first) + weeks * WEEK_MS
    return wallMs - getOffsetMs(wallMs - getOffsetMs(first + weeks * WEEK_MS))
  }
  let weeks = Math.floor((time - until) / WEEK_MS)
  while (addWeeks(until, weeks) <= time) weeks++
  return { ...silence, from: addWeeks(from, weeks), until: addWeeks(until, weeks) }
}

export const hasSilenceEnded = ({ until, weekly }: Silence, time: number): boolean =>
  weekly === undefined && until <= time

export function isSilenceActive(silence: Silence, time: number): boolean {
  const { from = 0, until } = findWindow(silence, time)
  return from <= time && time < until
}

/** @param hostnames the nodes that it matches now */
export function toSilenceJson(silence: Silence, hostnames: readonly string[], now: number) {
  const { name, rule, from, until, weekly = null, comment = null, by = null } = findWindow(silence, now)
  const state = now < (from ?? 0) ? ('scheduled' as const) : ('active' as const)
  return {
    name,
    state,
    rule,
    hostnames,
    from: from === undefined ? null : from / 1000,
    until: until / 1000,
    by,
    comment,
    weekly,
  }
}

export type SilenceJson = ReturnType<typeof toSilenceJson>

import { parseIsoTime } from '../../text/parse/time.ts'
import type { FilterRule } from './notifications.ts'

/** Holds back the notifications that match its rule. Times are in epoch milliseconds. */
export interface Silence {
  readonly name: string
  readonly rule: FilterRule
  /** Absent if it took effect when it was added. */
  readonly from?: number
  readonly until: number
  readonly comment?: string
  readonly by?: string
}

/** A silence as it is written in netq.yml and in the store. */
export interface SilenceEntry {
  readonly name: string
  readonly rule?: object | null | undefined
  readonly from?: string | null | undefined
  readonly until: string
  readonly comment?: string | null | undefined
  readonly by?: string | null | undefined
}

/** @param entry must have been validated */
export function toSilence({ name, rule, from, until, comment, by }: SilenceEntry): Silence {
  return {
    name,
    rule: rule ?? {},
    ...(from && { from: parseIsoTime(from)! }),
    until: parseIsoTime(until)!,
    ...(comment && { comment }),
    ...(by && { by }),
  }
}

/** @param text the notifier settings in the store */
export const listSilenceEntries = (text: string): SilenceEntry[] =>
  (JSON.parse(text || '{}') as { 'notifier-silences'?: SilenceEntry[] | null })['notifier-silences'] ?? []

export const isSilenceActive = ({ from = 0, until }: Silence, time: number): boolean =>
  from <= time && time < until

/** @param hostnames the nodes that it matches now */
export function toSilenceJson(silence: Silence, hostnames: readonly string[], now: number) {
  const { name, rule, from, until, comment = null, by = null } = silence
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
  }
}

export type SilenceJson = ReturnType<typeof toSilenceJson>

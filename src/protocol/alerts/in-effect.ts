import { pluralize } from '../../base/text/format/plurals-and-periods.ts'

/** How often operators have used each of the three ways to quiet a fault, as far as it still applies. */
export interface InEffectCounts {
  /** Of open alerts. */
  readonly acknowledgments: number
  /** Without those that are only scheduled. */
  readonly silences: number
  readonly acceptances: number
}

const KINDS = [
  { key: 'acknowledgments', noun: 'acknowledgment', command: 'netq show alerts acknowledged' },
  { key: 'silences', noun: 'active silence', command: 'netq show silences' },
  { key: 'acceptances', noun: 'acceptance', command: 'netq show acceptances' },
] as const

/** Describes each count above zero, such as `2 acceptances`, with the command that lists them. */
export function describeInEffect(
  counts: InEffectCounts | null | undefined,
): { text: string; command: string }[] {
  return KINDS.flatMap(({ key, noun, command }) =>
    counts?.[key] ? { text: pluralize(counts[key], noun), command } : [],
  )
}

/** Why an alert is not sent. The policy decides by these codes, and queries only put them into words. */

export const UNSENT_CODES = [
  // These hold back the whole alert, or its next page.
  'pending',
  'sent-as-event',
  'acknowledged',
  'silenced',
  'planned-work',
  'node-removed',
  'flapping',
  'no-channel',
  // These keep it from one channel.
  'below-severity',
  'dropped',
  'other-output',
  'no-filter',
  'other-channels',
] as const
export type UnsentCode = (typeof UNSENT_CODES)[number]

export interface UnsentReason {
  readonly code: UnsentCode
  /** Absent if the reason applies to all channels. */
  readonly channel?: string
  /** What the code refers to: a silence, a node, a filter, a threshold rule or a minimum severity. */
  readonly name?: string
}

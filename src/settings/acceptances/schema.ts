import { z } from 'zod'
import { alertIdSchema, commentSchema } from '../../protocol/alerts/acknowledgment.ts'
import type { AlertAcknowledgment } from '../../protocol/alerts/alert.ts'
import { SEVERITIES } from '../../protocol/alerts/notifications.ts'
import { changeRemovalSchema, declaredAddressSchema } from '../../protocol/change-gate/requests.ts'
import { namedRecordSchema, type SettingStorage } from '../framework/named-setting.ts'

/** Of alerts, losses and changes. Suppressions have a limit of their own. */
export const MAX_ACCEPTANCES = 1000
export const MAX_PATTERN_CHARS = 253
const patternSchema = z.string().max(MAX_PATTERN_CHARS)

/** `netq accept alert`. A restore can bring the record to a cluster in which another alert has this ID. */
const alertSelectorSchema = z.object({
  kind: z.literal('alert'),
  id: alertIdSchema,
  firedAt: z.exactOptional(z.number()),
  summary: z.string(),
})

/** `netq accept loss`. `id` is a Loss ID, or `all`. */
const lossSelectorSchema = z.object({ kind: z.literal('loss'), id: z.string().max(40) })

/** `netq add suppression`. An absent field matches everything. */
const patternSelectorSchema = z.object({
  kind: z.literal('pattern'),
  check: z.string().max(40),
  /** Test numbers, such as `0,2-4`. */
  tests: z.exactOptional(patternSchema),
  /** A hostname, glob or label selector. */
  hostname: z.exactOptional(patternSchema),
  /** See `compileFailureMatcher`. */
  about: z.exactOptional(patternSchema),
})

/** The `expect` patterns of a planned change. See `parseFindingPattern`. */
const changeSelectorSchema = z.object({
  kind: z.literal('change'),
  change: z.string(),
  expect: z.array(z.string()).readonly(),
  /** Those that the patterns selected at the start of the change. */
  addresses: z.array(declaredAddressSchema).readonly().optional(),
})

/** What a change has declared and removed. Its losses have left the baseline. */
const removalSelectorSchema = changeRemovalSchema.extend({
  kind: z.literal('removal'),
  change: z.string(),
  /** The end of the change, by the master's clock. A row that returns and goes again is not covered. */
  time: z.number(),
})

/** A failure as it was accepted. The first three fields are those of its condition's key. */
const boundFindingSchema = z.object({
  testId: z.string(),
  hostname: z.string(),
  subject: z.string(),
  severity: z.exactOptional(z.enum(SEVERITIES)),
  /** The ends, nodes and flows that lose traffic. */
  victims: z.exactOptional(z.array(z.string()).readonly()),
  pairs: z.exactOptional(z.int()),
  /** A sensor's state, such as `high`. */
  state: z.exactOptional(z.string()),
})

const acceptanceSchema = namedRecordSchema.extend({
  comment: z.exactOptional(commentSchema),
  /** In epoch milliseconds. Without it, only what failed at the start is covered, until that clears. */
  until: z.exactOptional(z.int()),
  selector: z.discriminatedUnion('kind', [
    alertSelectorSchema,
    lossSelectorSchema,
    patternSelectorSchema,
    changeSelectorSchema,
    removalSelectorSchema,
  ]),
  /** For a pattern without an end: what it still covers. Absent until the checks have told that. */
  findings: z.exactOptional(z.array(boundFindingSchema).readonly()),
})

/** An operator's statement that a finding is intended: its check passes, and it raises no alert. */
export type Acceptance = Readonly<z.infer<typeof acceptanceSchema>>
export type PatternSelector = z.infer<typeof patternSelectorSchema>
export type BoundFinding = z.infer<typeof boundFindingSchema>

/** What an acceptance does at present. */
export interface AcceptanceUse {
  readonly acceptance: Acceptance
  /** The number of findings that it covers. */
  readonly findings: number
  /** True if the baseline has kept something that it removed. */
  readonly canRestore: boolean
  /** False once it covers nothing for good, and has nothing to restore. */
  readonly isInEffect: boolean
}

export const acceptanceSetting: SettingStorage<Acceptance> = {
  noun: 'acceptance',
  showCommand: 'netq show acceptances',
  key: 'acceptances',
  restore: 'adopt',
  schema: acceptanceSchema,
  maxRecords: MAX_ACCEPTANCES,
  compare: (a, b) => a.created - b.created,
}

export const isAcceptanceActive = ({ until = Infinity }: Acceptance, now: number): boolean => now < until

/** Returns what a closed alert shows of its acceptance. `by` ends with the server that took the command. */
export const toAcknowledgment = ({ by, created, comment }: Acceptance): AlertAcknowledgment => ({
  user: by.replace(/ on \S+$/, ''),
  time: created,
  ...(comment !== undefined && { comment }),
  isAcceptance: true,
})

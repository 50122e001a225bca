import { z } from 'zod'
import { naturalCompare } from '../../base/text/format/natural-sort.ts'
import { SEVERITIES, type Severity } from '../../protocol/alerts/notifications.ts'
import {
  type NamedSettingRecord,
  namedRecordSchema,
  type SettingStorage,
} from '../framework/named-setting.ts'
import { MAX_RULE_CHANNELS, MAX_SCOPE_PATTERN_CHARS } from './routes.ts'

/** A threshold-crossing alert (TCA) rule. Its name is NetQ's `tca_id`. */
export interface ThresholdRule extends NamedSettingRecord {
  /** An ID from events.ts, unless a later release added the rule. */
  readonly eventId: string
  /** A hostname or glob. */
  readonly hostname: string
  /** A name or glob for the interface, sensor, disk, service or BGP neighbor. */
  readonly object: string
  readonly severity: Severity
  readonly isActive: boolean
  /** In the event's unit. Absent for `vendor_set`, which takes the limit from the device. */
  readonly threshold?: number
  /** The value at which a firing alert resolves. Absent means the threshold. */
  readonly recovery?: number
  /** How long the threshold must be crossed in every sample. */
  readonly durationMs: number
  /** The integrations to notify. If empty, the notifier's filters decide. */
  readonly channels: readonly string[]
  /** Set for a default rule that no operator has changed. It is never stored. */
  readonly isDefault?: true
}

export const thresholdSetting: SettingStorage<ThresholdRule> = {
  noun: 'tca',
  showCommand: 'netq show threshold',
  key: 'thresholds',
  restore: 'adopt',
  schema: namedRecordSchema.extend({
    eventId: z.string().regex(/^\w{1,64}$/),
    hostname: z.string().max(MAX_SCOPE_PATTERN_CHARS),
    object: z.string().max(MAX_SCOPE_PATTERN_CHARS),
    severity: z.enum(SEVERITIES),
    isActive: z.boolean(),
    threshold: z.exactOptional(z.number()),
    recovery: z.exactOptional(z.number()),
    durationMs: z.int().min(0),
    channels: z.array(z.string().max(200)).max(MAX_RULE_CHANNELS),
  }),
  maxRecords: 100,
  compare: (a, b) => naturalCompare(a.name, b.name),
}

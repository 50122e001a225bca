import { isDeepStrictEqual } from 'node:util'
import { z } from 'zod'
import { strictMappingSchema } from '../../config/yaml-validation.ts'
import { SEVERITIES } from '../../contracts/events/notifications.ts'
import { formatDuration } from '../../text/format/duration.ts'
import { parseDuration } from '../../text/parse/time.ts'
import { devicesSection } from '../devices/section.ts'
import { describeChoice, describeText, objectNameSchema } from '../framework/server/field-schemas.ts'
import {
  omitEmpty,
  type PlanContext,
  type Problem,
  parseRecords,
  refuse,
  type Section,
  toRecordCall,
} from '../framework/server/section.ts'
import { channelsSection } from '../notifier/section.ts'
import { withDefaultRules } from './defaults.ts'
import { createRule, requireThresholdEvent } from './edit.ts'
import { THRESHOLD_EVENT_IDS } from './events.ts'
import { MAX_RULE_CHANNELS, type ThresholdRule, thresholdSetting } from './schema.ts'

const describeNumber = (key: string, hint: string) => z.number(`\`${key}\` must be a number`).describe(hint)

const entrySchema = strictMappingSchema(
  z,
  {
    event: describeText('event', 'an event ID such as TCA_CPU_UTILIZATION_UPPER').meta({
      examples: THRESHOLD_EVENT_IDS,
    }),
    scope: describeText('scope', 'hosts, then objects, such as leaf*,swp1').optional(),
    severity: describeChoice('severity', SEVERITIES).optional(),
    threshold: describeNumber('threshold', "if absent, an optical module's own limit").optional(),
    recovery: describeNumber('recovery', 'the value at which the alert resolves').optional(),
    duration: describeText('duration', 'a duration such as 5m').optional(),
    channels: z.array(z.string(), '`channels` must be a list of names').max(MAX_RULE_CHANNELS).optional(),
    active: z.boolean('`active` must be true or false').optional(),
  },
  'a threshold must be a mapping with keys such as `event` and `threshold`',
)
type Entry = z.infer<typeof entrySchema>

const toEntry = (rule: ThresholdRule): Entry =>
  omitEmpty({
    event: rule.eventId,
    scope: rule.object === '*' ? rule.hostname : `${rule.hostname},${rule.object}`,
    severity: rule.severity,
    threshold: rule.threshold,
    recovery: rule.recovery,
    duration: rule.durationMs > 0 ? formatDuration(rule.durationMs) : undefined,
    channels: rule.channels.length > 0 ? [...rule.channels] : undefined,
    active: rule.isActive ? undefined : false,
  })

function toRule(entry: Entry, name: string, { now, by, after }: PlanContext): ThresholdRule {
  const { event: eventId, duration = '0s', active: isActive, ...options } = entry
  const event = requireThresholdEvent(eventId)
  const forMs = /^0s?$/.test(duration) ? 0 : parseDuration(duration)
  if (forMs === undefined) refuse('`duration` must be a duration such as 5m')
  const thresholdType = entry.threshold === undefined && event.vendorLimit ? 'vendor_set' : 'user_set'
  const request = { ...options, isActive, forMs, thresholdType } as const
  return createRule({ name, created: now, by }, event, request, after(devicesSection).size > 0)
}

const toEntries = (rules: readonly ThresholdRule[]) =>
  new Map(rules.map((rule) => [rule.name, toEntry(rule)]))
const DEFAULTS = toEntries(withDefaultRules([]))

export const thresholdsSection: Section<Entry> = {
  key: 'thresholds',
  noun: 'threshold',
  summary: 'Alerts on counters, resources and sensors. Deleting a default rule resets it.',
  schema: z.record(objectNameSchema, entrySchema),
  maxObjects: thresholdSetting.maxRecords,
  builtInCount: DEFAULTS.size,
  read: ({ thresholds }) =>
    toEntries(withDefaultRules([...parseRecords<ThresholdRule>(thresholds).values()])),
  normalize: (entry, name, context) => toEntry(toRule(entry, name, context)),
  complete(objects) {
    for (const [name, entry] of DEFAULTS) if (!objects.has(name)) objects.set(name, entry)
  },
  listProblems({ after, listChanged }) {
    const rules = listChanged(thresholdsSection)
    const channels = listChanged(channelsSection)
    return [...after(thresholdsSection)].flatMap(([name, entry]) =>
      (entry.channels ?? [])
        .filter((one) => !after(channelsSection).has(one) && (rules.includes(name) || channels.includes(one)))
        .map((one): Problem => [name, `it notifies the channel ${one}, which would not exist`]),
    )
  },
  write(context) {
    const stored = parseRecords<ThresholdRule>(context.stored.thresholds)
    return context.listChanged(thresholdsSection).map((name) => {
      const entry = context.after(thresholdsSection).get(name)
      const { suppressedAt, suppressedUntil = 0 } = stored.get(name) ?? {}
      const suppression = suppressedUntil > context.now && { suppressedAt, suppressedUntil }
      const isStored = entry && (suppression || !isDeepStrictEqual(entry, DEFAULTS.get(name)))
      const rule = isStored ? { ...toRule(entry, name, context), ...suppression } : undefined
      return toRecordCall(thresholdSetting.key, name, rule)
    })
  },
}

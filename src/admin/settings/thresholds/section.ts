import { isDeepStrictEqual } from 'node:util'
import { z } from 'zod'
import { strictMappingSchema } from '../../../base/config/yaml-validation.ts'
import { formatDuration } from '../../../base/text/format/duration.ts'
import { truncatePrintable } from '../../../base/text/format/table.ts'
import { parseDuration } from '../../../base/text/parse/time.ts'
import { SEVERITIES } from '../../../protocol/alerts/notifications.ts'
import { type CommandResult, commandResults } from '../../../protocol/messages/command-results.ts'
import { ApiError, apiErrors } from '../../../protocol/messages/errors.ts'
import { toRecordWrite } from '../../../settings/configuration-edit.ts'
import { validateField } from '../../../settings/framework/field-errors.ts'
import { buildAddEdit } from '../../../settings/registry.ts'
import { findDefaultRule, withDefaultRules } from '../../../settings/thresholds/defaults.ts'
import { THRESHOLD_EVENT_IDS } from '../../../settings/thresholds/events.ts'
import { MAX_RULE_CHANNELS } from '../../../settings/thresholds/routes.ts'
import { type ThresholdRule, thresholdSetting } from '../../../settings/thresholds/schema.ts'
import { readNamedRecords } from '../../../store/settings/read.ts'
import { devicesSection } from '../devices/section.ts'
import { describeChoice, describeText, objectNameSchema } from '../framework/field-schemas.ts'
import { deleteRecord, replaceRecord } from '../framework/records.ts'
import {
  EditConflictError,
  type EditContext,
  omitEmpty,
  type PlanContext,
  type Problem,
  parseRecords,
  refuse,
  type Section,
} from '../framework/section.ts'
import { channelsSection } from '../notifier/section.ts'
import { changeRule, createRule, rejectRule, requireThresholdEvent, type ThresholdRequest } from './edit.ts'
import { planSilenceRemoval, withoutSilences, withSuppression } from './silences.ts'
import { listUnreachedChannels } from './unreached-channels.ts'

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
  const event = validateField('event', () => requireThresholdEvent(eventId))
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
  hash: thresholdSetting.key,
  schema: z.record(objectNameSchema, entrySchema),
  maxObjects: thresholdSetting.maxRecords,
  builtInCount: DEFAULTS.size,
  read: (thresholds) => toEntries(withDefaultRules([...parseRecords<ThresholdRule>(thresholds).values()])),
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
        .map((one): Problem => [name, `it notifies the channel ${one}, which would not exist`, 'channels']),
    )
  },
  listWarnings: ({ after, listChanged }) =>
    listChanged(thresholdsSection).flatMap((name) => {
      const entry = after(thresholdsSection).get(name)
      if (!entry || entry.active === false) return []
      const channels = listUnreachedChannels(entry, after(channelsSection))
      if (channels.length === 0) return []
      return commandResults.format(commandResults.create('tca-unreached', { name, channels }))
    }),
  async write(context) {
    const changed = context.listChanged(thresholdsSection)
    const entries = context.after(thresholdsSection)
    const writes = changed.map((name) => {
      const entry = entries.get(name)
      const isStored = entry && !isDeepStrictEqual(entry, DEFAULTS.get(name))
      return toRecordWrite(thresholdSetting.key, name, isStored ? toRule(entry, name, context) : undefined)
    })
    const deleted = changed.filter((name) => !entries.has(name))
    return deleted.length > 0 ? [...writes, ...(await planSilenceRemoval(context, deleted))] : writes
  },
}

/** What the commands validate a rule against. */
interface RuleContext {
  readonly stored: readonly ThresholdRule[]
  readonly hasDevices: boolean
}

async function readRuleContext({ openStore }: EditContext): Promise<RuleContext> {
  const store = await openStore()
  const deviceCount = await store.redis.hlen(store.keys.devices)
  return { stored: await readNamedRecords(store, thresholdSetting), hasDevices: deviceCount > 0 }
}

/** Adds a rule. Without a name, it gets the next number of its event. */
export async function addRule(
  context: EditContext,
  request: ThresholdRequest,
  by: string,
): Promise<ThresholdRule> {
  const { stored, hasDevices } = await readRuleContext(context)
  const event = requireThresholdEvent(request.eventId ?? rejectRule('Give an event_id or a tca_id'))
  const numbers = stored.map(({ name }) =>
    Number(new RegExp(`^${event.id}_(\\d{1,9})$`).exec(name)?.[1] ?? 0),
  )
  // This searches the master for a free number, since the local replica may not have the latest rules.
  for (let number = Math.max(0, ...numbers) + 1; ; number++) {
    const name = request.name ?? `${event.id}_${number}`
    const rule = createRule({ name, created: Date.now(), by }, event, request, hasDevices)
    const { write } = withSuppression(context, name, request.suppressSeconds, by)
    // With a silence in the edit, the master's refusal does not tell a taken name from a conflict.
    const known = request.suppressSeconds === undefined ? [] : stored
    const isTaken = findDefaultRule(name) !== undefined || known.some((other) => other.name === name)
    const { outcome } = isTaken ? { outcome: 'TAKEN' } : await write(buildAddEdit(thresholdSetting, rule))
    if (outcome === 'OK') return rule
    if (outcome !== 'TAKEN') throw new ApiError(apiErrors.create('many-tcas'))
    if (request.name !== undefined) throw new ApiError(apiErrors.create('tca-taken', { name }))
  }
}

/** Changes the options that the request has, in a stored or a default rule. */
export async function updateRule(
  context: EditContext,
  name: string,
  request: ThresholdRequest,
  by: string,
): Promise<ThresholdRule> {
  const { stored, hasDevices } = await readRuleContext(context)
  const previous = stored.find((rule) => rule.name === name)
  const current = previous ?? findDefaultRule(name)
  if (!current) throw new ApiError(apiErrors.create('no-tca', { name: truncatePrintable(name) }))
  const { tcaId, json, ...options } = request
  if (Object.keys(options).length === 0) rejectRule('Give an option to change, such as: threshold <value>')
  const rule = changeRule(previous ?? { ...current, created: Date.now(), by }, options, hasDevices)
  const editor = withSuppression(context, name, options.suppressSeconds, by)
  if (await replaceRecord(editor, thresholdSetting, rule, previous)) return rule
  throw new EditConflictError(apiErrors.create('tca-changed', { name }))
}

/** Deletes a rule, or resets a default one, and ends its silences. */
export async function deleteRule(context: EditContext, name: string): Promise<CommandResult> {
  const isDefault = findDefaultRule(name) !== undefined
  if (!(await deleteRecord(withoutSilences(context, name), thresholdSetting, name)))
    throw new ApiError(apiErrors.create(isDefault ? 'default-tca' : 'no-tca', { name }))
  return commandResults.create(isDefault ? 'tca-reset' : 'tca-deleted', { name })
}

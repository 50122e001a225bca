import { truncatePrintable } from '../../../base/text/format/table.ts'
import { isNodePattern } from '../../../base/text/net/node-selector.ts'
import { approximateRegex } from '../../../base/text/parse/glob-suggestions.ts'
import type { RouteInput } from '../../../protocol/core/route.ts'
import { ApiError, apiErrors } from '../../../protocol/messages/errors.ts'
import { SETTING_NAME_PATTERN } from '../../../protocol/values/schemas.ts'
import { validateField, withField } from '../../../settings/framework/field-errors.ts'
import type { NamedSettingRecord } from '../../../settings/framework/named-setting.ts'
import {
  explainUnsupportedEvent,
  findThresholdEvent,
  formatQuantity,
  listSimilarEventIds,
  OBJECT_KINDS,
  type ObjectKind,
  type ThresholdEvent,
} from '../../../settings/thresholds/events.ts'
import { type addThresholdRoute, MAX_SCOPE_PATTERN_CHARS } from '../../../settings/thresholds/routes.ts'
import type { ThresholdRule } from '../../../settings/thresholds/schema.ts'

const MAX_DURATION_MS = 24 * 3_600_000

export type ThresholdRequest = RouteInput<typeof addThresholdRoute>

export function rejectRule(problem: string, field?: string): never {
  throw withField(new ApiError(apiErrors.create('bad-tca', { problem })), field)
}

/** Throws ApiError if the ID is unknown, or needs data that netq does not have. */
export function requireThresholdEvent(eventId: string): ThresholdEvent {
  const event = findThresholdEvent(eventId)
  if (event) return event
  const reason = explainUnsupportedEvent(eventId)
  const facts = { eventId: truncatePrintable(eventId) }
  throw new ApiError(
    reason === undefined
      ? apiErrors.create('no-tca-event', { ...facts, similar: listSimilarEventIds(eventId) })
      : apiErrors.create('unsupported-tca-event', { ...facts, reason }),
  )
}

/** Builds a new rule with the defaults. Throws ApiError if the request is invalid. */
export function createRule(
  base: NamedSettingRecord,
  event: ThresholdEvent,
  request: ThresholdRequest,
  hasDevices: boolean,
): ThresholdRule {
  if (!SETTING_NAME_PATTERN.test(base.name))
    rejectRule(
      'tca_name must be 1 to 64 letters, digits, dots, dashes or underscores, starting with a letter or digit',
    )
  const threshold = request.thresholdType === 'vendor_set' ? undefined : event.fixedThreshold
  const initial: ThresholdRule = {
    ...base,
    eventId: event.id,
    hostname: '*',
    object: '*',
    severity: 'WARNING',
    isActive: true,
    durationMs: 0,
    channels: [],
    ...(threshold === undefined ? {} : { threshold }),
  }
  return changeRule(initial, { thresholdType: 'user_set', ...request }, hasDevices)
}

/**
 * Applies the options of a request to a rule. Throws ApiError if the result is invalid.
 * @param hasDevices true if there are polled devices, whose ports can have almost any name
 */
export function changeRule(
  rule: ThresholdRule,
  request: ThresholdRequest,
  hasDevices: boolean,
): ThresholdRule {
  const event = requireThresholdEvent(rule.eventId)
  const { isDefault, threshold, recovery, ...kept } = rule
  const { scope, severity = rule.severity, isActive = rule.isActive, forMs = rule.durationMs } = request
  if (forMs > MAX_DURATION_MS) rejectRule('The duration can be at most 24h', 'duration')
  return {
    ...kept,
    ...(scope === undefined ? {} : validateField('scope', () => parseScope(scope, event, hasDevices))),
    severity,
    isActive,
    durationMs: forMs,
    channels: changeChannels(rule, request),
    ...validateField('threshold', () => changeLimits(rule, request, event)),
  }
}

/** The console has no shell that would remove the quotes of NetQ's `'*'`. */
export const splitScope = (scope: string): string[] =>
  scope.split(',').map((pattern) => pattern.replace(/^'(.*)'$/, '$1'))

/** Lists the hostname and, unless the event is about the whole host, the object. */
function parseScope(scope: string, { object: kind, id }: ThresholdEvent, hasDevices: boolean) {
  const isAnyName = hasDevices && kind === 'interface'
  const [first = '', ...rest] = splitScope(scope)
  const patterns = isAnyName && rest.length > 1 ? [first, rest.join(',')] : [first, ...rest]
  const [hostname = '', object = '*'] = patterns
  const { noun, example } = OBJECT_KINDS[kind]
  const glob = approximateRegex(hostname)
  if (!isNodePattern(hostname) && isNodePattern(glob)) rejectRegex(hostname)
  requirePossibleObject(object, kind, isAnyName)
  const isValid =
    patterns.length <= (kind === 'host' ? 1 : 2) &&
    patterns.every((pattern) => pattern.length <= MAX_SCOPE_PATTERN_CHARS) &&
    isNodePattern(hostname) &&
    /^[!-~]([ -~]*[!-~])?$/.test(object)
  if (isValid) return { hostname, object }
  const form = kind === 'host' ? '<hostname>' : `<hostname>,<${noun}>`
  return rejectRule(`The scope of ${id} is ${form}, with names or patterns, such as '${example}'`)
}

function rejectRegex(pattern: string): never {
  const written = truncatePrintable(pattern)
  const glob = truncatePrintable(approximateRegex(pattern))
  return rejectRule(
    `${written} can never match: a scope takes a pattern such as '${glob}', not a regular expression`,
  )
}

/** An object that merely does not exist yet is allowed. The name of a sensor is free text. */
function requirePossibleObject(object: string, kind: ObjectKind, isAnyName: boolean): void {
  const operators = isAnyName ? /\|/ : /[|({]/
  if (/^\^|\$$|\\[dw]|[.\]]\+$/.test(object) || (kind !== 'sensor' && operators.test(object)))
    rejectRegex(object)
  const written = truncatePrintable(object)
  if (kind === 'service' && object.endsWith('.service'))
    rejectRule(`${written} can never match: write '${written.replace(/\.service$/, '')}'`)
  if (kind === 'interface' && !isAnyName && /[ /:;]/.test(object))
    rejectRule(`${written} can never match: give one Linux interface name or pattern, such as 'swp[1-4]'`)
}

function changeChannels(rule: ThresholdRule, { channels, dropChannels = [] }: ThresholdRequest): string[] {
  const unknown = dropChannels.find((name) => !rule.channels.includes(name))
  if (unknown !== undefined) rejectRule(`The rule has no channel ${truncatePrintable(unknown)}`)
  return [...new Set(channels ?? rule.channels)].filter((name) => !dropChannels.includes(name))
}

function changeLimits(
  rule: ThresholdRule,
  request: ThresholdRequest,
  event: ThresholdEvent,
): Pick<ThresholdRule, 'threshold' | 'recovery'> {
  const threshold = request.threshold ?? rule.threshold
  if (request.thresholdType === 'vendor_set' || (threshold === undefined && !request.thresholdType)) {
    if (!event.vendorLimit) rejectRule(`${event.id} has no vendor limit. Give a value: threshold <value>`)
    if (request.threshold !== undefined || typeof request.recovery === 'number')
      rejectRule("vendor_set uses the device's own limit, so it takes no threshold or recovery value")
    return {}
  }
  if (threshold === undefined) {
    const alternative = event.vendorLimit ? ', or threshold_type vendor_set' : ''
    rejectRule(`${event.id} needs threshold <value>, in ${event.unit}${alternative}`)
  }
  const recovery = request.recovery === undefined ? rule.recovery : (request.recovery ?? undefined)
  validateLimits(event, threshold, recovery)
  return { threshold, ...(recovery === undefined ? {} : { recovery }) }
}

/** Rejects limits with which a rule could never fire, or never resolve. */
function validateLimits(event: ThresholdEvent, threshold: number, recovery: number | undefined): void {
  const { id, bound, fixedThreshold, min = 0, max = Infinity } = event
  const format = (value: number) => formatQuantity(value, event)
  if (fixedThreshold !== undefined && (threshold !== fixedThreshold || recovery !== undefined))
    rejectRule(`${id} takes no threshold or recovery value`)
  if (bound === 'upper' ? threshold < min : threshold <= min)
    rejectRule(`The threshold of ${id} must be ${bound === 'upper' ? 'at least' : 'above'} ${format(min)}`)
  if (threshold >= max) rejectRule(`The threshold of ${id} must be below ${format(max)}`)
  if (recovery === undefined) return
  if (recovery < min) rejectRule(`The recovery value must be at least ${format(min)}`, 'recovery')
  if (bound === 'upper' ? recovery > threshold : recovery < threshold)
    rejectRule(
      `The recovery value, ${format(recovery)}, cannot be ${bound === 'upper' ? 'above' : 'below'} the threshold, ${format(threshold)}. Give another one, or: recovery none`,
      'recovery',
    )
}

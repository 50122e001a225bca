import { isFullRegexMatch } from '../../base/text/parse/regex.ts'
import type { FilterRule, FilterRuleKey } from '../../protocol/alerts/notifications.ts'
import type { UnsentReason } from '../../protocol/alerts/unsent-reasons.ts'
import { isReplacedByAlerts } from '../../protocol/events/alert-event.ts'
import { isSilenceActive } from '../../protocol/notifier/silence.ts'
import { type Event, SEVERITIES, type Severity } from '../channel.ts'
import { meetsMinSeverity } from '../channels/index.ts'
import type { NotifierFilter, NotifierSettings } from '../config/parse.ts'

/** The route of an event to one receiver, with the name of the first filter that selected it. */
export interface ReceiverRoute {
  readonly filter: string
  /** Set if a silence suppresses delivery. */
  readonly silenced?: true
  /** Set if the receiver also gets the alert that replaces the event for others. */
  readonly isReplacedByAlert?: true
}

/**
 * Returns the routes of an event, keyed by receiver name. Filters are evaluated in order, up to the first
 * match with `terminate_on_match` (the default). An event that matches no filter is dropped. Never throws.
 * Rule values are RE2 regular expressions that must match the whole value: `leaf-01` does not match leaf-011.
 * A hostname can also be a label selector, which `withSelectedHosts` must have resolved.
 * Matching is case-sensitive, except for hostnames and after a leading `(?i)`. As in NetQ, a bare severity
 * name in any case means that severity or higher, while `(WARNING)` matches exactly.
 * `None` drops the event, an empty output sends to syslog only, and a list or `ALL` sends to those
 * integrations and syslog. An integration gets nothing below its `severity`, except recoveries if it tracks
 * incidents. Silences use the event's time, so the result does not depend on when or where it is computed.
 * @param prefersAlerts false while nothing evaluates alerts: integrations then get the network's events
 */
export function routeEvent(
  event: Event,
  settings: NotifierSettings,
  prefersAlerts = false,
): ReadonlyMap<string, ReceiverRoute> {
  // The alert engine has chosen the receivers already, so that a resolution follows its alert.
  const isSilenced = event.alert ? event.alert.silenced : findSilence(event, settings) !== undefined
  const route = isSilenced ? ({ silenced: true } as const) : {}
  if (event.alert)
    return new Map(
      Object.entries(event.alert.routes ?? {})
        .filter(([name]) => !event.alert!.isCorrection || takesCorrections(name, settings))
        .map(([name, filter]) => [name, { filter, ...route }]),
    )
  const { routes } = applyFilters(event, settings, prefersAlerts)
  return isSilenced ? new Map([...routes].map(([name, found]) => [name, { ...found, ...route }])) : routes
}

/** Returns the receivers that the filters select, and why each other channel is not among them. */
export function applyFilters(
  event: Event,
  settings: NotifierSettings,
  prefersAlerts = false,
): { readonly routes: ReadonlyMap<string, ReceiverRoute>; readonly skipped: readonly UnsentReason[] } {
  const routes = new Map<string, ReceiverRoute>()
  const unmetSeverities = new Map<string, Severity>()
  let terminating: NotifierFilter | undefined
  for (const filter of settings.filters) {
    if (findMismatches(filter.rule, event, settings).length > 0) continue
    const isReplaced = prefersAlerts && isReplacedForFilter(event, filter)
    for (const name of listFilterReceivers(filter, settings)) {
      const minSeverity = getUnmetSeverity(event, name, settings)
      if (minSeverity) unmetSeverities.set(name, minSeverity)
      if (routes.has(name) || minSeverity) continue
      if (event.isPlanned && settings.integrations.some((entry) => entry.name === name)) continue
      if (isReplaced && !needsReplacedEvent(event, name, settings)) continue
      routes.set(name, { filter: filter.name, ...(isReplaced && { isReplacedByAlert: true }) })
    }
    if (!filter.terminateOnMatch) continue
    terminating = filter
    break
  }
  const explainSkip = (channel: string): UnsentReason => {
    const minSeverity = unmetSeverities.get(channel)
    if (minSeverity) return { code: 'below-severity', channel, name: minSeverity }
    if (!terminating) return { code: 'no-filter', channel }
    if (terminating.output === 'None') return { code: 'dropped', channel, name: terminating.name }
    return { code: 'other-output', channel, name: terminating.name }
  }
  const others = settings.integrations.filter(({ name }) => !routes.has(name))
  return { routes, skipped: others.map(({ name }) => explainSkip(name)) }
}

/** Alertmanager updates an alert in place. PagerDuty would reopen an incident that a person has resolved. */
const takesCorrections = (name: string, { integrations }: NotifierSettings): boolean =>
  integrations.some((entry) => entry.name === name && (entry.corrections ?? entry.type === 'alertmanager'))

/** A filter that selects events by their type or message asks for the events themselves. */
function isReplacedForFilter(event: Event, { rule }: NotifierFilter): boolean {
  return isReplacedByAlerts(event) && rule.type === undefined && rule.message === undefined
}

/** Syslog gets every event. PagerDuty may have an incident that an event opened before alerts took over. */
function needsReplacedEvent({ recovers }: Event, name: string, { integrations }: NotifierSettings): boolean {
  const integration = integrations.find((entry) => entry.name === name)
  return !integration || (recovers && integration.type === 'pagerduty')
}

/**
 * Returns the name of the first silence that matches the event. No other code matches silences to findings.
 * @param thresholdRule the name of the rule, if the event stands for the breach of a threshold
 */
export function findSilence(
  event: Event,
  settings: NotifierSettings,
  thresholdRule?: string,
): string | undefined {
  return settings.silences.find((silence) => {
    const { rule, ...fields } = silence.rule
    if (rule !== undefined && rule !== thresholdRule) return false
    return isSilenceActive(silence, event.time) && findMismatches(fields, event, settings).length === 0
  })?.name
}

/** The result of `routeEvent`, with a line-by-line explanation. */
export interface RoutingExplanation {
  /** Receiver names. */
  readonly sentTo: readonly string[]
  /** The silence that suppresses the event, or null. */
  readonly silence: string | null
  readonly lines: readonly string[]
}

/** Implements `netq config ts notifier explain`. */
export function explainRouting(event: Event, settings: NotifierSettings): RoutingExplanation {
  const names = [...routeEvent(event, settings, true).keys()]
  const silence = findSilence(event, settings) ?? null
  const destinations = names.length === 0 ? 'nowhere' : names.join(', ')
  const lines = [
    `Event: ${event.type} on ${event.hostname || 'no host'}, ${event.severity}: ${event.message}`,
    ...explainFilters(event, settings),
    silence === null
      ? `Sent to: ${destinations}`
      : `Sent to: nowhere, silenced by ${silence} (would be sent to: ${destinations})`,
  ]
  return { sentTo: silence === null ? names : [], silence, lines }
}

function explainFilters(event: Event, settings: NotifierSettings): string[] {
  const lines: string[] = []
  let terminatedBy: string | undefined
  let matched = false
  for (const filter of settings.filters) {
    if (terminatedBy !== undefined) {
      lines.push(`Filter ${filter.name}: skipped (matching stopped at ${terminatedBy})`)
      continue
    }
    const [mismatch] = findMismatches(filter.rule, event, settings)
    if (mismatch !== undefined) {
      lines.push(`Filter ${filter.name}: no match (${mismatch})`)
      continue
    }
    matched = true
    if (filter.terminateOnMatch) terminatedBy = filter.name
    const keys = Object.keys(filter.rule).join(', ') || 'empty rule'
    lines.push(`Filter ${filter.name}: matches (${keys}), ${formatOutput(filter)}`)
    if (filter.output === 'None' && filter.rule.type !== undefined && isReplacedByAlerts(event))
      lines.push(
        '  this drops only the event, not the alert that covers it; to follow that, explain `type Alert`',
      )
    const hasIntegration = listFilterReceivers(filter, settings).some(
      (name) => !needsReplacedEvent(event, name, settings),
    )
    if (hasIntegration && isReplacedForFilter(event, filter)) {
      lines.push('  the channels get the alert that covers this event; to follow it, explain `type Alert`')
      continue
    }
    for (const name of listFilterReceivers(filter, settings)) {
      const minSeverity = getUnmetSeverity(event, name, settings)
      if (minSeverity)
        lines.push(`  not sent to ${name}: ${event.severity} is below its minimum severity ${minSeverity}`)
    }
  }
  if (!matched) lines.push('No filter matches')
  return lines
}

function formatOutput({ output, terminateOnMatch }: NotifierFilter): string {
  const continuation = terminateOnMatch ? '' : '; matching continues'
  if (typeof output === 'string') return `output ${output}${continuation}`
  return `${output.length === 0 ? 'no output: syslog only' : `output ${output.join(', ')}`}${continuation}`
}

export function listFilterReceivers(
  { output }: Pick<NotifierFilter, 'output'>,
  settings: NotifierSettings,
): string[] {
  const { integrations, syslogServer } = settings
  if (output === 'None') return []
  const syslogReceivers = syslogServer ? ['syslog', 'syslog-server'] : ['syslog']
  const listed = output === 'ALL' ? integrations.map(({ name }) => name) : output
  return [...syslogReceivers, ...listed.filter((name) => !syslogReceivers.includes(name))]
}

/** Returns the receiver's minimum severity if the event is below it. */
function getUnmetSeverity(event: Event, name: string, settings: NotifierSettings): Severity | undefined {
  const integration = settings.integrations.find((entry) => entry.name === name)
  return integration && !meetsMinSeverity(event, integration) ? integration.severity : undefined
}

/** Returns one reason for each key of the rule that does not match. */
function findMismatches(rule: FilterRule, event: Event, { selectedHosts }: NotifierSettings): string[] {
  return (Object.entries(rule) as [FilterRuleKey, string][]).flatMap(([key, expected]) => {
    const value = getRuleField(event, key)
    if (key === 'severity') {
      const minSeverity = SEVERITIES.indexOf(expected.toUpperCase() as Severity)
      if (minSeverity >= 0) {
        const isMet = SEVERITIES.indexOf(event.severity) >= minSeverity
        return isMet ? [] : [`severity ${value} is below ${expected}`]
      }
    }
    if (key === 'hostname' && selectedHosts && Object.hasOwn(selectedHosts, expected))
      return selectedHosts[expected]!.includes(value.toLowerCase())
        ? []
        : [`the labels of ${JSON.stringify(value)} do not match ${expected}`]
    // Hostnames are stored in lowercase, but filters written for the first build of 0.1.0 may use the
    // original case.
    const pattern = key === 'hostname' ? `(?i)${expected}` : expected
    return isFullRegexMatch(pattern, value)
      ? []
      : [`${key} ${JSON.stringify(value)} does not match ${expected}`]
  })
}

function getRuleField(event: Event, key: FilterRuleKey): string {
  if (key !== 'ifname') return String(event[key])
  // Strip the type and host from a subject such as `Link leaf01 swp5`.
  const prefix = `${event.type} ${event.hostname} `
  return event.subject.startsWith(prefix) ? event.subject.slice(prefix.length) : ''
}

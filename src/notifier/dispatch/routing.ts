import type { RuleKey } from '../../model/events/notifications.ts'
import { isFullMatch } from '../../text/parse/regex.ts'
import { meetsMinSeverity } from '../channels/index.ts'
import { type Event, SEVERITIES, type Severity } from '../channels/types.ts'
import type { NotifierFilter, NotifierSettings } from '../config/parse.ts'
import type { FilterRule } from '../config/schema.ts'

/** That an event goes to a receiver, and the name of the (first) filter that sends it there. */
export interface ReceiverRoute {
  readonly filter: string
  /** A silence keeps it from going there. */
  readonly silenced?: true
}

/**
 * Where an event goes, by the names of the receivers: to the outputs of every filter that it matches, asked
 * in their order, up to the first that ends it (`terminate_on_match`, which is True unless the file says
 * False). One that matches no filter goes nowhere.
 *
 * A rule's values are regular expressions in RE2's syntax, which is Python's without look-around and
 * back-references. One matches only if it matches the *whole* value, in the same case: `hostname: leaf-01` is
 * not leaf-011, and `leaf-.*` is what NetQ's documents write for "begins with". Case does not count in host
 * names, nor after `(?i)` at the beginning. As in NetQ, the bare name of a severity, in capitals or not,
 * means it or worse; `(WARNING)` means just it.
 *
 * `None` sends nowhere, an empty output to syslog only, a list to those and syslog, `ALL` to all and syslog.
 * An integration gets nothing below its own `severity` (but the ends of troubles, if it keeps incidents).
 * Silences are judged by the time of the event, so that it does not matter when, or by which server, they are
 * asked. Never throws, whatever the event.
 */
export function routeEvent(event: Event, settings: NotifierSettings): ReadonlyMap<string, ReceiverRoute> {
  const route = findSilence(event, settings) === undefined ? {} : ({ silenced: true } as const)
  const routes = new Map<string, ReceiverRoute>()
  for (const filter of settings.filters) {
    if (findMismatches(filter.rule, event).length > 0) continue
    for (const name of listFilterReceivers(filter, settings)) {
      if (routes.has(name) || getUnmetSeverity(event, name, settings)) continue
      routes.set(name, { filter: filter.name, ...route })
    }
    if (filter.terminateOnMatch) break
  }
  return routes
}

/** The name of the silence that an event falls under. */
function findSilence(event: Event, { silences }: NotifierSettings): string | undefined {
  return silences.find(({ rule, until }) => event.time < until && findMismatches(rule, event).length === 0)
    ?.name
}

/** What `routesOf` decides, and why. */
export interface RoutingExplanation {
  /** The names of the receivers. */
  readonly sentTo: readonly string[]
  /** The silence that keeps it from them; null: none. */
  readonly silence: string | null
  readonly lines: readonly string[]
}

/** For `netq config ts notifier explain`. */
export function explainRouting(event: Event, settings: NotifierSettings): RoutingExplanation {
  const names = [...routeEvent(event, settings).keys()]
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
    const [mismatch] = findMismatches(filter.rule, event)
    if (mismatch !== undefined) {
      lines.push(`Filter ${filter.name}: no match (${mismatch})`)
      continue
    }
    matched = true
    if (filter.terminateOnMatch) terminatedBy = filter.name
    lines.push(`Filter ${filter.name}: matches ${formatRuleKeys(filter.rule)}, ${formatOutput(filter)}`)
    for (const name of listFilterReceivers(filter, settings)) {
      const minSeverity = getUnmetSeverity(event, name, settings)
      if (minSeverity)
        lines.push(`  not sent to ${name}: ${event.severity} is below its minimum severity ${minSeverity}`)
    }
  }
  if (!matched) lines.push('No filter matches')
  return lines
}

const formatRuleKeys = (rule: FilterRule) => {
  const keys = Object.keys(rule)
  return keys.length === 0 ? '(empty rule)' : `(${keys.join(', ')})`
}

function formatOutput({ output, terminateOnMatch }: NotifierFilter): string {
  const continuation = terminateOnMatch ? '' : '; matching continues'
  if (typeof output === 'string') return `output ${output}${continuation}`
  return `${output.length === 0 ? 'no output: syslog only' : `output ${output.join(', ')}`}${continuation}`
}

/** The names of the receivers that a filter sends to. */
function listFilterReceivers(
  { output }: NotifierFilter,
  { integrations, syslogServer }: NotifierSettings,
): string[] {
  if (output === 'None') return []
  const syslogReceivers = syslogServer ? ['syslog', 'syslog-server'] : ['syslog']
  const listed = output === 'ALL' ? integrations.map(({ name }) => name) : output
  return [...syslogReceivers, ...listed.filter((name) => !syslogReceivers.includes(name))]
}

/** The severity of the receiver, if the event does not reach it. */
function getUnmetSeverity(
  event: Event,
  name: string,
  { integrations }: NotifierSettings,
): Severity | undefined {
  const integration = integrations.find((entry) => entry.name === name)
  return integration && !meetsMinSeverity(event, integration) ? integration.severity : undefined
}

/** Why a rule does not match: a reason for each of its keys that does not. */
function findMismatches(rule: FilterRule, event: Event): string[] {
  return (Object.entries(rule) as [RuleKey, string][]).flatMap(([key, expected]) => {
    const value = getRuleField(event, key)
    if (key === 'severity') {
      const minSeverity = SEVERITIES.indexOf(expected.toUpperCase() as Severity)
      if (minSeverity >= 0) {
        return SEVERITIES.indexOf(event.severity) >= minSeverity
          ? []
          : [`severity ${value} is below ${expected}`]
      }
    }
    // Host names are kept in lower case; build f0105f5 told of them as they were, and filters may be of then.
    const pattern = key === 'hostname' ? `(?i)${expected}` : expected
    return isFullMatch(pattern, value) ? [] : [`${key} ${JSON.stringify(value)} does not match ${expected}`]
  })
}

function getRuleField(event: Event, key: RuleKey): string {
  if (key !== 'ifname') return String(event[key])
  // What is left of `Link leaf01 swp5` after the type and the host.
  const prefix = `${event.type} ${event.hostname} `
  return event.subject.startsWith(prefix) ? event.subject.slice(prefix.length) : ''
}

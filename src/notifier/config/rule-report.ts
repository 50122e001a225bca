import { toPrintable } from '../../base/text/format/table.ts'
import { findSelectorProblem, isLabelSelector, type LabeledNode } from '../../base/text/net/node-selector.ts'
import { validateRegex } from '../../base/text/parse/regex.ts'
import {
  FILTER_RULE_KEYS,
  type FilterRule,
  SEVERITIES,
  type Severity,
} from '../../protocol/alerts/notifications.ts'
import { type CommandResult, commandResults } from '../../protocol/messages/command-results.ts'
import { ApiError, apiErrors } from '../../protocol/messages/errors.ts'
import { selectRuleHosts } from '../../protocol/notifier/rule-hosts.ts'
import { hasSilenceEnded } from '../../protocol/notifier/silence.ts'
import type { StoreReader } from '../../protocol/read-model.ts'
import { describeSelectors, requireValidSelector } from '../../settings/labels/selectors.ts'
import { findRuleProblem, listRegexMatches } from '../../settings/notifier/rule-problems.ts'
import { EVENT_TYPES } from '../../tables/core/table.ts'
import { linkTable } from '../../tables/link/link.ts'
import type { NotifierFilter, NotifierSettings } from './parse.ts'

const MAX_EXAMPLES = 8

/** The host of the events about the cluster itself. */
const CLUSTER: LabeledNode = { hostname: 'cluster' }

const toWarning = (text: string) => commandResults.create('rule-doubtful', { warning: toPrintable(text) })

const toMatches = (what: string, names: readonly string[]) =>
  commandResults.create('rule-matches', { what, count: names.length, examples: names.slice(0, MAX_EXAMPLES) })

/** Throws ApiError if the value in a command can never match. Otherwise returns any warning about it. */
export function vetRuleValue(
  [key, pattern]: readonly [string, string],
  nodes: readonly LabeledNode[],
): CommandResult[] {
  if (key === 'hostname') requireValidSelector(pattern)
  const problem = findRuleProblem(
    key,
    pattern,
    nodes.map(({ hostname }) => hostname),
  )
  if (problem?.isFatal)
    throw new ApiError(apiErrors.create('rule-never-matches', { problem: toPrintable(problem.text) }))
  return problem ? [toWarning(problem.text)] : []
}

/** Describes what a valid rule matches now, so that a typing error shows immediately. */
export async function describeRule(
  rule: FilterRule,
  nodes: readonly LabeledNode[],
  reader: Pick<StoreReader, 'scan'>,
): Promise<CommandResult[]> {
  const { hostname, type, severity, ifname } = rule
  const hosts = selectRuleHosts(rule, nodes)
  const results = describeSelectors([hostname ?? ''], nodes)
  if (hostname !== undefined && !isLabelSelector(hostname)) {
    if (hosts.length > 0) results.push(toMatches('node', hosts))
    // One mistyped name in a list must not hide behind the others.
    const parts = hostname.split('|')
    const names = hostname.includes('(') || parts.some(validateRegex) ? [hostname] : parts
    results.push(...names.flatMap((name) => listHostWarnings(name, nodes)).map(toWarning))
  }
  const types = type === undefined ? [] : listRegexMatches(type, EVENT_TYPES)
  if (types.length > 0) results.push(toMatches('event type', types))
  const levels = severity === undefined ? [] : listMatchingSeverities(severity)
  if (levels.length > 0) results.push(toMatches('severity level', levels))
  // In other events, `ifname` is a session, a service or a sensor.
  const isAboutPorts = type === undefined || types.includes('Link') || types.includes('Port')
  if (ifname === undefined || ifname.includes(' ') || !isAboutPorts || hosts.length === 0) return results
  const names = new Set<string>()
  for await (const { rows } of reader.scan([linkTable.name], hosts, { ignoresKeys: true }))
    for (const { row } of rows) names.add(String(row.interface))
  const ports = listRegexMatches(ifname, [...names].sort())
  return [
    ...results,
    ports.length > 0
      ? toMatches('interface name', ports)
      : toWarning(`no interface matches ${ifname}. To list the interfaces: netq show interfaces`),
  ]
}

function listMatchingSeverities(pattern: string): string[] {
  const minimum = SEVERITIES.indexOf(pattern.toUpperCase() as Severity)
  return minimum < 0 ? listRegexMatches(pattern, SEVERITIES) : SEVERITIES.slice(minimum)
}

/** Not an error: the node may be installed later, or be a neighbor without an agent. */
function listHostWarnings(pattern: string, nodes: readonly LabeledNode[]): string[] {
  const isSelector = isLabelSelector(pattern)
  if (selectRuleHosts({ hostname: pattern }, isSelector ? nodes : [...nodes, CLUSTER]).length > 0) return []
  const simplify = (name: string) => name.toLowerCase().replace(/[\\.].*|[-_]|(?<!\d)0+/g, '')
  const stem = simplify(pattern)
  const similar = nodes
    .map(({ hostname }) => hostname)
    .filter((name) => stem && simplify(name).startsWith(stem))
  const advice = similar.length > 0 ? `. Similar names: ${similar.slice(0, 3).join(', ')}` : ''
  return [findSelectorProblem(pattern) ?? `no node matches the rule hostname ${pattern}${advice}`]
}

/** Warns of a filter that no event reaches, because an earlier one takes all that it would match. */
function listOrderWarnings(filter: NotifierFilter, filters: readonly NotifierFilter[]): string[] {
  const earlier = filters
    .slice(0, filters.indexOf(filter))
    .find(
      ({ rule, terminateOnMatch }) =>
        terminateOnMatch &&
        FILTER_RULE_KEYS.every((key) => [undefined, '.*', filter.rule[key]].includes(rule[key])),
    )
  // `default` is only there for what is left.
  if (!earlier || filter.name === 'default') return []
  return [
    `no event reaches the filter ${filter.name}, because ${earlier.name} matches first. To move it: netq add filter ${filter.name} before ${earlier.name}`,
  ]
}

export const describeFilterOrder = (
  filter: NotifierFilter,
  filters: readonly NotifierFilter[],
): CommandResult[] => listOrderWarnings(filter, filters).map(toWarning)

/** Lists the filters and silences that have no effect at present, however they were added. */
export function listIdleRuleWarnings(
  { filters, silences }: NotifierSettings,
  nodes: readonly LabeledNode[],
  now: number,
): string[] {
  const entries = [...filters, ...silences.filter((silence) => !hasSilenceEnded(silence, now))]
  const patterns = new Set(entries.flatMap(({ rule }) => rule.hostname ?? []))
  return [
    ...[...patterns].flatMap((pattern) => listHostWarnings(pattern, nodes)),
    ...filters.flatMap((filter) => listOrderWarnings(filter, filters)),
  ].map(toPrintable)
}

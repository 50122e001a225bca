import { formatGlobSuggestion } from '../../base/text/parse/glob-suggestions.ts'
import { type QueryWarning, queryWarnings } from '../../protocol/messages/query-warnings.ts'
import { type MeasurementFeed, OBJECT_KINDS, type ThresholdEvent } from './events.ts'
import type { ThresholdRule } from './schema.ts'

/** How much current data a threshold rule has. Each count is a subset of the one before. */
export interface RuleCoverage {
  readonly rule: ThresholdRule
  /** Undefined if a later release added the rule. */
  readonly event: ThresholdEvent | undefined
  /** The hosts in the scope. */
  readonly hosts: readonly string[]
  /** Those with a current sample or table. */
  readonly reportingHosts: Set<string>
  /** Their objects that can have the event's value. */
  objects: number
  objectsInScope: number
  /** The objects that have a value and a threshold at present. */
  matches: number
  /** The first of those, such as `leaf01 swp1`. */
  readonly examples: string[]
  /** The polled devices that do not provide the event's data. */
  readonly exemptHosts?: ReadonlySet<string>
  /** For suggestions: all hosts, and some of the objects outside the scope. */
  readonly knownHosts: readonly string[]
  readonly otherObjects: Set<string>
}

const STATISTICS_HINT = 'On each node, run netq config add stats, then: netq config restart agent'
const AGENT_HINT = 'Check their status and version: netq show agents'

/** What a host in the scope lacks. `isUniversal` is set if every host can send it. */
const FEED_HELP: Readonly<Record<MeasurementFeed, { data: string; hint?: string; isUniversal?: true }>> = {
  resources: { data: 'resource samples', hint: AGENT_HINT, isUniversal: true },
  interfaces: { data: 'interface statistics', hint: STATISTICS_HINT, isUniversal: true },
  hardware: { data: 'driver counters', hint: `The driver must have them. ${STATISTICS_HINT}` },
  sensors: { data: 'sensor readings' },
  optics: { data: 'transceiver readings' },
  'sensor-states': { data: 'sensor states', hint: AGENT_HINT, isUniversal: true },
  'bgp-prefixes': { data: 'BGP sessions', hint: AGENT_HINT, isUniversal: true },
  'bgp-drops': { data: 'BGP sessions', hint: AGENT_HINT, isUniversal: true },
}

const MAX_LISTED_HOSTS = 5

export function buildCoverageWarnings(coverage: RuleCoverage): QueryWarning[] {
  const { rule, event, hosts, reportingHosts, matches } = coverage
  const { name } = rule
  if (!event || matches === 0)
    return [queryWarnings.create('tca-without-data', { name, reason: explainMissingData(coverage) })]
  const { data, hint = '', isUniversal } = FEED_HELP[event.feed]
  const missing = hosts.filter(
    (hostname) => !reportingHosts.has(hostname) && !coverage.exemptHosts?.has(hostname),
  )
  if (!isUniversal || missing.length === 0) return []
  const facts = { name, count: missing.length, hosts: missing.slice(0, MAX_LISTED_HOSTS), data, hint }
  return [queryWarnings.create('tca-partial-data', facts)]
}

function explainMissingData(coverage: RuleCoverage): string {
  const { rule, event, hosts, reportingHosts, objects, objectsInScope } = coverage
  if (!event) return `this release does not know the event ${rule.eventId}`
  if (hosts.length === 0)
    return `no host matches ${rule.hostname}${formatGlobSuggestion(rule.hostname, coverage.knownHosts)}`
  const { data, hint } = FEED_HELP[event.feed]
  if (reportingHosts.size === 0 && hosts.every((hostname) => coverage.exemptHosts?.has(hostname)))
    return `the polled devices in its scope provide no ${data}`
  if (reportingHosts.size === 0) return `no host in its scope has current ${data}${hint ? `. ${hint}` : ''}`
  const { noun } = OBJECT_KINDS[event.object]
  if (objects > 0 && objectsInScope === 0)
    return `no ${noun} with ${event.quantity} data matches ${rule.object}${formatGlobSuggestion(rule.object, coverage.otherObjects)}`
  const limit = rule.threshold === undefined ? ' and a vendor limit' : ''
  return `no ${noun} in its scope has a current value${limit} for ${event.quantity}`
}

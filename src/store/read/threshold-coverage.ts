import type { AgentRecord } from '../../protocol/read-model.ts'
import type { RuleCoverage } from '../../settings/thresholds/coverage.ts'
import { findThresholdEvent } from '../../settings/thresholds/events.ts'
import { findVendorLimit, type HostMeasurements } from '../../settings/thresholds/measurements.ts'
import type { ThresholdRule } from '../../settings/thresholds/schema.ts'
import { compileScope, type ScopeMatcher } from '../../settings/thresholds/scope.ts'
import type { StoreHandle } from '../client/local-connection.ts'
import { readIntegrationNames, readThresholdRules } from '../settings/read.ts'
import { MeasurementReader, providesFeed } from './measurement-reader.ts'

/** Bounds the samples in memory. */
const HOSTS_PER_READER = 100
const MAX_EXAMPLES = 5
const MAX_OTHER_OBJECTS = 500

export interface ThresholdOverview {
  readonly rules: readonly RuleCoverage[]
  /** The names of all integrations. */
  readonly channels: readonly string[]
}

/** Reads the rules whose names are wanted, and counts the data that each one matches. */
export async function readThresholdOverview(
  handle: StoreHandle,
  isWanted: (name: string) => boolean,
  agents: readonly AgentRecord[],
  now: number,
): Promise<ThresholdOverview> {
  const [rules, channels] = await Promise.all([readThresholdRules(handle), readIntegrationNames(handle)])
  const wanted = rules.filter(({ name }) => isWanted(name))
  return { rules: await readCoverage(handle, wanted, agents, now), channels }
}

export async function readCoverage(
  handle: StoreHandle,
  rules: readonly ThresholdRule[],
  agents: readonly AgentRecord[],
  now: number,
): Promise<RuleCoverage[]> {
  const knownHosts = agents.map(({ hostname }) => hostname)
  const entries = rules.map((rule) => {
    const scope = compileScope(rule, agents)
    const hosts = knownHosts.filter(scope.matchesHost)
    const counts = { reportingHosts: new Set<string>(), objects: 0, objectsInScope: 0, matches: 0 }
    const names = { examples: [], knownHosts, otherObjects: new Set<string>() }
    const event = findThresholdEvent(rule.eventId)
    const exemptHosts = new Set(
      agents.flatMap((agent) => (event && !providesFeed(agent, event.feed) ? agent.hostname : [])),
    )
    return { scope, coverage: { rule, event, hosts, exemptHosts, ...counts, ...names } }
  })
  for (const [feed, group] of Map.groupBy(entries, ({ coverage }) => coverage.event?.feed)) {
    if (feed === undefined) continue
    const wanted = agents.filter(({ hostname }) => group.some(({ scope }) => scope.matchesHost(hostname)))
    for (let i = 0; i < wanted.length; i += HOSTS_PER_READER)
      for await (const host of new MeasurementReader(feed).read(
        handle,
        wanted.slice(i, i + HOSTS_PER_READER),
        now,
      ))
        for (const { scope, coverage } of group) countMatches(coverage, scope, host)
  }
  return entries.map(({ coverage }) => coverage)
}

function countMatches(coverage: RuleCoverage, scope: ScopeMatcher, host: HostMeasurements): void {
  if (!scope.matchesHost(host.hostname)) return
  const rule = coverage.rule
  const event = coverage.event!
  coverage.reportingHosts.add(host.hostname)
  for (const object of host.objects) {
    if (!(event.metric in object.values)) continue
    coverage.objects++
    if (!scope.matchesObject(object)) {
      if (coverage.otherObjects.size < MAX_OTHER_OBJECTS)
        coverage.otherObjects.add(object.name).add(object.alias ?? object.name)
      continue
    }
    coverage.objectsInScope++
    const threshold = rule.threshold ?? findVendorLimit(object, event)
    if (object.values[event.metric] === undefined || threshold === undefined) continue
    if (coverage.matches++ < MAX_EXAMPLES) coverage.examples.push(`${host.hostname} ${object.label}`.trim())
  }
}

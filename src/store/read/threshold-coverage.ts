import type { AgentRecord } from '../../model/queries/store-reader.ts'
import { findThresholdEvent, type ThresholdEvent } from '../../model/thresholds/events.ts'
import { findVendorLimit, type HostMeasurements } from '../../model/thresholds/measurements.ts'
import type { ThresholdRule } from '../../model/thresholds/rule.ts'
import { compileScope, type ScopeMatcher } from '../../model/thresholds/scope.ts'
import type { StoreHandle } from '../client/local-connection.ts'
import { readIntegrationNames, readThresholdRules } from '../settings/read.ts'
import { MeasurementReader } from './measurement-reader.ts'

/** Bounds the samples in memory. */
const HOSTS_PER_READER = 100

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
}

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

async function readCoverage(
  handle: StoreHandle,
  rules: readonly ThresholdRule[],
  agents: readonly AgentRecord[],
  now: number,
): Promise<RuleCoverage[]> {
  const entries = rules.map((rule) => {
    const scope = compileScope(rule, agents)
    const hosts = agents.map(({ hostname }) => hostname).filter(scope.matchesHost)
    const counts = { reportingHosts: new Set<string>(), objects: 0, objectsInScope: 0, matches: 0 }
    return { scope, coverage: { rule, event: findThresholdEvent(rule.eventId), hosts, ...counts } }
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
  const [rule, event] = [coverage.rule, coverage.event!]
  coverage.reportingHosts.add(host.hostname)
  for (const object of host.objects) {
    if (!(event.metric in object.values)) continue
    coverage.objects++
    if (!scope.matchesObject(object.name)) continue
    coverage.objectsInScope++
    const threshold = rule.threshold ?? findVendorLimit(object, event)
    if (object.values[event.metric] !== undefined && threshold !== undefined) coverage.matches++
  }
}

import { formatShortList } from '../../base/text/format/short-list.ts'
import { toPrintable } from '../../base/text/format/table.ts'
import { planRules } from '../../checks/flows/intent-rules.ts'
import { planLearnedFlows } from '../../checks/flows/learned-flows.ts'
import { planServiceFlows } from '../../checks/flows/service-flows.ts'
import { assessCapacity, type PortLoad } from '../../network/analysis/capacity.ts'
import type { ImpactFinding } from '../../network/analysis/failure.ts'
import { assessImpact, type Impact, summarizeImpact } from '../../network/analysis/impact.ts'
import { assessOpenFaults, type OpenAlert } from '../../network/analysis/open-faults.ts'
import type { PairListener } from '../../network/analysis/pair-impact.ts'
import { formatPort } from '../../network/analysis/port-map.ts'
import { findPaths } from '../../network/graph/path-model.ts'
import { isFlapping } from '../../protocol/alerts/resolution-wait.ts'
import { type QueryWarning, queryWarnings } from '../../protocol/messages/query-warnings.ts'
import type { AlertOverview } from '../../protocol/read-model.ts'
import { MisreadDetector } from '../../protocol/stats/misread-counters.ts'
import { isSampleStale } from '../../protocol/stats/samples.ts'
import { measureInterfaces } from '../../settings/thresholds/measurements.ts'
import { bgpPrefixesTable } from '../../tables/routing/bgp.ts'
import { buildAlertingWarnings } from '../alerts/warnings.ts'
import type { QueryDataSources } from '../core/handler.ts'
import { loadReachability } from './baseline-handler.ts'
import { type FailureSelection, resolveFailure } from './impact-selection.ts'

/** For all attempts together. It leaves time to load the model before the client gives up. */
export const MAX_ASSESSMENT_MS = 30_000

export interface Assessment {
  readonly impact: Impact
  readonly warnings: readonly QueryWarning[]
}

interface AssessmentRequest {
  readonly selection: FailureSelection
  readonly at: number
  readonly isPast: boolean
  /** Called at the start of each attempt, which reports its pairs again. */
  createPairListener(): PairListener | undefined
}

/** Assesses the paths, and then the open faults and the capacity of those that survive. */
export async function assessFailure(
  request: AssessmentRequest,
  sources: QueryDataSources,
): Promise<Assessment> {
  const { at } = request
  const overview = await sources.store.alerts()
  const impact = await assessPaths(request, await listOpenAlerts(overview, sources), sources)
  sources.lease?.release()
  if (impact.detour.size === 0) return { impact, warnings: [] }
  const loads = await readLoads(impact, request, sources)
  const { findings, unmeasured } = assessCapacity(impact.shifts, (port) => loads.get(formatPort(port)) ?? {})
  const ports = toPrintable(formatShortList(unmeasured.map(formatPort)))
  return {
    impact: summarizeImpact([...impact.findings, ...findings], impact.counts),
    warnings: [
      ...(unmeasured.length > 0 ? [queryWarnings.create('capacity-unknown', { ports })] : []),
      ...buildAlertingWarnings(overview, at),
    ],
  }
}

/** Gives way to the monitor between steps, and starts over if one of its polls has changed the paths. */
async function assessPaths(
  { selection, at, isPast, createPairListener }: AssessmentRequest,
  alerts: readonly OpenAlert[],
  sources: QueryDataSources,
): Promise<Impact> {
  const calledAt = performance.now()
  // The history can be queried while the store is down.
  const declared = await (isPast ? sources.intent().catch(() => []) : sources.intent())
  const rules = declared.filter(({ kind }) => kind !== 'anycast')
  let deadline: number | undefined
  for (let isRestart = false; ; isRestart = true) {
    const time = isRestart ? at + Math.round(performance.now() - calledAt) : at
    const snapshot = (
      await loadReachability(sources, time, { otherTables: [bgpPrefixesTable], rules })
    ).detach()
    deadline ??= performance.now() + MAX_ASSESSMENT_MS
    const failure = resolveFailure(snapshot, selection)
    const onPair = createPairListener()
    if (Array.isArray(failure)) return summarizeImpact(failure)
    const flows = [
      ...planRules(snapshot, rules),
      ...planLearnedFlows(snapshot),
      ...planServiceFlows(snapshot),
    ]
    const paths = findPaths(snapshot)
    const steps = assessImpact(snapshot, failure, onPair, alerts.length > 0, flows)
    for (const { revision } = paths; paths.revision === revision; ) {
      const { done, value } = steps.next()
      if (done) {
        const faults = assessOpenFaults(snapshot, failure, value, alerts)
        const { shifts, detour } = value
        return { ...summarizeImpact([...value.findings, ...faults], value.counts), shifts, detour }
      }
      await sources.lease?.giveWay()
      if (performance.now() <= deadline) continue
      createPairListener()
      return summarizeImpact([isRestart ? KEEPS_CHANGING : TOO_LARGE])
    }
  }
}

const TOO_LARGE: ImpactFinding = {
  result: 'unknown',
  code: 'too-large',
  nodes: [],
  reason: `the paths could not all be assessed in ${MAX_ASSESSMENT_MS / 1000} s`,
}

const KEEPS_CHANGING: ImpactFinding = {
  result: 'unknown',
  code: 'not-current',
  nodes: [],
  reason: `the paths kept changing for ${MAX_ASSESSMENT_MS / 1000} s; try again once the network has settled`,
}

/** A link that flaps counts also while it is up. */
async function listOpenAlerts({ alerts }: AlertOverview, sources: QueryDataSources): Promise<OpenAlert[]> {
  const open = alerts.filter(({ state }) => state !== 'resolved')
  // The row of a large alert lists only its first conditions.
  const members = open.some(({ omitted }) => omitted) ? await sources.alertMembers?.('all') : undefined
  const membersByAlert = Map.groupBy(members ?? [], ({ alertId }) => alertId)
  return open.map(({ id, conditions, recurrence }) => ({
    id,
    conditions: [
      ...conditions.filter(({ clearedAt }) => clearedAt === undefined || isFlapping(recurrence)),
      ...(membersByAlert.get(id) ?? []).map(({ condition }) => condition),
    ],
  }))
}

/** Returns the loads of the ports on the nodes whose traffic shifts, by `formatPort`. */
async function readLoads(
  { shifts }: Impact,
  { at, isPast }: AssessmentRequest,
  { samples }: QueryDataSources,
): Promise<Map<string, PortLoad>> {
  const hostnames = [...new Set(shifts.flatMap(({ from }) => from.map(({ hostname }) => hostname)))]
  // The history can be queried while the store is down.
  const byHost = await (isPast
    ? samples.readInterfacesAt(at, hostnames).catch(() => [])
    : samples.readLatest('interfaces', hostnames))
  const loads = new Map<string, PortLoad>()
  const toBits = (amount: number | undefined, bitsPerUnit: number) => amount && amount * bitsPerUnit
  for (const [hostname, sample] of byHost) {
    if (isSampleStale('interfaces', sample.time, at)) continue
    for (const { name, values } of measureInterfaces(sample, sample.previous, new MisreadDetector()))
      loads.set(formatPort({ hostname, interface: name }), {
        send: toBits(values.tx_bytes, 8),
        receive: toBits(values.rx_bytes, 8),
        speed: toBits(sample.data.get(name)!.speed_mbps, 1e6),
      })
  }
  return loads
}

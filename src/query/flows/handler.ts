import { formatAge } from '../../base/text/format/duration.ts'
import { naturalCompare } from '../../base/text/format/natural-sort.ts'
import { formatShortList } from '../../base/text/format/short-list.ts'
import { classifyFlow, describeFlow, FLOW_STATES, type FlowStatus } from '../../checks/flows/flow-status.ts'
import { evaluateRules } from '../../checks/flows/intent-rules.ts'
import { evaluateLearnedFlows } from '../../checks/flows/learned-flows.ts'
import type { ProbedRule } from '../../checks/flows/probe-verdicts.ts'
import { evaluateServiceFlows } from '../../checks/flows/service-flows.ts'
import { listFlowWarnings } from '../../checks/reachability.ts'
import { Baseline } from '../../network/expectations/baseline.ts'
import { getOwnName } from '../../network/expectations/intent/rule-pairs.ts'
import type { RulePlan } from '../../network/expectations/intent/rule-plan.ts'
import { createServicePlanner } from '../../network/expectations/kubernetes/service-plans.ts'
import { getEndpointName } from '../../network/graph/endpoints.ts'
import { queryWarnings } from '../../protocol/messages/query-warnings.ts'
import { builtinQueries } from '../../protocol/query/specs.ts'
import { FLOW_ORIGINS, formatService } from '../../settings/intent/schema.ts'
import { createNameFilter } from '../../tables/core/filters.ts'
import { loadReachability } from '../checks/baseline-handler.ts'
import { defineQuery, readSelectedHosts, renderResultTable } from '../core/handler.ts'
import {
  createArraySchema,
  createEnumSchema,
  examplePathSchema,
  nullableNumberSchema,
  nullableStringSchema,
  numberSchema,
  orNull,
  stringSchema,
} from '../core/json-schema.ts'
import { defineColumns, toHeaders, withFormat } from '../core/result-columns.ts'
import { parseTimeRange } from '../core/time-range.ts'
import { readOutages } from '../outages/read-outages.ts'
import { AvailabilityMeter } from './availability.ts'

const DEFAULT_RANGE_MS = 86_400_000
/** Each costs a trace, on the thread that alerts wait for. */
const MAX_LISTED_FLOWS = 1000

const listSchema = createArraySchema(stringSchema)
const secondsSchema = withFormat(numberSchema, 'seconds')
const SCHEMA = {
  name: 'flows',
  columns: defineColumns({
    name: 'Flow',
    from: 'From',
    to: 'To',
    service: 'Service',
    state: 'State',
    availabilityPercent: 'Availability',
    outageCount: 'Outages',
    downSeconds: 'Down',
    unknownSeconds: 'Unknown',
    reason: 'Reason',
    path: 'Path',
  }),
  fields: {
    name: stringSchema,
    origin: createEnumSchema(...FLOW_ORIGINS),
    from: listSchema,
    to: listSchema,
    service: stringSchema,
    state: createEnumSchema(...FLOW_STATES),
    reason: nullableStringSchema,
    path: { ...listSchema, description: 'The nodes on one path of one pair, if possible a failing one' },
    examplePath: orNull(examplePathSchema),
    probedFrom: listSchema,
    availabilityPercent: {
      ...withFormat(nullableNumberSchema, 'percent'),
      description: 'The share of the known time in which no outage had the flow',
    },
    outageCount: numberSchema,
    outageIds: listSchema,
    downSeconds: secondsSchema,
    unknownSeconds: secondsSchema,
  },
}

const listEnds = ({ sources, destinations }: RulePlan): string[] => [
  ...sources.map(getEndpointName),
  ...destinations.map((one) => getOwnName(one) ?? one.target),
]

/** Handles `show flows`. A hostname selects the flows that begin or end at the node, or behind it. */
export const flowsHandler = defineQuery(builtinQueries.flows, SCHEMA, async (params, sources, at) => {
  const { agents, health, hostWarnings } = await readSelectedHosts(sources.store, params, at)
  const { from, to } = parseTimeRange(params, at) ?? { from: at - DEFAULT_RANGE_MS, to: at }
  const range = { from, to: Math.min(to, at) }
  const meter = new AvailabilityMeter(await readOutages(sources, range, at), range)
  const rules = (await sources.intent()).filter(({ kind }) => kind !== 'anycast')
  const snapshot = await loadReachability(sources, at, { rules })
  const isNamed = createNameFilter(params.args, 'name')
  const selected = new Set(agents.map((one) => one.hostname))
  const isOnSelected = (flow: RulePlan) =>
    params.hostname === undefined ||
    [...flow.sources, ...flow.destinations.flatMap(({ owner, host }) => owner ?? host ?? [])].some(
      ({ hostname }) => selected.has(hostname),
    ) ||
    flow.destinations.some(({ service }) => service?.announcers.some((name) => selected.has(name)))
  const all: ProbedRule[] = [
    ...evaluateRules(snapshot, rules),
    ...evaluateLearnedFlows(snapshot),
    ...evaluateServiceFlows(snapshot),
  ]
  const flows = all.filter((one) => one.rule.kind === 'reach' && isNamed(one.rule.name) && isOnSelected(one))
  const rank = ({ state }: Pick<FlowStatus, 'state'>) => FLOW_STATES.indexOf(state)
  const records = flows
    .map((flow) => ({ flow, order: rank(classifyFlow(snapshot, flow)) }))
    .sort((a, b) => a.order - b.order)
    .slice(0, params.args.count === true ? 0 : MAX_LISTED_FLOWS)
    .map(({ flow }) => toRecord(flow, describeFlow(snapshot, flow), meter, range.to === at))
    .sort((a, b) => rank(a) - rank(b) || naturalCompare(a.name, b.name))
  const isTruncated = params.args.count !== true && flows.length > records.length
  const unwatched = createServicePlanner(snapshot)?.unwatched.length ?? 0
  const warnings = [
    ...hostWarnings,
    ...listFlowWarnings(snapshot),
    ...(unwatched > 0 ? [queryWarnings.create('services-unwatched', { count: unwatched })] : []),
    ...(Baseline.of(snapshot.baseline).isFull ? [queryWarnings.create('baseline-full')] : []),
    ...(all.length === 0 ? [queryWarnings.create('no-flows')] : []),
    ...(health.areProbesOff && flows.some(({ rule }) => rule.probe)
      ? [queryWarnings.create('probes-off')]
      : []),
    ...(isTruncated ? [queryWarnings.create('flows-cut', { count: MAX_LISTED_FLOWS })] : []),
  ]
  const content = {
    headers: toHeaders(SCHEMA.columns),
    cells: () => records.map(toCells),
    records: () => records,
  }
  const table = { name: SCHEMA.name, count: flows.length, isTruncated, ...content }
  return renderResultTable(table, params, warnings, { health, at })
})

function getOrigin({ rule, learned }: RulePlan): (typeof FLOW_ORIGINS)[number] {
  if (learned) return learned.kind === 'kube' ? 'kubernetes' : 'learned'
  return rule.trace ? 'trace' : 'intent'
}

function toRecord(flow: ProbedRule, status: FlowStatus, meter: AvailabilityMeter, endsNow: boolean) {
  const { rule, probes = [] } = flow
  const isBroken = endsNow && ['dropped', 'lost', 'lost outside', 'unknown'].includes(status.state)
  const nodes = new Set([...listEnds(flow), ...status.path])
  // No outage is recorded for a service address until it is learned.
  const measured = flow.learned?.kind === 'kube' ? { since: Infinity, ...rule } : rule
  const { outageIds, downMs, unknownMs, ratio } = meter.measure(measured, nodes, isBroken)
  return {
    name: rule.name,
    origin: getOrigin(flow),
    from: rule.sources,
    to: rule.targets,
    service: formatService(rule),
    ...status,
    probedFrom: probes.map(({ source }) => source.hostname),
    // Rounded down, so that no outage reads as 100 %.
    availabilityPercent: ratio === null ? null : Math.floor(ratio * 100_000) / 1000,
    outageCount: outageIds.length,
    outageIds,
    downSeconds: Math.round(downMs / 1000),
    unknownSeconds: Math.round(unknownMs / 1000),
  }
}

function toCells(record: ReturnType<typeof toRecord>): string[] {
  const { name, from, to, service, state, availabilityPercent, outageCount, path, reason } = record
  return [
    ...[name, formatShortList(from), formatShortList(to), service, state],
    ...[availabilityPercent === null ? '-' : `${availabilityPercent}%`, String(outageCount)],
    ...[record.downSeconds, record.unknownSeconds].map((seconds) =>
      seconds > 0 ? formatAge(1000 * seconds) : '-',
    ),
    ...[reason ?? '-', path.join(' > ') || '-'],
  ]
}

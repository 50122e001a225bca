import { EXIT_STATUS } from '../../contracts/messages/exit-status.ts'
import { isReplicaStale } from '../../contracts/protocol/heartbeat-timing.ts'
import { builtinQueries } from '../../contracts/queries/specs.ts'
import {
  createFailure,
  IMPACT_CODES,
  IMPACT_RESULTS,
  type ImpactFinding,
  type ImpactResult,
} from '../../network/analysis/failure.ts'
import { assessImpact, type Impact, listStaleNodes, summarizeImpact } from '../../network/analysis/impact.ts'
import type { PairListener } from '../../network/analysis/pair-impact.ts'
import { isPhysicalType, PortMap } from '../../network/analysis/port-map.ts'
import type { NetworkState } from '../../network/state/network-state.ts'
import { getStringArgument } from '../../tables/core/filters.ts'
import { isBondType } from '../../tables/link/link.ts'
import { bgpPrefixesTable } from '../../tables/routing/bgp.ts'
import { naturalCompare } from '../../text/format/natural-sort.ts'
import { formatShortList } from '../../text/format/short-list.ts'
import { formatTable, toPrintable, truncatePrintable } from '../../text/format/table.ts'
import { buildResultJson, type QueryHandler, readSelectedHosts } from '../core/handler.ts'
import {
  booleanSchema,
  createArraySchema,
  createEnumSchema,
  createObjectSchema,
  nullableNumberSchema,
  nullableStringSchema,
  numberSchema,
  stringSchema,
} from '../core/json-schema.ts'
import { createListSchema, defineColumns, toHeaders } from '../core/result-columns.ts'
import { loadReachability } from './baseline-handler.ts'

/** For each result, with `detail`. */
const MAX_LISTED_PAIRS = 2000

const OUTCOMES: Readonly<Record<ImpactResult, { readonly exit: number; readonly headline: string }>> = {
  survives: { exit: EXIT_STATUS.success, headline: 'Safe: traffic survives on installed next hops' },
  reconvergence: { exit: EXIT_STATUS.negative, headline: 'Not safe: traffic needs reconvergence' },
  cut: { exit: EXIT_STATUS.negative, headline: 'Not safe: traffic is cut' },
  unknown: { exit: EXIT_STATUS.indeterminate, headline: 'Unknown: netq cannot tell what is lost' },
}

const resultSchema = createEnumSchema(...IMPACT_RESULTS)
const PAIR_COLUMNS = defineColumns({
  result: 'Result',
  from: 'From',
  source: 'Source',
  to: 'To',
  destination: 'Destination',
})
const SCHEMA = {
  name: 'impact',
  columns: defineColumns({
    result: 'Result',
    nodes: 'Affected',
    reason: 'Reason',
    pairs: 'Pairs',
    example: 'Example',
  }),
  fields: {
    result: resultSchema,
    code: createEnumSchema(...IMPACT_CODES),
    nodes: createArraySchema(stringSchema),
    reason: stringSchema,
    pairs: nullableNumberSchema,
    example: nullableStringSchema,
  },
  extraFields: {
    safe: { ...booleanSchema, description: 'True only if `result` is `survives`' },
    result: { ...resultSchema, description: 'The worst result' },
    headline: stringSchema,
    pairCounts: createObjectSchema(
      Object.fromEntries(IMPACT_RESULTS.map((result) => [result, numberSchema])),
    ),
    pairs: {
      ...createListSchema(
        {
          result: resultSchema,
          from: stringSchema,
          source: stringSchema,
          to: stringSchema,
          destination: stringSchema,
        },
        PAIR_COLUMNS,
      ),
      description: `Only with \`detail\`: at most ${MAX_LISTED_PAIRS} pairs for each result`,
    },
  },
}

/** Handles `show impact`. The selected nodes, or their links, fail together. */
export const impactHandler: QueryHandler = {
  name: builtinQueries.impact.name,
  command: { line: builtinQueries.impact, records: SCHEMA },
  hasVerdict: true,
  async execute(params, sources, at) {
    const { args, hostname } = params
    const { agents, health, hostWarnings: warnings } = await readSelectedHosts(sources.store, params, at)
    const nodes = hostname === undefined ? [] : agents.map((agent) => agent.hostname).sort(naturalCompare)
    const port = getStringArgument(args, 'physical-port')
    const listed = new Map(IMPACT_RESULTS.map((result) => [result, [] as Record<string, string>[]]))
    let isTruncated = false
    const listPair: PairListener = (from, to, result) => {
      const pairs = listed.get(result)!
      if (pairs.length === MAX_LISTED_PAIRS) isTruncated = true
      else pairs.push({ result, from: from.hostname, source: from.ip, to: to.hostname, destination: to.ip })
    }
    const problem = isReplicaStale(health, at)
      ? toUnknown('not-current', "this server's data is not current")
      : findSelectionProblem(hostname, nodes)
    const impact = problem
      ? summarizeImpact([problem])
      : assess(
          await loadReachability(sources, at, [bgpPrefixesTable]),
          nodes,
          port,
          args.detail ? listPair : undefined,
        )
    const { result, counts, findings } = impact
    const { exit } = OUTCOMES[result]
    const subject = `${port === undefined ? '' : `${truncatePrintable(port)} of `}${formatShortList(nodes)}`
    const headline = toPrintable(
      `${OUTCOMES[result].headline}${nodes.length > 0 ? ` without ${subject}` : ''}.`,
    )
    const pairs = [...listed.values()].flat()
    if (args.json !== true)
      return { text: formatImpact(headline, impact, pairs, isTruncated), warnings, exit }
    const content = {
      safe: result === 'survives',
      result,
      headline,
      pairCounts: counts,
      impact: findings.map(({ pairs = null, example = null, ...finding }) => ({
        ...finding,
        pairs,
        example,
      })),
      ...(args.detail === true && { pairs }),
    }
    return { json: buildResultJson(content, { isTruncated }, warnings, { health, at }), warnings, exit }
  },
}

const toUnknown = (code: ImpactFinding['code'], reason: string, nodes: string[] = []): ImpactFinding => ({
  result: 'unknown',
  code,
  nodes,
  reason,
})

function findSelectionProblem(
  hostname: string | undefined,
  nodes: readonly string[],
): ImpactFinding | undefined {
  if (hostname === undefined)
    return toUnknown('not-found', 'name the node that fails, as in: netq spine01 show impact')
  return nodes.length === 0
    ? toUnknown('not-found', `no agent matches ${truncatePrintable(hostname)}`)
    : undefined
}

function assess(
  snapshot: NetworkState,
  nodes: readonly string[],
  port: string | undefined,
  onPair: PairListener | undefined,
): Impact {
  const [stale, ports] = [listStaleNodes(snapshot, nodes), PortMap.of(snapshot)]
  if (stale.length > 0) return summarizeImpact(stale)
  if (port === undefined) return assessImpact(snapshot, createFailure(ports, nodes), onPair)
  const lacking = nodes.filter((hostname) => {
    const type = snapshot.findLink(hostname, port)?.type
    return !isPhysicalType(type) && !isBondType(type)
  })
  if (lacking.length > 0)
    return summarizeImpact([
      toUnknown('not-found', `no port or bond is named ${truncatePrintable(port)}`, lacking),
    ])
  const failed = nodes.flatMap((hostname) => ports.find({ hostname, interface: port }))
  return assessImpact(snapshot, createFailure(ports, [], failed), onPair)
}

function formatImpact(
  headline: string,
  { counts, findings }: Impact,
  pairs: readonly Record<string, string>[],
  isTruncated: boolean,
): string {
  const { survives, reconvergence, cut, unknown } = counts
  const summary = `Pairs that survive: ${survives}, need reconvergence: ${reconvergence}, are cut: ${cut}, unknown: ${unknown}\n`
  const cells = findings.map(({ result, nodes, reason, pairs = '-', example = '-' }) => [
    result,
    formatShortList(nodes) || '-',
    reason,
    String(pairs),
    example,
  ])
  return [
    `${headline}\n${survives + reconvergence + cut + unknown > 0 ? summary : ''}`,
    ...(cells.length > 0 ? [formatTable(toHeaders(SCHEMA.columns), cells)] : []),
    ...(pairs.length > 0 ? [formatTable(toHeaders(PAIR_COLUMNS), pairs.map(Object.values))] : []),
    ...(isTruncated ? [`Only ${MAX_LISTED_PAIRS} pairs are listed for each result.\n`] : []),
  ].join('\n')
}

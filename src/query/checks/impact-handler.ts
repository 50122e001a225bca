import { formatShortList } from '../../base/text/format/short-list.ts'
import { formatTable, toPrintable } from '../../base/text/format/table.ts'
import {
  IMPACT_CODES,
  IMPACT_RESULTS,
  type ImpactFinding,
  type ImpactResult,
  PAIR_RESULTS,
} from '../../network/analysis/failure.ts'
import { type Impact, summarizeImpact } from '../../network/analysis/impact.ts'
import type { PairListener } from '../../network/analysis/pair-impact.ts'
import { getEndpointName } from '../../network/graph/endpoints.ts'
import { isReplicaStale } from '../../protocol/core/heartbeat-timing.ts'
import { EXIT_STATUS } from '../../protocol/messages/exit-status.ts'
import { builtinQueries } from '../../protocol/query/specs.ts'
import { buildReplicaWarnings } from '../../store/read/replica-staleness.ts'
import {
  buildResultJson,
  buildUnknownHostWarnings,
  createHostFilter,
  type QueryHandler,
} from '../core/handler.ts'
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
import { assessFailure } from './impact-assessment.ts'
import { formatSelection, selectFailure } from './impact-selection.ts'

/** For each result, with `detail`. */
const MAX_LISTED_PAIRS = 2000

const OUTCOMES: Readonly<Record<ImpactResult, { readonly exit: number; readonly headline: string }>> = {
  survives: { exit: EXIT_STATUS.success, headline: 'Safe: traffic survives on installed next hops' },
  reconvergence: { exit: EXIT_STATUS.negative, headline: 'Not safe: traffic needs reconvergence' },
  degraded: { exit: EXIT_STATUS.negative, headline: 'Not safe: traffic takes an overloaded or faulty path' },
  cut: { exit: EXIT_STATUS.negative, headline: 'Not safe: traffic is cut' },
  unknown: { exit: EXIT_STATUS.indeterminate, headline: 'Unknown: netq cannot tell what is lost' },
}

const STALE_SERVER: ImpactFinding = {
  result: 'unknown',
  code: 'not-current',
  nodes: [],
  reason: "this server's data is not current",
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
    flows: createArraySchema(stringSchema),
  },
  extraFields: {
    safe: { ...booleanSchema, description: 'True only if `result` is `survives`' },
    result: { ...resultSchema, description: 'The worst result' },
    headline: stringSchema,
    pairCounts: createObjectSchema(Object.fromEntries(PAIR_RESULTS.map((result) => [result, numberSchema]))),
    pairs: {
      ...createListSchema(
        {
          result: createEnumSchema(...PAIR_RESULTS),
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

class PairListing {
  readonly byResult = new Map(PAIR_RESULTS.map((result) => [result, [] as Record<string, string>[]]))
  isTruncated = false

  readonly add: PairListener = (from, to, result) => {
    const pairs = this.byResult.get(result)!
    if (pairs.length === MAX_LISTED_PAIRS) this.isTruncated = true
    else
      pairs.push({
        result,
        from: getEndpointName(from),
        source: from.ip,
        to: getEndpointName(to),
        destination: to.ip,
      })
  }
}

/** Handles `show impact`. The selected nodes and links fail together. */
export const impactHandler: QueryHandler = {
  name: builtinQueries.impact.name,
  command: { line: builtinQueries.impact, records: SCHEMA },
  hasVerdict: true,
  async execute(params, sources, at) {
    const { args } = params
    const [agents, health] = await Promise.all([sources.store.agents(), sources.store.health()])
    const isNamed = createHostFilter(params)
    const warnings = [
      ...buildReplicaWarnings(health, at, isNamed),
      ...buildUnknownHostWarnings(
        agents.filter(({ hostname }) => isNamed(hostname)),
        params.hostname,
        health,
      ),
    ]
    const selection = selectFailure(params, agents)
    let listing = new PairListing()
    const createPairListener = () => {
      listing = new PairListing()
      return args.detail ? listing.add : undefined
    }
    const problems = isReplicaStale(health, at) ? [STALE_SERVER] : selection.problems
    const { impact, warnings: gaps } =
      problems.length > 0
        ? { impact: summarizeImpact(problems), warnings: [] }
        : await assessFailure(
            { selection, at, isPast: health.past !== undefined, createPairListener },
            sources,
          )
    warnings.push(...gaps)
    const { result, counts, findings } = impact
    const { exit } = OUTCOMES[result]
    const subject = formatSelection(selection)
    const headline = toPrintable(`${OUTCOMES[result].headline}${subject && ` without ${subject}`}.`)
    const pairs = [...listing.byResult.values()].flat()
    const { isTruncated } = listing
    if (args.json !== true)
      return { text: formatImpact(headline, impact, pairs, isTruncated), warnings, exit }
    const content = {
      safe: result === 'survives',
      result,
      headline,
      pairCounts: counts,
      impact: findings.map(({ pairs = null, example = null, flows = [], ...finding }) => ({
        ...finding,
        pairs,
        example,
        flows,
      })),
      ...(args.detail === true && { pairs }),
    }
    return { json: buildResultJson(content, { isTruncated }, warnings, { health, at }), warnings, exit }
  },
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

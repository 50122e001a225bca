import { ApiError, apiErrors } from '../../model/messages/errors.ts'
import { EXIT_STATUS } from '../../model/messages/exit-status.ts'
import { type QueryWarning, warningsToJson } from '../../model/messages/query-warnings.ts'
import { builtinQueries } from '../../model/queries/specs.ts'
import { EMPTY_HOP, getPathMtu, startPath, type TracePath } from '../../network/forwarding/path.ts'
import { findUnverifiedWarning, markUntraceable } from '../../network/forwarding/path-outcomes.ts'
import type { NetworkSnapshot } from '../../network/forwarding/snapshot.ts'
import { selectTargetAddress } from '../../network/forwarding/target-host.ts'
import { CheckSnapshot } from '../../network/state/snapshot.ts'
import { buildReplicaWarnings } from '../../store/read/replica-staleness.ts'
import { getStringArgument, parseMacArgument, parseVlanArgument } from '../../tables/core/filters.ts'
import { isRoutable, normalizeIp, parsePrefix } from '../../text/net/ip.ts'
import {
  buildUnknownHostWarnings,
  createHostFilter,
  type QueryHandler,
  type QueryParams,
} from '../core/handler.ts'
import {
  createEnumSchema,
  type JsonSchema,
  messageJsonSchema,
  nullableNumberSchema,
  nullableStringSchema,
  numberSchema,
  type ResultSchema,
  stringSchema,
  timestampSchema,
} from '../core/json-schema.ts'
import { defineColumns, withFormat } from '../core/result-columns.ts'
import { addLinkErrors, linkErrorsSchema } from './link-errors.ts'
import { parseTransport } from './packet-arguments.ts'
import { addProbeEvidence } from './probe-evidence.ts'
import { formatTrace, summarizeTrace } from './render.ts'
import { SnapshotLoader } from './snapshot-loader.ts'
import { type TraceRequest, type TraceResult, traceForward, traceReturn } from './trace.ts'

type Verdict = TracePath['end']['verdict']
const VERDICTS: readonly Verdict[] = ['delivered', 'dropped', 'unknown']
const EXIT_BY_VERDICT: Readonly<Record<Verdict, number>> = {
  delivered: EXIT_STATUS.success,
  dropped: EXIT_STATUS.negative,
  unknown: EXIT_STATUS.indeterminate,
}

/** Handles `netq trace`. A hostname before `trace` selects the paths through that host. */
export const traceHandler: QueryHandler = {
  name: builtinQueries.trace.name,
  command: { line: builtinQueries.trace, records: describeRecords() },
  hasVerdict: true,
  async execute(params, { store, samples }, at) {
    const [agents, health] = await Promise.all([store.agents(), store.health()])
    const loader = new SnapshotLoader(await CheckSnapshot.load([], store, agents, health, at), store)
    const matches = createHostFilter(params)
    const filterByHost = (result: TraceResult): TraceResult => ({
      ...result,
      paths: result.paths.filter(({ hops }) => hops.some(({ hostname }) => matches(hostname))),
    })
    const request = parseTraceRequest(params)
    const target = getStringArgument(params.args, 'target')
    const traced = await loader.run(async (network) => {
      const resolved = target === undefined ? request : resolveTarget(network, request, target)
      const forward = isResult(resolved) ? resolved : await traceForward(network, resolved)
      const isBidirectional = params.args.bidir === true && forward !== resolved
      const directions = isBidirectional ? [forward, await traceReturn(network, forward)] : [forward]
      return directions.map((result) => filterByHost(addProbeEvidence(network, result)))
    })
    // The counters are those of the present.
    const results = health.past ? traced : await addLinkErrors(traced, samples, at)
    const matchingAgents = agents.filter(({ hostname }) => matches(hostname))
    const hostWarnings = buildUnknownHostWarnings(matchingAgents, params.hostname, health)
    const warnings = [...buildReplicaWarnings(health, at), ...hostWarnings]
    const outcome = { warnings, exit: EXIT_BY_VERDICT[toVerdict(results)] }
    if (params.args.json === true) return { json: toTraceJson(results, warnings, at), ...outcome }
    return { text: formatResults(results, params), ...outcome }
  },
}

function parseTraceRequest({ args }: QueryParams): TraceRequest {
  const [from, vrf] = [getStringArgument(args, 'source') ?? '', getStringArgument(args, 'vrf')]
  const mac = parseMacArgument(args)
  const ip = normalizeIp(getStringArgument(args, 'ip') ?? '')
  const address = parsePrefix(ip)
  if (mac === undefined && !address && args.target === undefined)
    throw new ApiError(apiErrors.create('no-ip', { word: ip }))
  if (address && !isRoutable(address)) throw new ApiError(apiErrors.create('not-routed', { ip }))
  const to = mac === undefined ? { ip } : { mac, vlan: parseVlanArgument(args)! }
  const transport = parseTransport(args, mac !== undefined)
  return { from, to, ...(vrf === undefined ? {} : { vrf }), ...(transport && { packet: { transport } }) }
}

const isResult = (value: TraceRequest | TraceResult): value is TraceResult => 'paths' in value

/** Replaces a hostname with one of its addresses, or returns a result that says why there is none. */
function resolveTarget(
  network: NetworkSnapshot,
  request: TraceRequest,
  target: string,
): TraceRequest | TraceResult {
  const ip = selectTargetAddress(network, target, request.vrf, parsePrefix(request.from)?.version)
  if (typeof ip === 'string') return { ...request, to: { ip } }
  return {
    ...request,
    to: { ip: target },
    paths: [markUntraceable(startPath(request.from), ip)],
    isTruncated: false,
  }
}

/** An incomplete or truncated trace never counts as delivered. */
function toVerdict(results: readonly TraceResult[]): Verdict {
  const ends = new Set(results.flatMap(({ paths }) => paths.map(({ end }) => end.verdict)))
  if (ends.has('dropped')) return 'dropped'
  const isIncomplete =
    ends.has('unknown') || results.some(({ paths, isTruncated }) => paths.length === 0 || isTruncated)
  return isIncomplete ? 'unknown' : 'delivered'
}

function formatResults([forward, back]: readonly TraceResult[], { args }: QueryParams): string {
  const form = args.detail === true ? 'detail' : args.pretty === true ? 'pretty' : 'plain'
  const to = formatDestination(forward!)
  const heading = args.target !== undefined && args.target !== to ? `Destination: ${to}\n` : ''
  if (!back) return heading + formatTrace(forward!, form)
  return `${heading}${formatTrace(forward!, form)}\nReturn path to ${formatDestination(back)}:\n${formatTrace(back, form)}`
}

const formatDestination = ({ to }: TraceResult) => ('ip' in to ? to.ip : to.mac)

function toTraceJson(results: readonly TraceResult[], warnings: readonly QueryWarning[], at: number): object {
  const [forward, back] = results.map(toTraceRecord)
  return {
    ...warningsToJson(warnings),
    verdict: toVerdict(results),
    asOf: Math.floor(at / 1000),
    ...forward,
    ...(back ? { back } : {}),
    truncatedResult: results.some(({ isTruncated }) => isTruncated),
  }
}

function toTraceRecord(result: TraceResult) {
  const { from, to, vrf = null, paths } = result
  return {
    from,
    to: formatDestination(result),
    vrf,
    vlan: 'ip' in to ? null : to.vlan,
    ...summarizeTrace(result),
    probe: result.probe ?? null,
    ...(result.linkErrors && { linkErrors: result.linkErrors }),
    paths: paths.map((path, i) => ({
      id: i + 1,
      verdict: path.end.verdict,
      unverified: (path.end.verdict === 'delivered' && findUnverifiedWarning(path)?.sentence) || null,
      mtu: getPathMtu(path),
      interface: path.end.verdict === 'delivered' ? path.end.interface || null : null,
      errors: path.end.verdict === 'dropped' ? [path.end.reason] : [],
      unknown: path.end.verdict === 'unknown' ? [path.end.reason] : [],
      warnings: path.warnings,
      hops: path.hops,
      tunnels: toTunnelRecords(path),
    })),
  }
}

/** Hops are numbered from 1, as in the output of `detail`. */
function toTunnelRecords({ hops, tunnels }: TracePath): object[] {
  return tunnels.map(({ vni, source = null, destination, hopIndex }) => {
    const exit = hops.findIndex(({ inTunnel }, i) => i > hopIndex && inTunnel === vni)
    return {
      vni,
      fromVtep: source,
      toVtep: destination,
      fromHop: hopIndex + 1,
      toHop: exit < 0 ? null : exit + 1,
    }
  })
}

function describeRecords(): ResultSchema {
  const reasons: JsonSchema = { type: 'array', items: messageJsonSchema }
  const numericFields = ['inVlan', 'inTunnel', 'outTunnel', 'outVlan', 'mtu']
  const toSchema = (field: string) =>
    numericFields.includes(field) ? nullableNumberSchema : nullableStringSchema
  const hop = {
    hostname: stringSchema,
    ...Object.fromEntries(Object.keys(EMPTY_HOP).map((field) => [field, toSchema(field)])),
  }
  const oneWay = {
    name: 'paths',
    // The text output has a row per hop, and prints the outcome of each path below them.
    columns: defineColumns({
      id: { title: 'Id', parts: ['id', 'verdict'] },
      hops: { title: 'Hop', parts: ['hops', 'errors', 'unknown', 'warnings'] },
    }),
    fields: {
      id: numberSchema,
      verdict: createEnumSchema(...VERDICTS),
      unverified: {
        ...nullableStringSchema,
        description: 'Why a delivered packet may yet be dropped, such as a rule that cannot be evaluated',
      },
      mtu: nullableNumberSchema,
      interface: {
        ...nullableStringSchema,
        description:
          'Interface that owns the destination address; null if it was not reached, or has no agent',
      },
      errors: reasons,
      unknown: { ...reasons, description: 'Reason that the trace stopped' },
      warnings: reasons,
      hops: withFormat({ type: 'array', items: { type: 'object', properties: hop } }, 'hops'),
      tunnels: {
        type: 'array',
        description: 'The VXLAN tunnels that the path enters. Hops are numbered from 1',
        items: {
          type: 'object',
          properties: {
            vni: numberSchema,
            fromVtep: nullableStringSchema,
            toVtep: stringSchema,
            fromHop: numberSchema,
            toHop: { ...nullableNumberSchema, description: 'null if the path ends inside the tunnel' },
          },
        },
      },
    },
    extraFields: {
      verdict: createEnumSchema(...VERDICTS),
      asOf: timestampSchema,
      from: stringSchema,
      to: stringSchema,
      vrf: nullableStringSchema,
      vlan: nullableNumberSchema,
      pathCount: numberSchema,
      errorCount: numberSchema,
      unknownCount: numberSchema,
      warningCount: numberSchema,
      pathMtu: nullableNumberSchema,
      linkErrors: linkErrorsSchema,
      probe: {
        type: ['object', 'null'],
        description: 'The latest probe between the endpoints, or between the VTEPs of a tunnel on the way',
        properties: {
          hostname: stringSchema,
          source: stringSchema,
          target: stringSchema,
          state: stringSchema,
          lossPercent: nullableNumberSchema,
          rttMs: nullableNumberSchema,
          lastChanged: timestampSchema,
        },
      },
    },
  }
  const paths = { type: 'array', items: { type: 'object', properties: oneWay.fields } }
  const { asOf: _, ...summary } = oneWay.extraFields
  const description = 'Only with `bidir`: the return trace, in the same format'
  const back = { type: 'object', description, properties: { ...summary, paths } }
  return { ...oneWay, extraFields: { ...oneWay.extraFields, back } }
}

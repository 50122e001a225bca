import type { ForwardingView } from '../../network/forwarding/forwarding-view.ts'
import { EMPTY_HOP, getLastHop, getPathMtu, type TracePath } from '../../network/forwarding/path.ts'
import { findUnverifiedWarning } from '../../network/forwarding/stop-traits.ts'
import { NetworkState } from '../../network/state/network-state.ts'
import { type QueryWarning, warningsToJson } from '../../protocol/messages/query-warnings.ts'
import { builtinQueries } from '../../protocol/query/specs.ts'
import { findInterfaceIncrease } from '../../protocol/stats/misread-counters.ts'
import { isSampleStale } from '../../protocol/stats/samples.ts'
import type { LatestSample } from '../../store/read/latest-samples.ts'
import { buildReplicaWarnings } from '../../store/read/replica-staleness.ts'
import type { SampleAccess } from '../../store/read/sample-access.ts'
import {
  buildUnknownHostWarnings,
  createHostFilter,
  type QueryHandler,
  type QueryParams,
} from '../core/handler.ts'
import {
  createArraySchema,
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
import { createListSchema, defineColumns, withFormat } from '../core/result-columns.ts'
import { formatTrace, summarizeTrace } from './render.ts'
import { createTracer, EXIT_BY_VERDICT, toVerdict, VERDICTS, type Verdict } from './request.ts'
import { SnapshotLoader } from './snapshot-loader.ts'
import type { LinkErrors, TraceResult } from './trace.ts'

const linkErrorsSchema: JsonSchema = {
  ...createListSchema(
    {
      hostname: stringSchema,
      interface: stringSchema,
      paths: createArraySchema(numberSchema),
      seconds: withFormat(numberSchema, 'seconds'),
      rxErrors: numberSchema,
      rxDrops: numberSchema,
      txErrors: numberSchema,
      txDrops: numberSchema,
    },
    defineColumns({
      hostname: 'Hostname',
      interface: 'Interface',
      rxErrors: 'RX Errors',
      rxDrops: 'RX Drops',
      txErrors: 'TX Errors',
      txDrops: 'TX Drops',
      seconds: 'Over',
      paths: 'Paths',
    }),
  ),
  description: 'The ports on the paths with errors or drops in the last minutes; omitted if none is known',
}

/** Adds the errors and drops of the last minutes. They may concern other traffic, so no verdict changes. */
async function addLinkErrors(
  results: readonly TraceResult[],
  samples: SampleAccess,
  now: number,
): Promise<TraceResult[]> {
  const hops = results.flatMap(({ paths }) => paths.flatMap((path) => path.hops))
  const byHost = await samples.readLatest(
    'interfaces',
    [...new Set(hops.map(({ hostname }) => hostname))],
    'baseline',
  )
  return results.map((result) => {
    const linkErrors = listPorts(result).flatMap((port) => countErrors(port, byHost.get(port.hostname), now))
    return linkErrors.length > 0 ? { ...result, linkErrors } : result
  })
}

/** Linux counts control frames that no socket wants, such as LLDP or STP, as drops on a healthy port. */
const BENIGN_RX_DROPS_PER_SECOND = 1

type PathPort = Pick<LinkErrors, 'hostname' | 'interface' | 'paths'>

/** Lists each port once, in the order of the paths. */
function listPorts({ paths }: TraceResult): PathPort[] {
  const ports = new Map<string, PathPort & { paths: number[] }>()
  for (const [i, { hops }] of paths.entries())
    for (const { hostname, inPort, outPort } of hops)
      for (const name of [inPort, outPort]) {
        if (name === null) continue
        const port = ports.get(`${hostname}\t${name}`) ?? { hostname, interface: name, paths: [] }
        if (port.paths.at(-1) !== i + 1) port.paths.push(i + 1)
        ports.set(`${hostname}\t${name}`, port)
      }
  return [...ports.values()]
}

function countErrors(
  port: PathPort,
  sample: LatestSample<'interfaces'> | undefined,
  now: number,
): LinkErrors[] {
  if (!sample?.previous || isSampleStale('interfaces', sample.time, now)) return []
  const increase = findInterfaceIncrease(sample, sample.previous, port.interface)
  if (!increase) return []
  const { rx_errs, rx_drop, tx_errs, tx_drop } = increase
  const seconds = Math.round((now - sample.previous.time) / 1000)
  if (rx_errs + tx_errs + tx_drop === 0 && rx_drop <= BENIGN_RX_DROPS_PER_SECOND * seconds) return []
  return [{ ...port, seconds, rxErrors: rx_errs, rxDrops: rx_drop, txErrors: tx_errs, txDrops: tx_drop }]
}

/** Handles `netq trace`. A hostname before `trace` selects the paths through that host. */
export const traceHandler: QueryHandler = {
  name: builtinQueries.trace.name,
  command: { line: builtinQueries.trace, records: describeRecords() },
  hasVerdict: true,
  async execute(params, { store, samples }, at) {
    const [agents, health] = await Promise.all([store.agents(), store.health()])
    const loader = new SnapshotLoader(await NetworkState.load([], store, agents, health, at), store)
    const matches = createHostFilter(params)
    const trace = createTracer(params, () => params.args.bidir === true)
    const traced = await loader.run(async (network) =>
      (await trace(network)).map((result) => doubtLaggingDrops(network, result)),
    )
    // The counters are those of the present.
    const results = health.past ? traced : await addLinkErrors(traced, samples, at)
    const matchingAgents = agents.filter(({ hostname }) => matches(hostname))
    const hostWarnings = buildUnknownHostWarnings(matchingAgents, params.hostname, health)
    const warnings = [...buildReplicaWarnings(health, at), ...hostWarnings]
    const verdict = toVerdict(results, params.args.strict === true)
    const outcome = { warnings, exit: EXIT_BY_VERDICT[verdict] }
    if (params.args.json === true) return { json: toTraceJson(results, verdict, warnings, at), ...outcome }
    return { text: formatResults(results, params), ...outcome }
  },
}

function doubtLaggingDrops(network: ForwardingView, result: TraceResult): TraceResult {
  const lag = network.createLagDetector()
  const ip = 'ip' in result.to ? result.to.ip : undefined
  const paths = result.paths.map((path) => {
    const isPolled = path.hops.some(({ hostname }) => network.isPolled(hostname))
    return isPolled && path.end.verdict === 'dropped'
      ? { ...path, end: lag.doubt(getLastHop(path).hostname, path.end, ip) }
      : path
  })
  return { ...result, paths }
}

function formatResults([forward, back]: readonly TraceResult[], { args }: QueryParams): string {
  const form = args.detail === true ? 'detail' : args.pretty === true ? 'pretty' : 'plain'
  const to = formatDestination(forward!)
  const heading = args.target !== undefined && args.target !== to ? `Destination: ${to}\n` : ''
  if (!back) return heading + formatTrace(forward!, form)
  return `${heading}${formatTrace(forward!, form)}\nReturn path to ${formatDestination(back)}:\n${formatTrace(back, form)}`
}

const formatDestination = ({ to }: TraceResult) => ('ip' in to ? to.ip : to.mac)

function toTraceJson(
  results: readonly TraceResult[],
  verdict: Verdict,
  warnings: readonly QueryWarning[],
  at: number,
): object {
  const [forward, back] = results.map(toTraceRecord)
  return {
    ...warningsToJson(warnings),
    verdict,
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

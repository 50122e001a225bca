import { ApiError, apiErrors } from '../../contracts/messages/errors.ts'
import { EXIT_STATUS } from '../../contracts/messages/exit-status.ts'
import type { ForwardingView } from '../../network/forwarding/forwarding-view.ts'
import { startPath, type TracePath } from '../../network/forwarding/path.ts'
import { markUntraceable } from '../../network/forwarding/path-outcomes.ts'
import { selectTargetAddress } from '../../network/forwarding/target-host.ts'
import { getStringArgument, parseMacArgument, parseVlanArgument } from '../../tables/core/filters.ts'
import { isRoutable, normalizeIp, parsePrefix } from '../../text/net/ip.ts'
import { createHostFilter, type QueryParams } from '../core/handler.ts'
import { parseTransport } from './packet-arguments.ts'
import { addProbeEvidence } from './probe-evidence.ts'
import { type TraceRequest, type TraceResult, traceForward, traceReturn } from './trace.ts'

export type Verdict = TracePath['end']['verdict']
export const VERDICTS: readonly Verdict[] = ['delivered', 'dropped', 'unknown']
export const EXIT_BY_VERDICT: Readonly<Record<Verdict, number>> = {
  delivered: EXIT_STATUS.success,
  dropped: EXIT_STATUS.negative,
  unknown: EXIT_STATUS.indeterminate,
}

/**
 * Returns the function that traces a query's packet, and then its reply if that is wanted. Throws an API
 * error if the arguments are invalid.
 */
export function createTracer(params: QueryParams, wantsReply: (forward: TraceResult) => boolean) {
  const matches = createHostFilter(params)
  const filterByHost = (result: TraceResult): TraceResult => ({
    ...result,
    paths: result.paths.filter(({ hops }) => hops.some(({ hostname }) => matches(hostname))),
  })
  const request = parseTraceRequest(params)
  const target = getStringArgument(params.args, 'target')
  return async (network: ForwardingView): Promise<TraceResult[]> => {
    const resolved = target === undefined ? request : resolveTarget(network, request, target)
    const forward = isResult(resolved) ? resolved : await traceForward(network, resolved)
    const isBidirectional = forward !== resolved && wantsReply(forward)
    const directions = isBidirectional ? [forward, await traceReturn(network, forward)] : [forward]
    return directions.map((result) => filterByHost(addProbeEvidence(network, result)))
  }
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
  network: ForwardingView,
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
export function toVerdict(results: readonly TraceResult[]): Verdict {
  const ends = new Set(results.flatMap(({ paths }) => paths.map(({ end }) => end.verdict)))
  if (ends.has('dropped')) return 'dropped'
  const isIncomplete =
    ends.has('unknown') || results.some(({ paths, isTruncated }) => paths.length === 0 || isTruncated)
  return isIncomplete ? 'unknown' : 'delivered'
}

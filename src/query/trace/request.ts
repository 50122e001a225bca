import { isKubeServiceName } from '../../base/text/net/hostname.ts'
import { isRoutable, normalizeIp, parsePrefix } from '../../base/text/net/ip.ts'
import { searchForward, searchReturn, type TraceRequest } from '../../network/evaluate/trace-search.ts'
import type { ForwardingView } from '../../network/forwarding/forwarding-view.ts'
import type { Transport } from '../../network/forwarding/packet.ts'
import { startPath, type TracePath } from '../../network/forwarding/path.ts'
import { markUntraceable } from '../../network/forwarding/path-outcomes.ts'
import { findUnverifiedWarning } from '../../network/forwarding/stop-traits.ts'
import { selectTargetAddress } from '../../network/forwarding/target-host.ts'
import { selectServiceAddress } from '../../network/forwarding/target-service.ts'
import { ApiError, apiErrors } from '../../protocol/messages/errors.ts'
import { EXIT_STATUS } from '../../protocol/messages/exit-status.ts'
import { getStringArgument, parseMacArgument, parseVlanArgument } from '../../tables/core/filters.ts'
import type { QueryArguments } from '../../tables/core/table.ts'
import { createHostFilter, type QueryParams } from '../core/handler.ts'
import { addProbeEvidence } from './probe-evidence.ts'
import { runSearch, type TraceResult } from './trace.ts'

export type Verdict = TracePath['end']['verdict']
export const VERDICTS: readonly Verdict[] = ['delivered', 'dropped', 'unknown']
export const EXIT_BY_VERDICT: Readonly<Record<Verdict, number>> = {
  delivered: EXIT_STATUS.success,
  dropped: EXIT_STATUS.negative,
  unknown: EXIT_STATUS.indeterminate,
}

const PROTOCOLS = ['icmp', 'tcp', 'udp'] as const

/**
 * Returns the function that traces a query's packet, and then its reply if that is wanted. Throws an API
 * error if the arguments are invalid.
 */
export function createTracer(params: QueryParams, wantsReply = isAnyDelivered) {
  const matches = createHostFilter(params)
  const filterByHost = (result: TraceResult): TraceResult => ({
    ...result,
    paths: result.paths.filter(({ hops }) => hops.some(({ hostname }) => matches(hostname))),
  })
  const request = parseTraceRequest(params)
  const target = getStringArgument(params.args, 'target')
  return async (network: ForwardingView): Promise<TraceResult[]> => {
    const resolved = target === undefined ? request : resolveTarget(network, request, params.args)
    const forward = isResult(resolved) ? resolved : await runSearch(searchForward(network, resolved))
    const isBidirectional = forward !== resolved && wantsReply(forward)
    const directions = isBidirectional
      ? [forward, await runSearch(searchReturn(network, forward))]
      : [forward]
    return directions.map((result) => filterByHost(addProbeEvidence(network, result)))
  }
}

function parseTraceRequest({ args }: QueryParams): TraceRequest {
  const from = getStringArgument(args, 'source') ?? ''
  const vrf = getStringArgument(args, 'vrf')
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

/** Replaces a hostname or a service with an address, or returns a result that says why there is none. */
function resolveTarget(
  network: ForwardingView,
  request: TraceRequest,
  args: QueryArguments,
): TraceRequest | TraceResult {
  const target = getStringArgument(args, 'target')!
  const found = isKubeServiceName(target)
    ? selectServiceAddress(network, target, request.from)
    : selectTargetAddress(network, target, request.vrf, parsePrefix(request.from)?.version)
  if (typeof found === 'string') return { ...request, to: { ip: found } }
  if ('ip' in found) {
    const defaults = { 'ip-protocol': found.protocol, 'dst-port': String(found.port) }
    const transport = parseTransport({ ...defaults, ...args }, false)!
    return { ...request, to: { ip: found.ip }, packet: { transport } }
  }
  return {
    ...request,
    to: { ip: target },
    paths: [markUntraceable(startPath(request.from), found)],
    isTruncated: false,
  }
}

/**
 * An incomplete or truncated trace never counts as delivered.
 * @param isStrict true if a delivery that is not verified does not count either
 */
export function toVerdict(results: readonly TraceResult[], isStrict = false): Verdict {
  const toEnd = (path: TracePath) =>
    isStrict && path.end.verdict === 'delivered' && findUnverifiedWarning(path) ? 'unknown' : path.end.verdict
  const ends = new Set(results.flatMap(({ paths }) => paths.map(toEnd)))
  if (ends.has('dropped')) return 'dropped'
  const isIncomplete =
    ends.has('unknown') || results.some(({ paths, isTruncated }) => paths.length === 0 || isTruncated)
  return isIncomplete ? 'unknown' : 'delivered'
}

/** Returns undefined for the default, a ping. A port without a protocol means TCP. */
function parseTransport(args: QueryArguments, isMacTrace: boolean): Transport | undefined {
  const refuse = (problem: string) => new ApiError(apiErrors.create('bad-packet', { problem }))
  const readNumber = (name: string, label: string, min: number) => {
    const text = getStringArgument(args, name)
    if (text === undefined) return undefined
    if (/^\d{1,5}$/.test(text) && Number(text) >= min && Number(text) <= 65_535) return Number(text)
    throw refuse(`the ${label} must be a number from ${min} to 65535`)
  }
  const destinationPort = readNumber('dst-port', 'port', 1)
  const sourcePort = readNumber('src-port', 'source port', 1)
  const size = readNumber('packet-size', 'size', 28)
  const name = getStringArgument(args, 'ip-protocol')
  const hasPort = destinationPort !== undefined || sourcePort !== undefined
  if (!hasPort && size === undefined && name === undefined) return undefined
  if (isMacTrace) throw refuse('a trace to a MAC address takes no protocol, port or size')
  const protocol = PROTOCOLS.find((one) => one === (name?.toLowerCase() ?? (hasPort ? 'tcp' : 'icmp')))
  if (!protocol) throw refuse('the protocol must be icmp, tcp or udp')
  if (protocol === 'icmp' && hasPort) throw refuse('ICMP has no ports; use protocol tcp or udp')
  return {
    protocol,
    destinationPort,
    sourcePort: protocol === 'icmp' ? undefined : (sourcePort ?? 'ephemeral'),
    size,
  }
}

const isAnyDelivered = ({ paths }: TraceResult): boolean =>
  paths.some(({ end }) => end.verdict === 'delivered')

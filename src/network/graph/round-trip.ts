import type { ForwardingView } from '../forwarding/forwarding-view.ts'
import { L3Forwarder } from '../forwarding/l3-forwarding.ts'
import type { Packet } from '../forwarding/packet.ts'
import { getLastHop, startPath, type TracePath } from '../forwarding/path.ts'
import { listReplies } from '../forwarding/replies.ts'
import type { FlowStop } from './elements.ts'
import type { FlowEndpoint } from './endpoints.ts'

/** The paths beyond this many steps are not followed. */
const MAX_TRACE_STEPS = 20_000

/**
 * Traces a ping, and returns where its reply stops. A ping that is not delivered has none.
 * @param isJudged selects the paths of the ping whose replies are followed
 */
export function findReplyStop(
  network: ForwardingView,
  source: FlowEndpoint,
  target: FlowEndpoint,
  isJudged: (request: TracePath) => boolean = () => true,
): FlowStop | undefined {
  const trace = (hostname: string, vrf: string, packet: Packet): TracePath[] =>
    [...new L3Forwarder(network).route(vrf, packet, startPath(hostname)).take(MAX_TRACE_STEPS)].filter(
      (path) => path !== undefined,
    )
  const requests = trace(source.hostname, source.vrf, { source: source.ip, destination: target.ip })
  for (const { from = target.ip, to = source.ip, packet, paths } of listReplies({}, requests, source.ip)) {
    if (!paths.some(isJudged)) continue
    const { hostname, inVrf } = getLastHop(paths[0]!)
    const vrf = hostname === target.hostname ? target.vrf : (inVrf ?? 'default')
    for (const path of trace(hostname, vrf, { ...packet, source: from, destination: to }))
      if (path.end.verdict !== 'delivered') return { hostname: getLastHop(path).hostname, stop: path.end }
  }
  return undefined
}

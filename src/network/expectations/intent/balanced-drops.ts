import { traceSteps } from '../../evaluate/trace-steps.ts'
import { doubtBalancedDrop, isRoutingDrop } from '../../forwarding/bypasses.ts'
import type { ForwardingView } from '../../forwarding/forwarding-view.ts'
import type { Transport } from '../../forwarding/packet.ts'
import type { PathStop } from '../../forwarding/path.ts'
import type { RuleProblem } from './rule-parts.ts'

/**
 * Returns a problem as unknown, which raises no alert, if a load balancer may take its example's packets
 * before the routing drop at which they end. That must hold on every path that ends so.
 */
export function doubtBalancedProblem(
  network: ForwardingView,
  problem: RuleProblem,
  transport: Transport,
): RuleProblem | undefined {
  const { stop, example, isReply } = problem
  if (!stop || !isRoutingDrop(stop) || isReply) return undefined
  const { source, destination } = example
  const from = source.interface === undefined ? undefined : source.ip
  const paths = traceSteps(network, source, { source: from, destination: destination.ip, transport })
  let doubt: PathStop | undefined
  for (const path of paths) {
    if (path?.end.verdict !== 'dropped' || path.end.reason.code !== stop.reason.code) continue
    const { end } = doubtBalancedDrop(network, path)
    if (end.verdict !== 'unknown') return undefined
    doubt = end
  }
  return (
    doubt && {
      ...problem,
      verdict: 'unknown',
      reason: doubt.reason.sentence,
      stop: doubt,
      isBypassOnly: true,
    }
  )
}

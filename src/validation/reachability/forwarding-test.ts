import { toUnknown, untraceableReasons } from '../../network/forwarding/path-outcomes.ts'
import { type FlowEndpoint, findEndpoints, hasTooManyRoutes } from '../../network/reachability/endpoints.ts'
import { selectReachabilityRows, viewLoadedNetwork } from '../../network/reachability/load-rows.ts'
import { TunnelUnderlay } from '../../network/reachability/tunnel-underlay.ts'
import { addressTable } from '../../tables/l3/address.ts'
import { linkTable } from '../../tables/link/link.ts'
import { toUnknownOutcome } from '../engine/row-tests.ts'
import type { CheckTest } from '../engine/types.ts'
import { CulpritTally } from './culprits.ts'
import { evaluateGateways } from './gateways.ts'
import { evaluateHostPairs } from './host-pairs.ts'
import { CONVERGENCE_TIME_MS, evaluateRouterPairs } from './router-pairs.ts'

/** The destinations that remain are reported as unknown, before the whole query is canceled. */
const MAX_DURATION_MS = 15_000

/** Computes, both ways, whether loopbacks, VTEPs, gateways and hosts reach each other. */
export const forwardingTest: CheckTest = {
  name: 'Forwarding Paths',
  needs: [linkTable, addressTable],
  settleMs: CONVERGENCE_TIME_MS,
  selectRows: selectReachabilityRows,
  createEvaluator(snapshot, hostnames = snapshot.hostnames) {
    const deadlineMs = performance.now() + MAX_DURATION_MS
    const network = viewLoadedNetwork(snapshot)
    const { routers, hosts } = findEndpoints(snapshot, network)
    if (hasTooManyRoutes({ routers, hosts })) return () => toUnknownOutcome('the network has too many pairs')
    const vteps = routers.filter(({ vnis }) => vnis.length > 0)
    const { hops } = new TunnelUnderlay(network, vteps)
    const tally = new CulpritTally((hostname) => snapshot.hasAgent(hostname), vteps)
    const hasTimeFor = (destination: FlowEndpoint) => {
      if (performance.now() < deadlineMs) return true
      const { hostname } = destination
      const stop = toUnknown(untraceableReasons.create('not-read', { hostname }))
      tally.addPair({ hostname, stop }, destination, destination)
      return false
    }
    const context = { snapshot, network, hops, tally, hasTimeFor }
    for (const version of [4, 6] as const) evaluateRouterPairs(context, routers, version)
    evaluateHostPairs(context, evaluateGateways(context, hosts))
    return tally.createEvaluator(new Set(hostnames))
  },
}

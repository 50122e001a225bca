import { parsePrefix } from '../../base/text/net/ip.ts'
import { type Baseline, type Expectation, NO_SOURCES } from '../../network/expectations/baseline.ts'
import {
  type BaselineSource,
  type FlowKey,
  getSourceHost,
  toClientSource,
  toFlowKey,
} from '../../network/expectations/baseline-keys.ts'
import type { Observations } from '../../network/expectations/baseline-learner.ts'
import { listLostHosts } from '../../network/expectations/host-ports.ts'
import { FlowPlanner, listLearnedFlows } from '../../network/expectations/intent/learned-flows.ts'
import type { NodeAddress, NodeAddresses } from '../../network/expectations/intent/node-addresses.ts'
import { isHostPrefix } from '../../network/expectations/intent/prefix-samples.ts'
import type { EvaluatedRule } from '../../network/expectations/intent/rule-evaluator.ts'
import { isListening, listPortUses, type PortUse } from '../../network/expectations/socket-usage.ts'
import { findEndpoints } from '../../network/graph/endpoints.ts'
import { findPaths } from '../../network/graph/path-model.ts'
import type { NetworkState } from '../../network/state/network-state.ts'
import { MIN_EPHEMERAL_PORT, socketTable } from '../../tables/host/socket.ts'
import { listHostOnlyBridges } from '../../tables/link/host-bridges.ts'
import { linkTable } from '../../tables/link/link.ts'
import { evaluateLearnedFlows, isOutOfSight, listClients } from './learned-flows.ts'

type LearnedFlow = readonly [FlowKey, Expectation]

/** Tells the learner which flows are in use and work, and which are out of use although they could work. */
export function observeFlows(snapshot: NetworkState, baseline: Baseline, observations: Observations): void {
  const known = listLearnedFlows(baseline)
  const uses = listPortUses(snapshot)
  if (known.length + uses.length === 0) return
  const planner = new FlowPlanner(snapshot)
  const used = groupUses(snapshot, planner.rules.nodes, uses)
  // A flow that cannot be used is not idle.
  const lostServers = new Set(listLostHosts(snapshot, baseline).map(({ ip }) => ip))
  const added = [...used].flatMap(([key, clients]): LearnedFlow[] => {
    const sources = clients.difference(baseline.getSources(key))
    if (sources.size === 0) return []
    const addresses = key.kind === 'service' ? planner.listPublicAddresses(key.ip) : [undefined]
    return addresses.map((address) => [key, { sources, origins: [], address, since: snapshot.at }])
  })
  // Apart from each other, so that a new flow does not replace the solvers of the known ones.
  for (const flows of [known, added]) {
    const results = evaluateLearnedFlows(
      snapshot,
      flows.map(([key, expected]) => planner.plan(key, expected)),
    )
    for (const [i, [key, { sources, origins, address, since }]] of flows.entries()) {
      const evaluated = results[i]!
      const lost = evaluated.problems.flatMap((one) =>
        isOutOfSight(one) ? [] : listClients(evaluated, one.listSources()),
      )
      const carried = evaluated.skipped.length > 0 ? NO_SOURCES : sources.difference(new Set(lost))
      const inUse = carried.intersection((evaluated.pairs > 0 && used.get(key)) || NO_SOURCES)
      const isReporting = (one: BaselineSource) => snapshot.identifyRows(socketTable, getSourceHost(one))
      const earlier = observations.get(key)
      const { owner, host } = evaluated.destinations[0] ?? {}
      const server = (owner ?? host)?.hostname
      if (earlier) observations.set(key, { ...earlier, working: earlier.working.union(inUse) })
      else if (
        flows === known ||
        (inUse.size > 0 && hasLastingServer(snapshot, evaluated) && !isClientPort(snapshot, key, owner))
      )
        observations.set(key, {
          working: inUse,
          idle: lostServers.has(key.ip) ? [] : [...carried.difference(inUse)].filter(isReporting),
          findOrigins: () => (server === undefined ? origins : [server]),
          address,
          since,
        })
    }
  }
}

/** The address of a container, or of a Kubernetes service, is dropped once its workload ends. */
function hasLastingServer(snapshot: NetworkState, { destinations, exit }: EvaluatedRule): boolean {
  const { ip, attached } = destinations[0]!
  const isGuestBridge = ({ hostname, interface: name }: NodeAddress) =>
    listHostOnlyBridges(findPaths(snapshot).network.rowsIfKnown(linkTable, hostname)).has(name)
  return attached.length === 0
    ? exit !== undefined
    : attached.some((one) => one.ip === ip) || !attached.every(isGuestBridge)
}

/**
 * A server whose listener has closed before a sample, as in passive FTP, reports the connections that it has
 * accepted as its own. Their port is then an ephemeral one on which nothing listens.
 */
function isClientPort(snapshot: NetworkState, { port }: FlowKey, owner: NodeAddress | undefined): boolean {
  return port >= MIN_EPHEMERAL_PORT && owner !== undefined && isListening(snapshot, owner, port) === false
}

function groupUses(
  snapshot: NetworkState,
  nodes: NodeAddresses,
  uses: readonly PortUse[],
): Map<FlowKey, Set<BaselineSource>> {
  const { routerNames } = findEndpoints(snapshot)
  // Such an address is lost with its link, and the next connection uses another.
  const isLinkAddress = ({ hostname, subnet }: NodeAddress) =>
    routerNames.has(hostname) &&
    !isHostPrefix(subnet) &&
    nodes.listAttached(subnet).some((one) => one.hostname !== hostname && routerNames.has(one.hostname))
  const groups = new Map<FlowKey, Set<BaselineSource>>()
  for (const { hostname, kind, address, ip, port } of uses) {
    const own = nodes.listAll(hostname).find((one) => one.ip === address)
    if (!own || [own, ...nodes.listWithin(parsePrefix(ip)!)].some(isLinkAddress)) continue
    const key = toFlowKey(kind, own.vrf, ip, port)
    const source = kind === 'service' ? hostname : toClientSource(hostname, address)
    groups.set(key, (groups.get(key) ?? new Set<BaselineSource>()).add(source))
  }
  return groups
}

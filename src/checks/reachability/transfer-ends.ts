import { isLinkLocal, isRoutable, parsePrefix } from '../../base/text/net/ip.ts'
import type { Sender } from '../../network/evaluate/expectation.ts'
import type { AgentlessEndpoint } from '../../network/expectations/agentless-endpoints.ts'
import { findOutsidePrefix } from '../../network/expectations/outside-prefixes.ts'
import { getExampleAddress } from '../../network/expectations/route-paths.ts'
import type { NetworkPaths } from '../../network/graph/path-model.ts'

/** Lists the addresses between which a filter by length must pass TCP transfers. */
export function listTransferEnds(paths: NetworkPaths, agentless: readonly AgentlessEndpoint[]): Sender[] {
  const { routers, hosts, furtherAddresses } = paths.endpoints
  return [
    ...routers.filter(({ isPrimary }) => isPrimary),
    ...hosts,
    ...furtherAddresses.map(({ main, ip }) => ({ ...main, ip })),
    ...agentless.flatMap(({ entries, isAttached }) =>
      entries.map((entry) => ({ ...entry, isOutside: !isAttached })),
    ),
    ...listFilteredParts(paths, agentless),
  ]
}

/** One address stands for an outside prefix, so `ip daddr 198.51.100.7 meta length > 1000` needs its own. */
function listFilteredParts(
  { network, graphs }: NetworkPaths,
  agentless: readonly AgentlessEndpoint[],
): Sender[] {
  const listEntries = (name: string): Sender[] => {
    const part = parsePrefix(name)
    if (!part || !isRoutable(part) || isLinkLocal(name)) return []
    const entries = findOutsidePrefix(network, agentless, name)?.entries ?? []
    return entries.map((entry) => ({ ...entry, ip: getExampleAddress(part), name, isOutside: true }))
  }
  const rulesets = new Set(graphs.nodes.facts.values().map(({ ruleset }) => ruleset))
  // A rule treats all the addresses of its list alike, so the first outside stands for them.
  const names = [...rulesets]
    .flatMap((ruleset) => ruleset?.sizeRules ?? [])
    .flatMap((listed) => listed.find((name) => listEntries(name).length > 0) ?? [])
  return [...new Set(names)].sort().flatMap(listEntries)
}

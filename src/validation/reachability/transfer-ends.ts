import type { Sender } from '../../network/evaluate/expectation.ts'
import type { AgentlessEndpoint } from '../../network/expectations/agentless-endpoints.ts'
import { findOutsidePrefix } from '../../network/expectations/outside-prefixes.ts'
import { getExampleAddress } from '../../network/expectations/route-paths.ts'
import type { NetworkPaths } from '../../network/graph/path-model.ts'
import { parsePrefix } from '../../text/net/ip.ts'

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
  const names = new Set(graphs.nodes.facts.values().flatMap(({ ruleset }) => ruleset?.sizedAddresses ?? []))
  return [...names].sort().flatMap((name) => {
    const part = parsePrefix(name)
    const whole = part && findOutsidePrefix(network, agentless, name)
    if (!whole) return []
    return whole.entries.map((entry) => ({ ...entry, ip: getExampleAddress(part), name, isOutside: true }))
  })
}

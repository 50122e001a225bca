import { type QueryWarning, queryWarnings } from '../../contracts/messages/query-warnings.ts'
import type { ClusterView } from '../../contracts/protocol/local-api.ts'
import { PROTOCOL_VERSION, PROTOCOL_VERSIONS } from '../../contracts/protocol/version.ts'
import type { NetworkState } from '../../network/state/network-state.ts'
import { formatShortList } from '../../text/format/short-list.ts'

/** An agent that reached the master more recently than this has found it again. */
const MIN_SILENCE_MS = 10_000

/** Returns a finding if running agents cannot connect to this server. */
export function checkAgentAccess(
  { server, role }: ClusterView['servers'][number],
  snapshot: NetworkState,
): string[] {
  const searching = new Set(snapshot.servers!.servers.flatMap(({ searchingAgents = [] }) => searchingAgents))
  const hostnames = snapshot.hostnames.filter((hostname) => {
    const { info, seen } = snapshot.getAgent(hostname)!
    if (role === 'master') return searching.has(hostname) && snapshot.at - seen > MIN_SILENCE_MS
    return info.unreachableServers?.includes(server) && snapshot.getLiveness(hostname)?.status === 'Fresh'
  })
  if (hostnames.length === 0) return []
  const names = formatShortList(hostnames)
  return [
    `cannot be reached by the agent${hostnames.length > 1 ? 's' : ''} on ${names}: check ports 6379 and 6380`,
  ]
}

/** Earlier agents do not report the replicas that they cannot reach. */
export function listUntestedAgentWarnings(snapshot: NetworkState): QueryWarning[] {
  const count = snapshot.hostnames.filter((hostname) => {
    const { protocol = PROTOCOL_VERSION } = snapshot.getAgent(hostname)!.info
    return protocol < PROTOCOL_VERSIONS.recovery && !snapshot.isPolled(hostname)
  }).length
  return count > 0 && snapshot.servers?.formed
    ? [queryWarnings.create('agent-paths-untested', { count })]
    : []
}

import { type QueryWarning, queryWarnings } from '../../base/messages/query-warnings.ts'
import { PROTOCOL_VERSIONS } from '../../base/protocol/version.ts'
import type { NetworkState } from '../../network/state/network-state.ts'

const MAX_LISTED_HOSTS = 5

export const hasOldAgent = (snapshot: NetworkState, hostname: string): boolean =>
  !snapshot.isPolled(hostname) && (snapshot.getAgentProtocol(hostname) ?? 0) < PROTOCOL_VERSIONS.baseline

/** Names the agents from before 0.3.0. The tables that they do not collect look empty. */
export function listOldAgentWarnings(snapshot: NetworkState): QueryWarning[] {
  const old = snapshot.hostnames
    .filter((hostname) => hasOldAgent(snapshot, hostname))
    .map((hostname) => ({ hostname }))
  if (old.length === 0) return []
  const hosts = old.slice(0, MAX_LISTED_HOSTS)
  return [queryWarnings.create('samples-unsupported', { hosts, more: old.length - hosts.length })]
}

import { type HealthReason, healthReasons } from '../../base/messages/health-reasons.ts'
import { PROTOCOL_VERSION, PROTOCOL_VERSIONS } from '../../base/protocol/version.ts'
import type { ServerSummary } from './engine-mix.ts'

/** Lists the blocked paths to the servers whose status shows a more urgent problem. */
export function listHiddenBlockedPaths(servers: readonly ServerSummary[]): HealthReason[] {
  return servers.flatMap(({ server, status, blockedPaths: paths }) =>
    paths && status.code !== 'blocked' ? [healthReasons.create('path-blocked', { server, paths })] : [],
  )
}

/** Names the members that test no paths. That changes no exit status, so that a rolling upgrade goes on. */
export function listUntestedPaths(
  members: readonly ServerSummary[],
  reports: ReadonlyMap<string, { readonly protocol?: number }>,
): HealthReason[] {
  const servers = members
    .map(({ server }) => server)
    .filter((server) => (reports.get(server)?.protocol ?? PROTOCOL_VERSION) < PROTOCOL_VERSIONS.recovery)
  return servers.length > 0 ? [healthReasons.create('paths-untested', { servers })] : []
}

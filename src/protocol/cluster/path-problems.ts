import { type HealthReason, healthReasons } from '../messages/health-reasons.ts'
import type { ServerSummary } from './engine-mix.ts'

/** Lists the blocked paths to the servers whose status shows a more urgent problem. */
export function listHiddenBlockedPaths(servers: readonly ServerSummary[]): HealthReason[] {
  return servers.flatMap(({ server, status, blockedPaths: paths }) =>
    paths && status.code !== 'blocked' ? [healthReasons.create('path-blocked', { server, paths })] : [],
  )
}

import { ApiError, apiErrors } from '../../../base/messages/errors.ts'
import { PROTOCOL_VERSIONS } from '../../../base/protocol/version.ts'
import type { ServerReport } from '../../definitions/server-report.ts'
import { pollCluster } from './cluster-poll.ts'
import type { AdminCommandDeps } from './deps.ts'

export const listOlderServers = (reports: readonly ServerReport[], version: number): string[] =>
  reports.filter(({ protocol }) => protocol < version).map(({ ip }) => ip)

/** Throws ApiError if a server that answers has an older protocol. Servers that are down are not checked. */
export async function requireProtocol(
  deps: Pick<AdminCommandDeps, 'controller'>,
  version: number = PROTOCOL_VERSIONS.initial,
): Promise<void> {
  if (version === PROTOCOL_VERSIONS.initial) return
  const servers = listOlderServers((await pollCluster(deps)).reports, version)
  if (servers.length > 0) throw new ApiError(apiErrors.create('upgrade-required', { servers }))
}

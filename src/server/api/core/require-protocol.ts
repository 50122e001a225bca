import { ApiError, apiErrors } from '../../../model/messages/errors.ts'
import { PROTOCOL_VERSIONS } from '../../../model/protocol/version.ts'
import { pollCluster } from './cluster-poll.ts'
import type { AdminCommandDeps } from './deps.ts'

/** Throws ApiError if a server that answers has an older protocol. Servers that are down are not checked. */
export async function requireProtocol(
  deps: Pick<AdminCommandDeps, 'controller'>,
  version: number = PROTOCOL_VERSIONS.initial,
): Promise<void> {
  if (version === PROTOCOL_VERSIONS.initial) return
  const { reports } = await pollCluster(deps)
  const servers = reports.filter(({ protocol }) => protocol < version).map(({ ip }) => ip)
  if (servers.length > 0) throw new ApiError(apiErrors.create('upgrade-required', { servers }))
}

import { ApiError, apiErrors } from '../../base/messages/errors.ts'
import { PROTOCOL_VERSIONS } from '../../base/protocol/version.ts'
import { type ClusterPollResult, pollCluster } from '../../cluster/api/core/cluster-poll.ts'
import {
  type LocalStoreDeps,
  openLocalStore,
  type SettingView,
} from '../../cluster/api/core/forward-to-master.ts'
import { listOlderServers } from '../../cluster/api/core/require-protocol.ts'
import type { ServerReport } from '../../cluster/definitions/server-report.ts'
import { readReadAccess } from '../../store/settings/scalar.ts'
import type { ScalarSettingHooks } from '../framework/server/section.ts'
import { READ_ACCESS_DESCRIPTIONS, type ReadAccessMode } from './modes.ts'

interface ReadAccessStatus {
  /** The setting according to the local replica; null if that is down or has no data. */
  readonly readAccess: ReadAccessMode | null
  /** The servers of an older release, which answer anyone. */
  readonly readAccessIgnoredBy: readonly string[]
}

export const readAccessHooks: ScalarSettingHooks = {
  name: 'read-access',
  // Opening must work during an outage, when operators need to read most.
  requireReady: async (deps, value) => value !== 'open' && requireReadAccessSupport(await pollCluster(deps)),
  fetchView: fetchReadAccessView,
}

/** Builds the output of `netq config ts show read-access`. */
async function fetchReadAccessView(deps: LocalStoreDeps): Promise<SettingView> {
  const status = await fetchReadAccessStatus(deps, (await pollCluster(deps)).reports)
  return { json: () => status, text: () => formatReadAccessStatus(status) }
}

/** Lists the servers whose release has no read access setting. */
export const listServersWithoutReadAccess = (reports: readonly ServerReport[]): string[] =>
  listOlderServers(reports, PROTOCOL_VERSIONS.accessControl)

/** Lists the servers of the cluster: only this one until it has formed. */
export const listMembers = ({ mine }: ClusterPollResult): readonly string[] =>
  mine.desired?.formed ? mine.desired.order : [mine.ip]

export const listUnreachableMembers = (poll: ClusterPollResult): string[] =>
  listMembers(poll).filter((member) => !poll.reports.some(({ ip }) => ip === member))

/** Throws ApiError unless every server is known to enforce the setting. */
export function requireReadAccessSupport(poll: ClusterPollResult): void {
  const old = listServersWithoutReadAccess(poll.reports)
  const unreachable = listUnreachableMembers(poll)
  if (old.length > 0) throw new ApiError(apiErrors.create('upgrade-required', { servers: old }))
  if (unreachable.length > 0)
    throw new ApiError(apiErrors.create('read-access-unverified', { servers: unreachable }))
}

export async function fetchReadAccessStatus(
  deps: LocalStoreDeps,
  reports: readonly ServerReport[],
): Promise<ReadAccessStatus> {
  const mode = await openLocalStore(deps)
    .then(readReadAccess)
    .catch(() => undefined)
  return { readAccess: mode ?? null, readAccessIgnoredBy: listServersWithoutReadAccess(reports) }
}

export function formatReadAccessStatus({
  readAccess: mode,
  readAccessIgnoredBy: old,
}: ReadAccessStatus): string {
  if (mode === null) return "Read access is unknown: this server's Redis is down or has no data yet.\n"
  const setting = `Read access is ${mode}: ${READ_ACCESS_DESCRIPTIONS[mode]}.`
  if (mode === 'open') return `${setting} For details: netq config ts show security\n`
  if (old.length === 0) return `${setting}\n`
  return `${setting} It is NOT enforced on ${old.join(' and ')}, whose release answers anyone.\n`
}

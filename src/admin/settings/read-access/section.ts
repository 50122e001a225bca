import { READ_ACCESS_DESCRIPTIONS, type ReadAccessMode } from '../../../protocol/values/read-access-modes.ts'
import { readReadAccess } from '../../../store/settings/scalar.ts'
import type { ClusterPollResult } from '../../core/cluster-poll.ts'
import { type LocalStoreDeps, openLocalStore, type SettingView } from '../../core/forward-to-master.ts'
import type { ScalarSettingHooks } from '../framework/section.ts'

interface ReadAccessStatus {
  /** The setting according to the local replica; null if that is down or has no data. */
  readonly readAccess: ReadAccessMode | null
}

export const readAccessHooks: ScalarSettingHooks = {
  name: 'read-access',
  fetchView: fetchReadAccessView,
}

/** Builds the output of `netq show read-access`. */
async function fetchReadAccessView(deps: LocalStoreDeps): Promise<SettingView> {
  const status = await fetchReadAccessStatus(deps)
  return { json: () => status, text: () => formatReadAccessStatus(status) }
}

/** Lists the servers of the cluster: only this one until it has formed. */
const listMembers = ({ mine }: ClusterPollResult): readonly string[] =>
  mine.desired?.formed ? mine.desired.order : [mine.ip]

export const listUnreachableMembers = (poll: ClusterPollResult): string[] =>
  listMembers(poll).filter((member) => !poll.reports.some(({ ip }) => ip === member))

export async function fetchReadAccessStatus(deps: LocalStoreDeps): Promise<ReadAccessStatus> {
  const mode = await openLocalStore(deps)
    .then(readReadAccess)
    .catch(() => undefined)
  return { readAccess: mode ?? null }
}

export function formatReadAccessStatus({ readAccess: mode }: ReadAccessStatus): string {
  if (mode === null) return "Read access is unknown: this server's Redis is down or has no data yet.\n"
  return `Read access is ${mode}: ${READ_ACCESS_DESCRIPTIONS[mode]}.\n`
}

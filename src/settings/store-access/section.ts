import { ApiError, apiErrors } from '../../base/messages/errors.ts'
import { naturalCompare } from '../../base/text/format/natural-sort.ts'
import { truncateHostList } from '../../cluster/api/commands/decommission.ts'
import { type ClusterPollResult, pollCluster } from '../../cluster/api/core/cluster-poll.ts'
import {
  type LocalStoreDeps,
  openLocalStore,
  type SettingView,
} from '../../cluster/api/core/forward-to-master.ts'
import { POLLED_OWNER } from '../../poller/definitions/poll-status.ts'
import type { StoreHandle } from '../../store/client/local-connection.ts'
import { readLogins, readStoreAccess } from '../../store/settings/logins.ts'
import type { ScalarSettingHooks } from '../framework/server/section.ts'
import { listUnreachableMembers } from '../read-access/section.ts'
import { REVOKED_OWNER } from './schema.ts'

/** Lists the hosts whose agent has stored no login: it has no secret or no TLS. */
export async function listHostsWithoutLogin(store: StoreHandle): Promise<string[]> {
  const { redis, keys } = store
  const [hosts, owners, logins] = await Promise.all([
    redis.smembers(keys.hosts),
    redis.hgetall(keys.owners),
    readLogins(store),
  ])
  const needsLogin = (host: string) => owners[host] !== POLLED_OWNER && owners[host] !== REVOKED_OWNER
  return hosts.filter((host) => needsLogin(host) && !logins.has(host)).sort(naturalCompare)
}

/** Lists the servers that do not report that their Redis refuses anonymous clients. */
export const listUnconfirmedServers = ({ reports }: ClusterPollResult): string[] =>
  reports.filter(({ redis }) => redis?.storeAccess !== 'enrolled' || redis.isStillOpen).map(({ ip }) => ip)

/** Throws ApiError if requiring logins would cut off an agent. */
async function requireLoginsReady(deps: LocalStoreDeps): Promise<void> {
  const store = await openLocalStore(deps)
  if ((await readStoreAccess(store)) === 'enrolled') return
  const hosts = await listHostsWithoutLogin(store)
  if (hosts.length > 0) throw new ApiError(apiErrors.create('agents-without-login', truncateHostList(hosts)))
}

const DESCRIPTIONS = {
  open: 'Store access is open: any client that knows the key prefix can read and change telemetry in Redis.',
  enrolled: 'Store access is enrolled: only agents that log in can write to Redis, each for its own host.',
  unknown: "Store access is unknown: this server's Redis has no data yet.",
}

export const storeAccessHooks: ScalarSettingHooks = {
  name: 'store-access',
  requireReady: async (deps, value) => value !== 'open' && requireLoginsReady(deps),
  fetchView: fetchStoreAccessView,
}

/** Builds the output of `netq show store-access`. */
async function fetchStoreAccessView(deps: LocalStoreDeps): Promise<SettingView> {
  const store = await openLocalStore(deps)
  const [mode, hosts] = await Promise.all([readStoreAccess(store), listHostsWithoutLogin(store)])
  const poll = mode === 'enrolled' ? await pollCluster(deps) : undefined
  const unconfirmed = poll ? [...listUnconfirmedServers(poll), ...listUnreachableMembers(poll)] : []
  const warning =
    unconfirmed.length > 0
      ? `NOT CONFIRMED on ${unconfirmed.join(', ')}. To check the servers: netq config ts show server\n`
      : ''
  const list = hosts.length > 0 ? `Hosts without a login: ${hosts.join(', ')}\n` : ''
  return {
    json: () => ({ storeAccess: mode ?? null, hostsWithoutLogin: hosts, unconfirmedServers: unconfirmed }),
    text: () => `${DESCRIPTIONS[mode ?? 'unknown']}\n${warning}${list}`,
  }
}

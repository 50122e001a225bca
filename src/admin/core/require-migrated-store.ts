import { listOutdatedServers } from '../../cluster/control/decide/migration.ts'
import { controllerReasons } from '../../protocol/messages/controller-reasons.ts'
import { ApiError, apiErrors } from '../../protocol/messages/errors.ts'
import { buildStoreKeys } from '../../store/client/keys.ts'
import { readOldFormat } from '../../store/migrations/read.ts'
import { findWritableServer, pollClusterFor } from './cluster-poll.ts'
import type { AdminCommandDeps } from './deps.ts'

/** Time for the backup and the migration that follow the upgrade of the last server. */
const MIGRATION_WAIT_MS = 20_000

/**
 * Throws ApiError while the store has the format of the previous release, which this one does not write. If
 * all servers are upgraded, it waits for the migration.
 */
export async function requireMigratedStore(
  deps: Pick<AdminCommandDeps, 'controller' | 'local'>,
): Promise<void> {
  // The master also checks, so a change can still go through a server whose Redis is down.
  const redis = await deps.local.redis().catch(() => undefined)
  const store = redis && { redis, keys: buildStoreKeys(deps.controller.secrets.prefix) }
  if (!store || (await readOldFormat(store).catch(() => undefined)) === undefined) return
  let master: ReturnType<typeof findWritableServer>
  for await (const poll of pollClusterFor(deps, MIGRATION_WAIT_MS)) {
    if (poll.mine.redis && !poll.mine.redis.isUnmigrated) return
    const servers = listOutdatedServers(poll.reports)
    if (servers.length > 0) throw new ApiError(apiErrors.create('upgrade-required', { servers }))
    master = findWritableServer(poll)
    if (master?.migrationProblem !== undefined) break
  }
  if (!master) throw new ApiError(apiErrors.create('nobody-to-keep-it'))
  throw new ApiError(
    apiErrors.create('store-not-migrated', { reason: controllerReasons.format(master.doing) }),
  )
}

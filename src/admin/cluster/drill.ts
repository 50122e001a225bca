import type { FastifyInstance } from 'fastify'
import type { InstallPaths } from '../../base/platform/paths.ts'
import { formatShortList } from '../../base/text/format/short-list.ts'
import { listChannelIds, readMonitored } from '../../cluster/redis/store-use.ts'
import { findDeclaration } from '../../http/serve-route.ts'
import type { RestoreMode } from '../../protocol/cluster/restore-staging.ts'
import { ApiError, apiErrors } from '../../protocol/messages/errors.ts'
import { siteSetting } from '../../settings/sites/schema.ts'
import { ssoSetting } from '../../settings/sso/schema.ts'
import type { StoreHandle } from '../../store/client/local-connection.ts'
import { readAuditState } from '../../store/read/audit-log.ts'
import { holdsDrill } from '../../store/settings/drill.ts'
import type { AdminCommandDeps } from '../core/deps.ts'
import { type LocalStoreDeps, openLocalStore } from '../core/forward-to-master.ts'

type DrillDeps = AdminCommandDeps & { readonly paths: InstallPaths }

/** Refuses the commands that would break the silence of a drill, as soon as it is staged. */
export function refuseContactDuringDrill(api: FastifyInstance, deps: LocalStoreDeps): void {
  api.addHook('preHandler', async (request) => {
    if (!findDeclaration(request)?.contactsOthers) return
    // A server whose Redis is down must still be able to join a cluster. The other commands need the store.
    if (
      await openLocalStore(deps)
        .then(isInDrill)
        .catch(() => false)
    )
      throw new ApiError(apiErrors.create('drill-held'))
  })
}

async function isInDrill(store: StoreHandle): Promise<boolean> {
  // In this order, a swap between the two reads is not missed.
  const stagedMode = await store.redis.hget(`${store.keys.staged}c:cluster`, 'mode')
  return stagedMode === 'drill' || holdsDrill(store)
}

/**
 * Throws ApiError unless this server may run a restore of this mode. A drill starts only where it has nothing
 * to silence, and only its end lets the server contact anything again.
 */
export async function requireDrillState(deps: DrillDeps, mode: RestoreMode): Promise<void> {
  const store = await openLocalStore(deps)
  const isHeld = await holdsDrill(store)
  if (isHeld && mode !== 'drill' && mode !== 'end-drill') throw new ApiError(apiErrors.create('drill-held'))
  if (!isHeld && mode === 'end-drill') throw new ApiError(apiErrors.create('no-drill'))
  const uses = mode === 'drill' && !isHeld ? await listUses(deps, store) : []
  if (uses.length > 0) throw new ApiError(apiErrors.create('drill-needs-spare', { uses }))
}

/** Lists the signs that this server is in use. */
async function listUses({ state, paths }: DrillDeps, store: StoreHandle): Promise<string[]> {
  const { redis, keys } = store
  const { hosts, devices } = await readMonitored(store, paths)
  const settings = await redis.hget(keys.settings, 'text')
  const notifier = JSON.parse(settings || '{}') as { 'netq-notifier'?: { syslog_server?: unknown } }
  const uses = {
    'a server list': state.desired,
    [`nodes (${formatShortList(hosts)})`]: hosts.length,
    'polled devices': devices.length,
    'notification channels': listChannelIds(settings).length,
    'a syslog server': notifier['netq-notifier']?.syslog_server ?? (await readAuditState(store)).syslog,
    sites: await redis.exists(keys.control(siteSetting.key)),
    'single sign-on': await redis.exists(keys.control(ssoSetting.key)),
  }
  return Object.entries(uses).flatMap(([use, isPresent]) => (isPresent ? use : []))
}

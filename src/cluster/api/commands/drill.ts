import { hash } from 'node:crypto'
import { hostname } from 'node:os'
import type { FastifyInstance } from 'fastify'
import { findDeclaration } from '../../../base/http/serve-route.ts'
import { ApiError, apiErrors } from '../../../base/messages/errors.ts'
import { readIfRegularFile } from '../../../base/platform/files.ts'
import type { InstallPaths } from '../../../base/platform/paths.ts'
import { formatShortList } from '../../../base/text/format/short-list.ts'
import { siteSetting } from '../../../settings/sites/schema.ts'
import { ssoSetting } from '../../../settings/sso/schema.ts'
import type { StoreHandle } from '../../../store/client/local-connection.ts'
import { readAuditState } from '../../../store/read/audit-log.ts'
import { holdsDrill } from '../../../store/settings/drill.ts'
import type { RestoreMode } from '../../definitions/restore-staging.ts'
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
  const nodes = await listOtherNodes(store, paths)
  const notifier = JSON.parse((await redis.hget(keys.settings, 'text')) || '{}') as {
    'notifier-integrations'?: unknown[]
    'netq-notifier'?: { syslog_server?: unknown }
  }
  const uses = {
    'a server list': state.desired,
    [`nodes (${formatShortList(nodes)})`]: nodes.length,
    'polled devices': await redis.exists(keys.devices),
    'notification channels': notifier['notifier-integrations']?.length,
    'a syslog server': notifier['netq-notifier']?.syslog_server ?? (await readAuditState(store)).syslog,
    sites: await redis.exists(keys.control(siteSetting.key)),
    'single sign-on': await redis.exists(keys.control(ssoSetting.key)),
  }
  return Object.entries(uses).flatMap(([use, isPresent]) => (isPresent ? use : []))
}

/** Lists the nodes except this server, whose own agent reports to it once it is installed. */
async function listOtherNodes({ redis, keys }: StoreHandle, paths: InstallPaths): Promise<string[]> {
  const [hosts, owners] = await Promise.all([redis.smembers(keys.hosts), redis.hgetall(keys.owners)])
  const ownDigest = hash('sha1', readIfRegularFile(paths.agentSecret)?.trim() ?? '')
  return hosts.filter((host) => owners[host] !== ownDigest && host !== hostname().toLowerCase()).sort()
}

import type { FastifyReply } from 'fastify'
import { type ClusterView, type JsonFlagRequest, WARNING_HEADER } from '../../protocol/cluster/local-api.ts'
import { type CommandResult, formatCommandResults } from '../../protocol/messages/command-results.ts'
import { ApiError, apiErrors } from '../../protocol/messages/errors.ts'
import { formatWarnings, queryWarnings } from '../../protocol/messages/query-warnings.ts'
import {
  needsMigratedStore,
  type SettingEdit,
  type SettingKind,
  type SettingWriteResult,
} from '../../settings/setting-writes.ts'
import { buildStoreKeys } from '../../store/client/keys.ts'
import { buildReplicaWarnings } from '../../store/read/replica-staleness.ts'
import { encryptEdit } from '../../store/secrets/edits.ts'
import type { SecretStoreHandle } from '../../store/secrets/records.ts'
import { applySettingEdit, isRefusal } from '../../store/settings/write.ts'
import { findWritableServer, pollForMaster } from './cluster-poll.ts'
import type { AdminCommandDeps } from './deps.ts'
import { requireMigratedStore } from './require-migrated-store.ts'

// Cluster-wide settings live in the store. Writes are forwarded to the master; reads use the local replica.

/** The dependencies for reading the local store. */
export type LocalStoreDeps = Pick<AdminCommandDeps, 'controller' | 'local'>

/** The dependencies for writing to the store on the master. */
export type MasterWriteDeps = LocalStoreDeps & Pick<AdminCommandDeps, 'flusher'>

export interface MasterForwardDeps extends MasterWriteDeps, Pick<AdminCommandDeps, 'self' | 'peers'> {
  view(): Promise<ClusterView>
}

/** Sends a write to the current master. Throws ApiError if there is none. Settings use `editSection`. */
export async function writeSetting<K extends SettingKind>(
  deps: MasterForwardDeps,
  kind: K,
  edit: SettingEdit<K>,
): Promise<SettingWriteResult<K>> {
  const { self, formed, servers } = await deps.view()
  const shown = formed ? servers.find(({ role }) => role === 'master')?.server : self
  const master = shown ?? findWritableServer(await pollForMaster(deps))?.ip
  if (master === undefined) throw new ApiError(apiErrors.create('nobody-to-keep-it'))
  return writeSettingOnMaster(deps, master, kind, edit)
}

/** Changes a setting on `master`: directly if it is this server, otherwise through its cts-auth. */
export async function writeSettingOnMaster<K extends SettingKind>(
  deps: Omit<MasterForwardDeps, 'view'>,
  master: string,
  kind: K,
  edit: SettingEdit<K>,
): Promise<SettingWriteResult<K>> {
  if (master === deps.self || !deps.peers) return writeSettingLocally(deps, kind, edit)
  if (needsMigratedStore(kind)) await requireMigratedStore(deps)
  return deps.peers.writeSetting(master, kind, edit)
}

/** Changes a setting on this server, which must be the master. */
export async function writeSettingLocally<K extends SettingKind>(
  deps: MasterWriteDeps,
  kind: K,
  edit: SettingEdit<K>,
): Promise<SettingWriteResult<K>> {
  if (needsMigratedStore(kind)) await requireMigratedStore(deps)
  const redis = await deps.local.redisWithLongTimeout()
  const encrypted = encryptEdit(deps.controller.secrets.secretsKey, kind, edit)
  const result = await applySettingEdit(redis, await fetchClusterSize(deps), kind, encrypted)
  if (!isRefusal(result)) await deps.flusher.commit()
  // The control loop applies some scalar settings to Redis and Sentinel.
  if ('records' in edit && edit.records.some(({ hash }) => hash === 'cluster')) deps.controller.wakeUp()
  return result
}

/** Returns the number of servers in the cluster, or 1 with HA off. */
export async function fetchClusterSize({ controller }: Pick<LocalStoreDeps, 'controller'>): Promise<number> {
  const { desired } = await controller.report()
  return desired?.formed ? desired.order.length : 1
}

/** Returns a handle to the local Redis. Rejects if it is unreachable. */
export async function openLocalStore({ local, controller }: LocalStoreDeps): Promise<SecretStoreHandle> {
  const redis = await local.redis()
  const { prefix, secretsKey } = controller.secrets
  return { redis, keys: buildStoreKeys(prefix), readKey: () => secretsKey }
}

/** Sends the results of a command that changed a setting, as JSON lines or text. */
export const replyWithCommandResults = (
  reply: FastifyReply,
  body: JsonFlagRequest | undefined,
  ...results: CommandResult[]
): FastifyReply => reply.type('text/plain').send(formatCommandResults(body, results))

export interface SettingView {
  json(): object
  text(): string
}

/** Sends a result read from the local replica as JSON or text, with a warning if the replica is stale. */
export async function replyFromLocalStore(
  { controller }: Pick<LocalStoreDeps, 'controller'>,
  reply: FastifyReply,
  request: JsonFlagRequest | undefined,
  view: SettingView,
): Promise<object> {
  const { redis } = await controller.report()
  const warnings = redis
    ? buildReplicaWarnings({ ...redis, isMaster: redis.role === 'master' }, Date.now())
    : []
  if (request?.json) return { ...view.json(), notes: warnings.map(queryWarnings.toMessage) }
  if (warnings.length > 0) reply.header(WARNING_HEADER, encodeURIComponent(formatWarnings(warnings)))
  return reply.type('text/plain').send(view.text())
}

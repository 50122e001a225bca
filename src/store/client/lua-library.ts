import type { Redis } from 'ioredis'
import { CLOCK_SETTLE_MS } from '../../base/platform/clock.ts'
import { DEFAULT_HOSTNAMES } from '../../base/text/net/hostname.ts'
import { MIN_PROTOCOL_VERSION, MIN_RELEASE, PROTOCOL_VERSION } from '../../protocol/core/version.ts'
import { ROW_MEMORY_FACTOR, ROW_OVERHEAD_BYTES } from '../../protocol/given-up-tables.ts'
import { MAX_DOCUMENT_BYTES } from '../../protocol/stats/samples.ts'
import { LIMIT_DEFINITIONS } from '../../protocol/values/limits.ts'
import { TOKEN_AUTHOR_PREFIX } from '../../settings/framework/named-setting.ts'
import { listRestoreItems, type RestoreItem } from '../../settings/restore-rules.ts'
import { tables } from '../../tables/index.ts'
import admission from '../lua/admission.lua'
import agents from '../lua/agent-sessions.lua'
import alerts from '../lua/alerts.lua'
import audit from '../lua/audit.lua'
import baseline from '../lua/baseline.lua'
import batch from '../lua/batch.lua'
import batchParse from '../lua/batch-parse.lua'
import cableBalances from '../lua/cable-balances.lua'
import clock from '../lua/clock.lua'
import cluster from '../lua/cluster.lua'
import configuration from '../lua/configuration.lua'
import decommission from '../lua/decommission.lua'
import deviceHolds from '../lua/device-holds.lua'
import devices from '../lua/devices.lua'
import enrollment from '../lua/enrollment.lua'
import givenUpTables from '../lua/given-up-tables.lua'
import limits from '../lua/limits.lua'
import loginRequests from '../lua/login-requests.lua'
import logins from '../lua/logins.lua'
import lostChanges from '../lua/lost-changes.lua'
import migrateAcceptance from '../lua/migrate-acceptance.lua'
import migrateHostnames from '../lua/migrate-hostnames.lua'
import migrateValidations from '../lua/migrate-validations.lua'
import notifier from '../lua/notifier.lua'
import pollers from '../lua/pollers.lua'
import prelude from '../lua/prelude.lua'
import probes from '../lua/probes.lua'
import rename from '../lua/rename.lua'
import restore from '../lua/restore.lua'
import restoreSettings from '../lua/restore-settings.lua'
import revocation from '../lua/revocation.lua'
import samples from '../lua/samples.lua'
import settings from '../lua/settings.lua'
import tableState from '../lua/table-state.lua'
import tokenUse from '../lua/token-use.lua'
import { buildStoreKeys, isUnmigrated, STORE_FORMAT_VERSION } from './keys.ts'

export type RedisCommand = readonly [name: string, ...args: string[]]

/** Hides a module's locals from later modules, because Lua allows only 200 locals in scope at a time. */
const toBlock = (source: string) => `do\n${source}\nend`

/** Concatenated into one Lua chunk, so each module sees the locals of those before it. */
const LUA_MODULES = [
  ...[prelude, clock, logins, admission, limits, givenUpTables, agents, samples, batchParse, tableState],
  toBlock([lostChanges, batch].join('\n')),
  ...[toBlock(cluster), toBlock(migrateHostnames), toBlock(audit), deviceHolds],
  ...[toBlock(`${restoreSettings}\n${restore}`), notifier],
  toBlock([baseline, decommission, rename].join('\n')),
  toBlock([configuration, settings, devices].join('\n')),
  ...[alerts, tokenUse, enrollment, loginRequests, revocation, probes, pollers].map(toBlock),
  ...[cableBalances, migrateAcceptance, migrateValidations].map(toBlock),
]

function formatRestoreItem({ key, rule, scalar, part, baselinePrefix }: RestoreItem): string {
  const values = scalar && { field: scalar.name, default: scalar.default }
  const fields = Object.entries({ key, rule, ...values, ...part, baselinePrefix })
    .filter(([, value]) => value !== undefined)
    .map(([name, value]) => `${name} = ${typeof value === 'string' ? `'${value}'` : value}`)
  return `{ ${fields.join(', ')} }`
}

const LUA_TEMPLATE = LUA_MODULES.join('\n')

/** Cached, because every check of a master compares its library with this text. */
let lastBuilt: { readonly prefix: string; readonly source: string } | undefined

/** Builds the source of the Redis function library for a cluster's key prefix. */
export function buildLuaLibrary(prefix: string): string {
  if (lastBuilt?.prefix !== prefix) lastBuilt = { prefix, source: fillTemplate(prefix) }
  return lastBuilt.source
}

function fillTemplate(prefix: string): string {
  const eventTables = tables.filter(({ toEvent }) => toEvent).map(({ name }) => `['${name}'] = true`)
  const tableNames = tables.map(({ name }) => `'${name}'`)
  const documentLimits = Object.entries(MAX_DOCUMENT_BYTES).map(([kind, bytes]) => `${kind} = ${bytes}`)
  const values: Readonly<Record<string, string>> = {
    PREFIX: prefix,
    PROTOCOL: String(PROTOCOL_VERSION),
    MIN_PROTOCOL: String(MIN_PROTOCOL_VERSION),
    MIN_RELEASE,
    CLOCK_SETTLE_MS: String(CLOCK_SETTLE_MS),
    HISTORY_DAYS: String(LIMIT_DEFINITIONS['past-days'].amount),
    TOKEN_AUTHOR: TOKEN_AUTHOR_PREFIX,
    FORMAT: STORE_FORMAT_VERSION,
    EVENTS: eventTables.join(', '),
    DOCUMENT_BYTES: documentLimits.join(', '),
    RESTORE_ITEMS: listRestoreItems().map(formatRestoreItem).join(', '),
    DEFAULT_HOSTNAMES: DEFAULT_HOSTNAMES.join(' '),
    TABLES: tableNames.join(', '),
    ROW_MEMORY_FACTOR: String(ROW_MEMORY_FACTOR),
    ROW_OVERHEAD_BYTES: String(ROW_OVERHEAD_BYTES),
  }
  return LUA_TEMPLATE.replace(/@([A-Z_]+)@/g, (_, name: string) => values[name]!)
}

/**
 * Loads the function library into a master, unless the same source is already loaded. Replicas receive it
 * through replication. A store in an older format keeps the library that wrote it until its migration.
 * @returns true if the library was loaded
 */
export async function loadLuaLibrary(admin: Redis, prefix: string): Promise<boolean> {
  if (isUnmigrated(await admin.hget(buildStoreKeys(prefix).cluster, 'format'))) return false
  const [loaded] = (await admin.call('FUNCTION', 'LIST', 'LIBRARYNAME', 'netq', 'WITHCODE')) as unknown[][]
  if (loaded && String(loaded[loaded.indexOf('library_code') + 1]) === buildLuaLibrary(prefix)) return false
  return replaceLuaLibrary(admin, prefix)
}

/**
 * Loads the function library, and runs further commands in the same transaction.
 * @returns false, with nothing changed, if a key that this connection watches has changed
 */
export async function replaceLuaLibrary(
  admin: Redis,
  prefix: string,
  commands: readonly RedisCommand[] = [],
): Promise<boolean> {
  const transaction = admin.multi().call('FUNCTION', 'LOAD', 'REPLACE', buildLuaLibrary(prefix))
  for (const command of commands) transaction.call(...command)
  // A full store rejects FUNCTION LOAD, and only the library can free memory, so lift maxmemory briefly. All
  // three requests are sent together, so the limit is restored even if this process dies.
  const [, maxMemory = '0'] = (await admin.config('GET', 'maxmemory')) as string[]
  const [, replies] = await Promise.all([
    admin.config('SET', 'maxmemory', 0),
    transaction.exec(),
    admin.config('SET', 'maxmemory', maxMemory),
  ])
  for (const [error] of replies ?? []) if (error) throw error
  return replies !== null
}

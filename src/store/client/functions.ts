import { createHash } from 'node:crypto'
import type { Redis } from 'ioredis'
import { PROTOCOL_VERSION } from '../../model/protocol/version.ts'
import { tables } from '../../tables/index.ts'
import admission from '../lua/admission.lua'
import agents from '../lua/agents.lua'
import batch from '../lua/batch.lua'
import batchParse from '../lua/batch-parse.lua'
import cluster from '../lua/cluster.lua'
import decommission from '../lua/decommission.lua'
import enrollment from '../lua/enrollment.lua'
import limits from '../lua/limits.lua'
import migrateHostnames from '../lua/migrate-hostnames.lua'
import notifier from '../lua/notifier.lua'
import prelude from '../lua/prelude.lua'
import restore from '../lua/restore.lua'
import settings from '../lua/settings.lua'
import tableState from '../lua/table-state.lua'
import { STORE_FORMAT_VERSION } from './keys.ts'

/** One chunk to Lua: each part sees the locals of those before it. */
const LUA_MODULES = [
  ...[prelude, admission, limits, agents, batchParse, tableState, batch, cluster, migrateHostnames],
  ...[restore, notifier, settings, decommission, enrollment],
]

/** The library's text for this cluster. */
export function buildLuaLibrary(prefix: string): string {
  const eventTables = tables.filter(({ toEvent }) => toEvent).map(({ name }) => `['${name}'] = true`)
  const tableNames = tables.map(({ name }) => `'${name}'`)
  return LUA_MODULES.join('\n')
    .replaceAll('@PREFIX@', prefix)
    .replace('@PROTOCOL@', String(PROTOCOL_VERSION))
    .replace('@FORMAT@', STORE_FORMAT_VERSION)
    .replace('@TOLD@', eventTables.join(', '))
    .replace('@TABLES@', tableNames.join(', '))
}

/**
 * Loads the function library into a master unless it has this very text. Replicas get it by replication. In
 * the same transaction hosts get their canonical names: an agent that said hello in between would begin
 * again.
 * @returns whether it had to be loaded
 */
export async function loadLuaLibrary(admin: Redis, prefix: string): Promise<boolean> {
  const source = buildLuaLibrary(prefix)
  const [loaded] = (await admin.call('FUNCTION', 'LIST', 'LIBRARYNAME', 'netq', 'WITHCODE')) as unknown[][]
  if (loaded && sha256(String(loaded[loaded.indexOf('library_code') + 1])) === sha256(source)) return false
  // A store that is full refuses FUNCTION LOAD, and only the library makes room in it. All three are sent at
  // once: the limit is back, whatever becomes of this process meanwhile.
  const [, maxMemory = '0'] = (await admin.config('GET', 'maxmemory')) as string[]
  const [, replies] = await Promise.all([
    admin.config('SET', 'maxmemory', 0),
    admin.multi().call('FUNCTION', 'LOAD', 'REPLACE', source).call('FCALL', 'netq_names', 0).exec(),
    admin.config('SET', 'maxmemory', maxMemory),
  ])
  for (const [error] of replies ?? []) if (error) throw error
  return true
}

function sha256(text: string): string {
  return createHash('sha256').update(text).digest('hex')
}

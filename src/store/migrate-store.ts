import type { Redis } from 'ioredis'
import { buildStoreKeys, STORE_FORMAT_VERSION } from './client/keys.ts'
import { type RedisCommand, replaceLuaLibrary } from './client/lua-library.ts'
import { applyMigrations, listMigrations } from './migrations/index.ts'
import type { HashFields } from './migrations/migration.ts'
import { readOldFormat, readStoredHashes } from './migrations/read.ts'
import { SECRET_HASHES } from './secrets/fields.ts'
import { reencryptHashes } from './secrets/records.ts'

/** The heartbeat and the alert engine each write about once a second, and an attempt takes milliseconds. */
const MAX_ATTEMPTS = 20
/** A field that is written and deleted, so that only an append-only file from before the migration has it. */
const ENCRYPTION_MARK = 'secrets-encrypted'

/** Returns the bytes by which an append-only file shows that it began while secrets were in clear text. */
export const formatEncryptionMark = (prefix: string): string =>
  `${buildStoreKeys(prefix).cluster}\r\n$${ENCRYPTION_MARK.length}\r\n${ENCRYPTION_MARK}\r\n`

/**
 * Converts a master's store, or a loaded backup, to the newest format, with encrypted secrets. The converted
 * keys, the new library and the format number are one transaction, so the append-only file and each replica
 * have all or none of it.
 * @param admin a connection that nothing else uses, because another transaction would end the WATCH
 */
export async function migrateStore(admin: Redis, prefix: string, secretsKey: string): Promise<void> {
  const keys = buildStoreKeys(prefix)
  const store = { redis: admin, keys }
  for (let attempt = 0; attempt < MAX_ATTEMPTS; attempt++) {
    const format = await readOldFormat(store)
    if (format === undefined) return
    const migrations = listMigrations(format)
    const names = [...new Set([...migrations.flatMap(({ hashes }) => hashes), ...SECRET_HASHES])]
    await admin.watch(keys.cluster, ...names.map(keys.control))
    const stored = await readStoredHashes(store, names)
    const migrated = reencryptHashes(secretsKey, [], applyMigrations(migrations, stored))
    const isCommitted = await replaceLuaLibrary(admin, prefix, [
      ...names.flatMap((name) => listHashWrites(keys.control(name), stored[name]!, migrated[name]!)),
      ...migrations.flatMap(({ luaFunction }): RedisCommand[] =>
        luaFunction ? [['FCALL', luaFunction, '0']] : [],
      ),
      // A server that has seen the old format may be about to publish notifier settings in clear text.
      ...(stored.settings!.version
        ? [['HINCRBY', keys.settings, 'version', '1'] satisfies RedisCommand]
        : []),
      ['HSET', keys.cluster, ENCRYPTION_MARK, '1'],
      ['HDEL', keys.cluster, ENCRYPTION_MARK],
      ['HSET', keys.cluster, 'format', STORE_FORMAT_VERSION],
    ])
    if (isCommitted) return
  }
  throw new Error(`the store changed during each of ${MAX_ATTEMPTS} attempts`)
}

/** Lists the commands that turn one content of a hash into another. */
function listHashWrites(key: string, before: HashFields, after: HashFields): RedisCommand[] {
  const removed = Object.keys(before).filter((field) => !Object.hasOwn(after, field))
  const changed = Object.entries(after).filter(([field, value]) => before[field] !== value)
  return [
    ...removed.map((field): RedisCommand => ['HDEL', key, field]),
    ...changed.map(([field, value]): RedisCommand => ['HSET', key, field, value]),
  ]
}

import type { Redis } from 'ioredis'
import type { StoreEngine } from '../../protocol/values/engine.ts'
import { RedisInfo } from '../../store/client/redis-info.ts'

/** A dump ends with its RDB version (2 bytes) and a checksum (8 bytes). */
const DUMP_TRAILER_BYTES = 10

/** A connection never outlives its process, so the engine behind it cannot change. */
const engineByConnection = new WeakMap<Redis, StoreEngine>()

/** Identifies the running engine, which may be older than the installed one. Undefined while loading. */
export async function readStoreEngine(admin: Redis): Promise<StoreEngine | undefined> {
  const known = engineByConnection.get(admin)
  if (known) return known
  try {
    // INFO does not report the RDB version, and FUNCTION DUMP is the only dump that needs no key.
    const [reply, dump] = await Promise.all([admin.info('server'), admin.callBuffer('FUNCTION', 'DUMP')])
    const payload = dump as Buffer
    const engine = {
      ...new RedisInfo(reply).identifyEngine(),
      rdbVersion: payload.readUInt16LE(payload.length - DUMP_TRAILER_BYTES),
    }
    engineByConnection.set(admin, engine)
    return engine
  } catch (error) {
    if ((error as Error).message.startsWith('LOADING')) return undefined
    throw error
  }
}

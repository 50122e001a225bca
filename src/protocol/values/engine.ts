import { z } from 'zod'
import { counterSchema, type SchemaOutput, safeNameSchema } from './schemas.ts'

/**
 * The program that runs a server's store. A replica that restarts needs a full sync, which is an RDB snapshot
 * in the master's format, so the format decides which servers can replicate from which.
 */
export type StoreEngine = SchemaOutput<typeof storeEngineSchema>
export const storeEngineSchema = z.object({
  /** `redis` or `valkey`. */
  name: safeNameSchema,
  version: safeNameSchema,
  /** The RDB format that it writes. The engine itself reports it, so future versions need no table. */
  rdbVersion: counterSchema,
})

/** The format of Redis 7.2, from which Valkey was forked. The two number their later formats separately. */
const LAST_SHARED_RDB_VERSION = 11

/** An engine loads its own format and its predecessors'. */
export function canLoadFrom(reader: StoreEngine, writer: StoreEngine): boolean {
  const isSameLineage = reader.name === writer.name || writer.rdbVersion <= LAST_SHARED_RDB_VERSION
  return isSameLineage && reader.rdbVersion >= writer.rdbVersion
}

/** Returns, for example, `Redis 7.0.15`. */
export const formatEngine = ({ name, version }: StoreEngine): string =>
  `${name.charAt(0).toUpperCase()}${name.slice(1)} ${version}`

/** The facts of a message about a server that cannot load a full sync from a present or future master. */
export type EngineConflict = SchemaOutput<typeof engineConflictSchema>
export const engineConflictSchema = z.object({
  server: safeNameSchema,
  engine: storeEngineSchema,
  master: safeNameSchema,
  masterEngine: storeEngineSchema,
})

export const formatEngineConflict = ({ server, engine, master, masterEngine }: EngineConflict): string =>
  `${server} runs ${formatEngine(engine)}, which cannot load a full sync from ${formatEngine(masterEngine)} on ${master}`

/** The part of a server's report that names its engine. It has none while Redis is down. */
export interface EngineReport {
  readonly redis?: { readonly engine?: StoreEngine }
}

/** True if both engines are known, and `replica` cannot load a full sync from `master`. */
export function isSyncIncompatible(
  replica: EngineReport | undefined,
  master: EngineReport | undefined,
): boolean {
  const reader = replica?.redis?.engine
  const writer = master?.redis?.engine
  return reader !== undefined && writer !== undefined && !canLoadFrom(reader, writer)
}

/** True if both engines are known, and `replica` can load a full sync from `master`. */
export function isSyncCompatible(
  replica: EngineReport | undefined,
  master: EngineReport | undefined,
): boolean {
  const reader = replica?.redis?.engine
  const writer = master?.redis?.engine
  return reader !== undefined && writer !== undefined && canLoadFrom(reader, writer)
}

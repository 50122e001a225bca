import { DatabaseSync, type StatementSync } from 'node:sqlite'
import { FORMAT_VERSIONS, requireSupportedVersion } from '../../base/platform/storage-format.ts'

/** The WAL is truncated to this size after a checkpoint. */
const WAL_SIZE_LIMIT_BYTES = 64 * 2 ** 20
/** Applies to new files. Chunks average 6 kB, so larger pages would waste about 10% more space. */
const PAGE_BYTES = 2048
/** Each thread of netqd is a reader, and SQLite empties a reader's page cache after every write. */
const CACHE_KIB = { reader: 2000, writer: 8000 }

/** An SQLite connection with a statement cache. One process writes the file while others read it. */
export class SqliteDatabase {
  private readonly path: string
  private readonly database: DatabaseSync
  private readonly statements = new Map<string, StatementSync>()

  /** Creates a new file with `schema`. Throws if the file is unreadable or has another format version. */
  constructor(path: string, readOnly: boolean, schema: string) {
    // Closing a writable connection checkpoints the WAL, which would modify a file that is refused.
    if (!readOnly) requireSupportedVersion('history', path, probeFormatVersion(path) ?? 0)
    this.path = path
    this.database = new DatabaseSync(path, { readOnly })
    try {
      this.database.exec('pragma busy_timeout = 5000')
      const isNew = !readOnly && this.pragma('user_version') === 0
      if (!isNew) this.requireCurrentFormat()
      this.database.exec(`pragma cache_size = -${CACHE_KIB[readOnly ? 'reader' : 'writer']}`)
      if (readOnly) this.database.exec('pragma query_only = 1')
      else {
        // Setting auto_vacuum writes to the file, which would keep it from opening on a full disk.
        if (isNew) this.database.exec(`pragma page_size = ${PAGE_BYTES}; pragma auto_vacuum = incremental`)
        this.database.exec(
          `pragma journal_mode = wal; pragma synchronous = normal;
           pragma journal_size_limit = ${WAL_SIZE_LIMIT_BYTES}`,
        )
        if (isNew)
          this.database.exec(`begin; ${schema} pragma user_version = ${FORMAT_VERSIONS.history}; commit`)
      }
    } catch (error) {
      this.database.close()
      throw error
    }
  }

  /** Throws NewerFormatError or OlderFormatError unless the file has the current format version. */
  requireCurrentFormat(): void {
    const version = this.pragma('user_version')
    requireSupportedVersion('history', this.path, version)
    if (version !== FORMAT_VERSIONS.history) throw new OlderFormatError(this.path, version)
  }

  close(): void {
    this.database.close()
  }

  /** Runs `read` against a consistent snapshot, regardless of concurrent writes. */
  readTransaction<T>(read: () => T): T {
    this.database.exec('begin')
    try {
      return read()
    } finally {
      this.database.exec('commit')
    }
  }

  writeTransaction(write: () => void): void {
    this.database.exec('begin immediate')
    try {
      write()
      this.database.exec('commit')
    } catch (error) {
      if (this.database.isTransaction) this.database.exec('rollback')
      throw error
    }
  }

  pragma(name: 'user_version' | 'page_count' | 'page_size' | 'freelist_count'): number {
    return Number(this.all(`pragma ${name}`)[0]?.[name] ?? 0)
  }

  releaseFreePages(pages: number): void {
    this.database.exec(`pragma incremental_vacuum(${pages})`)
  }

  all(sql: string, ...values: readonly (string | number)[]): Record<string, unknown>[] {
    return this.prepare(sql).all(...values) as Record<string, unknown>[]
  }

  iterate(sql: string, ...values: readonly (string | number)[]): Iterable<Record<string, unknown>> {
    return this.prepare(sql).iterate(...values) as Iterable<Record<string, unknown>>
  }

  /** @returns the number of rows changed */
  run(sql: string, ...values: readonly (string | number | Uint8Array)[]): number {
    return Number(this.prepare(sql).run(...values).changes)
  }

  private prepare(sql: string): StatementSync {
    const statement = this.statements.get(sql) ?? this.database.prepare(sql)
    this.statements.set(sql, statement)
    return statement
  }
}

/**
 * Reads the format version without modifying the file. Returns undefined if the file is missing or
 * unreadable: opening it for use then reports why.
 */
export function probeFormatVersion(path: string): number | undefined {
  try {
    using database = new DatabaseSync(path, { readOnly: true })
    database.exec('pragma busy_timeout = 5000')
    return Number(database.prepare('pragma user_version').get()?.user_version)
  } catch {
    return undefined
  }
}

/** The file has not been migrated yet (migration.ts). Version 0 is a file whose tables do not exist yet. */
export class OlderFormatError extends Error {
  readonly found: number

  constructor(path: string, found: number) {
    super(`${path} has format version ${found} and has not been migrated to ${FORMAT_VERSIONS.history}`)
    this.found = found
  }
}

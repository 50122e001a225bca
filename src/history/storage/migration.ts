import { DatabaseSync } from 'node:sqlite'
import { setImmediate as yieldToEventLoop } from 'node:timers/promises'
import { zstdDecompressSync } from 'node:zlib'
import type { SystemdNotifier } from '../../base/platform/daemon/sd-notify.ts'
import { errorMessage, type Logger } from '../../base/platform/log.ts'
import { FORMAT_VERSIONS } from '../../base/platform/storage-format.ts'
import { pluralize } from '../../base/text/format/plurals-and-periods.ts'
import { parseStoredRowText } from '../../protocol/core/batch.ts'
import { encodeChunk, type HistoryChunk, isCorruptDataError, type TableRowsByKey } from './chunk.ts'
import { isUnusableFileError, quarantineAndResetHistory } from './corruption-recovery.ts'
import { probeFormatVersion } from './sqlite.ts'

type OnProgress = () => Promise<void>
/** Converts the open database by one version. It awaits `onProgress` after each unit of work. */
type Migration = (db: DatabaseSync, log: Logger, onProgress: OnProgress) => Promise<void>

/** By the version that each one converts from. */
const MIGRATIONS: Readonly<Record<number, Migration>> = { 1: migrateFromVersion1 }

/**
 * Converts a history database of an older format version to the current one, and leaves any other file alone.
 * The conversion is one transaction, so a crash or a full disk leaves the old version intact.
 */
export async function migrateHistory(
  path: string,
  log: Logger,
  manager: Pick<SystemdNotifier, 'ready' | 'alive'>,
): Promise<void> {
  const from = probeFormatVersion(path)
  const to = FORMAT_VERSIONS.history
  if (from === undefined || from < 1 || from >= to) return
  log.info(
    `migrating ${path} from format version ${from} to ${to}; history queries are rejected until it completes`,
  )
  // Several GB take longer than systemd waits for a start, so the watchdog supervises the migration instead.
  await manager.ready()
  try {
    await runMigrations(path, from, log, async () => {
      manager.alive()
      await yieldToEventLoop()
    })
    log.info(`migrated ${path} to format version ${to}`)
  } catch (error) {
    if (!isUnusableFileError(error))
      throw new Error(
        `${path} could not be migrated from format version ${from} to ${to}: ${errorMessage(error)}. ` +
          'Nothing was changed. The migration needs free disk space equal to the file size, and runs ' +
          'again when netq-history starts',
        { cause: error },
      )
    quarantineAndResetHistory(path, error, log).close()
  }
}

async function runMigrations(path: string, from: number, log: Logger, onProgress: OnProgress): Promise<void> {
  // Closing rolls back a transaction that is still open.
  using db = new DatabaseSync(path)
  db.exec('pragma busy_timeout = 5000; pragma synchronous = full; begin immediate')
  for (let version = from; version < FORMAT_VERSIONS.history; version++)
    await MIGRATIONS[version]!(db, log, onProgress)
  db.exec(`pragma user_version = ${FORMAT_VERSIONS.history}; commit`)
}

/** Version 2 has the same tables. It encodes chunks differently and stores retention among the limits. */
async function migrateFromVersion1(db: DatabaseSync, log: Logger, onProgress: OnProgress): Promise<void> {
  const selectNext = db.prepare('select id, bytes from piece where id > ? order by id limit 1')
  const update = db.prepare('update piece set bytes = ? where id = ?')
  let corrupt = 0
  for (let row = selectNext.get(0); row; row = selectNext.get(Number(row.id))) {
    const text = decompressChunk(row.bytes as Uint8Array)
    // A chunk that fails its checksum stays as it is: the scrub finds it and records the gap.
    if (text === undefined) corrupt++
    else update.run(encodeChunk(parseVersion1Chunk(text)), Number(row.id))
    await onProgress()
  }
  db.exec(
    `insert or replace into mark select 'limits', json_object('past-days', value) from mark where name = 'days';
     delete from mark where name = 'days'`,
  )
  if (corrupt > 0)
    log.warning(
      `${pluralize(corrupt, 'corrupt chunk')} of the history could not be converted; ` +
        'the integrity scan will report each one and fetch it from another server',
    )
}

/** Returns undefined for a corrupt chunk. */
function decompressChunk(bytes: Uint8Array): string | undefined {
  try {
    return zstdDecompressSync(bytes).toString('utf8')
  } catch (error) {
    if (isCorruptDataError(error)) return undefined
    throw error
  }
}

/** The lines are: both counts, the snapshot rows, then the times, the keys and the rows of the changes. */
function parseVersion1Chunk(text: string): HistoryChunk {
  const [header = '', ...lines] = text.split('\n')
  const [rowCount = 0, changeCount = 0] = header.split(' ').map(Number)
  const base: TableRowsByKey = new Map()
  for (const line of lines.slice(0, rowCount)) {
    const tab = line.indexOf('\t')
    base.set(line.slice(0, tab), parseStoredRowText(line.slice(tab + 1)))
  }
  let at = 0
  const changes = lines.slice(rowCount, rowCount + changeCount).map((times, index) => {
    const [step = 0, delay = 0] = times.split(' ').map(Number)
    at += step
    const key = lines[rowCount + changeCount + index]!
    const row = lines[rowCount + 2 * changeCount + index]!
    return { at, changed: at - delay, key, ...(row === '' ? {} : { row }) }
  })
  return { base, changes }
}

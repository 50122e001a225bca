/**
 * The three kinds of SQLite file in a history backup. A base is a complete history database. A delta has the
 * rows of the journaled tables that changed since the previous run. A tail has the other tables in full; it
 * is a separate file because each run supersedes it.
 */
import { DatabaseSync } from 'node:sqlite'
import { pathToFileURL } from 'node:url'
import type { HistoryManifest } from '../../store/history-manifest.ts'
import { JOURNALED_TABLES } from '../storage/backup-change-journal.ts'
import type { DraftFile } from './chain-files.ts'

type Position = HistoryManifest['position']

/** The point in the life of the source database that a set of backup files represents. */
export type BackupCoverage = Pick<HistoryManifest, 'position' | 'beginMs' | 'untilMs'>

/**
 * The caller syncs and renames each file, so SQLite needs neither a journal nor fsync for it. SQLite also
 * refuses to write a file that has lost its name, unless the journal is off.
 */
function prepareDraft(db: DatabaseSync, schema: string, draft: DraftFile): void {
  db.exec(`pragma ${schema}.journal_mode = off; pragma ${schema}.synchronous = off`)
  draft.markOpened()
}

function openDraft(draft: DraftFile): DatabaseSync {
  // In defensive mode, SQLite ignores `journal_mode = off`.
  return new DatabaseSync(draft.path, { timeout: 5000, defensive: false })
}

function attachSource(db: DatabaseSync, source: string): void {
  db.prepare('attach ? as source').run(`${pathToFileURL(source)}?mode=ro`)
}

/**
 * Copies the whole database in one read transaction, while netq-history keeps writing. `vacuum into` would do
 * the same, but only to a file that keeps its name.
 */
export function writeFullBackup(source: string, base: DraftFile): BackupCoverage {
  using db = openDraft(base)
  prepareDraft(db, 'main', base)
  attachSource(db, source)
  for (const pragma of ['page_size', 'auto_vacuum', 'user_version'])
    db.exec(`pragma main.${pragma} = ${Number(db.prepare(`pragma source.${pragma}`).get()?.[pragma])}`)
  db.exec('begin')
  const createAll = (type: string): void => {
    const query = 'select sql from source.sqlite_schema where type = ? and sql is not null'
    for (const { sql } of db.prepare(query).all(type)) db.exec(String(sql))
  }
  // With the indexes in place and no triggers, SQLite copies the records without decoding or sorting them.
  createAll('table')
  createAll('index')
  for (const table of listTables(db, 'source'))
    if (table !== 'journal') db.exec(`insert into main.${table} select * from source.${table}`)
  createAll('trigger')
  // A base that an operator puts in place of history.db must not pass for the database it was copied from.
  db.exec("delete from main.mark where name = 'id'")
  const coverage = readCoverage(db, 'source')
  db.exec('commit; detach source')
  requireIntact(db, base.path)
  return coverage
}

/**
 * Writes the changes after `since` as a delta and a tail, in one read transaction.
 * @returns undefined if the journal no longer has `since`; only a new base can follow then
 */
export function writeIncrementalBackup(
  source: string,
  since: Position,
  { delta, tail }: { readonly delta: DraftFile; readonly tail: DraftFile },
): BackupCoverage | undefined {
  using db = openDraft(delta)
  attachSource(db, source)
  db.prepare('attach ? as tail').run(tail.path)
  prepareDraft(db, 'main', delta)
  prepareDraft(db, 'tail', tail)
  db.exec('begin')
  if (!db.prepare('select 1 from source.journal where seq = ? and nonce = ?').get(since.seq, since.nonce))
    return undefined
  const changed = 'select distinct piece, host, ms from source.journal where seq > ?'
  db.prepare(`create table main.changed as ${changed}`).run(since.seq)
  for (const table of listTables(db, 'source')) {
    if (table === 'journal') continue
    const filter = formatChangedFilter(table, 'main')
    const target = filter === undefined ? 'tail' : 'main'
    db.exec(`create table ${target}.${table} as select * from source.${table} where ${filter ?? 'true'}`)
  }
  const coverage = readCoverage(db, 'source')
  db.exec('commit; detach source')
  requireIntact(db, delta.path)
  return coverage
}

/** Applies a delta or a tail to a base, atomically. Applying the same file again changes nothing. */
export function applyIncrementalBackup(base: string, increment: string): void {
  using db = new DatabaseSync(base)
  db.prepare('attach ? as increment').run(`${pathToFileURL(increment)}?mode=ro`)
  db.exec('begin')
  for (const table of listTables(db, 'increment')) {
    if (table === 'changed') continue
    db.exec(`delete from main.${table} where ${formatChangedFilter(table, 'increment') ?? 'true'}`)
    db.exec(`insert into main.${table} select * from increment.${table}`)
  }
  db.exec('commit')
}

/** Reads every page of a database, and throws if one is corrupt. */
export function verifyDatabase(path: string): void {
  using db = new DatabaseSync(path, { readOnly: true, timeout: 5000 })
  requireIntact(db, path)
}

/** Returns the SQL condition for rows listed in a delta's table `changed`; undefined if not journaled. */
function formatChangedFilter(table: string, schema: string): string | undefined {
  if (!Object.hasOwn(JOURNALED_TABLES, table)) return undefined
  const { key, journalKey } = JOURNALED_TABLES[table as keyof typeof JOURNALED_TABLES]
  return `(${key}) in (select ${journalKey} from ${schema}.changed)`
}

/** Table names end up in SQL text, and a backup is a file that anyone may have written. */
function listTables(db: DatabaseSync, schema: string): string[] {
  const rows = db.prepare(`select name from ${schema}.sqlite_schema where type = 'table'`).all()
  return rows.map(({ name }) => {
    if (!/^[a-z_]+$/.test(String(name))) throw new Error(`unexpected table ${JSON.stringify(name)}`)
    return String(name)
  })
}

function readCoverage(db: DatabaseSync, schema: string): BackupCoverage {
  const readMark = (name: string): number =>
    Number(db.prepare(`select value from ${schema}.mark where name = ?`).get(name)?.value)
  const last = db.prepare(`select seq, nonce from ${schema}.journal order by seq desc limit 1`).get()
  return {
    position: { seq: Number(last?.seq), nonce: Number(last?.nonce) },
    beginMs: readMark('begin'),
    untilMs: readMark('until'),
  }
}

/** Checks every attached file. */
function requireIntact(db: DatabaseSync, path: string): void {
  const result = db.prepare('pragma quick_check(1)').get()?.quick_check
  if (result !== 'ok') throw new Error(`${path} failed verification: ${result}`)
}

import type { SqliteDatabase } from './sqlite.ts'

/** Journal rows retained. A backup whose position has been trimmed starts a new chain. */
const MAX_JOURNAL_ROWS = 500_000

/** The two large tables, with the journal columns that hold their keys. Others are backed up in full. */
export const JOURNALED_TABLES = {
  piece: { key: ['id'], journalKey: ['piece'] },
  agent: { key: ['host', 'ms'], journalKey: ['host', 'ms'] },
} as const

/**
 * Adds the change journal to a history database: the keys of changed rows, in order. An incremental backup
 * reads only those rows. Triggers maintain it, so no writer can forget to, not even an earlier release; for
 * the same reason it needs no new format version.
 *
 * A power loss can roll back rows that a backup has seen, and their sequence numbers are then used again. The
 * nonce lets the next backup detect that. The mark `id` identifies this database among those of a cluster.
 */
export function installChangeJournal(database: SqliteDatabase): void {
  if (database.all("select 1 from mark where name = 'id'").length > 0) return
  database.writeTransaction(() => {
    database.run(
      `create table if not exists journal (seq integer primary key, nonce integer not null default (random() >> 16),
         piece integer, host text, ms integer)`,
    )
    database.run(
      `create trigger if not exists journal_trim after insert on journal
         begin delete from journal where seq <= new.seq - ${MAX_JOURNAL_ROWS}; end`,
    )
    for (const [table, { key, journalKey }] of Object.entries(JOURNALED_TABLES)) {
      // No statement updates a key.
      for (const [event, row] of Object.entries({ insert: 'new', update: 'new', delete: 'old' })) {
        database.run(
          `create trigger if not exists journal_${table}_${event} after ${event} on ${table}
             begin insert into journal (${journalKey}) values (${key.map((column) => `${row}.${column}`)}); end`,
        )
      }
    }
    database.run('insert into journal default values')
    database.run("insert into mark values ('id', lower(hex(randomblob(8))))")
  })
}

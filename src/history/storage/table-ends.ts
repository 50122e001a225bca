import type { SqliteDatabase } from './sqlite.ts'

/**
 * The `table_end` table: for a table of a host, a time after which its chunks have no change. Most tables
 * rarely change, so a scan of recent changes can skip their chunks instead of decompressing them.
 *
 * A missing row only costs time. Triggers delete the row when a chunk is written, so no writer can leave a
 * wrong one, not even an earlier release; for the same reason it needs no new format version.
 */
export class TableEnds {
  private readonly sql: SqliteDatabase
  /** False for a reader of a file that this release has not written to yet. */
  private isInstalled: boolean

  constructor(sql: SqliteDatabase) {
    this.sql = sql
    this.isInstalled = sql.all("select 1 from sqlite_schema where name = 'table_end'").length > 0
  }

  /** Call it after the change journal has been installed. */
  install(): void {
    if (this.isInstalled) return
    this.sql.writeTransaction(() => {
      this.sql.run(
        `create table table_end (host text not null, tbl text not null, ms integer not null,
           primary key (host, tbl)) without rowid`,
      )
      for (const [event, row] of Object.entries({ insert: 'new', update: 'new', delete: 'old' }))
        this.sql.run(
          `create trigger table_end_${event} after ${event} on piece
             begin delete from table_end where host = ${row}.host and tbl = ${row}.tbl; end`,
        )
      // The base of an earlier backup lacks this table, so the next backup must start a new chain.
      this.sql.run('delete from journal')
      this.sql.run('insert into journal default values')
    })
    this.isInstalled = true
  }

  has(host: string, table: string): boolean {
    return this.sql.all('select 1 from table_end where host = ? and tbl = ?', host, table).length > 0
  }

  set(host: string, table: string, ms: number): void {
    this.sql.run('insert or replace into table_end values (?, ?, ?)', host, table, ms)
  }

  /** Lists the tables of a host whose chunks may have a change after `at`. */
  listChangedAfter(host: string, at: number): string[] {
    const all = 'select distinct tbl from piece where host = ?1'
    const rows = this.isInstalled
      ? this.sql.all(`${all} except select tbl from table_end where host = ?1 and ms <= ?2`, host, at)
      : this.sql.all(all, host)
    return rows.map(({ tbl }) => String(tbl))
  }
}

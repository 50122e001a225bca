import type { GapRange } from './coverage-metadata.ts'
import type { SqliteDatabase } from './sqlite.ts'

/** The `agent` table: each agent's status as JSON, one record per change. Times are in ms since the epoch. */
export class AgentStatusHistory {
  private readonly sql: SqliteDatabase

  constructor(sql: SqliteDatabase) {
    this.sql = sql
  }

  /** Returns each host's record at a point in time. The host '' is the cluster. */
  readAllAt(at: number, matches: (host: string) => boolean = () => true): Map<string, string> {
    // Skip-scan the index: an agent may have a record every 15 s for a month.
    const hosts = this.sql.all(
      `with recursive known(host) as (select min(host) from agent union all
         select (select min(host) from agent where host > known.host) from known where known.host is not null)
       select host from known where host is not null`,
    )
    const matching = hosts.map(({ host }) => String(host)).filter(matches)
    const records = matching.map((host) => [host, this.readAt(host, at) ?? ''] as const)
    return new Map(records.filter(([, record]) => record !== ''))
  }

  readAt(host: string, at: number): string | undefined {
    const query = 'select record from agent where host = ? and ms <= ? order by ms desc limit 1'
    const [{ record } = { record: '' }] = this.sql.all(query, host, at)
    return record === '' ? undefined : String(record)
  }

  /** Returns a host's records in a range, starting with the one in effect at `from`. */
  readBetween(host: string, from: number, until: number, limit: number): { ms: number; record: string }[] {
    const rows = this.sql.all(
      `select ms, record from agent where host = ? and ms <= ? and ms >= coalesce(
         (select max(ms) from agent where host = ? and ms <= ?), ?) order by ms limit ?`,
      ...[host, until, host, from, from, limit],
    )
    return rows.map(({ ms, record }) => ({ ms: Number(ms), record: String(record) }))
  }

  /** Returns the hosts whose first record is inside the range. */
  listFirstSeen({ from, until }: GapRange): string[] {
    const query = 'select host from agent group by host having min(ms) > ? and min(ms) < ?'
    return this.sql.all(query, from, until).map(({ host }) => String(host))
  }

  deleteBetween(host: string, { from, until }: GapRange): void {
    this.sql.run('delete from agent where host = ? and ms >= ? and ms < ?', host, from, until)
  }

  /** True if the host's latest record is not a removal. */
  has(host: string): boolean {
    return this.readAt(host, Number.MAX_SAFE_INTEGER) !== undefined
  }

  /** Returns the hosts that existed at any time in the range. */
  listHostsBetween(from: number, to: number): string[] {
    const rows = this.sql.all(
      `select distinct host from agent where ms <= ? and host != '' and record != '' and not exists
         (select 1 from agent as next where next.host = agent.host and next.ms > agent.ms and next.ms <= ?)`,
      ...[to, from],
    )
    return rows.map(({ host }) => String(host))
  }

  /** Returns the time of a host's oldest retained record, in ms since the epoch. */
  readFirstSeen(host: string): number | undefined {
    const [row] = this.sql.all('select ms from agent where host = ? order by ms limit 1', host)
    return row && Number(row.ms)
  }

  /** @param record '' marks the agent as removed */
  add(host: string, ms: number, record: string): void {
    this.sql.run('insert or replace into agent values (?, ?, ?)', host, ms, record)
  }
}

import type { HistoryGap } from '../../model/queries/store-reader.ts'
import { HistoryMetadata } from './metadata.ts'

/** The `agent` table: each agent's status as JSON, one record per change. Times are in ms since the epoch. */
export class AgentRecords extends HistoryMetadata {
  /** Returns each host's record at a point in time. The host '' is the cluster. */
  readAgentsAt(at: number, matches: (host: string) => boolean = () => true): Map<string, string> {
    // Skip-scan the index: an agent may have a record every 15 s for a month.
    const hosts = this.all(
      `with recursive known(host) as (select min(host) from agent union all
         select (select min(host) from agent where host > known.host) from known where known.host is not null)
       select host from known where host is not null`,
    )
    const matching = hosts.map(({ host }) => String(host)).filter(matches)
    return new Map(
      matching.flatMap((host) => {
        const record = this.readAgentAt(host, at)
        return record === undefined ? [] : [[host, record] as const]
      }),
    )
  }

  readAgentAt(host: string, at: number): string | undefined {
    const sql = 'select record from agent where host = ? and ms <= ? order by ms desc limit 1'
    const [{ record } = { record: '' }] = this.all(sql, host, at)
    return record === '' ? undefined : String(record)
  }

  /** Returns a host's records in a range, starting with the one in effect at `from`. */
  readAgentBetween(
    host: string,
    from: number,
    until: number,
    limit: number,
  ): { ms: number; record: string }[] {
    const rows = this.all(
      `select ms, record from agent where host = ? and ms <= ? and ms >= coalesce(
         (select max(ms) from agent where host = ? and ms <= ?), ?) order by ms limit ?`,
      ...[host, until, host, from, from, limit],
    )
    return rows.map(({ ms, record }) => ({ ms: Number(ms), record: String(record) }))
  }

  /** Returns the hosts whose first record is inside the range. */
  listAgentsFirstSeen({ from, until }: Pick<HistoryGap, 'from' | 'until'>): string[] {
    const sql = 'select host from agent group by host having min(ms) > ? and min(ms) < ?'
    return this.all(sql, from, until).map(({ host }) => String(host))
  }

  deleteAgent(host: string, { from, until }: Pick<HistoryGap, 'from' | 'until'>): void {
    this.run('delete from agent where host = ? and ms >= ? and ms < ?', host, from, until)
  }

  /** True if the host's latest record is not a removal. */
  hasAgent(host: string): boolean {
    return this.readAgentAt(host, Number.MAX_SAFE_INTEGER) !== undefined
  }

  /** Returns the hosts that existed at any time in the range. */
  listHostsBetween(from: number, to: number): string[] {
    const rows = this.all(
      `select distinct host from agent where ms <= ? and host != '' and record != '' and not exists
         (select 1 from agent as next where next.host = agent.host and next.ms > agent.ms and next.ms <= ?)`,
      ...[to, from],
    )
    return rows.map(({ host }) => String(host))
  }

  /** @param record '' marks the agent as removed */
  addAgent(host: string, ms: number, record: string): void {
    this.run('insert or replace into agent values (?, ?, ?)', host, ms, record)
  }
}

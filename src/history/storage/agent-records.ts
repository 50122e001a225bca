import type { HistoryGap } from '../../model/queries/store-reader.ts'
import { HistoryMetadata } from './metadata.ts'

/** What the file of the past has of the agents themselves. Times in ms since the epoch. */
export class AgentRecords extends HistoryMetadata {
  /** What was known of each agent at a moment, by its host; the host '' is the cluster. */
  readAgentsAt(at: number, matches: (host: string) => boolean = () => true): Map<string, string> {
    // From host to host by the index: an agent may have said something else every 15 s for a month.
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

  /** The same of one agent; undefined: there was none. */
  readAgentAt(host: string, at: number): string | undefined {
    const sql = 'select record from agent where host = ? and ms <= ? order by ms desc limit 1'
    const [{ record } = { record: '' }] = this.all(sql, host, at)
    return record === '' ? undefined : String(record)
  }

  /** What was known of an agent in a while, the record that is valid at its beginning first. */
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

  /** The hosts of which nothing is known before a while, and something in it. */
  listAgentsFirstSeen({ from, until }: Pick<HistoryGap, 'from' | 'until'>): string[] {
    const sql = 'select host from agent group by host having min(ms) > ? and min(ms) < ?'
    return this.all(sql, from, until).map(({ host }) => String(host))
  }

  /** Forgets what was known of an agent in a while. */
  deleteAgent(host: string, { from, until }: Pick<HistoryGap, 'from' | 'until'>): void {
    this.run('delete from agent where host = ? and ms >= ? and ms < ?', host, from, until)
  }

  /** Whether a host has an agent, by what is known last. */
  hasAgent(host: string): boolean {
    return this.readAgentAt(host, Number.MAX_SAFE_INTEGER) !== undefined
  }

  /** The hosts that there were at a moment, or came until another. */
  listHostsBetween(from: number, to: number): string[] {
    const rows = this.all(
      `select distinct host from agent where ms <= ? and host != '' and record != '' and not exists
         (select 1 from agent as next where next.host = agent.host and next.ms > agent.ms and next.ms <= ?)`,
      ...[to, from],
    )
    return rows.map(({ host }) => String(host))
  }

  /** @param record '' for an agent that is no more */
  addAgent(host: string, ms: number, record: string): void {
    this.run('insert or replace into agent values (?, ?, ?)', host, ms, record)
  }
}

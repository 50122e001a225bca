import { serverStatuses, stripVolatileFacts } from '../../../model/messages/server-status.ts'
import type { ServerLine } from './server-status.ts'

/**
 * What a change of master or of the list brings about is over by then, in milliseconds: rows that are well
 * have its age.
 */
const SETTLING_MS = 30_000

/**
 * Since when each row of `show server` is as it is, for its column Last Changed. The store says when the
 * master or the list changed last, which is a change of all rows; that a row changed otherwise (a server is
 * lost, hangs, is back) each server sees by itself. Until it has seen a change, a row that is ok is as old as
 * the store says, and another one at least as old as this server has seen it.
 */
export class RowTimes {
  private readonly seen = new Map<string, { readonly row: string; readonly at: number | undefined }>()

  /**
   * The same lines with the time of their last change. It has to be told of every look at the servers.
   * @param lines `since`: when the master or the list changed last, if that is known, ms since the epoch, as
   * `now`
   */
  dated(lines: readonly ServerLine[], now: number): ServerLine[] {
    for (const server of this.seen.keys())
      if (!lines.some((line) => line.server === server)) this.seen.delete(server)
    return lines.map((line) => {
      const since = timeOf(line, this.changeOf(line, now))
      const { since: _, ...rest } = line
      return since === undefined ? rest : { ...rest, since }
    })
  }

  /** When this row was last seen to change. */
  private changeOf(line: ServerLine, now: number): number | undefined {
    const { server, role, master, replicas, status } = line
    const row = [role, master, replicas.join(), serverStatuses.format(stripVolatileFacts(status))].join(' ')
    const before = this.seen.get(server)
    if (before?.row === row) return before.at
    const at = before || status.code !== 'ok' ? now : undefined
    this.seen.set(server, { row, at })
    return at
  }
}

/** @param own when this server saw the row change last, if it did */
function timeOf({ since: stored, status }: ServerLine, own: number | undefined): number | undefined {
  if (stored === undefined || own === undefined) return stored ?? own
  const settling = status.code === 'ok' && own - stored <= SETTLING_MS
  return settling ? stored : own
}

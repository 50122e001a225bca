import { serverStatuses, stripVolatileFacts } from '../../../model/messages/server-status.ts'
import type { ServerRow } from './server-status.ts'

/**
 * What a change of master or of the list brings about is over by then, in milliseconds: rows that are well
 * have its age.
 */
const CONVERGENCE_MS = 30_000

/**
 * Since when each row of `show server` is as it is, for its column Last Changed. The store says when the
 * master or the list changed last, which is a change of all rows; that a row changed otherwise (a server is
 * lost, hangs, is back) each server sees by itself. Until it has seen a change, a row that is ok is as old as
 * the store says, and another one at least as old as this server has seen it.
 */
export class StatusAges {
  private readonly seen = new Map<string, { readonly row: string; readonly at: number | undefined }>()

  /**
   * The same lines with the time of their last change. It has to be told of every look at the servers.
   * @param lines `since`: when the master or the list changed last, if that is known, ms since the epoch, as
   * `now`
   */
  update(lines: readonly ServerRow[], now: number): ServerRow[] {
    for (const server of this.seen.keys())
      if (!lines.some((line) => line.server === server)) this.seen.delete(server)
    return lines.map((line) => {
      const since = pickChangeTime(line, this.trackChange(line, now))
      const { since: _, ...rest } = line
      return since === undefined ? rest : { ...rest, since }
    })
  }

  /** When this row was last seen to change. */
  private trackChange(line: ServerRow, now: number): number | undefined {
    const { server, role, master, replicas, status } = line
    const row = [role, master, replicas.join(), serverStatuses.format(stripVolatileFacts(status))].join(' ')
    const previous = this.seen.get(server)
    if (previous?.row === row) return previous.at
    const at = previous || status.code !== 'ok' ? now : undefined
    this.seen.set(server, { row, at })
    return at
  }
}

/** @param observed when this server saw the row change last, if it did */
function pickChangeTime(
  { since: stored, status }: ServerRow,
  observed: number | undefined,
): number | undefined {
  if (stored === undefined || observed === undefined) return stored ?? observed
  const isConverging = status.code === 'ok' && observed - stored <= CONVERGENCE_MS
  return isConverging ? stored : observed
}

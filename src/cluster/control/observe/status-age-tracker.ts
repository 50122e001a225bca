import { serverStatuses, stripVolatileFacts } from '../../../protocol/messages/server-status.ts'
import type { ServerStatusRow } from './server-status-table.ts'

/** A row that becomes ok within this time of a master or membership change is dated to that change. */
const CONVERGENCE_MS = 30_000

/**
 * Tracks the Last Changed column of `show server`. The store records the last master or membership change,
 * which affects all rows. Each server observes other changes (a peer is lost, hangs or returns) itself. Until
 * it has seen one, an ok row has the stored time, and any other row the time when this server first saw it.
 */
export class StatusAgeTracker {
  private readonly seen = new Map<string, { readonly signature: string; readonly at: number | undefined }>()

  /**
   * Returns the rows with the time of their last change. Must be called for every poll of the servers.
   * @param rows their `since` is the stored time of the last master or membership change, if known
   */
  update(rows: readonly ServerStatusRow[], now: number): ServerStatusRow[] {
    for (const server of this.seen.keys())
      if (!rows.some((row) => row.server === server)) this.seen.delete(server)
    return rows.map((row) => {
      const since = pickChangeTime(row, this.trackChange(row, now))
      const { since: _, ...rest } = row
      return since === undefined ? rest : { ...rest, since }
    })
  }

  /** Returns the time at which this server last saw the row change. */
  private trackChange(row: ServerStatusRow, now: number): number | undefined {
    const { server, role, master, replicas, status } = row
    const statusText = serverStatuses.format(stripVolatileFacts(status))
    const signature = `${role} ${master} ${replicas.join()} ${statusText}`
    const previous = this.seen.get(server)
    if (previous?.signature === signature) return previous.at
    const at = previous || status.code !== 'ok' ? now : undefined
    this.seen.set(server, { signature, at })
    return at
  }
}

/** @param observed the time at which this server last saw the row change, if it did */
function pickChangeTime(row: ServerStatusRow, observed: number | undefined): number | undefined {
  const { since: stored, status } = row
  if (stored === undefined || observed === undefined) return stored ?? observed
  const isConverging = status.code === 'ok' && observed - stored <= CONVERGENCE_MS
  return isConverging ? stored : observed
}

import { MAX_TOKEN_USES_PER_REPORT, type TokenUse } from './token-use.ts'

/** Anyone can send unknown tokens, so they have a limit of their own and cannot displace the others. */
const MAX_CLIENTS = { known: 5000, unknown: 100 }

interface ClientTally {
  /** The requests that are not reported yet. */
  use: TokenUse
  /** In performance.now() time. */
  reportedAt: number
}

type UseSender = (uses: readonly TokenUse[]) => unknown

/**
 * Counts requests by token, client address and result. A client's first request is reported at once, and its
 * later ones as one sum per interval.
 */
export class TokenUseAggregator {
  private readonly intervalMs: number
  private readonly send: UseSender
  private readonly tallies = {
    known: new Map<string, ClientTally>(),
    unknown: new Map<string, ClientTally>(),
  }

  constructor(intervalMs: number, send: UseSender) {
    this.intervalMs = intervalMs
    this.send = send
  }

  record(use: TokenUse): void {
    const kind = use.token ? 'known' : 'unknown'
    const tallies = this.tallies[kind]
    const key = JSON.stringify([use.token, use.address, use.refusal])
    const tally = tallies.get(key)
    if (tally) tally.use = { ...use, count: tally.use.count + use.count }
    else if (tallies.size < MAX_CLIENTS[kind] || use.address === undefined)
      tallies.set(key, { use, reportedAt: Number.NEGATIVE_INFINITY })
    else {
      const { address: _, ...withoutAddress } = use
      this.record(withoutAddress)
    }
  }

  /** Reports the clients that are due, and returns the ms until the next is. A rejection keeps the counts. */
  async poll(): Promise<number> {
    await this.report(this.intervalMs)
    let oldestReportAt = Infinity
    for (const tallies of Object.values(this.tallies))
      for (const { reportedAt } of tallies.values()) oldestReportAt = Math.min(oldestReportAt, reportedAt)
    return Math.max(0, oldestReportAt + this.intervalMs - performance.now())
  }

  /** Reports everything that is left, at shutdown. */
  flush(): Promise<void> {
    return this.report(0)
  }

  private async report(intervalMs: number): Promise<void> {
    const now = performance.now()
    const due: ClientTally[] = []
    for (const tallies of Object.values(this.tallies)) {
      for (const [key, tally] of tallies) {
        if (now - tally.reportedAt < intervalMs) continue
        if (tally.use.count > 0) due.push(tally)
        else tallies.delete(key)
      }
    }
    while (due.length > 0) {
      const batch = due.splice(0, MAX_TOKEN_USES_PER_REPORT).map((tally) => ({ tally, sent: tally.use }))
      await this.send(batch.map(({ sent }) => sent))
      // More requests may have been counted during the call.
      for (const { tally, sent } of batch)
        Object.assign(tally, { reportedAt: now, use: { ...tally.use, count: tally.use.count - sent.count } })
    }
  }
}

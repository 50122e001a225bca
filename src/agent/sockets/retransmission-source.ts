import { errorMessage, type Logger } from '../../base/platform/log.ts'
import type { IpPrefix } from '../../base/text/net/ip.ts'
import type { Row } from '../../tables/core/table.ts'
import { retransmissionTable } from '../../tables/l3/retransmission.ts'
import type { PassiveLossSource, RowSink } from '../pipeline-interfaces.ts'
import { ThrottledLog } from '../throttled-log.ts'
import { RetransmissionSummary } from './retransmission-summary.ts'

const RETRY_INTERVAL_MS = 60_000

/** Fills the `retransmission` table. It is empty until the master says that passive loss detection is on. */
export class RetransmissionSource implements PassiveLossSource {
  private readonly sink: RowSink
  private readonly log: ThrottledLog
  private summary: RetransmissionSummary | undefined
  private isMonitored: (address: IpPrefix) => boolean = () => false
  private rows: readonly Row[] = []
  private timer: NodeJS.Timeout | undefined

  constructor(sink: RowSink, log: Logger) {
    this.sink = sink
    this.log = new ThrottledLog(log)
  }

  readAll(): void {
    this.sink.onRows(retransmissionTable, this.rows)
  }

  turnOn(isMonitored: (address: IpPrefix) => boolean): void {
    this.isMonitored = isMonitored
    if (this.summary) return
    this.summary = new RetransmissionSummary()
    void this.sample(this.summary)
  }

  turnOff(): void {
    this.stop()
    this.publish([])
  }

  stop(): void {
    this.summary = undefined
    clearTimeout(this.timer)
  }

  private async sample(summary: RetransmissionSummary): Promise<void> {
    try {
      const rows = await summary.sample(this.isMonitored)
      if (summary !== this.summary) return
      this.publish(rows)
      this.timer = setTimeout(() => this.sample(summary), summary.intervalMs)
    } catch (error) {
      if (summary !== this.summary) return
      // The missing status row shows this. An unreadable table would fail checks on a healthy host.
      this.log.warn(`TCP retransmissions are not measured: ${errorMessage(error)}`)
      this.publish([])
      const next = new RetransmissionSummary()
      this.summary = next
      this.timer = setTimeout(() => this.sample(next), RETRY_INTERVAL_MS)
    }
  }

  private publish(rows: readonly Row[]): void {
    if (JSON.stringify(rows) === JSON.stringify(this.rows)) return
    this.rows = rows
    this.readAll()
  }
}

import type { DeliveryRecord } from '../../model/events/notifications.ts'
import { MAX_RECORDS_PER_REQUEST } from '../../model/protocol/peer.ts'
import { readFileIfExists, replaceFile } from '../../platform/files.ts'
import { describeError, type Logger } from '../../platform/log.ts'

/** An outage and its recovery each produce one record per receiver. */
const MAX_PENDING_RECORDS = 1000

/** Buffers delivery records on local disk during a write outage, until the master can store them. */
export class DeliveryRecordBuffer {
  private readonly path: string
  private readonly log: Logger
  private records: readonly DeliveryRecord[] = []

  constructor(path: string, log: Logger) {
    this.path = path
    this.log = log
  }

  /** Loads the records left by the previous process. */
  load(): void {
    try {
      this.records = JSON.parse(readFileIfExists(this.path) ?? '[]') as DeliveryRecord[]
    } catch {
      this.records = []
    }
  }

  add(records: readonly DeliveryRecord[]): void {
    this.save([...this.records, ...records].slice(-MAX_PENDING_RECORDS))
  }

  /**
   * Sends the pending records to the master. The master deduplicates them, so a crash midway is safe. Never
   * rejects: unsent records are kept for the next attempt.
   * @param record stores one batch on the master
   */
  async flush(record: (records: readonly DeliveryRecord[]) => Promise<unknown>): Promise<void> {
    try {
      while (this.records.length > 0) {
        const batch = this.records.slice(0, MAX_RECORDS_PER_REQUEST)
        await record(batch)
        this.save(this.records.filter((entry) => !batch.includes(entry)))
      }
    } catch (error) {
      this.log.info(
        `cannot yet save the delivery records buffered during the write outage: ${describeError(error)}`,
      )
    }
  }

  /** A full disk must not stop notifications, so a write error is only logged. */
  private save(records: readonly DeliveryRecord[]): void {
    this.records = records
    try {
      replaceFile(this.path, JSON.stringify(records))
    } catch (error) {
      this.log.warning(
        `cannot save pending delivery records; keeping them in memory: ${describeError(error)}`,
      )
    }
  }
}

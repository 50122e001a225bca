import { describeError, type Logger } from '../../base/platform/log.ts'
import type { DeliveryRecord } from '../../protocol/alerts/notifications.ts'
import { MAX_RECORDS_PER_REQUEST } from '../../protocol/cluster/peer.ts'
import { NotifierStateFile } from '../state-file.ts'

/** An outage and its recovery each produce one record per receiver. */
const MAX_PENDING_RECORDS = 1000

/** Buffers delivery records on local disk during a write outage, until the master can store them. */
export class DeliveryRecordBuffer {
  private readonly file: NotifierStateFile<readonly DeliveryRecord[]>
  private readonly log: Logger
  private records: readonly DeliveryRecord[] = []

  constructor(path: string, log: Logger) {
    this.file = new NotifierStateFile(path, log)
    this.log = log
  }

  /** Loads the records left by the previous process. */
  load(): void {
    this.records = this.file.read() ?? []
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

  /** Resolves once the file is up to date, or could not be written. */
  get written(): Promise<void> {
    return this.file.written
  }

  private save(records: readonly DeliveryRecord[]): void {
    this.records = records
    this.file.write(records)
  }
}

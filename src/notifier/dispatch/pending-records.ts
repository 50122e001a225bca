import type { DeliveryRecord } from '../../model/events/notifications.ts'
import { MAX_RECORDS_PER_REQUEST } from '../../model/protocol/peer.ts'
import { readFileIfExists, replaceFile } from '../../platform/files.ts'
import { errorMessage, type Log } from '../../platform/log.ts'

/** Records that are kept at most: a stop of writes makes one an integration, its end another. */
const MAX_PENDING_RECORDS = 1000

/**
 * What was sent while the store took no writes. The worst events are among it, so it is kept on this server's
 * disk until the master can write it down; from then on `show notifications` has it.
 */
export class PendingRecords {
  private readonly path: string
  private readonly log: Log
  private records: readonly DeliveryRecord[] = []

  constructor(path: string, log: Log) {
    this.path = path
    this.log = log
  }

  /** Takes up what the process before has kept. */
  load(): void {
    this.records = readRecords(this.path)
  }

  add(records: readonly DeliveryRecord[]): void {
    this.save([...this.records, ...records].slice(-MAX_PENDING_RECORDS))
  }

  /**
   * Has the master write them down, if there are any. One that is written down and not forgotten here,
   * because this process ends in between, is not written down a second time. Never rejects: they are kept for
   * the next attempt.
   * @param record has the master write down these, which are RECORDS_AT_ONCE at most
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
        `cannot record the notifications sent during the write outage yet: ${errorMessage(error)}`,
      )
    }
  }

  /** A full disk must not keep the notifier from sending. */
  private save(records: readonly DeliveryRecord[]): void {
    this.records = records
    try {
      replaceFile(this.path, JSON.stringify(records))
    } catch (error) {
      this.log.warning(
        `cannot save pending notification records to disk; keeping them in memory: ${errorMessage(error)}`,
      )
    }
  }
}

function readRecords(path: string): DeliveryRecord[] {
  try {
    return JSON.parse(readFileIfExists(path) ?? '[]') as DeliveryRecord[]
  } catch {
    return []
  }
}

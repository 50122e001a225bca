import type { HistoryRange } from '../../history/read/change-scan.ts'
import type {
  AvailableHistoryRange,
  HistoryAccess,
  HistoryDiskUsage,
} from '../../history/read/history-access.ts'
import type { StoreReader } from '../../protocol/read-model.ts'
import type { LocalHistory } from '../core/time-range.ts'

/**
 * Gives one query access to the history, and detects that netq-history has since pruned or dropped data at
 * the times that the query opened. A query collects its warnings first, so it would not report that loss.
 */
export class HistoryLossDetector implements HistoryAccess {
  private readonly history: LocalHistory
  /** Keyed by time in ms since the epoch. */
  private readonly signatures = new Map<number, string>()

  constructor(history: LocalHistory) {
    this.history = history
  }

  readUsage(now: number): HistoryDiskUsage {
    return this.history.readUsage(now)
  }

  openAt(at: number, now: number): StoreReader {
    const reader = this.history.openAt(at, now)
    this.watch(at)
    return reader
  }

  openRange(range: HistoryRange, now: number): AvailableHistoryRange {
    const available = this.history.openRange(range, now)
    this.watch(range.from)
    return available
  }

  hasLostData(): boolean {
    return [...this.signatures].some(([at, signature]) => this.history.readLossSignature(at) !== signature)
  }

  private watch(at: number): void {
    if (!this.signatures.has(at)) this.signatures.set(at, this.history.readLossSignature(at))
  }
}

import { errorMessage, type Logger } from '../../base/platform/log.ts'
import { STABLE_MS } from '../../protocol/alerts/timing.ts'
import type { BaselineEdit } from '../../protocol/checks/baseline.ts'

/** Saves the edits of the baseline that netqd offers, because netqd cannot write to the store. */
export class BaselineWriter {
  private readonly apply: (edit: BaselineEdit) => Promise<unknown>
  private readonly log: Logger
  private unsaved: BaselineEdit | undefined
  private failingSince: number | undefined
  /** Set while saving has been failing for a while. */
  problem: string | undefined

  constructor(apply: (edit: BaselineEdit) => Promise<unknown>, log: Logger) {
    this.apply = apply
    this.log = log
  }

  /** Saves an edit, or retries the last one that failed. Never rejects. */
  async save(edit: BaselineEdit | undefined): Promise<void> {
    this.unsaved = edit ?? this.unsaved
    const { unsaved } = this
    if (!unsaved) return
    try {
      // A stale edit is dropped: netqd reads the newer baseline, and offers another.
      await this.apply(unsaved)
      if (this.problem !== undefined) this.log.info('saving the baseline: recovered')
      this.reset()
    } catch (error) {
      this.failingSince ??= performance.now()
      // Writes fail for a few seconds during a failover or an upgrade.
      if (performance.now() - this.failingSince < STABLE_MS) return
      const problem = `cannot save the baseline, so new routes are not learned: ${errorMessage(error)}`
      if (problem !== this.problem) this.log.warning(problem)
      this.problem = problem
    }
  }

  reset(): void {
    this.unsaved = undefined
    this.failingSince = undefined
    this.problem = undefined
  }
}

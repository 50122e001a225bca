import type { ServerReport } from '../../../model/cluster/report.ts'
import { type EmitProgress, type ProgressStep, progressSteps } from '../../../model/messages/progress.ts'
import { findMasterReport } from '../../control/decide/cluster-facts.ts'

/** How long a command that waits may be silent, in milliseconds. */
const SILENT_MS = 10_000

/** A step of waiting: the seconds that it has lasted are left out where it begins. */
type Waiting = (so: { readonly seconds?: number }) => ProgressStep

/**
 * What a command that follows a change says: each step once, and where it waits, every 10 s that it still
 * does.
 */
export class ProgressReporter {
  private readonly tell: EmitProgress
  private readonly told = new Set<string>()
  private readonly began = performance.now()
  private spoke = this.began
  private news = this.began

  constructor(tell: EmitProgress) {
    this.tell = tell
  }

  readonly emit: EmitProgress = (step) => {
    const sentence = progressSteps.format(step)
    if (this.told.has(sentence)) return
    this.told.add(sentence)
    this.spoke = performance.now()
    this.news = this.spoke
    this.tell(step)
  }

  /**
   * For how long nothing new was said, in milliseconds: as long as there is something, the others are at
   * work.
   */
  get msSinceLastStep(): number {
    return performance.now() - this.news
  }

  /** What is waited for, or done, now. */
  reportWaiting(what: Waiting): void {
    this.emit(what({}))
    this.remindIfQuiet(what)
  }

  /** The same, said only where nothing else was for a while. */
  remindIfQuiet(what: Waiting): void {
    const now = performance.now()
    if (now - this.spoke < SILENT_MS) return
    this.spoke = now
    this.tell(what({ seconds: Math.round((now - this.began) / 1000) }))
  }

  /** What the master, which makes the changes, says that it does or waits for. */
  reportMasterActivity(reports: readonly ServerReport[]): void {
    const master = findMasterReport(reports)
    if (!master) this.reportWaiting((so) => progressSteps.create('waiting-for-master', so))
    else if (master.doing.code !== 'idle')
      this.reportWaiting((so) =>
        progressSteps.create('doing', { server: master.ip, reason: master.doing, ...so }),
      )
  }
}

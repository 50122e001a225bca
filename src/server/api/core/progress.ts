import type { ServerReport } from '../../../model/cluster/report.ts'
import { EXIT } from '../../../model/messages/exit.ts'
import { type EmitProgress, type ProgressStep, progressSteps } from '../../../model/messages/progress.ts'
import type { ClusterController } from '../../control/controller.ts'
import { findMasterReport } from '../../control/decide/cluster-facts.ts'
import { type ClusterPoll, pollClusterWhile } from './poll.ts'

interface AwaitOutcomeOptions {
  readonly controller: ClusterController
  /** The proposal whose end is looked for; undefined: there is none. */
  readonly proposalId?: string
  readonly progress: ProgressReporter
  /** Whether to look once more. */
  shouldContinue(): boolean
  /**
   * What is told of a look at the servers.
   * @param made whether the change is made
   * @returns the exit status of the command, if it ends here
   */
  onPoll(looked: ClusterPoll, made: boolean): number | undefined
}

/**
 * Looks at the servers again and again until a command has nothing more to follow: it says so, or the change
 * has ended otherwise, which is told here.
 * @returns the exit status of the command; undefined if it is over before that
 */
export async function awaitChangeOutcome({
  controller,
  proposalId,
  progress,
  shouldContinue,
  onPoll,
}: AwaitOutcomeOptions): Promise<number | undefined> {
  for await (const looked of pollClusterWhile({ controller }, shouldContinue)) {
    const outcome = proposalId === undefined ? undefined : controller.outcome(proposalId)
    if (outcome !== undefined && outcome !== 'made') {
      progress.emit(progressSteps.create('not-made', { reason: outcome }))
      return EXIT.negative
    }
    const exit = onPoll(looked, outcome === 'made')
    if (exit !== undefined) return exit
  }
  return undefined
}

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

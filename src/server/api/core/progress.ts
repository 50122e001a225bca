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
   * @param isApplied whether the change is made
   * @returns the exit status of the command, if it ends here
   */
  onPoll(poll: ClusterPoll, isApplied: boolean): number | undefined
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
  for await (const poll of pollClusterWhile({ controller }, shouldContinue)) {
    const outcome = proposalId === undefined ? undefined : controller.outcome(proposalId)
    if (outcome !== undefined && outcome !== 'made') {
      progress.emit(progressSteps.create('not-made', { reason: outcome }))
      return EXIT.negative
    }
    const exitStatus = onPoll(poll, outcome === 'made')
    if (exitStatus !== undefined) return exitStatus
  }
  return undefined
}

/** How long a command that waits may be silent, in milliseconds. */
const REMINDER_INTERVAL_MS = 10_000

/** A step of waiting: the seconds that it has lasted are left out where it begins. */
type WaitingStepBuilder = (elapsed: { readonly seconds?: number }) => ProgressStep

/**
 * What a command that follows a change says: each step once, and where it waits, every 10 s that it still
 * does.
 */
export class ProgressReporter {
  private readonly output: EmitProgress
  private readonly emitted = new Set<string>()
  private readonly startedMs = performance.now()
  private lastOutputMs = this.startedMs
  private lastStepMs = this.startedMs

  constructor(output: EmitProgress) {
    this.output = output
  }

  readonly emit: EmitProgress = (step) => {
    const text = progressSteps.format(step)
    if (this.emitted.has(text)) return
    this.emitted.add(text)
    this.lastOutputMs = performance.now()
    this.lastStepMs = this.lastOutputMs
    this.output(step)
  }

  /**
   * For how long nothing new was said, in milliseconds: as long as there is something, the others are at
   * work.
   */
  get msSinceLastStep(): number {
    return performance.now() - this.lastStepMs
  }

  /** What is waited for, or done, now. */
  reportWaiting(buildStep: WaitingStepBuilder): void {
    this.emit(buildStep({}))
    this.remindIfQuiet(buildStep)
  }

  /** The same, said only where nothing else was for a while. */
  remindIfQuiet(buildStep: WaitingStepBuilder): void {
    const now = performance.now()
    if (now - this.lastOutputMs < REMINDER_INTERVAL_MS) return
    this.lastOutputMs = now
    this.output(buildStep({ seconds: Math.round((now - this.startedMs) / 1000) }))
  }

  /** What the master, which makes the changes, says that it does or waits for. */
  reportMasterActivity(reports: readonly ServerReport[]): void {
    const master = findMasterReport(reports)
    if (!master) this.reportWaiting((elapsed) => progressSteps.create('waiting-for-master', elapsed))
    else if (master.doing.code !== 'idle')
      this.reportWaiting((elapsed) =>
        progressSteps.create('doing', { server: master.ip, reason: master.doing, ...elapsed }),
      )
  }
}

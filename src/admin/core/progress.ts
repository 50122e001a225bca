import type { ClusterController } from '../../cluster/control/controller.ts'
import { findMasterReport } from '../../cluster/control/decide/cluster-facts.ts'
import type { ServerReport } from '../../protocol/cluster/server-report.ts'
import { EXIT_STATUS } from '../../protocol/messages/exit-status.ts'
import { type EmitProgress, type ProgressStep, progressSteps } from '../../protocol/messages/progress.ts'
import { type ClusterPollResult, pollClusterWhile } from './cluster-poll.ts'

/** A command stops waiting after this long without a new step. The servers continue in the background. */
const IDLE_TIMEOUT_MS = 60_000

/** Emits a command's last steps, and returns its exit status. */
export function emitFinalSteps(emit: EmitProgress, exitStatus: number, ...steps: ProgressStep[]): number {
  for (const step of steps) emit(step)
  return exitStatus
}

/**
 * Polls the cluster until `onPoll` returns an exit status, or the proposal fails, which is reported here.
 * @returns the exit status, or undefined if `shouldContinue` ended the wait
 */
export async function awaitChangeOutcome(
  controller: ClusterController,
  proposalId: string | undefined,
  progress: ProgressReporter,
  onPoll: (poll: ClusterPollResult, isApplied: boolean) => number | undefined,
  shouldContinue = () => progress.msSinceLastStep < IDLE_TIMEOUT_MS,
): Promise<number | undefined> {
  for await (const poll of pollClusterWhile({ controller }, shouldContinue)) {
    const outcome = proposalId === undefined ? undefined : controller.outcome(proposalId)
    if (outcome !== undefined && outcome !== 'made') {
      progress.emit(progressSteps.create('not-made', { reason: outcome }))
      return EXIT_STATUS.negative
    }
    const exitStatus = onPoll(poll, outcome === 'made')
    if (exitStatus !== undefined) return exitStatus
  }
  return undefined
}

const REMINDER_INTERVAL_MS = 10_000

/** Builds a waiting step. `seconds` is the elapsed time, and is omitted the first time. */
type WaitingStepBuilder = (elapsed: { readonly seconds?: number }) => ProgressStep

/** Prints a long-running command's progress: each step once, and a reminder every 10 s while it waits. */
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

  /** Reminders do not count: only a new step shows that the servers are making progress. */
  get msSinceLastStep(): number {
    return performance.now() - this.lastStepMs
  }

  /** Reports the current activity once, and then as reminders. */
  reportWaiting(buildStep: WaitingStepBuilder): void {
    this.emit(buildStep({}))
    this.remindIfQuiet(buildStep)
  }

  /** Prints a reminder if there has been no output for REMINDER_INTERVAL_MS. */
  remindIfQuiet(buildStep: WaitingStepBuilder): void {
    const now = performance.now()
    if (now - this.lastOutputMs < REMINDER_INTERVAL_MS) return
    this.lastOutputMs = now
    this.output(buildStep({ seconds: Math.round((now - this.startedMs) / 1000) }))
  }

  /** Reports what the master, which applies all changes, is doing or waiting for. */
  reportMasterActivity(reports: readonly ServerReport[]): void {
    const master = findMasterReport(reports)
    if (!master) this.reportWaiting((elapsed) => progressSteps.create('waiting-for-master', elapsed))
    else if (master.doing.code !== 'idle')
      this.reportWaiting((elapsed) =>
        progressSteps.create('doing', { server: master.ip, reason: master.doing, ...elapsed }),
      )
  }
}

import { EXIT } from '../../../model/messages/exit.ts'
import { progressSteps } from '../../../model/messages/progress.ts'
import type { ClusterController } from '../../control/controller.ts'
import { type ClusterPoll, pollClusterWhile } from './poll.ts'
import type { ProgressReporter } from './progress.ts'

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

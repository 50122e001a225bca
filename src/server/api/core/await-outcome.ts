import { EXIT } from '../../../model/messages/exit.ts'
import { steps } from '../../../model/messages/progress.ts'
import type { Controller } from '../../control/controller.ts'
import { type Looked, looks } from './poll.ts'
import type { Telling } from './progress.ts'

interface Followed {
  readonly controller: Controller
  /** The proposal whose end is looked for; undefined: there is none. */
  readonly id?: string
  readonly telling: Telling
  /** Whether to look once more. */
  goesOn(): boolean
  /**
   * What is told of a look at the servers.
   * @param made whether the change is made
   * @returns the exit status of the command, if it ends here
   */
  told(looked: Looked, made: boolean): number | undefined
}

/**
 * Looks at the servers again and again until a command has nothing more to follow: it says so, or the change
 * has ended otherwise, which is told here.
 * @returns the exit status of the command; undefined if it is over before that
 */
export async function followed({
  controller,
  id,
  telling,
  goesOn,
  told,
}: Followed): Promise<number | undefined> {
  for await (const looked of looks({ controller }, goesOn)) {
    const outcome = id === undefined ? undefined : controller.outcome(id)
    if (outcome !== undefined && outcome !== 'made') {
      telling.say(steps.of('not-made', { reason: outcome }))
      return EXIT.no
    }
    const exit = told(looked, outcome === 'made')
    if (exit !== undefined) return exit
  }
  return undefined
}

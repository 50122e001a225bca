import { EXIT } from '../../../model/messages/exit.ts'
import { type Say, steps } from '../../../model/messages/progress.ts'
import { NEEDS_YES } from '../../../model/protocol/local-api.ts'
import { masterOf } from '../../control/decide/cluster-facts.ts'
import { followed } from '../core/await-outcome.ts'
import { absentFrom } from '../core/convergence.ts'
import type { ServerParts, Stays } from '../core/deps.ts'
import { look } from '../core/poll.ts'
import { Telling } from '../core/progress.ts'
import { propose } from './propose.ts'

/** How long nothing new may be told until the command ends; the servers go on by themselves. Milliseconds. */
const FOLLOW_MS = 60_000

/**
 * `del server`: HA off. The master goes on as a single server with all data; the others become empty single
 * servers.
 */
export async function turnOff(parts: ServerParts, really: boolean, tell: Say, stays: Stays): Promise<number> {
  const { controller, state } = parts
  const telling = new Telling(tell)
  const { say } = telling
  const { desired } = state
  if (!desired?.formed) {
    const waited = desired !== undefined && really
    if (waited) state.leave()
    say(steps.of('ha-off-before', { waited }))
    return EXIT.done
  }
  const { reports } = await look(parts)
  const master = masterOf(reports)?.ip
  if (master === undefined) {
    say(steps.of('none-to-go-on'))
    return EXIT.no
  }
  const plan = [
    steps.of('goes-on-alone', { server: master }),
    steps.of('become-single', { servers: desired.order.filter((ip) => ip !== master) }),
    ...absentFrom(desired.order, reports).map((server) => steps.of('learns-later', { server })),
  ]
  if (!really) {
    for (const step of plan) say(step)
    return NEEDS_YES
  }
  const proposed = await propose(parts, { order: [master], base: desired.generation }, stays)
  if ('obstacle' in proposed) {
    say(steps.of('refused', { why: proposed.obstacle }))
    return EXIT.no
  }
  for (const step of plan) say(step)
  const exit = await followed({
    controller,
    id: proposed.proposal.id,
    telling,
    goesOn: () => telling.quietMs < FOLLOW_MS,
    told(looked) {
      if (!state.desired?.formed) {
        say(steps.of('ha-off'))
        return EXIT.done
      }
      telling.progress(looked.reports)
      return undefined
    },
  })
  if (exit !== undefined) return exit
  say(steps.of('not-done-yet', { reason: controller.doing }))
  say(steps.of('goes-on-or-back'))
  return EXIT.unjudged
}

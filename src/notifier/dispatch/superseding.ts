import type { Notification, SendResult } from '../channel.ts'
import { MAX_ROUND_MS } from './isolation.ts'

export interface SubjectResult {
  /** The accepted notifications, in order. */
  readonly accepted: readonly Notification[]
  /** Those of them that a backlog has kept. */
  readonly held: ReadonlySet<Notification>
  /** Those that a later one has overtaken. Sent now, they would leave the receiver with an old state. */
  readonly superseded: readonly { readonly notification: Notification; readonly problem: string }[]
  readonly waiting: readonly Notification[]
  /** Why the first of those that wait has failed, if it has. */
  readonly problem: string | undefined
}

/**
 * Sends the events of one subject in order, so that one which fails holds up no later one. It is superseded
 * only once a later one is accepted, so a receiver that fails on all of them gets them all in the end.
 * @param mayContinue asked before each further attempt
 */
export async function sendSuperseding(
  notifications: readonly Notification[],
  attempt: (part: readonly Notification[]) => Promise<SendResult>,
  mayContinue: () => boolean,
): Promise<SubjectResult> {
  const startedAt = performance.now()
  const isInTime = () => performance.now() - startedAt < MAX_ROUND_MS
  const accepted: Notification[] = []
  const held = new Set<Notification>()
  const superseded: SubjectResult['superseded'][number][] = []
  let settledCount = 0
  let problem: string | undefined
  const send = async (start: number, end?: number): Promise<SendResult> => {
    const result = await attempt(notifications.slice(start, end))
    if (result.accepted > 0) {
      for (const notification of notifications.slice(settledCount, start))
        superseded.push({ notification, problem: problem! })
      settledCount = start + result.accepted
      accepted.push(...notifications.slice(start, settledCount))
      for (const notification of result.held ?? []) held.add(notification)
      problem = undefined
    }
    problem ??= result.problem
    return result
  }
  let next = 0
  let last: SendResult
  do {
    last = await send(next)
    next += last.accepted + (last.refused ? 1 : 0)
  } while (last.refused && next < notifications.length && isInTime() && mayContinue())
  // Any other status can also be the fault of one event, without saying which. So the latest failure gets a
  // request of its own. After a timeout, only one that still holds is worth the wait.
  const latest = notifications.findLastIndex(({ event }) => !event.recovers)
  const wasAlone = !last.refused && next === notifications.length - 1
  const isWorthIt = isInTime() || latest === notifications.length - 1
  if (last.problem !== undefined && latest >= next && !wasAlone && isWorthIt && mayContinue())
    await send(latest, latest + 1)
  return { accepted, held, superseded, waiting: notifications.slice(settledCount), problem }
}

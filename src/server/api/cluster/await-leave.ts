import { ApiError, apiErrors } from '../../../model/messages/errors.ts'
import type { CommandDeps } from '../core/deps.ts'
import { createDeadlineCheck, pollClusterWhile } from '../core/poll.ts'

/** How long this server may take to leave, in milliseconds: its Redis and its Sentinel have to end. */
const PATIENCE_MS = 10_000

/**
 * Waits while this server has still to leave a cluster that has ended, or goes on without it, by the word of
 * another server. A list that is typed meanwhile is for the time after that: it was taken for the list that
 * is there already, and forgotten with it. Throws Declined where it takes too long.
 */
export async function waitForPendingLeave(parts: CommandDeps): Promise<void> {
  const { self, controller, state } = parts
  if (!state.desired?.formed) return
  for await (const { peers } of pollClusterWhile(parts, createDeadlineCheck(PATIENCE_MS))) {
    const isOut = [...peers.values()].some(
      ({ newer }) => newer !== undefined && (newer.order.length === 1 || !newer.order.includes(self)),
    )
    if (!isOut || !state.desired?.formed) return
    controller.wakeUp()
  }
  throw new ApiError(apiErrors.create('still-leaving'))
}

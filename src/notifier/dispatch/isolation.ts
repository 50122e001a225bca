import type { SendResult } from '../channel.ts'
import type { DeliveryOutcome } from '../duties/delivery-duty.ts'

/** After this long, a round of attempts ends, so that a new alert or another server gets its turn. */
export const MAX_ROUND_MS = 3000
/** If this many messages fail in a row, each on its own, the receiver is taken to be down. */
const MAX_FAILED_PROBES = 5
/** Bounds the requests to a receiver that calls every message invalid. */
const MAX_FAILED_ATTEMPTS = 50

/** After a timeout, another server should try before this one waits for a second. */
export const hasTimedOut = (outcomes: readonly (DeliveryOutcome | undefined)[], startedAt: number): boolean =>
  outcomes.some((outcome) => outcome?.kind === 'failed') && performance.now() - startedAt > MAX_ROUND_MS

/**
 * Sends messages together, and after a failure in smaller parts, so that one which the receiver fails on
 * holds up no other. Any status can be the fault of one message.
 * @param attempt sends the messages, and records what has become of them
 * @param mayContinue asked before each further attempt
 */
export async function sendIsolatingFailures<Message>(
  messages: readonly Message[],
  attempt: (part: readonly Message[]) => Promise<SendResult>,
  mayContinue: () => boolean,
): Promise<void> {
  let rest = messages
  let size = rest.length
  let hasProgress = false
  let failedProbes = 0
  let failedAttempts = 0
  do {
    const part = rest.slice(0, size)
    const { accepted, problem, refused } = await attempt(part)
    const unsentCount = part.length - accepted
    const isIsolated = problem !== undefined && (refused || unsentCount === 1)
    hasProgress ||= accepted > 0
    if (accepted > 0) failedProbes = 0
    if (problem !== undefined) failedAttempts++
    if (isIsolated && !refused) failedProbes++
    rest = rest.slice(accepted + (isIsolated ? 1 : 0))
    if (problem === undefined || refused) size = rest.length
    else if (!hasProgress) size = 1
    else size = isIsolated ? rest.length : Math.ceil(unsentCount / 2)
  } while (
    rest.length > 0 &&
    failedProbes < MAX_FAILED_PROBES &&
    failedAttempts < MAX_FAILED_ATTEMPTS &&
    mayContinue()
  )
}

/**
 * The rules that keep a credential's refused logins below five, where central authentication commonly locks
 * an account. A login counts from before it is sent, so that one whose result is lost cannot be forgotten.
 */

import { z } from 'zod'
import type { PollStatus } from '../../protocol/poller/poll-status.ts'

/** What a device last did with the credential. */
export type LoginStanding = 'accepted' | 'unknown' | 'refused'

/** `aborted` may have been refused. `failed` was not sent, or failed for another reason. */
export type LoginResult = 'accepted' | 'refused' | 'aborted' | 'failed'

/**
 * How many logins may be running or refused, with the next one. Devices that lack the account leave room for
 * the others, whose success ends the count.
 */
const MAX_ATTEMPTS: Readonly<Record<LoginStanding, number>> = { accepted: 4, unknown: 3, refused: 2 }
/** The usual lockout policies forget failures after 5 to 15 minutes without another. */
const QUIET_PERIOD_MS = 15 * 60_000
/** Longer than any login. After it, one without a result counts as refused. */
const MAX_LOGIN_MS = 60_000

export const loginAttemptsSchema = z.array(
  z.object({
    id: z.string(),
    /** Identifies one run of a poller. */
    poller: z.string(),
    /** When it began or, once it is refused, ended. In epoch milliseconds. */
    at: z.number(),
    isRefused: z.boolean(),
  }),
)
export type LoginAttempt = z.infer<typeof loginAttemptsSchema>[number]

/** Continues from the last heartbeat of a device, unless it or its credential has been added again since. */
export function findLoginStanding(status: PollStatus | undefined, configured: number): LoginStanding {
  if (status?.configured !== configured) return 'unknown'
  if (status.state === 'login-refused') return status.isWithheld ? 'unknown' : 'refused'
  return status.answered === undefined ? 'unknown' : 'accepted'
}

/** Returns the attempts that still count. */
export function expireAttempts(attempts: readonly LoginAttempt[], now: number): LoginAttempt[] {
  const current = attempts.map((attempt) =>
    !attempt.isRefused && now - attempt.at >= MAX_LOGIN_MS
      ? { ...attempt, at: attempt.at + MAX_LOGIN_MS, isRefused: true }
      : // A clock that was set back must not prolong the wait.
        { ...attempt, at: Math.min(attempt.at, now) },
  )
  const isQuiet = current.every(({ at, isRefused }) => !isRefused || now - at >= QUIET_PERIOD_MS)
  return isQuiet ? current.filter(({ isRefused }) => !isRefused) : current
}

export const countRefusals = (attempts: readonly LoginAttempt[]): number =>
  attempts.filter(({ isRefused }) => isRefused).length

/** @param wasSlow true if the device's last login timed out, so the next will probably hold its slot too */
export function decideLogin(
  attempts: readonly LoginAttempt[],
  standing: LoginStanding,
  poller: string,
  wasSlow: boolean,
): 'go' | 'wait' | 'hold' {
  const free = MAX_ATTEMPTS[standing] - attempts.length
  const running = attempts.filter(({ isRefused }) => !isRefused)
  if (free <= 0) return running.length > 0 ? 'wait' : 'hold'
  if (wasSlow && running.length > 0) return 'wait'
  // A poller that dies during its logins must leave one for its successor.
  return free === 1 && running.length > 0 && running.every((one) => one.poller === poller) ? 'wait' : 'go'
}

/** A repeated result counts once. A success ends only the refusals from before its login began. */
export function applyResult(
  attempts: readonly LoginAttempt[],
  attempt: LoginAttempt,
  result: LoginResult,
  now: number,
): LoginAttempt[] {
  const others = attempts.filter(({ id }) => id !== attempt.id)
  if (result === 'failed') return others
  if (result === 'accepted') return others.filter(({ at, isRefused }) => !isRefused || at > attempt.at)
  // Refusals outside an attempt have no limit, and more would change no decision.
  return [...others, { ...attempt, at: now, isRefused: true }].filter(
    ({ isRefused }, i, all) => !isRefused || countRefusals(all.slice(i)) <= MAX_ATTEMPTS.accepted,
  )
}

/** Time that one poll may run past the deadline. */
const POLL_GRACE_MS = 10_000

/** Returns the pause before the next poll. */
type PollPace = (waitedMs: number, lastPollMs: number) => number

/**
 * For a wait whose end is timed. Most polls make each server query its peers, which at 40 ms would dominate
 * the cost of a cluster.
 */
const PROMPT_PACE: PollPace = (waitedMs) => Math.min(200, 30 + waitedMs / 10)

/** For a wait that only has to end. A poll that starts a program would otherwise take most of a core. */
const PATIENT_PACE: PollPace = (waitedMs, lastPollMs) =>
  Math.min(30 + waitedMs / 4, 800 + Math.min(2 * lastPollMs, 2000))

let pace = PROMPT_PACE

/** For a process that times nothing by its polls, such as a test. */
export function pollPatiently(): void {
  pace = PATIENT_PACE
}

/**
 * Polls until `ready` is true. Rejects with the description and the last error after `ms`, even if a poll
 * hangs.
 */
export async function until(
  description: string,
  ready: () => Promise<boolean> | boolean,
  ms = 60_000,
): Promise<void> {
  const startedAt = performance.now()
  const end = startedAt + ms
  let lastError: unknown
  for (;;) {
    const polledAt = performance.now()
    try {
      if (await pollWithTimeout(end - performance.now() + POLL_GRACE_MS, ready)) return
      lastError = undefined
    } catch (error) {
      // The previous poll's error explains more than this poll's timeout.
      lastError =
        error === POLL_TIMED_OUT && lastError !== undefined
          ? `${POLL_TIMED_OUT.message}; previous poll: ${lastError}`
          : error
    }
    if (performance.now() > end)
      throw new Error(`${description}: not within ${ms} ms${lastError ? ` (${String(lastError)})` : ''}`)
    const pauseMs = pace(performance.now() - startedAt, performance.now() - polledAt)
    await new Promise((resolve) => setTimeout(resolve, pauseMs))
  }
}

const POLL_TIMED_OUT = new Error('the last poll timed out')

async function pollWithTimeout(ms: number, ready: () => Promise<boolean> | boolean): Promise<boolean> {
  let timer: NodeJS.Timeout | undefined
  const timeout = new Promise<never>((_, reject) => {
    timer = setTimeout(() => reject(POLL_TIMED_OUT), ms)
  })
  try {
    return await Promise.race([ready(), timeout])
  } finally {
    clearTimeout(timer)
  }
}

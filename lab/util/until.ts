/** Time that one poll may run past the deadline. */
const POLL_GRACE_MS = 10_000

/**
 * The interval grows with the wait. Most polls make each server query its peers, which at 40 ms would
 * dominate the cost of a test cluster.
 */
const POLL_INTERVAL_MS = { first: 30, last: 200 }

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
    const waited = performance.now() - startedAt
    await new Promise((resolve) =>
      setTimeout(resolve, Math.min(POLL_INTERVAL_MS.last, POLL_INTERVAL_MS.first + waited / 10)),
    )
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

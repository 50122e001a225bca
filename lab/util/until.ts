/** How much longer than that one look may take, in milliseconds. */
const POLL_GRACE_MS = 10_000

/**
 * Between two looks, in milliseconds: soon at first, seldom later. Most looks are screens of the servers, for
 * which each of them asks the others: every 40 ms, that was most of what a cluster under test cost.
 */
const POLL_INTERVAL_MS = { first: 30, last: 200 }

/**
 * Polls until `ready` is true, and fails with `what` and the last error after `ms` milliseconds; so does a
 * look that never ends.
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
      // What the look before it saw says more than that this one was slow.
      lastError =
        error === POLL_TIMED_OUT && lastError !== undefined
          ? `${POLL_TIMED_OUT.message}; the one before: ${lastError}`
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

const POLL_TIMED_OUT = new Error('the last look has not ended')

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

/** How much longer than that one look may take, in milliseconds. */
const LOOK_MS = 10_000

/**
 * Between two looks, in milliseconds: soon at first, seldom later. Most looks are screens of the servers, for
 * which each of them asks the others: every 40 ms, that was most of what a cluster under test cost.
 */
const LOOK_AGAIN_MS = { first: 30, last: 200 }

/**
 * Polls until `ready` is true, and fails with `what` and the last error after `ms` milliseconds; so does a
 * look that never ends.
 */
export async function until(
  what: string,
  ready: () => Promise<boolean> | boolean,
  ms = 60_000,
): Promise<void> {
  const begun = performance.now()
  const end = begun + ms
  let last: unknown
  for (;;) {
    try {
      if (await within(end - performance.now() + LOOK_MS, ready)) return
      last = undefined
    } catch (error) {
      // What the look before it saw says more than that this one was slow.
      last = error === SLOW && last !== undefined ? `${SLOW.message}; the one before: ${last}` : error
    }
    if (performance.now() > end)
      throw new Error(`${what}: not within ${ms} ms${last ? ` (${String(last)})` : ''}`)
    const waited = performance.now() - begun
    await new Promise((resolve) =>
      setTimeout(resolve, Math.min(LOOK_AGAIN_MS.last, LOOK_AGAIN_MS.first + waited / 10)),
    )
  }
}

const SLOW = new Error('the last look has not ended')

async function within(ms: number, ready: () => Promise<boolean> | boolean): Promise<boolean> {
  let timer: NodeJS.Timeout | undefined
  const late = new Promise<never>((_, reject) => {
    timer = setTimeout(() => reject(SLOW), ms)
  })
  try {
    return await Promise.race([ready(), late])
  } finally {
    clearTimeout(timer)
  }
}

/** The longest time until an edit that the kernel does not announce is noticed. */
const CONFIG_INTERVAL_MS = 10_000

/** Replaces the periodic poll with a shorter interval. */
export const POLL_FOR_EDITS = { pollEvery: 20, repeatAfterMs: () => CONFIG_INTERVAL_MS }

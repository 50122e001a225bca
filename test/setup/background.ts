/**
 * `NETQ_TEST_BACKGROUND=1` runs tests on the CPU time that other runs leave idle. They may starve for
 * minutes, so they have no timeout, and the caller must end a run that hangs.
 */
export const IS_BACKGROUND = process.env.NETQ_TEST_BACKGROUND === '1'

/** Returns the timeout for a test. Vitest takes 0 for none. */
export const toTestTimeout = (ms: number): number => (IS_BACKGROUND ? 0 : ms)

import { until as untilThen } from '../../lab/util/until.ts'

/**
 * Polls until `ready` is true, for at least a minute. Deadlines only end hung tests: on a loaded machine a
 * one-second operation can take more than ten.
 */
export function until(what: string, ready: () => Promise<boolean> | boolean, ms = 60_000): Promise<void> {
  return untilThen(what, ready, Math.max(ms, 60_000))
}

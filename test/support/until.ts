import { until as untilThen } from '../../lab/util/until.ts'

/**
 * Polls until `ready` is true, for a minute at least: a deadline is there to end a test that would never end,
 * and how long things take is what benches measure. With both cores kept busy by others, 10 s were too short
 * for what takes 1 s on a quiet machine.
 * @param ms for how long, in milliseconds; only what takes longer than that minute says it
 */
export function until(what: string, ready: () => Promise<boolean> | boolean, ms = 60_000): Promise<void> {
  return untilThen(what, ready, Math.max(ms, 60_000))
}

import { setTimeout as delay } from 'node:timers/promises'
import { until as untilThen } from '../../lab/util/until.ts'

/** A poll that takes longer has started a program, and without a pause such polls would take a whole core. */
const SLOW_POLL_MS = 200
const MAX_PAUSE_MS = 1000

/**
 * Polls until `ready` is true, for at least a minute. Deadlines only end hung tests: on a loaded machine a
 * one-second operation can take more than ten.
 */
export function until(what: string, ready: () => Promise<boolean> | boolean, ms = 60_000): Promise<void> {
  let lastPollMs = 0
  const poll = async () => {
    if (lastPollMs > SLOW_POLL_MS) await delay(Math.min(lastPollMs, MAX_PAUSE_MS))
    const startedAt = performance.now()
    try {
      return await ready()
    } finally {
      lastPollMs = performance.now() - startedAt
    }
  }
  return untilThen(what, poll, Math.max(ms, 60_000))
}

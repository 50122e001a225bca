import { untilAborted } from '../base/platform/daemon/background-loop.ts'
import type { DeviceSession, PollResult, PollScope } from '../collect/driver.ts'

/** Drivers limit each table. This is the backstop for one that does not return. */
export const POLL_TIMEOUTS_MS: Readonly<Record<PollScope, number>> = { state: 60_000, tables: 300_000 }

/** Runs a poll, and rejects after `timeoutMs` or when `stop` aborts, whatever the driver does. */
export async function runBoundedPoll(
  session: DeviceSession,
  scope: PollScope,
  timeoutMs: number,
  stop?: AbortSignal,
): Promise<PollResult> {
  const controller = new AbortController()
  const abort = () => controller.abort()
  const timer = setTimeout(abort, timeoutMs)
  stop?.addEventListener('abort', abort)
  try {
    const result = await untilAborted(session.poll(scope, controller.signal), controller.signal)
    // Short, because a heartbeat cuts the reasons if all tables are unreadable.
    if (!result) throw new Error(`poll exceeded ${Math.round(timeoutMs / 1000)} s`)
    return result
  } finally {
    clearTimeout(timer)
    stop?.removeEventListener('abort', abort)
  }
}

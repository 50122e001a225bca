import { POLL_INTERVALS_MS } from '../poller/poll-status.ts'
import { AGENT_CYCLE_MS } from './timing.ts'

/**
 * Three consecutive polls that time out. Recovery needs the same time, so that an intermittent failure does
 * not flap.
 */
export const UNREADABLE_HOLD_MS = 3 * AGENT_CYCLE_MS

/** Every driver reads these in each `state` poll. */
const STATE_TABLES: readonly string[] = ['link', 'bgp', 'ospf']

/** Returns how long a table must be unreadable to be reported. A busy node fails single polls. */
export function getUnreadableHoldMs(table: string, isPolled = false): number {
  return isPolled && !STATE_TABLES.includes(table) ? 2 * POLL_INTERVALS_MS.tables : UNREADABLE_HOLD_MS
}

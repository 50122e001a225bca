import { truncatePrintable } from '../../base/text/format/table.ts'
import { createEventBuilder } from '../../tables/core/event-builder.ts'
import type { EventDraft } from '../../tables/core/table.ts'
import { CHANNEL_KEY_PREFIX } from '../alerts/duties.ts'
import { adviseOnChannel } from '../messages/health-reasons.ts'
import type { KeyedRowChange } from './system-events.ts'

/** Leaves room for the advice that some problems include. */
const MAX_PROBLEM_CHARS = 300

/** The cluster row `channel <name>` is `{problem}`, and exists while that channel has failed for too long. */
export function toChannelFailureEvent({ key, before, after }: KeyedRowChange): EventDraft | undefined {
  const about = truncatePrintable(key)
  const name = about.slice(CHANNEL_KEY_PREFIX.length)
  const buildEvent = createEventBuilder('Cluster', 'CLUSTER', about, 'lasting-state')
  if (!after) return before && buildEvent('INFO', `notifications to the channel ${name} no longer fail`, true)
  if (before) return undefined
  const problem = typeof after.problem === 'string' ? after.problem : 'unknown error'
  const text = `no server can deliver to the channel ${name}: ${truncatePrintable(problem, MAX_PROBLEM_CHARS)}`
  return buildEvent('ERROR', `${text}; ${adviseOnChannel(name)}`)
}

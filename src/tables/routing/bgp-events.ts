import { truncatePrintable } from '../../text/format/table.ts'
import { createEventBuilder, fieldChange, fieldText, formatVrfSuffix } from '../core/event-builder.ts'
import type { EventDraft, TableChange } from '../core/table.ts'
import { BGP_STATE_SHUT_DOWN } from './bgp-sessions.ts'

/** Reports sessions that fail, come up, are shut down or disappear. */
export function toBgpEvent(change: TableChange): EventDraft | undefined {
  const neighbor = fieldText(change.after ?? change.before, 'peerName')
  const previous = fieldText(change.before, 'state')
  if (neighbor === undefined || previous === undefined) return undefined
  const vrf = fieldText(change.after ?? change.before, 'vrf') ?? 'default'
  const event = createEventBuilder(
    'BgpSession',
    `BGP: ${truncatePrintable(change.hostname)} ${neighbor}${formatVrfSuffix(vrf)}`,
    `${vrf} ${neighbor}`,
  )
  if (!change.after) {
    // The row does not show which of the two happened. The services table reports a bgpd crash.
    const reason = 'bgpd stopped, or the neighbor was removed from the configuration'
    return previous === 'established'
      ? event('WARNING', `session is gone; it was established: ${reason}`)
      : event('INFO', `session is gone; it was ${previous}`, true)
  }
  const state = fieldChange(change, 'state')
  if (!state) return undefined
  const text = `session state changed from ${state.from} to ${state.to}`
  if (state.to === 'established') return event('INFO', text, true)
  if (state.to === BGP_STATE_SHUT_DOWN) return event('INFO', `${text} by configuration`, true)
  // A session that was just enabled needs time to come up, so this is not a failure.
  if (state.from !== 'established') return undefined
  const reason = fieldText(change.after, 'reason')
  return event('ERROR', reason === undefined ? text : `${text}: ${reason}`)
}

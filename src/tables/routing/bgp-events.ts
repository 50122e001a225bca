import {
  createEventBuilder,
  fieldChange,
  fieldText,
  formatVrfSuffix,
  truncatePrintable,
} from '../core/event-builder.ts'
import type { EventDraft, TableChange } from '../core/table.ts'
import { BGP_STATE_SHUT_DOWN } from './bgp-sessions.ts'

/** Sessions that fail, come up, are shut down or vanish. */
export function toBgpEvent(change: TableChange): EventDraft | undefined {
  const neighbor = fieldText(change.after ?? change.before, 'peerName')
  const was = fieldText(change.before, 'state')
  if (neighbor === undefined || was === undefined) return undefined
  const vrf = fieldText(change.after ?? change.before, 'vrf') ?? 'default'
  const tell = createEventBuilder(
    'BgpSession',
    `BGP: ${truncatePrintable(change.hostname)} ${neighbor}${formatVrfSuffix(vrf)}`,
    `${vrf} ${neighbor}`,
  )
  if (!change.after) {
    // Whether bgpd died or the neighbour was deconfigured is not known here; the table of services tells of
    // the former.
    const why = 'bgpd stopped, or the neighbor was removed from the configuration'
    return was === 'established'
      ? tell('WARNING', `session is gone; it was established: ${why}`)
      : tell('INFO', `session is gone; it was ${was}`, true)
  }
  const state = fieldChange(change, 'state')
  if (!state) return undefined
  const what = `session state changed from ${state.from} to ${state.to}`
  if (state.to === 'established') return tell('INFO', what, true)
  if (state.to === BGP_STATE_SHUT_DOWN) return tell('INFO', `${what} by configuration`, true)
  // One that was shut down and is enabled needs a moment: it has not failed yet.
  if (state.from !== 'established') return undefined
  const reason = fieldText(change.after, 'reason')
  return tell('ERROR', reason === undefined ? what : `${what}: ${reason}`)
}

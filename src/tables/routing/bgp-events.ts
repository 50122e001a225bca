import { changed, inVrf, teller, told, truncatePrintable } from '../core/event-builder.ts'
import type { Change, Happening } from '../core/table.ts'
import { SHUT_DOWN } from './bgp-sessions.ts'

/** Sessions that fail, come up, are shut down or vanish. */
export function bgpHappening(change: Change): Happening | undefined {
  const neighbor = told(change.after ?? change.before, 'peerName')
  const was = told(change.before, 'state')
  if (neighbor === undefined || was === undefined) return undefined
  const vrf = told(change.after ?? change.before, 'vrf') ?? 'default'
  const tell = teller(
    'BgpSession',
    `BGP: ${truncatePrintable(change.hostname)} ${neighbor}${inVrf(vrf)}`,
    `${vrf} ${neighbor}`,
  )
  if (!change.after) {
    // Whether bgpd died or the neighbour was deconfigured is not known here; the table of services tells of
    // the former.
    const why = 'bgpd does not run any more, or the neighbor was taken out of its configuration'
    return was === 'established'
      ? tell('WARNING', `session is gone; it was established: ${why}`)
      : tell('INFO', `session is gone; it was ${was}`, true)
  }
  const state = changed(change, 'state')
  if (!state) return undefined
  const what = `session state changed from ${state.from} to ${state.to}`
  if (state.to === 'established') return tell('INFO', what, true)
  if (state.to === SHUT_DOWN) return tell('INFO', `${what} by configuration`, true)
  // One that was shut down and is enabled needs a moment: it has not failed yet.
  if (state.from !== 'established') return undefined
  const reason = told(change.after, 'reason')
  return tell('ERROR', reason === undefined ? what : `${what}: ${reason}`)
}

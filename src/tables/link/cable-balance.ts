import type { Table } from '../core/table.ts'

/**
 * `learning`: too few packets have been compared. `incomparable`: the two ends do not count the same packets,
 * or one of them does not report. Neither says that the cable is good.
 */
export const CABLE_BALANCE_STATES = ['learning', 'normal', 'lossy', 'incomparable'] as const
export type CableBalanceState = (typeof CABLE_BALANCE_STATES)[number]

/**
 * Whether a port receives what the other end of its cable sends. The servers write these rows, under the
 * receiving node (alerting/cables). `since` is when the state began, in ms since the epoch.
 */
export const cableBalanceTable: Table = {
  name: 'cable-balance',
  fields: ['interface', 'senderHostname', 'senderInterface', 'state', 'lossPercent', 'reason', 'since'],
  types: { integer: ['lossPercent', 'since'] },
  keys: ['interface'],
  isInternal: true,
  shows: [],
  isMeasurementChange: () => true,
}

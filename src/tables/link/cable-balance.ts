import type { Row, StoredRow, Table } from '../core/table.ts'

/**
 * `learning`: too few packets have been compared. `incomparable`: the two ends do not count the same packets.
 * Neither says that the cable is good.
 */
const CABLE_BALANCE_STATES = ['learning', 'normal', 'lossy', 'incomparable'] as const
export type CableBalanceState = (typeof CABLE_BALANCE_STATES)[number]

interface CableEnd {
  readonly hostname: string
  readonly port: string
}

/** The verdict on one direction of a cable, from the packet counters of its two ends. */
export interface CableBalance {
  readonly sender: CableEnd
  readonly receiver: CableEnd
  readonly state: CableBalanceState
  /** Only if `lossy`. It moves in coarse steps. */
  readonly lossPercent?: number
  /** Only if `incomparable`: why, for operators. */
  readonly reason?: string
  /** When the state began, in ms since the epoch. */
  readonly since: number
}

/**
 * Whether a port receives what the other end of its cable sends. The servers write these rows, under the
 * receiving node (alerts/cables). `since` is when the state began, in ms since the epoch.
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

/** Returns undefined for a malformed row, and for a state that a later release has added. */
export function parseCableBalance({ hostname, row }: StoredRow): CableBalance | undefined {
  const { interface: port, senderHostname, senderInterface, lossPercent, reason, since } = row
  const state = CABLE_BALANCE_STATES.find((known) => known === row.state)
  if (typeof senderHostname !== 'string' || typeof senderInterface !== 'string') return undefined
  if (!state || typeof port !== 'string' || typeof since !== 'number') return undefined
  return {
    sender: { hostname: senderHostname, port: senderInterface },
    receiver: { hostname, port },
    state,
    ...(typeof lossPercent === 'number' && { lossPercent }),
    ...(typeof reason === 'string' && { reason }),
    since,
  }
}

export function toCableBalanceRow({
  sender,
  receiver,
  state,
  lossPercent,
  reason,
  since,
}: CableBalance): Row {
  return {
    interface: receiver.port,
    senderHostname: sender.hostname,
    senderInterface: sender.port,
    state,
    lossPercent: lossPercent ?? null,
    reason: reason ?? null,
    since,
  }
}

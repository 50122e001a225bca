import type { StoredRow, Table } from '../../tables/core/table.ts'
import {
  CABLE_BALANCE_STATES,
  type CableBalanceState,
  cableBalanceTable,
} from '../../tables/link/cable-balance.ts'
import type { NetworkState } from '../state/network-state.ts'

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

/** The tables that a check must read to see the balances. */
export const CABLE_BALANCE_TABLES: readonly Table[] = [cableBalanceTable]

/** Lists each direction that has been measured, unless the agent at one of its ends is silent. */
export function listCableBalances(snapshot: NetworkState): readonly CableBalance[] {
  return snapshot.allRows(cableBalanceTable).flatMap((stored) => {
    const balance = parseCableBalance(stored)
    return balance && snapshot.identifyRows(cableBalanceTable, balance.sender.hostname) ? balance : []
  })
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

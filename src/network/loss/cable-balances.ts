import type { Table } from '../../tables/core/table.ts'
import { type CableBalance, cableBalanceTable, parseCableBalance } from '../../tables/link/cable-balance.ts'
import type { NetworkState } from '../state/network-state.ts'

export type { CableBalance }

/** The tables that a check must read to see the balances. */
export const CABLE_BALANCE_TABLES: readonly Table[] = [cableBalanceTable]

/** Lists each direction that has been measured, unless the agent at one of its ends is silent. */
export function listCableBalances(snapshot: NetworkState): readonly CableBalance[] {
  return snapshot.allRows(cableBalanceTable).flatMap((stored) => {
    const balance = parseCableBalance(stored)
    return balance && snapshot.identifyRows(cableBalanceTable, balance.sender.hostname) ? balance : []
  })
}

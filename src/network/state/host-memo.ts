import type { Table } from '../../tables/core/table.ts'
import type { NetworkState } from './network-state.ts'

/**
 * Caches what follows from some tables of one host, until one of them changes.
 * @param compute must read nothing else
 */
export function memoizeByHost<T>(
  tables: readonly Table[],
  compute: (snapshot: NetworkState, hostname: string) => T,
): (snapshot: NetworkState, hostname: string) => T {
  class Results extends Map<string, { readonly inputs: readonly unknown[]; readonly value: T }> {}
  return (snapshot, hostname) => {
    const results = snapshot.keep(Results)
    const inputs = tables.map((table) => snapshot.identifyRows(table, hostname))
    const known = results.get(hostname)
    if (known?.inputs.every((input, i) => input === inputs[i])) return known.value
    if (!known && results.size >= snapshot.hostCount)
      for (const name of results.keys()) if (!snapshot.hasAgent(name)) results.delete(name)
    const value = compute(snapshot, hostname)
    results.set(hostname, { inputs, value })
    return value
  }
}

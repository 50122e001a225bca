import type { StoredRow, Table } from '../../tables/core/table.ts'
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
    const { unobserved } = snapshot
    if (!known && results.size >= unobserved.hostCount)
      for (const name of results.keys()) if (!unobserved.hasAgent(name)) results.delete(name)
    const value = compute(snapshot, hostname)
    results.set(hostname, { inputs, value })
    return value
  }
}

/** Like `memoizeByHost`, for what follows from the rows of all hosts in one table. It reports no reads. */
export function memoizeByTable<T>(
  table: Table,
  compute: (rows: StoredRow[]) => T,
): (snapshot: NetworkState) => T {
  class Result {
    inputs: readonly unknown[] | undefined
    value: T | undefined
  }
  return ({ unobserved: snapshot }) => {
    const last = snapshot.keep(Result)
    const inputs = snapshot.hostnames.map((hostname) => snapshot.identifyRows(table, hostname))
    if (inputs.length !== last.inputs?.length || last.inputs.some((input, i) => input !== inputs[i])) {
      last.value = compute(snapshot.allRows(table))
      last.inputs = inputs
    }
    return last.value!
  }
}

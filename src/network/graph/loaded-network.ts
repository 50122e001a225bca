import type { StoredRow, Table } from '../../tables/core/table.ts'
import { ForwardingView } from '../forwarding/forwarding-view.ts'
import type { NetworkState } from '../state/network-state.ts'

/** Receives what the forwarding model requests. */
interface NetworkListener {
  onNode(hostname: string): void
  onRoutes(ip: string): void
  onSearch(table: Table, field: string, value: string): void
  onOwnerLookup(address: string): void
}

/** Returns a view of a snapshot that already has all the rows that are needed. */
export function viewLoadedNetwork(snapshot: NetworkState, listener?: NetworkListener): ForwardingView {
  const indexes = new Map<string, ReadonlyMap<unknown, readonly StoredRow[]>>()
  const searchRows = (table: Table, field: string, value: string) => {
    listener?.onSearch(table, field, value)
    const key = `${table.name} ${field}`
    const index = indexes.get(key) ?? Map.groupBy(snapshot.unobserved.allRows(table), ({ row }) => row[field])
    indexes.set(key, index)
    return index.get(value) ?? []
  }
  return new ForwardingView(snapshot, {
    hasNode(hostname) {
      listener?.onNode(hostname)
      return true
    },
    hasRoutes(_, ip) {
      listener?.onRoutes(ip)
      return true
    },
    hasFdbEntries: () => true,
    hasTables: () => true,
    hasBaseline: () => true,
    searchRows,
    onOwnerLookup: (address) => listener?.onOwnerLookup(address),
  })
}

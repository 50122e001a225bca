import { isDeepStrictEqual } from 'node:util'
import type { NetworkState } from './network-state.ts'
import { trackByHost } from './result-cache.ts'

/** Indexes the items that `trackByHost` lists. The index is the same object for as long as they are equal. */
export function indexByHost<T>(
  listItems: (snapshot: NetworkState, hostname: string) => readonly T[],
  listKeys: (item: T) => readonly string[],
): (snapshot: NetworkState) => ReadonlyMap<string, readonly T[]> {
  const track = trackByHost(listItems)
  class LastIndex {
    items: (readonly T[])[] = []
    byKey = new Map<string, T[]>()
  }
  return (snapshot) => {
    const last = snapshot.keep(LastIndex)
    const items = snapshot.hostnames.map(track(snapshot))
    if (!isDeepStrictEqual(items, last.items)) {
      last.byKey = new Map()
      for (const item of items.flat())
        for (const key of new Set(listKeys(item)))
          if (!last.byKey.get(key)?.push(item)) last.byKey.set(key, [item])
    }
    last.items = items
    return last.byKey
  }
}

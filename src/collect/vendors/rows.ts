/** Builds rows that follow the conventions in README.md. */

import { naturalCompare } from '../../base/text/format/natural-sort.ts'
import type { Table } from '../../tables/core/table.ts'
import { type PartialRow, toCompleteRows } from '../readings.ts'
import type { ParsedRows } from './vendor.ts'

export interface ParsedEntries<Item> {
  readonly items: readonly Item[]
  readonly leftOut: number
}

/**
 * Parses each entry by itself: one for which `parse` throws is counted as left out. If all do, the output has
 * an unknown form, and the error is passed on.
 * @param parse returns an empty list for an entry that the table excludes
 */
export function parseEach<Entry, Item>(
  entries: readonly Entry[],
  parse: (entry: Entry) => Item | readonly Item[],
): ParsedEntries<Item> {
  let leftOut = 0
  const items = entries.flatMap((entry) => {
    try {
      return parse(entry)
    } catch (error) {
      if (++leftOut === entries.length) throw error
      return []
    }
  })
  return { items, leftOut }
}

/**
 * Like parseEach, and gives each row exactly the table's fields.
 * @param alreadyLeftOut the number of entries that an earlier step lost
 */
export function buildRows<Entry>(
  table: Table,
  entries: readonly Entry[],
  parse: (entry: Entry) => PartialRow | readonly PartialRow[],
  alreadyLeftOut = 0,
): ParsedRows {
  const parsed = parseEach<Entry, PartialRow>(entries, parse)
  const leftOut = parsed.leftOut + alreadyLeftOut
  return { rows: toCompleteRows(table, parsed.items), ...(leftOut > 0 && { leftOut }) }
}

/** A device's order may differ from poll to poll, which must not change a row. */
export const toSortedSet = (texts: Iterable<string | undefined>): string[] =>
  [...new Set(texts)].filter((text) => text !== undefined).sort(naturalCompare)

interface DeviceNexthop {
  readonly gateway?: string | undefined
  readonly port?: string | undefined
  readonly vtep?: string | undefined
  readonly vni?: number | undefined
  readonly routerMac?: string | undefined
}

/** A next hop of an unknown kind is worded so that a trace stops there, as unknown. */
export function formatNexthop({ gateway, port, vtep, vni, routerMac }: DeviceNexthop): string {
  if (vtep && vni) return `vtep ${vtep} vni ${vni}${routerMac ? ` rmac ${routerMac}` : ''}`
  if (vtep) return `vtep ${vtep} with an unreported VNI`
  if (gateway) return port ? `${gateway}: ${port}` : `via ${gateway}`
  return port ?? 'interface not reported'
}

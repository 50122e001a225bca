/** The stored form of the baseline's expectations. */

import { createHash } from 'node:crypto'
import { z } from 'zod'
import type { Attachment } from '../state/edge-memory.ts'
import {
  type BaselineSource,
  type DestinationKey,
  type DestinationKind,
  formatSource,
  parseStoredKey,
  parseStoredSource,
} from './baseline-keys.ts'

/** What is expected of one destination. */
export interface Expectation {
  /** Destinations with equal sources share one set. */
  readonly sources: ReadonlySet<BaselineSource>
  /** The nodes that the destination is on or behind. Decommissioning them all ends the expectation. */
  readonly origins: readonly string[]
  /**
   * The last address of a `host`, which tells a move from a loss. Of a link's `route`, its `gateway`. Of a
   * `service`, the address that clients use.
   */
  readonly address?: string | undefined
  /** When a `flow`, a `service` or a `kube` address was learned, in epoch milliseconds. */
  readonly since?: number | undefined
  /** The size of a `table`. */
  readonly size?: TableSize | undefined
  /** Set for an `endpoint`, an `outside` prefix and a `gateway`. */
  readonly attachment?: Attachment | undefined
}

/** Numbers of routes, without the default and host routes. */
export interface TableSize {
  /** The learned ones for prefixes that no monitored node has. */
  readonly outside: number
  /** Those, and the ones for monitored subnets. */
  readonly total: number
}

export type Expectations = ReadonlyMap<DestinationKey, Expectation>

/** It applies unless the sources of a row are so many that repeating them would fill the baseline. */
const MAX_DESTINATIONS_PER_ROW = 1000
/** Such a row is cut at this size. Redis accepts 4 MiB. */
const LONG_ROW_CHARS = 3 * 2 ** 20
/** Precedes `Expectation.address`, which is stored among the origins. */
const ADDRESS_MARK = '@'

const tableSizeSchema = z.object({ outside: z.number(), total: z.number() })
const portsSchema = z.array(z.object({ hostname: z.string(), interface: z.string() }))
const attachmentSchema = z.object({
  mac: z.string().optional(),
  subnet: z.string().optional(),
  ports: portsSchema,
  gateways: portsSchema,
  isLocked: z.boolean().optional(),
  isCabled: z.boolean().optional(),
  gatewayIps: z.array(z.string()).optional(),
  exits: portsSchema.optional(),
  isLearned: z.boolean().optional(),
  isBounded: z.boolean().optional(),
})
/** A row holds destinations that have the same sources, each as its key followed by its origins. */
export const rowSchema = z.object({
  sources: z.array(z.string()),
  destinations: z.array(z.tuple([z.string()], z.string())),
  /** The destinations of these kinds are kept apart, where releases without them do not look. */
  redundancy: z.array(z.tuple([z.string()], z.string())).default([]),
  announcements: z.array(z.tuple([z.string()], z.string())).default([]),
  addresses: z.array(z.tuple([z.string()], z.string())).default([]),
  mtus: z.array(z.tuple([z.string()], z.string())).default([]),
  ports: z.array(z.tuple([z.string()], z.string())).default([]),
  tables: z.array(z.tuple([z.string(), tableSizeSchema], z.string())).default([]),
  agentless: z.array(z.tuple([z.string(), attachmentSchema], z.string())).default([]),
  flows: z.array(z.tuple([z.string(), z.number()], z.string())).default([]),
  kubernetes: z.array(z.tuple([z.string(), z.number()], z.string())).default([]),
  accepted: z.array(z.tuple([z.string(), z.number()])).default([]),
})
const SEPARATE_LISTS: Partial<Record<DestinationKind, string>> = {
  redundancy: 'redundancy',
  announcement: 'announcements',
  address: 'addresses',
  mtu: 'mtus',
  clamp: 'mtus',
  port: 'ports',
  vacant: 'ports',
  transient: 'ports',
  table: 'tables',
  endpoint: 'agentless',
  outside: 'agentless',
  gateway: 'agentless',
  flow: 'flows',
  service: 'flows',
  kube: 'kubernetes',
}

export const digest = (text: string) => createHash('sha256').update(text).digest('hex').slice(0, 16)

export function parseJson<T>(schema: z.ZodType<T>, text: string): T | undefined {
  try {
    return schema.safeParse(JSON.parse(text)).data
  } catch {
    return undefined
  }
}

/** Returns undefined if any part of the row is malformed. */
export function parseRow(text: string): (readonly [DestinationKey, Expectation])[] | undefined {
  const row = parseJson(rowSchema, text)
  if (!row) return undefined
  const sources = new Set(row.sources.map(parseStoredSource))
  const parsePlace = (stored: readonly string[]) => {
    const origins = stored.filter((origin) => !origin.startsWith(ADDRESS_MARK))
    const address = stored.find((origin) => origin.startsWith(ADDRESS_MARK))?.slice(1)
    return { sources, origins, ...(address && { address }) }
  }
  const plain = [
    row.destinations,
    row.redundancy,
    row.announcements,
    row.addresses,
    row.mtus,
    row.ports,
  ].flat()
  const entries = plain.map(([key, ...stored]) => [parseStoredKey(key), parsePlace(stored)] as const)
  const flows = [...row.flows, ...row.kubernetes].map(
    ([key, since, ...stored]) => [parseStoredKey(key), { ...parsePlace(stored), since }] as const,
  )
  const tables = row.tables.map(
    ([key, size, ...origins]) => [parseStoredKey(key), { sources, origins, size }] as const,
  )
  const agentless = row.agentless.map(
    ([key, attachment, ...origins]) => [parseStoredKey(key), { sources, origins, attachment }] as const,
  )
  const all = [...entries, ...tables, ...agentless, ...flows]
  const isMalformed =
    sources.has(undefined) ||
    all.some(
      ([key, expected]) =>
        !key ||
        (key.kind === 'table') !== 'size' in expected ||
        (SEPARATE_LISTS[key.kind] === 'agentless') !== 'attachment' in expected,
    )
  return isMalformed ? undefined : (all as (readonly [DestinationKey, Expectation])[])
}

const formatEntry = ([key, { origins, address, size, attachment, since }]: readonly [
  DestinationKey,
  Expectation,
]) => [
  key.text,
  ...[size ?? attachment ?? since].filter((detail) => detail !== undefined),
  ...(address ? [ADDRESS_MARK + address, ...origins].sort() : origins),
]

/**
 * Lets the destinations of a row take twice the space of its sources. The names of 20,000 hosts take 0.8 MiB,
 * and would otherwise stand in 20 rows.
 */
function countDestinationsPerRow(
  sourceChars: number,
  destinations: readonly (readonly [DestinationKey, Expectation])[],
): number {
  if (destinations.length <= MAX_DESTINATIONS_PER_ROW) return MAX_DESTINATIONS_PER_ROW
  const entryChars = JSON.stringify(destinations.map(formatEntry)).length / destinations.length
  const roomChars = Math.min(2 * sourceChars, LONG_ROW_CHARS - sourceChars)
  // With whole steps, one more destination seldom moves the bounds of all rows.
  const steps = Math.floor(roomChars / entryChars / MAX_DESTINATIONS_PER_ROW)
  return MAX_DESTINATIONS_PER_ROW * Math.max(1, steps)
}

/** The nodes of a fabric mostly reach the same destinations, so 1,000 of them need about 50 rows. */
export function formatRows(expectations: Expectations): Map<string, string> {
  const groups = new Map<string, [DestinationKey, Expectation][]>()
  for (const [sources, entries] of Map.groupBy(expectations, ([, expectation]) => expectation.sources)) {
    if (sources.size === 0) continue
    const text = JSON.stringify([...sources].map(formatSource).sort())
    groups.set(text, [...(groups.get(text) ?? []), ...entries])
  }
  const rows = new Map<string, string>()
  for (const [sources, destinations] of groups) {
    destinations.sort(([a], [b]) => (a.text < b.text ? -1 : 1))
    const count = countDestinationsPerRow(sources.length, destinations)
    for (let i = 0; i < destinations.length; i += count) {
      const part: Record<string, unknown[]> = { destinations: [] }
      for (const entry of destinations.slice(i, i + count)) {
        const field = SEPARATE_LISTS[entry[0].kind] ?? 'destinations'
        part[field] ??= []
        part[field].push(formatEntry(entry))
      }
      rows.set(`${digest(sources)} ${i}`, `{"sources":${sources},${JSON.stringify(part).slice(1)}`)
    }
  }
  return rows
}

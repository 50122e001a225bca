import { createHash } from 'node:crypto'
import { z } from 'zod'
import {
  BASELINE_REVISION_KEY,
  type BaselineEdit,
  type BaselineRows,
} from '../../contracts/protocol/baseline.ts'
import { SetAlgebra } from './set-algebra.ts'

/**
 * What a destination is, and how it and its sources are named. A source's name starts with its hostname.
 * - `router`: a loopback or VTEP address. A source is a node's main loopback, or `<hostname> vtep`.
 * - `host`: `<hostname> <interface> <subnet>`, and so is a source. The address may change.
 * - `route`: `<vrf> <prefix>`. A source is a node that has a route for it, or `<hostname> path`.
 * - `discard`: `<vrf> <prefix>`. A source is a node on which a discard route for it is normal.
 * - `adjacency`: `<protocol> <hostname> <interface> <neighbor>`. The source is that node.
 * - `redundancy`: see `../analysis/redundancy.ts`. A source is a node whose paths to it share nothing.
 */
const KINDS = ['router', 'host', 'route', 'discard', 'adjacency', 'redundancy'] as const
export type DestinationKind = (typeof KINDS)[number]

export const formatDestinationKey = (kind: DestinationKind, name: string): string => `${kind} ${name}`

export function parseDestinationKey(key: string): { kind: DestinationKind; name: string } {
  const split = key.indexOf(' ')
  return { kind: key.slice(0, split) as DestinationKind, name: key.slice(split + 1) }
}

export const isRedundancyKey = (key: string): boolean => parseDestinationKey(key).kind === 'redundancy'

/** Splits the name of a `route` or a `discard`. */
export function parseRouteName(name: string): { vrf: string; prefix: string } {
  const split = name.lastIndexOf(' ')
  return { vrf: name.slice(0, split), prefix: name.slice(split + 1) }
}

/** Splits `<hostname> <interface> <subnet or neighbor>`. A polled device's interface may contain spaces. */
export function parsePortName(name: string): [hostname: string, port: string, last: string] {
  const [hostname = '', ...words] = name.split(' ')
  return [hostname, words.slice(0, -1).join(' '), words.at(-1) ?? '']
}

export const getSourceHost = (name: string): string => name.split(' ', 1)[0]!

/** What is expected of one destination. */
export interface Expectation {
  /** Destinations with equal sources share one set. */
  readonly sources: ReadonlySet<string>
  /** The nodes that the destination is on or behind. Decommissioning them all ends the expectation. */
  readonly origins: readonly string[]
}

/** A `host` also has its last address among its origins, which tells a move from a loss. */
export const toAddressOrigin = (ip: string): string => `@${ip}`
export const isAddressOrigin = (origin: string): boolean => origin.startsWith('@')
export const listOriginNodes = (origins: readonly string[]): string[] =>
  origins.filter((origin) => !isAddressOrigin(origin))

/** Some sources that no longer reach a destination or, for a `discard`, that newly discard it. */
export type Loss = readonly [destinationKey: string, sources: Iterable<string>]

const FORMAT_VERSION = 1
/** The bounds on what is remembered: the destinations, and the size of the stored rows. */
export const BASELINE_LIMITS = { destinations: 50_000, chars: 8 * 2 ** 20 }
const MAX_DESTINATIONS_PER_ROW = 1000
/** A row without destinations, whose sources are `Baseline.oldAgents`. */
const OLD_AGENTS_KEY = 'old-agents'

/** A row holds destinations that have the same sources, each as its key followed by its origins. */
const rowSchema = z.object({
  sources: z.array(z.string()),
  destinations: z.array(z.tuple([z.string()], z.string())),
  /** The destinations of that kind are kept apart, where releases without it do not look. */
  redundancy: z.array(z.tuple([z.string()], z.string())).default([]),
})
const revisionSchema = z.object({ version: z.number(), isFull: z.boolean().optional() })

const parsedBaselines = new WeakMap<BaselineRows, Baseline>()

/** What has worked, and so is expected to. It is immutable. */
export class Baseline {
  readonly rows: BaselineRows
  readonly expectations: ReadonlyMap<string, Expectation>
  /** The prefixes of the expected routes. */
  readonly prefixes: readonly string[]
  /** The nodes whose agents reported no rules during learning. Their filters are not reflected. */
  readonly oldAgents: ReadonlySet<string>
  /** True if something that works was left out for lack of capacity. */
  readonly isFull: boolean
  /** True if a row is corrupt, or from a later release. Such a baseline is never edited. */
  readonly isUnreadable: boolean

  private constructor(rows: BaselineRows) {
    this.rows = rows
    const revision = parseJson(revisionSchema, rows.get(BASELINE_REVISION_KEY) ?? '{"version":1}')
    const groups = [...rows]
      .filter(([key]) => key !== BASELINE_REVISION_KEY)
      .map(([, text]) => parseJson(rowSchema, text))
    const expectations = new Map<string, Expectation>()
    for (const group of groups) {
      const sources = new Set(group?.sources)
      for (const [key, ...origins] of group ? [...group.destinations, ...group.redundancy] : [])
        expectations.set(key, { sources, origins })
    }
    this.expectations = expectations
    const routes = [...expectations.keys()].map(parseDestinationKey).filter(({ kind }) => kind === 'route')
    this.prefixes = routes.map(({ name }) => parseRouteName(name).prefix)
    this.oldAgents = new Set(parseJson(rowSchema, rows.get(OLD_AGENTS_KEY) ?? '{}')?.sources)
    this.isFull = revision?.isFull === true
    this.isUnreadable = revision?.version !== FORMAT_VERSION || groups.includes(undefined)
  }

  static of(rows: BaselineRows): Baseline {
    if (!parsedBaselines.has(rows)) parsedBaselines.set(rows, new Baseline(rows))
    return parsedBaselines.get(rows)!
  }

  getSources(kind: DestinationKind, name: string): ReadonlySet<string> {
    return this.expectations.get(formatDestinationKey(kind, name))?.sources ?? NO_SOURCES
  }

  /** Returns the expectations without the lost pairs, and with the new discard routes. */
  accept(losses: readonly Loss[]): Map<string, Expectation> {
    const next = new Map(this.expectations)
    for (const [key, lost] of losses) {
      const { sources = NO_SOURCES, origins = [] } = next.get(key) ?? {}
      const isDiscard = parseDestinationKey(key).kind === 'discard'
      next.set(key, { sources: sources[isDiscard ? 'union' : 'difference'](new Set(lost)), origins })
    }
    return next
  }

  /** Returns the edit that gives a node another name; undefined if nothing is expected of it. */
  planRename(from: string, to: string): BaselineEdit | undefined {
    const replaceHost = (name: string, position = 0) => {
      const words = name.split(' ')
      return words[position] === from ? words.with(position, to).join(' ') : name
    }
    const renameAll = (names: Iterable<string>) => new Set([...names].map((name) => replaceHost(name)))
    const next = new Map<string, Expectation>()
    for (const [shared, entries] of Map.groupBy(this.expectations, ([, { sources }]) => sources)) {
      const sources = renameAll(shared)
      for (const [key, { origins }] of entries) {
        const { kind } = parseDestinationKey(key)
        const renamed =
          kind === 'host' ? replaceHost(key, 1) : kind === 'adjacency' ? replaceHost(key, 2) : key
        next.set(renamed, {
          sources: next.get(renamed)?.sources.union(sources) ?? sources,
          origins: [...renameAll(origins)].sort(),
        })
      }
    }
    return this.planEdit(next, false, renameAll(this.oldAgents))
  }

  /**
   * Returns the edit that stores these expectations; undefined if they are stored. Beyond the limits, what is
   * already expected has priority.
   * @param isLearning false for an acceptance, which must take effect whatever its size
   */
  planEdit(
    expectations: ReadonlyMap<string, Expectation>,
    isLearning: boolean,
    oldAgents = this.oldAgents,
  ): BaselineEdit | undefined {
    if (this.isUnreadable) return undefined
    const fitting = isLearning
      ? this.selectFitting(expectations)
      : { rows: formatRows(expectations), isFull: this.isFull }
    const { rows, isFull } = fitting
    if (rows.size > 0 && oldAgents.size > 0)
      rows.set(OLD_AGENTS_KEY, JSON.stringify({ sources: [...oldAgents].sort(), destinations: [] }))
    const stored = [...this.rows.keys()].filter((key) => key !== BASELINE_REVISION_KEY)
    const changes = [...new Set([...stored, ...rows.keys()])]
      .map((key) => [key, rows.get(key) ?? ''] as const)
      .filter(([key, text]) => text !== (this.rows.get(key) ?? ''))
    if (changes.length === 0 && isFull === this.isFull) return undefined
    const basedOn = this.rows.get(BASELINE_REVISION_KEY) ?? ''
    const id = digest(JSON.stringify([basedOn, changes]))
    const revision = JSON.stringify({ version: FORMAT_VERSION, id, ...(isFull && { isFull }) })
    return { basedOn, rows: [...changes, [BASELINE_REVISION_KEY, revision]] }
  }

  /** Returns the rows of all expectations, or else those of the stored and the most important new ones. */
  private selectFitting(expectations: ReadonlyMap<string, Expectation>) {
    const fits = (rows: ReadonlyMap<string, string>) =>
      rows.values().reduce((sum, text) => sum + text.length, 0) <= BASELINE_LIMITS.chars
    const all = expectations.size <= BASELINE_LIMITS.destinations ? formatRows(expectations) : undefined
    if (all && fits(all)) return { rows: all, isFull: false }
    const sets = new SetAlgebra()
    const kept = [...this.expectations].flatMap(([key, { sources, origins }]) => {
      const next = expectations.get(key)?.sources
      return next ? [[key, { sources: sets.apply('intersection', sources, next), origins }] as const] : []
    })
    const added = [...expectations]
      .filter(([key]) => !this.expectations.has(key))
      .sort(([a], [b]) => rankDestination(a) - rankDestination(b))
    for (let count = Math.max(0, BASELINE_LIMITS.destinations - kept.length); ; count >>= 1) {
      const rows = formatRows(new Map([...kept, ...added.slice(0, count)]))
      if (count === 0 || fits(rows)) return { rows, isFull: true }
    }
  }
}

/** Discard routes come first, because one that is left out would seem new. Default routes are next. */
function rankDestination(key: string): number {
  const { kind, name } = parseDestinationKey(key)
  if (kind === 'route' && name.endsWith('/0')) return 1
  return { discard: 0, router: 2, host: 3, route: 4, adjacency: 5, redundancy: 6 }[kind]
}

export const NO_SOURCES: ReadonlySet<string> = new Set()

const digest = (text: string) => createHash('sha256').update(text).digest('hex').slice(0, 16)

/**
 * Returns the ID with which an operator accepts a finding. It must cover every lost pair, or it could accept
 * one that the operator has not seen.
 * @param losses the pairs that `subject` does not name, in any order
 */
export function formatLossId(subject: string, losses: readonly Loss[] = []): string {
  // Many destinations share one set of sources.
  const lines = [...Map.groupBy(losses, ([, sources]) => sources)].flatMap(([sources, shared]) => {
    const names = digest([...sources].sort().join('\t'))
    return shared.map(([key]) => `${key}\t${names}`)
  })
  return digest([subject, ...[...new Set(lines)].sort()].join('\n')).slice(0, 6)
}

function parseJson<T>(schema: z.ZodType<T>, text: string): T | undefined {
  try {
    return schema.safeParse(JSON.parse(text)).data
  } catch {
    return undefined
  }
}

/** The nodes of a fabric mostly reach the same destinations, so 1,000 of them need about 50 rows. */
function formatRows(expectations: ReadonlyMap<string, Expectation>): Map<string, string> {
  const groups = new Map<string, (readonly string[])[]>()
  for (const [sources, entries] of Map.groupBy(expectations, ([, expectation]) => expectation.sources)) {
    if (sources.size === 0) continue
    const text = JSON.stringify([...sources].sort())
    groups.set(text, [...(groups.get(text) ?? []), ...entries.map(([key, { origins }]) => [key, ...origins])])
  }
  const rows = new Map<string, string>()
  for (const [sources, destinations] of groups) {
    destinations.sort((a, b) => (a[0]! < b[0]! ? -1 : 1))
    for (let i = 0; i < destinations.length; i += MAX_DESTINATIONS_PER_ROW) {
      const part = Object.groupBy(destinations.slice(i, i + MAX_DESTINATIONS_PER_ROW), ([key]) =>
        isRedundancyKey(key!) ? 'redundancy' : 'destinations',
      )
      rows.set(
        `${digest(sources)} ${i}`,
        `{"sources":${sources},${JSON.stringify({ destinations: [], ...part }).slice(1)}`,
      )
    }
  }
  return rows
}

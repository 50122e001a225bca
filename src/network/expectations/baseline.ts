import { createHash } from 'node:crypto'
import { z } from 'zod'
import { parsePrefix } from '../../base/text/net/ip.ts'
import {
  BASELINE_REVISION_KEY,
  type BaselineEdit,
  type BaselineRows,
} from '../../protocol/checks/baseline.ts'
import type { PortRef } from '../cabling/ports.ts'
import { IdentityCache, memoizeByIdentity } from '../memo/identity-cache.ts'
import { type Attachment, EdgeMemory } from '../state/edge-memory.ts'
import type { NetworkState } from '../state/network-state.ts'
import {
  type BaselineSource,
  type DestinationKey,
  type DestinationKind,
  formatSource,
  parseStoredKey,
  parseStoredSource,
  renameHost,
  toPlainSource,
} from './baseline-keys.ts'
import { SetAlgebra } from './set-algebra.ts'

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

/** Some sources that no longer reach a destination or, for a `discard`, that newly discard it. */
export type Loss = readonly [key: DestinationKey, sources: Iterable<BaselineSource>]

const FORMAT_VERSION = 1
/** The bounds on what is remembered: the destinations, and the size of the stored rows. */
export const BASELINE_LIMITS = { destinations: 50_000, chars: 8 * 2 ** 20 }
/** It applies unless the sources of a row are so many that repeating them would fill the baseline. */
const MAX_DESTINATIONS_PER_ROW = 1000
/** Such a row is cut at this size. Redis accepts 4 MiB. */
const LONG_ROW_CHARS = 3 * 2 ** 20
/** A row without destinations, whose sources are `Baseline.oldAgents`. */
const OLD_AGENTS_KEY = 'old-agents'
/** A row without sources or destinations, which has `Baseline.accepted`. */
const ACCEPTED_KEY = 'accepted'
/** The oldest beyond this number are learned like new destinations. */
const MAX_ACCEPTED_DESTINATIONS = 10_000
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
const rowSchema = z.object({
  sources: z.array(z.string()),
  destinations: z.array(z.tuple([z.string()], z.string())),
  /** The destinations of these kinds are kept apart, where releases without them do not look. */
  redundancy: z.array(z.tuple([z.string()], z.string())).default([]),
  announcements: z.array(z.tuple([z.string()], z.string())).default([]),
  addresses: z.array(z.tuple([z.string()], z.string())).default([]),
  mtus: z.array(z.tuple([z.string()], z.string())).default([]),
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
  table: 'tables',
  endpoint: 'agentless',
  outside: 'agentless',
  gateway: 'agentless',
  flow: 'flows',
  service: 'flows',
  kube: 'kubernetes',
}
const revisionSchema = z.object({
  version: z.number(),
  isFull: z.boolean().optional(),
  includesReplies: z.boolean().optional(),
  includesHidden: z.boolean().optional(),
})

const qualifiedSources = new IdentityCache<
  object,
  Readonly<Record<'gap' | 'nat', ReadonlySet<BaselineSource>>>
>()
const parsedBaselines = new IdentityCache<BaselineRows, Baseline>()

/** What has worked, and so is expected to. It is immutable. */
export class Baseline {
  readonly rows: BaselineRows
  readonly expectations: Expectations
  /** The prefixes of the expected routes. */
  readonly prefixes: readonly string[]
  /** For stored rows: the nodes whose agents were too old to report rules when the baseline was learned. */
  readonly oldAgents: ReadonlySet<string>
  /** The destinations with an accepted loss, oldest first, each with its number of sources before that. */
  readonly accepted: ReadonlyMap<string, number>
  /** True if something that works was left out for lack of capacity. */
  readonly isFull: boolean
  /** For stored rows: false if release 0.3.0 wrote them. Some pairs may then never have had a reply. */
  readonly includesReplies: boolean
  /** For stored rows: false if a release before 0.5.0 wrote them. No hidden prefix is then new. */
  readonly includesHidden: boolean
  /** True if a row is corrupt, or from a later release. Such a baseline is never edited. */
  readonly isUnreadable: boolean
  readonly edges: EdgeMemory
  private byKind: Map<DestinationKind, [DestinationKey, Expectation][]> | undefined

  private constructor(rows: BaselineRows) {
    this.rows = rows
    const revision = parseJson(revisionSchema, rows.get(BASELINE_REVISION_KEY) ?? '{"version":1}')
    const groups = [...rows]
      .filter(([key]) => key !== BASELINE_REVISION_KEY)
      .map(([, text]) => parseRow(text))
    this.expectations = new Map(groups.flatMap((group) => group ?? []))
    this.prefixes = this.list('route').map(([{ prefix }]) => prefix)
    this.oldAgents = new Set(parseJson(rowSchema, rows.get(OLD_AGENTS_KEY) ?? '{}')?.sources)
    this.accepted = new Map(parseJson(rowSchema, rows.get(ACCEPTED_KEY) ?? '{}')?.accepted)
    this.isFull = revision?.isFull === true
    this.includesReplies = revision?.includesReplies === true || this.expectations.size === 0
    this.includesHidden = revision?.includesHidden === true || this.expectations.size === 0
    this.isUnreadable = revision?.version !== FORMAT_VERSION || groups.includes(undefined)
    this.edges = new EdgeMemory(
      this.list('endpoint').map(([{ vrf, ip }, { attachment }]) => ({ ...attachment!, vrf, ip })),
      this.list('gateway').map(([key, { attachment }]) => ({
        ...key,
        mac: attachment!.mac,
        subnet: attachment!.subnet,
      })),
    )
  }

  static of(rows: BaselineRows): Baseline {
    return parsedBaselines.get(rows, () => new Baseline(rows))
  }

  /** Returns the plain sources that are expected across a gap, or through NAT. */
  getQualified(key: DestinationKey, kind: 'gap' | 'nat'): ReadonlySet<BaselineSource> {
    const sources = this.getSources(key)
    const select = (wanted: string) =>
      new Set(
        sources
          .values()
          .filter((one) => typeof one !== 'string' && one.kind === wanted)
          .map(toPlainSource),
      )
    return qualifiedSources.get(sources, () => ({ gap: select('gap'), nat: select('nat') }))[kind]
  }

  /** True if the path between some two endpoints crosses a router without an agent. */
  get hasGaps(): boolean {
    const hasOther = (key: DestinationKey) =>
      this.getQualified(key, 'gap')
        .values()
        .some((source) => source !== key)
    return this.edges.gateways.length > 0 && this.expectations.keys().some(hasOther)
  }

  /** The nodes with outside prefixes that are no endpoints for lack of capacity. */
  get boundedExits(): string[] {
    return this.list('gateway').flatMap(([key, { attachment }]) =>
      attachment!.isBounded ? key.hostname : [],
    )
  }

  getSources(key: DestinationKey): ReadonlySet<BaselineSource> {
    return this.expectations.get(key)?.sources ?? NO_SOURCES
  }

  /** Lists the expectations of one kind. */
  list<K extends DestinationKind>(kind: K): readonly (readonly [DestinationKey<K>, Expectation])[] {
    this.byKind ??= Map.groupBy(this.expectations, ([key]) => key.kind)
    return (this.byKind.get(kind) ?? []) as [DestinationKey<K>, Expectation][]
  }

  /** Returns the expectations without the lost pairs, and with the new discard routes. */
  accept(losses: readonly Loss[]): Map<DestinationKey, Expectation> {
    const next = new Map(this.expectations)
    for (const [key, lost] of losses) {
      const expected: Expectation = next.get(key) ?? { sources: NO_SOURCES, origins: [] }
      const sources = expected.sources[key.kind === 'discard' ? 'union' : 'difference'](new Set(lost))
      next.set(key, { ...expected, sources })
    }
    return next
  }

  planAcceptance(losses: readonly Loss[]): BaselineEdit | undefined {
    const added = losses.map(
      ([key]) => [key.text, this.accepted.get(key.text) ?? this.getSources(key).size] as const,
    )
    return this.planEdit(this.accept(losses), false, this.oldAgents, new Map([...this.accepted, ...added]))
  }

  /** Returns the edit that gives a node another name; undefined if nothing is expected of it. */
  planRename(from: string, to: string): BaselineEdit | undefined {
    const renameAll = <T extends BaselineSource>(sources: Iterable<T>) =>
      new Set([...sources].map((source) => renameHost(source, from, to)))
    const renamePort = (port: PortRef) => ({ ...port, hostname: renameHost(port.hostname, from, to) })
    const next = new Map<DestinationKey, Expectation>()
    for (const [shared, entries] of Map.groupBy(this.expectations, ([, { sources }]) => sources)) {
      const sources = renameAll(shared)
      for (const [key, expected] of entries) {
        const renamed = renameHost(key, from, to)
        const { attachment } = expected
        next.set(renamed, {
          ...expected,
          sources: next.get(renamed)?.sources.union(sources) ?? sources,
          origins: [...renameAll(expected.origins)].sort(),
          attachment: attachment && {
            ...attachment,
            ports: attachment.ports.map(renamePort),
            gateways: attachment.gateways.map(renamePort),
            exits: attachment.exits?.map(renamePort),
          },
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
    expectations: Expectations,
    isLearning: boolean,
    oldAgents = this.oldAgents,
    accepted = this.accepted,
  ): BaselineEdit | undefined {
    if (this.isUnreadable) return undefined
    const fitting = isLearning
      ? this.selectFitting(expectations)
      : { rows: formatRows(expectations), isFull: this.isFull }
    const { rows, isFull } = fitting
    if (rows.size > 0 && oldAgents.size > 0)
      rows.set(OLD_AGENTS_KEY, JSON.stringify({ sources: [...oldAgents].sort(), destinations: [] }))
    const unrepaired = [...accepted].filter(([text, before]) => {
      const key = parseStoredKey(text)
      const count = (key && expectations.get(key)?.sources.size) ?? 0
      return key?.kind === 'discard' ? count > before : count < before
    })
    if (unrepaired.length > 0)
      rows.set(
        ACCEPTED_KEY,
        JSON.stringify({
          sources: [],
          destinations: [],
          accepted: unrepaired.slice(-MAX_ACCEPTED_DESTINATIONS),
        }),
      )
    const stored = [...this.rows.keys()].filter((key) => key !== BASELINE_REVISION_KEY)
    const changes = [...new Set([...stored, ...rows.keys()])]
      .map((key) => [key, rows.get(key) ?? ''] as const)
      .filter(([key, text]) => text !== (this.rows.get(key) ?? ''))
    const includesReplies = isLearning || this.includesReplies
    const includesHidden = isLearning || this.includesHidden
    const hasSameFlags =
      isFull === this.isFull &&
      includesReplies === this.includesReplies &&
      includesHidden === this.includesHidden
    if (changes.length === 0 && hasSameFlags) return undefined
    const basedOn = this.rows.get(BASELINE_REVISION_KEY) ?? ''
    const id = digest(JSON.stringify([basedOn, changes]))
    const revision = JSON.stringify({
      version: FORMAT_VERSION,
      id,
      ...(isFull && { isFull }),
      ...(includesReplies && { includesReplies }),
      ...(includesHidden && { includesHidden }),
    })
    return { basedOn, rows: [...changes, [BASELINE_REVISION_KEY, revision]] }
  }

  /** Returns the rows of all expectations, or else those of the stored and the most important new ones. */
  private selectFitting(expectations: Expectations) {
    const fits = (rows: ReadonlyMap<string, string>) =>
      rows.values().reduce((sum, text) => sum + text.length, 0) <= BASELINE_LIMITS.chars
    const all = expectations.size <= BASELINE_LIMITS.destinations ? formatRows(expectations) : undefined
    if (all && fits(all)) return { rows: all, isFull: false }
    const sets = new SetAlgebra()
    const kept = [...this.expectations].flatMap(([key, expected]) => {
      const next = expectations.get(key)?.sources
      return next
        ? [[key, { ...expected, sources: sets.apply('intersection', expected.sources, next) }] as const]
        : []
    })
    const added = [...expectations]
      .filter(([key]) => !this.expectations.has(key))
      .map((entry) => ({ entry, rank: rankDestination(entry[0]) }))
      .sort((a, b) => a.rank - b.rank)
      .map(({ entry }) => entry)
    for (let count = Math.max(0, BASELINE_LIMITS.destinations - kept.length); ; count >>= 1) {
      const rows = formatRows(new Map([...kept, ...added.slice(0, count)]))
      if (count === 0 || fits(rows)) return { rows, isFull: true }
    }
  }
}

/** Returns a copy of a snapshot that has the baseline, and so knows where the hosts without an agent are. */
export const addBaseline = (snapshot: NetworkState, rows: BaselineRows): NetworkState =>
  snapshot.with({ baseline: rows, edges: Baseline.of(rows).edges })

/** Discard routes come first, because one that is left out would seem new. Defaults and tables are next. */
const RANK_BY_KIND: Readonly<Record<DestinationKind, number>> = {
  discard: 0,
  table: 1,
  gateway: 1,
  outside: 1,
  router: 2,
  host: 3,
  route: 4,
  adjacency: 5,
  announcement: 5,
  address: 6,
  endpoint: 6,
  mtu: 7,
  clamp: 7,
  redundancy: 7,
  kube: 8,
  service: 8,
  flow: 8,
}

function rankDestination(key: DestinationKey): number {
  const isDefaultRoute = key.kind === 'route' && parsePrefix(key.prefix)?.length === 0
  return RANK_BY_KIND[isDefaultRoute ? 'table' : key.kind]
}

export const NO_SOURCES: ReadonlySet<never> = new Set()

const digest = (text: string) => createHash('sha256').update(text).digest('hex').slice(0, 16)

/** Many destinations and findings share one set of sources. */
const digestSources = memoizeByIdentity((sources: Loss[1]) =>
  digest([...sources].map(formatSource).sort().join('\t')),
)

/**
 * Returns the ID with which an operator accepts a finding. It must hash every lost pair, or it could accept
 * one that the operator has not seen.
 * @param losses the pairs that `subject` does not name, in any order
 */
export function formatLossId(subject: string, losses: readonly Loss[] = []): string {
  // The ID does not depend on how the sources of a destination are divided among the losses.
  const unions = new Map<string, string>()
  const lines = [...Map.groupBy(losses, ([key]) => key.text)].map(([text, parts]) => {
    const id = parts.map(([, sources]) => digestSources(sources)).join()
    if (parts.length > 1 && !unions.has(id))
      unions.set(id, digestSources(new Set(parts.flatMap(([, sources]) => [...sources]))))
    return `${text}\t${unions.get(id) ?? id}`
  })
  return digest([subject, ...lines.sort()].join('\n')).slice(0, 6)
}

function parseJson<T>(schema: z.ZodType<T>, text: string): T | undefined {
  try {
    return schema.safeParse(JSON.parse(text)).data
  } catch {
    return undefined
  }
}

/** Returns undefined if any part of the row is malformed. */
function parseRow(text: string): (readonly [DestinationKey, Expectation])[] | undefined {
  const row = parseJson(rowSchema, text)
  if (!row) return undefined
  const sources = new Set(row.sources.map(parseStoredSource))
  const parsePlace = (stored: readonly string[]) => {
    const origins = stored.filter((origin) => !origin.startsWith(ADDRESS_MARK))
    const address = stored.find((origin) => origin.startsWith(ADDRESS_MARK))?.slice(1)
    return { sources, origins, ...(address && { address }) }
  }
  const plain = [row.destinations, row.redundancy, row.announcements, row.addresses, row.mtus].flat()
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
function formatRows(expectations: Expectations): Map<string, string> {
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

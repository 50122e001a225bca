import { z } from 'zod'
import { parsePrefix } from '../../base/text/net/ip.ts'
import {
  BASELINE_REVISION_KEY,
  type BaselineEdit,
  type BaselineRows,
} from '../../protocol/checks/baseline.ts'
import type { PortRef } from '../cabling/ports.ts'
import { IdentityCache, memoizeByIdentity } from '../memo/identity-cache.ts'
import { EdgeMemory } from '../state/edge-memory.ts'
import type { NetworkState } from '../state/network-state.ts'
import {
  type BaselineSource,
  type DestinationKey,
  type DestinationKind,
  formatSource,
  isExemption,
  parseStoredKey,
  renameHost,
  toPlainSource,
} from './baseline-keys.ts'
import {
  digest,
  type Expectation,
  type Expectations,
  formatRows,
  parseJson,
  parseRow,
  rowSchema,
} from './baseline-rows.ts'
import { isUndoKey, UndoLog } from './baseline-undo.ts'
import { SetAlgebra } from './set-algebra.ts'

export type { Expectation, Expectations, TableSize } from './baseline-rows.ts'

/** Some sources that no longer reach a destination or, for an exemption, that newly need it. */
export type Loss = readonly [key: DestinationKey, sources: Iterable<BaselineSource>]

const FORMAT_VERSION = 1
/** The bounds on what is remembered: the destinations, and the size of the stored rows. */
export const BASELINE_LIMITS = { destinations: 50_000, chars: 8 * 2 ** 20 }
/** A row without destinations, whose sources are `Baseline.oldAgents`. */
const OLD_AGENTS_KEY = 'old-agents'
/** A row without sources or destinations, which has `Baseline.accepted`. */
const ACCEPTED_KEY = 'accepted'
/** The oldest beyond this number are learned like new destinations. */
const MAX_ACCEPTED_DESTINATIONS = 10_000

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
  private parsedUndoLog: UndoLog | undefined

  private constructor(rows: BaselineRows) {
    this.rows = rows
    const revision = parseJson(revisionSchema, rows.get(BASELINE_REVISION_KEY) ?? '{"version":1}')
    const groups = [...rows]
      .filter(([key]) => key !== BASELINE_REVISION_KEY && !isUndoKey(key))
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

  /** Only edits need it, so the checks do not parse it. */
  get undoLog(): UndoLog {
    this.parsedUndoLog ??= UndoLog.parse(this.rows)
    return this.parsedUndoLog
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

  /** True until a path or a route is learned. The hosts of the ports are known before that. */
  get isEmpty(): boolean {
    return this.expectations.keys().every(({ kind }) => kind === 'port' || kind === 'vacant')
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

  /** Returns the expectations without the lost pairs, and with the new exemptions. */
  accept(losses: readonly Loss[]): Map<DestinationKey, Expectation> {
    const next = new Map(this.expectations)
    for (const [key, lost] of losses) {
      const expected: Expectation = next.get(key) ?? { sources: NO_SOURCES, origins: [] }
      const sources = expected.sources[isExemption(key) ? 'union' : 'difference'](new Set(lost))
      next.set(key, { ...expected, sources })
    }
    return next
  }

  /** @param name that of the acceptance, under which the same edit keeps what `planUndo` needs */
  planAcceptance(losses: readonly Loss[], name?: string): BaselineEdit | undefined {
    const added = losses.map(
      ([key]) => [key.text, this.accepted.get(key.text) ?? this.getSources(key).size] as const,
    )
    const next = this.accept(losses)
    const undoLog = name === undefined ? this.undoLog : this.undoLog.record(name, this.expectations, next)
    return this.planEdit(next, false, this.oldAgents, new Map([...this.accepted, ...added]), undoLog)
  }

  /** Returns the edit that takes an acceptance back, and keeps what has been learned since. */
  planUndo(name: string): BaselineEdit | undefined {
    const { undoLog } = this
    const next = undoLog.revert(name, this.expectations)
    return this.planEdit(next, false, this.oldAgents, this.accepted, undoLog.delete(name))
  }

  /** Returns the edit that gives a node another name; undefined if nothing is expected of it. */
  planRename(from: string, to: string): BaselineEdit | undefined {
    const toRenamed = (expectations: Expectations) => renameNode(expectations, from, to)
    const oldAgents = new Set(this.oldAgents.values().map((name) => renameHost(name, from, to)))
    return this.planEdit(
      toRenamed(this.expectations),
      false,
      oldAgents,
      this.accepted,
      this.undoLog.map(toRenamed),
    )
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
    undoLog = this.undoLog,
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
      return key && isExemption(key) ? count > before : count < before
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
    for (const [key, text] of undoLog.prune(expectations).toRows()) rows.set(key, text)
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

function renameNode(expectations: Expectations, from: string, to: string): Expectations {
  const renameAll = <T extends BaselineSource>(sources: Iterable<T>) =>
    new Set([...sources].map((source) => renameHost(source, from, to)))
  const renamePort = (port: PortRef) => ({ ...port, hostname: renameHost(port.hostname, from, to) })
  const next = new Map<DestinationKey, Expectation>()
  for (const [shared, entries] of Map.groupBy(expectations, ([, { sources }]) => sources)) {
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
  return next
}

/** Returns a copy of a snapshot that has the baseline, and so knows where the hosts without an agent are. */
export const addBaseline = (snapshot: NetworkState, rows: BaselineRows): NetworkState =>
  snapshot.with({ baseline: rows, edges: Baseline.of(rows).edges })

/** Discard routes come first, because one that is left out would seem new. Defaults and tables are next. */
const RANK_BY_KIND: Readonly<Record<DestinationKind, number>> = {
  discard: 0,
  transient: 0,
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
  port: 6,
  vacant: 6,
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

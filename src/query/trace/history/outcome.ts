import { hash } from 'node:crypto'
import { getLastHop, type TracePath } from '../../../network/forwarding/path.ts'
import { type UntraceableReason, untraceableReasons } from '../../../network/forwarding/path-outcomes.ts'
import { findUnverifiedWarning } from '../../../network/forwarding/stop-traits.ts'
import type { MessageJson } from '../../../protocol/messages/catalog.ts'
import type { PathState } from '../../../protocol/query/trace-history.ts'
import { formatPlainPath } from '../render.ts'
import { toVerdict } from '../request.ts'
import type { TraceResult } from '../trace.ts'

const MAX_REASONS = 5

/** What a trace of a packet and its reply comes to. */
export interface Outcome {
  readonly state: PathState
  /** Why paths are dropped, and then why others are unknown. */
  readonly reasons: readonly (MessageJson & { readonly isReply: boolean })[]
  readonly unverified: string | undefined
  /** The number of paths of the packet, and of the reply. */
  readonly pathCounts: readonly number[]
  readonly droppedCounts: readonly number[]
  /** Equal for the same paths. */
  readonly pathDigest: string
  /** The egress ports of all paths, as `leaf01:swp51`. */
  readonly ports: ReadonlySet<string>
  readonly hosts: ReadonlySet<string>
  /** The nodes at which paths end early. */
  readonly stops: ReadonlySet<string>
}

export const isDrop = ({ state }: Pick<Outcome, 'state'>): boolean =>
  state === 'dropped' || state === 'partial'

const isDropped = ({ end }: TracePath) => end.verdict === 'dropped'

/** @param explain says why a node's data is not current */
export function toOutcome(
  results: readonly TraceResult[],
  explain: (hostname: string) => string | undefined,
): Outcome {
  const paths = results.flatMap((result, i) => result.paths.map((path) => ({ ...path, isReply: i > 0 })))
  const reasons = new Map<string, Outcome['reasons'][number]>()
  for (const group of [paths.filter(isDropped), paths.filter((path) => !isDropped(path))]) {
    const found = group.flatMap(({ isReply, ...path }) => {
      const reason = findReason(path, explain)
      return reason ? { ...reason, isReply } : []
    })
    found.sort((a, b) => Number(a.isReply) - Number(b.isReply) || a.sentence.localeCompare(b.sentence))
    for (const reason of found) if (!reasons.has(reason.sentence)) reasons.set(reason.sentence, reason)
  }
  const verdict = toVerdict(results)
  if (verdict === 'unknown' && reasons.size === 0)
    return toUnknownOutcome(untraceableReasons.create('paths-unlisted'))
  const isCut = results.some((one) => !one.isTruncated && one.paths.length > 0 && one.paths.every(isDropped))
  const state = isCut
    ? 'dropped'
    : verdict === 'dropped'
      ? 'partial'
      : reasons.size > 0
        ? 'unknown'
        : 'delivered'
  const hops = paths.flatMap((path) => path.hops)
  return {
    state,
    reasons: [...reasons.values()].slice(0, MAX_REASONS),
    unverified: state === 'delivered' ? paths.map(findUnverifiedWarning).find(Boolean)?.sentence : undefined,
    pathCounts: results.map((one) => one.paths.length),
    droppedCounts: results.map((one) => one.paths.filter(isDropped).length),
    pathDigest: hash('sha256', [...new Set(paths.map(formatPlainPath))].sort().join('\n')),
    ports: new Set(
      hops.flatMap(({ hostname, outPort }) => (outPort === null ? [] : `${hostname}:${outPort}`)),
    ),
    hosts: new Set(hops.map(({ hostname }) => hostname)),
    stops: new Set(
      paths.flatMap((path) => (path.end.verdict === 'delivered' ? [] : getLastHop(path).hostname)),
    ),
  }
}

function findReason(
  { end, warnings }: TracePath,
  explain: (hostname: string) => string | undefined,
): MessageJson | undefined {
  // Unreadable filters are a gap in the data like any other.
  if (end.verdict === 'delivered') return warnings.find(({ code }) => code === 'filter-unreadable')
  const { hostname = '' } = end.reason.facts as { readonly hostname?: string }
  const why = end.reason.code === 'not-current' && explain(hostname)
  return why
    ? untraceableReasons.toMessage(untraceableReasons.create('not-current', { hostname, why }))
    : end.reason
}

export const toUnknownOutcome = (reason: UntraceableReason): Outcome => ({
  state: 'unknown',
  reasons: [{ ...untraceableReasons.toMessage(reason), isReply: false }],
  unverified: undefined,
  pathCounts: [],
  droppedCounts: [],
  pathDigest: '',
  ports: new Set(),
  hosts: new Set(),
  stops: new Set(),
})

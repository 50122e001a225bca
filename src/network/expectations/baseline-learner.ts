import { parsePrefix } from '../../base/text/net/ip.ts'
import { STABLE_MS } from '../../protocol/alerts/timing.ts'
import { type Baseline, type Expectation, type Expectations, type Loss, NO_SOURCES } from './baseline.ts'
import {
  type BaselineSource,
  type DestinationKey,
  type DestinationKind,
  formatSource,
  getSourceHost,
  toPlainSource,
} from './baseline-keys.ts'
import { SetAlgebra } from './set-algebra.ts'

/** What has worked for this long is expected, and what has been removed for this long expires. */
const LEARNING_TIME_MS = 120_000

/** A host without an agent is forgotten once its path has worked for this long without a sign of it. */
const MAX_ABSENCE_MS = 3_600_000

/** A flow is forgotten this long after its agent stops reporting it, which outlasts a restart. */
const MAX_IDLE_MS = 600_000

/**
 * A discard route must be known before the prefix around it, a gateway before the paths past it, and the host
 * of a port before that port goes down.
 */
const IMMEDIATE_KINDS: ReadonlySet<DestinationKind> = new Set(['discard', 'gateway', 'port', 'vacant'])

/** What works now for one destination. */
interface Observation extends Pick<Expectation, 'address' | 'size' | 'attachment' | 'since'> {
  /** True for a host that is only remembered. */
  readonly isAbsent?: boolean
  readonly working: ReadonlySet<BaselineSource>
  /** The sources of a flow that no longer use it, although the network would carry it. */
  readonly idle?: readonly BaselineSource[]
  findOrigins(): readonly string[]
}

export type Observations = Map<DestinationKey, Observation>

export interface NetworkObservation {
  /** A `router` or `host` without an entry does not exist, or its node is unknown. */
  readonly destinations: ReadonlyMap<DestinationKey, Observation>
  hasAgent(hostname: string): boolean
  /** True if the node's addresses and routes are current. */
  isKnown(hostname: string): boolean
  /** The hosts whose address is gone without a replacement. They are losses, not removals. */
  readonly missingHosts: ReadonlySet<DestinationKey>
  hasKnownRules(hostname: string): boolean
  /** What leaves without a wait, such as pairs that were learned only because no rules were reported. */
  readonly mislearned: readonly Loss[]
}

/** Sources that have worked without a break since a time. */
interface Candidate {
  readonly sources: ReadonlySet<BaselineSource>
  readonly since: number
}

/** A subnet can be on every leaf. A longer list is cut to one more than this, which marks it. */
export const MAX_ORIGINS = 16

function locate({
  findOrigins,
  address,
  size,
  attachment,
  since,
}: Observation): Omit<Expectation, 'sources'> {
  return {
    origins: findOrigins()
      .toSorted()
      .slice(0, MAX_ORIGINS + 1),
    address,
    size,
    attachment,
    since,
  }
}

const describePlace = ({ origins, address, attachment }: Omit<Expectation, 'sources'>) =>
  `${origins}\t${address}\t${JSON.stringify(attachment)}`

/**
 * Decides what joins the baseline and what leaves it. Nothing leaves because it fails: only with its node,
 * or with the address that it stands for. Times are in milliseconds on a monotonic clock.
 */
export class BaselineLearner {
  private candidates = new Map<DestinationKey, readonly Candidate[]>()
  /** Since when each other change has been waiting. */
  private waiting = new Map<string, number>()
  private readonly learningTimeMs: number
  /** When a step could next have another result, although the network has not changed. */
  dueAt = Infinity

  /** @param learningTimeMs applies only to what works: nothing expires sooner */
  constructor(learningTimeMs = LEARNING_TIME_MS) {
    this.learningTimeMs = learningTimeMs
  }

  /** Starts every wait again, because the network was not watched for a while. */
  interrupt(): void {
    this.candidates.clear()
    this.waiting.clear()
    this.dueAt = Infinity
  }

  /** Returns what should be stored. */
  step(
    baseline: Baseline,
    network: NetworkObservation,
    now: number,
  ): Pick<Baseline, 'expectations' | 'oldAgents'> {
    const earlier = this.candidates
    const waiting = this.waiting
    const sets = new SetAlgebra()
    this.candidates = new Map()
    this.waiting = new Map()
    this.dueAt = Infinity
    const hasLasted = (since: number, durationMs: number) => {
      const dueAt = since + durationMs
      if (dueAt > now) this.dueAt = Math.min(this.dueAt, dueAt)
      return dueAt <= now
    }
    const hasWaited = (change: string, durationMs = LEARNING_TIME_MS) => {
      this.waiting.set(change, waiting.get(change) ?? now)
      return hasLasted(this.waiting.get(change)!, durationMs)
    }
    // What was accepted has worked before, and is expected again as soon as an accepted port would be.
    const getWaitMs = ({ text }: DestinationKey) =>
      baseline.accepted.has(text) ? STABLE_MS : LEARNING_TIME_MS
    const next = forgetRemoved(baseline.accept(network.mislearned), network, hasWaited, getWaitMs)
    for (const [key, observed] of network.destinations) {
      const { working } = observed
      const expected = next.get(key)
      let sources: Expectation['sources'] = expected?.sources ?? NO_SOURCES
      const unused = observed.idle?.filter((one) =>
        hasWaited(`${key.text}\t${formatSource(one)}`, MAX_IDLE_MS),
      )
      if (unused?.length) sources = sources.difference(new Set(unused))
      let unclaimed = sets.apply('difference', working, sources)
      const candidates: Candidate[] = []
      for (const { sources: claimed, since } of [
        ...(earlier.get(key) ?? []),
        { sources: working, since: now },
      ]) {
        const still = sets.apply('intersection', unclaimed, claimed)
        if (still.size === 0) continue
        unclaimed = sets.apply('difference', unclaimed, still)
        candidates.push({ sources: still, since })
        if (IMMEDIATE_KINDS.has(key.kind) || hasLasted(since, Math.min(this.learningTimeMs, getWaitMs(key))))
          sources = sets.apply('union', sources, still)
      }
      // A candidate stays until the store has it.
      if (candidates.length > 0) this.candidates.set(key, candidates)
      if (sources.size === 0) {
        next.delete(key)
        continue
      }
      // While a destination is lost, what seems to be its origin is only where the remaining routes end.
      const isIntact = sets.apply('difference', sources, working).size === 0
      if (observed.isAbsent && hasWaited(`absent\t${key.text}`, MAX_ABSENCE_MS) && isIntact) {
        next.delete(key)
        continue
      }
      const found = isIntact || !expected || key.kind === 'endpoint' ? locate(observed) : expected
      const place = describePlace(found)
      const isMoved = !expected || (place !== describePlace(expected) && hasWaited(`${key.text}\t${place}`))
      // The size of a table keeps changing, so the wait is for any other one.
      const isResized =
        !expected || (found.size !== expected.size && hasWaited(`size\t${key.text}`, this.learningTimeMs))
      next.set(key, { ...(isMoved ? found : expected), size: (isResized ? found : expected).size, sources })
    }
    // An upgraded agent's first heartbeat can arrive before its rules.
    const isSettled = (hostname: string) =>
      (network.hasKnownRules(hostname) || !network.hasAgent(hostname)) && hasWaited(`rules\t${hostname}`)
    const upgrading = [...baseline.oldAgents].filter((name) => !isSettled(name))
    return { expectations: next, oldAgents: new Set(upgrading) }
  }
}

function isLinkSubnet(text: string): boolean {
  const prefix = parsePrefix(text)
  return prefix !== undefined && [1, 2].includes((prefix.version === 4 ? 32 : 128) - prefix.length)
}

/** True if all the nodes of a destination have been decommissioned, or one end of a link's subnet. */
export function isAbandoned(
  key: DestinationKey,
  { origins }: Expectation,
  hasAgent: (hostname: string) => boolean,
): boolean {
  if (origins.length > MAX_ORIGINS || origins.every(hasAgent)) return false
  return !origins.some(hasAgent) || (key.kind === 'route' && origins.length === 2 && isLinkSubnet(key.prefix))
}

/** Returns the expectations without decommissioned nodes, removed addresses and removed discard routes. */
function forgetRemoved(
  expectations: Expectations,
  { destinations, hasAgent: hasAgentNow, isKnown, missingHosts }: NetworkObservation,
  hasWaited: (change: string, durationMs?: number) => boolean,
  getWaitMs: (key: DestinationKey) => number,
): Map<DestinationKey, Expectation> {
  // After a restore, a node is missing until its agent connects.
  const hasAgent = (hostname: string) => hasAgentNow(hostname) || !hasWaited(hostname)
  const next = new Map(expectations)
  for (const [key, expected] of expectations) {
    const { kind } = key
    const observed = destinations.get(key)
    if (isAbandoned(key, expected, hasAgent)) {
      const sources = expected.sources.intersection(observed?.working ?? NO_SOURCES)
      next.set(key, { ...(observed ? locate(observed) : { origins: [] }), sources })
    } else if (kind === 'discard') {
      const isGone = (hostname: string) =>
        isKnown(hostname) &&
        !observed?.working.has(hostname) &&
        hasWaited(`${key.text}\t${hostname}`, getWaitMs(key))
      next.set(key, {
        ...expected,
        sources: new Set(expected.sources.values().filter((host) => !isGone(getSourceHost(host)))),
      })
    } else if (
      kind !== 'route' &&
      !observed &&
      !missingHosts.has(key) &&
      expected.origins.filter(hasAgent).every(isKnown) &&
      hasWaited(key.text)
    ) {
      next.delete(key)
    }
  }
  const kept = new Map<Expectation['sources'], Expectation['sources']>()
  const exists = (qualified: BaselineSource) => {
    const source = toPlainSource(qualified)
    if (typeof source === 'string') return hasAgent(source)
    if (source.kind === 'endpoint') return next.has(source)
    return hasAgent(source.hostname) && (source.kind !== 'host' || next.has(source))
  }
  for (const [key, expected] of next) {
    const { sources } = expected
    if (!kept.has(sources)) {
      const names = [...sources].filter(exists)
      kept.set(sources, names.length === sources.size ? sources : new Set(names))
    }
    if (kept.get(sources)!.size === 0) next.delete(key)
    else next.set(key, { ...expected, sources: kept.get(sources)! })
  }
  return next
}

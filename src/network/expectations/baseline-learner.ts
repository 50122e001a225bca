import {
  type Baseline,
  type Expectation,
  formatDestinationKey,
  getSourceHost,
  type Loss,
  listOriginNodes,
  NO_SOURCES,
  parseDestinationKey,
} from './baseline.ts'
import { SetAlgebra } from './set-algebra.ts'

/** What has worked for this long is expected, and what has been removed for this long expires. */
const LEARNING_TIME_MS = 120_000

/** What works now for one destination. */
export interface Observation {
  readonly working: ReadonlySet<string>
  findOrigins(): readonly string[]
}

export interface NetworkObservation {
  /** By destination key. A `router` or `host` without an entry does not exist, or its node is unknown. */
  readonly destinations: ReadonlyMap<string, Observation>
  hasAgent(hostname: string): boolean
  /** True if the node's addresses and routes are current. */
  isKnown(hostname: string): boolean
  /** The keys of the hosts whose address is gone without a replacement. They are losses, not removals. */
  readonly missingHosts: ReadonlySet<string>
  /** The nodes whose agents are too old to report rules. */
  readonly oldAgents: ReadonlySet<string>
  hasKnownRules(hostname: string): boolean
  /** The pairs that were learned only because the rules that drop them were not reported. */
  readonly mislearned: readonly Loss[]
}

/** Sources that have worked without a break since a time. */
interface Candidate {
  readonly sources: ReadonlySet<string>
  readonly since: number
}

/** More would not show which node took a destination with it. */
const MAX_ORIGINS = 16

/**
 * Decides what joins the baseline and what leaves it. Nothing leaves because it fails: only with its node,
 * or with the address that it stands for. Times are in milliseconds on a monotonic clock.
 */
export class BaselineLearner {
  private candidates = new Map<string, readonly Candidate[]>()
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
    const [earlier, waiting, sets] = [this.candidates, this.waiting, new SetAlgebra()]
    this.candidates = new Map()
    this.waiting = new Map()
    this.dueAt = Infinity
    const hasLasted = (since: number, durationMs = this.learningTimeMs) => {
      const dueAt = since + durationMs
      if (dueAt > now) this.dueAt = Math.min(this.dueAt, dueAt)
      return dueAt <= now
    }
    const hasWaited = (change: string) => {
      this.waiting.set(change, waiting.get(change) ?? now)
      return hasLasted(this.waiting.get(change)!, LEARNING_TIME_MS)
    }
    const next = forgetRemoved(baseline.accept(network.mislearned), network, hasWaited)
    for (const [key, { working, findOrigins }] of network.destinations) {
      const expected = next.get(key)
      let sources = expected?.sources ?? NO_SOURCES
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
        // A discard route must be known before the prefix around it is.
        if (parseDestinationKey(key).kind === 'discard' || hasLasted(since))
          sources = sets.apply('union', sources, still)
      }
      // A candidate stays until the store has it.
      if (candidates.length > 0) this.candidates.set(key, candidates)
      if (sources.size === 0) continue
      // While a destination is lost, what seems to be its origin is only where the remaining routes end.
      const isIntact = sets.apply('difference', sources, working).size === 0
      const found = isIntact || !expected ? findOrigins().toSorted().slice(0, MAX_ORIGINS) : expected.origins
      const isMoved = `${found}` !== `${expected?.origins}` && (!expected || hasWaited(`${key}\t${found}`))
      next.set(key, { sources, origins: isMoved ? found : expected!.origins })
    }
    // An upgraded agent's first heartbeat can arrive before its rules.
    const isSettled = (hostname: string) =>
      (network.hasKnownRules(hostname) || !network.hasAgent(hostname)) && hasWaited(`rules\t${hostname}`)
    const upgrading = [...baseline.oldAgents.difference(network.oldAgents)].filter((name) => !isSettled(name))
    return { expectations: next, oldAgents: new Set([...network.oldAgents, ...upgrading]) }
  }
}

const LINK_SUBNET_PATTERN = /\.\d+\/3[01]$|\/12[67]$/

/** True if all the nodes of a destination have been decommissioned, or one end of a link's subnet. */
export function isAbandoned(
  key: string,
  { origins }: Expectation,
  hasAgent: (hostname: string) => boolean,
): boolean {
  const { kind, name } = parseDestinationKey(key)
  const nodes = listOriginNodes(origins)
  const isLink = kind === 'route' && nodes.length === 2 && LINK_SUBNET_PATTERN.test(name)
  return isLink ? !nodes.every(hasAgent) : nodes.length > 0 && !nodes.some(hasAgent)
}

/** Returns the expectations without decommissioned nodes, removed addresses and removed discard routes. */
function forgetRemoved(
  expectations: Baseline['expectations'],
  { destinations, hasAgent: hasAgentNow, isKnown, missingHosts }: NetworkObservation,
  hasWaited: (change: string) => boolean,
): Map<string, Expectation> {
  // After a restore, a node is missing until its agent connects.
  const hasAgent = (hostname: string) => hasAgentNow(hostname) || !hasWaited(hostname)
  const next = new Map(expectations)
  for (const [key, expected] of expectations) {
    const { kind } = parseDestinationKey(key)
    const observed = destinations.get(key)
    if (isAbandoned(key, expected, hasAgent)) {
      const sources = expected.sources.intersection(observed?.working ?? NO_SOURCES)
      next.set(key, { sources, origins: observed?.findOrigins().toSorted().slice(0, MAX_ORIGINS) ?? [] })
    } else if (kind === 'discard') {
      const isGone = (hostname: string) =>
        isKnown(hostname) && !observed?.working.has(hostname) && hasWaited(`${key}\t${hostname}`)
      next.set(key, {
        ...expected,
        sources: new Set(expected.sources.values().filter((host) => !isGone(host))),
      })
    } else if (
      kind !== 'route' &&
      !observed &&
      !missingHosts.has(key) &&
      listOriginNodes(expected.origins).filter(hasAgent).every(isKnown) &&
      hasWaited(key)
    ) {
      next.delete(key)
    }
  }
  const kept = new Map<ReadonlySet<string>, ReadonlySet<string>>()
  for (const [key, { sources, origins }] of next) {
    if (!kept.has(sources)) {
      const isHost = parseDestinationKey(key).kind === 'host'
      const names = [...sources].filter(
        (name) => hasAgent(getSourceHost(name)) && (!isHost || next.has(formatDestinationKey('host', name))),
      )
      kept.set(sources, names.length === sources.size ? sources : new Set(names))
    }
    if (kept.get(sources)!.size === 0) next.delete(key)
    else next.set(key, { sources: kept.get(sources)!, origins })
  }
  return next
}

import type { TracePath } from '../../network/forwarding/path.ts'
import type { FlowEndpoint } from '../../network/graph/endpoints.ts'
import type { FlowOutcome } from '../../network/graph/flow-solver.ts'
import type { FlowStop } from '../../network/graph/hop-cache.ts'
import { findReplyStop } from '../../network/graph/round-trip.ts'
import { SourceSet } from '../../network/graph/source-set.ts'
import { rulesetTable } from '../../tables/l3/ruleset.ts'
import type { PairMemory } from './culprits.ts'
import { judgeFlow, type PairContext } from './pair-context.ts'
import { isMissingRoute } from './stop-diagnosis.ts'

/** The flows to one host. Its position in the list is its position among the sources. */
export interface SolvedHost {
  readonly outcome: FlowOutcome
  readonly memory: PairMemory
  /** The sources that would not send to it. */
  readonly stray: SourceSet
}

/**
 * A request whose sender cannot be routed to gets a reply only with NAT. Without it, the pair is not learned,
 * and one that was learned has lost its translation.
 */
export function judgeUnansweredPairs(
  context: PairContext,
  sources: readonly FlowEndpoint[],
  solved: readonly (SolvedHost | undefined)[],
): void {
  const { snapshot, observations } = context
  const hasNat = snapshot.allRows(rulesetTable).some(({ row }) => row.type === 'nat')
  if (!hasNat && !observations) return
  // Only a node that routes the request on can translate its source.
  const hasKnownRules = ({ hops }: TracePath) =>
    hops.every(({ hostname, outRouterIf }) => outRouterIf === null || snapshot.rows(rulesetTable, hostname))
  const unrouted = solved.flatMap((host, index) =>
    [...(host?.outcome.ends ?? [])].flatMap(([{ hostname, stop }, members]) =>
      stop && isMissingRoute(stop)
        ? { index, end: { hostname, stop } satisfies FlowStop, repliers: members.subtract(host!.stray) }
        : [],
    ),
  )
  for (const [i, host] of unrouted.length > 0 ? solved.entries() : []) {
    if (!host) continue
    const { outcome, memory } = host
    const [plain, unanswered] = [new SourceSet(sources.length), new SourceSet(sources.length)]
    for (const [end, members] of outcome.ends) if (!end.stop && !end.isTranslated) plain.addAll(members)
    for (const { index, end, repliers } of unrouted) {
      if (!repliers.has(i) || !plain.has(index)) continue
      unanswered.add(index)
      // If the opposite pair has worked, it is reported itself.
      if (!hasNat || !memory.remembered.has(index) || solved[index]!.memory.remembered.has(i)) continue
      if (!context.hasTimeFor(sources[i]!)) continue
      const reply = findReplyStop(context.network, sources[index]!, sources[i]!, hasKnownRules)
      if (reply?.stop.verdict !== 'dropped') continue
      const members = SourceSet.of(sources, (_, j) => j === index)
      judgeFlow(
        context,
        { end, destination: sources[i]!, sources, members },
        new SourceSet(sources.length),
        memory,
      )
    }
    const observed = unanswered.size > 0 ? observations?.get(memory.key) : undefined
    if (!observed) continue
    const working = memory.names.toNames(memory.names.toSources(observed.working).subtract(unanswered))
    observations!.set(memory.key, { ...observed, working })
  }
}

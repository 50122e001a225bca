/**
 * One address stands for a prefix outside, so a rule that discards another part of it needs a check of its
 * own. Like a new discard route, such a rule is a loss until it is removed or accepted.
 */

import { containsSubnet, type IpPrefix, isInSubnet, parsePrefix } from '../../base/text/net/ip.ts'
import type { Expectation } from '../../network/expectations/baseline.ts'
import { type DestinationKey, toDiscardKey } from '../../network/expectations/baseline-keys.ts'
import { hasRuleFeed, listRuleDiscards, RULES_TABLE } from '../../network/expectations/discarding-rules.ts'
import { findOutsidePrefix } from '../../network/expectations/outside-prefixes.ts'
import { getExampleAddress } from '../../network/expectations/route-paths.ts'
import { getIpVersion } from '../../network/forwarding/packet.ts'
import { getFact, getTraits } from '../../network/forwarding/stop-traits.ts'
import { CulpritTally } from './culprits.ts'
import type { FailedFlow } from './failed-pairs.ts'
import type { PairContext } from './pair-context.ts'
import { evaluateGroups } from './pair-evaluation.ts'
import { PairGroup, type PairTarget } from './pair-groups.ts'

/** The learner leaves further new rules to its next step, since it stores nothing past its deadline. */
const MAX_LEARNED_PARTS = 100

/** A prefix, and the nodes on which a rule that discards it is normal. */
interface KnownDiscard extends Pick<Expectation, 'sources'> {
  readonly text: string
  readonly prefix: IpPrefix
}

/** @param groups all of this IP version, with the endpoints without an agent in the last */
export function evaluateNewDiscards(
  context: PairContext,
  groups: readonly PairGroup[],
  version: 4 | 6,
): void {
  const { baseline, tally, observations } = context
  const outside = groups.at(-1)!.targets.filter(({ key }) => key.kind === 'outside')
  if (outside.length === 0 && !observations) return
  const known = baseline
    .list('discard')
    .flatMap(([{ vrf, prefix: text }, { sources }]) =>
      vrf === RULES_TABLE ? { text, prefix: parsePrefix(text)!, sources } : [],
    )
  let slots = observations ? MAX_LEARNED_PARTS : Infinity
  for (const [key, hostnames] of groupDiscards(context, known, version)) {
    const normal = baseline.getSources(key)
    const whole = hostnames.isSubsetOf(normal) ? undefined : findWhole(context, outside, key.prefix)
    const added = new Set(whole ? listNewDiscarders(known, whole, key.prefix, hostnames) : [])
    const isFollowed = added.size > 0 && slots-- > 0 && context.hasTime()
    const flows = isFollowed ? followPart(context, groups, whole!, key.prefix) : []
    for (const flow of flows) {
      const { stop } = flow.end
      if (!getTraits(stop).isRule || !added.has(getFact(stop, 'hostname'))) continue
      // Packets never get to the same rule on a later node, which would be the next loss.
      tally.add({ ...flow, loss: [key, added] })
      tally.lostParts.set(whole!.end.name!, key.prefix)
    }
    // Another fault may hide what a new rule does.
    const isHidden = !isFollowed || flows.some(({ end: { stop } }) => !normal.has(getFact(stop, 'hostname')))
    observations?.set(key, {
      working: isHidden ? hostnames.difference(added) : hostnames,
      findOrigins: () => [],
    })
  }
}

/** Returns the nodes that discard each prefix. One with unknown rules also keeps those of the baseline. */
function groupDiscards({ snapshot }: PairContext, known: readonly KnownDiscard[], version: 4 | 6) {
  const nodes = new Map<DestinationKey<'discard'>, Set<string>>()
  for (const hostname of snapshot.hostnames) {
    const { prefixes: seen, isComplete } = listRuleDiscards(snapshot, hostname)
    const kept = isComplete ? [] : known.filter(({ sources }) => sources.has(hostname))
    const prefixes = [...seen, ...kept.map(({ text }) => text)]
    // A block list may discard anything, so its rules are not new when it shrinks.
    for (const prefix of hasRuleFeed(snapshot, hostname) ? ['0.0.0.0/0', '::/0'] : prefixes) {
      const key = toDiscardKey(RULES_TABLE, prefix)
      if (getIpVersion(prefix) === version)
        nodes.set(key, (nodes.get(key) ?? new Set<string>()).add(hostname))
    }
  }
  return nodes
}

/** Nothing more is lost if the node itself, or every exit, has discarded the part before. */
function listNewDiscarders(
  known: readonly KnownDiscard[],
  whole: PairTarget,
  text: string,
  hostnames: ReadonlySet<string>,
): string[] {
  const part = parsePrefix(text)!
  const around = known.filter(({ prefix }) => containsSubnet(prefix, part))
  const isClosed = (exit: string) =>
    around.some(({ prefix, sources }) => prefix.length > 0 && sources.has(exit))
  if (whole.agentless!.origins.every(isClosed)) return []
  return [...hostnames].filter((hostname) => !around.some(({ sources }) => sources.has(hostname)))
}

/** Returns the expected prefix around a part, unless the other pairs show the loss of that part. */
function findWhole(
  { network, baseline }: PairContext,
  outside: readonly PairTarget[],
  text: string,
): PairTarget | undefined {
  const prefixes = outside.map(({ agentless }) => agentless!)
  const around = findOutsidePrefix(network, prefixes, text)
  if (!around || baseline.getSources(around.key).size === 0 || isInSubnet(text, around.ip)) return undefined
  return outside.find(({ agentless }) => agentless === around)
}

/** Returns the round trips that are expected for a whole prefix, and that fail for a part of it. */
function followPart(
  context: PairContext,
  groups: readonly PairGroup[],
  whole: PairTarget,
  name: string,
): readonly FailedFlow[] {
  const ip = getExampleAddress(parsePrefix(name)!)
  const exits = whole.repliers.map((i) => ({ ...groups.at(-1)!.endpoints[i]!, ip, name }))
  const target = {
    ...whole,
    ip,
    owners: [name],
    end: { ...whole.end, ip, name },
    repliers: [...exits.keys()],
  }
  const part = new PairGroup(context.graphs.getSourceList(exits, getIpVersion(ip)), exits, [target])
  const tally = new CulpritTally(context.snapshot, [])
  const outputs = { tally, observations: undefined, neverWorked: undefined, mislearned: undefined }
  evaluateGroups({ ...context, ...outputs }, groups, [part])
  return tally.flows
}

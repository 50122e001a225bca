import type { DestinationKey } from '../../network/expectations/baseline-keys.ts'
import { getFirstAddress, type VrfPrefix } from '../../network/expectations/route-holdings.ts'
import { getExampleAddress } from '../../network/expectations/route-paths.ts'
import type { PathStop } from '../../network/forwarding/path.ts'
import { toDrop } from '../../network/forwarding/path-outcomes.ts'
import { DISCARD_TYPES } from '../../network/forwarding/policy-rules.ts'
import { findSubnetOwners } from '../../network/graph/endpoints.ts'
import { findLastEdges } from '../../network/graph/last-edges.ts'
import { findPaths } from '../../network/graph/path-model.ts'
import type { NetworkState } from '../../network/state/network-state.ts'
import { formatVrfSuffix } from '../../tables/core/event-builder.ts'
import type { FindingPart, TestFinding } from '../engine/types.ts'
import { diagnoseDrop, getFact, groupIntoParts, isGap, listDistinct } from './stop-diagnosis.ts'

/** What is wrong with one prefix. */
export interface RouteProblem extends VrfPrefix {
  readonly key: DestinationKey
  readonly code: 'lost' | 'astray' | 'discarded' | 'unknown'
  readonly culprit: string
  readonly nodes: readonly string[]
  readonly reason: string
  readonly origins: readonly string[]
  readonly stop?: PathStop | undefined
}

/** Splits the problems of one finding into the rules and routes that drop a prefix, and the gaps. */
export function toRouteParts(
  problems: readonly RouteProblem[],
  toFinding: (problems: readonly RouteProblem[]) => TestFinding,
  snapshot: NetworkState,
): FindingPart[] {
  const { network, graphs } = findPaths(snapshot)
  const parts: FindingPart[] = []
  const gaps: RouteProblem[] = []
  for (const problem of problems) {
    const { vrf, prefix } = problem
    const findDiscard = (hostname: string) => {
      const type = network.getRoutes(hostname)?.find(vrf, prefix)?.type ?? ''
      if (!DISCARD_TYPES.includes(type)) return undefined
      return toDrop('route-to-nowhere', { hostname, vrf, prefix: prefix.text, type })
    }
    const byDrop = Map.groupBy(problem.nodes, (hostname) => {
      const stop = problem.stop ?? findDiscard(hostname)
      return stop && !isGap(stop, snapshot) ? stop : undefined
    })
    for (const [stop, nodes] of byDrop) {
      const some = [{ ...problem, nodes }]
      if (!stop) {
        gaps.push(...some)
        continue
      }
      const drop = diagnoseDrop(stop)
      const diagnosis = { ...drop.diagnosis, loss: toLoss(some) }
      parts.push({ ...drop, hostname: getFact(stop, 'hostname'), finding: toFinding(some), diagnosis })
    }
  }
  for (const [subject, some] of groupIntoParts(gaps, formatTarget, `other ${problems[0]!.culprit}`)) {
    const [first, loss] = [some[0]!, toLoss(some)]
    const isSubnet = findSubnetOwners(snapshot).has(first.prefix.text)
    const destination = { ip: getExampleAddress(first.prefix), isPrefix: !first.prefix.isHost }
    const starts = first.nodes.map((hostname) => ({ hostname, vrf: first.vrf }))
    const gap = {
      ...findLastEdges(graphs, destination, starts),
      target: formatTarget(first),
      nodes: loss.from,
      origins: loss.to,
      ...(isSubnet && { isSubnet }),
    }
    const kind = first.prefix.isHost ? 'loopback-gap' : 'prefix-gap'
    const title = first.stop && `${first.stop.reason.sentence} for ${gap.target}`
    parts.push({ subject, finding: toFinding(some), diagnosis: { kind, loss, gap, ...(title && { title }) } })
  }
  return parts
}

const formatTarget = ({ vrf, prefix }: VrfPrefix) =>
  `${prefix.isHost ? getFirstAddress(prefix) : prefix.text}${formatVrfSuffix(vrf)}`

function toLoss(problems: readonly RouteProblem[]) {
  const { prefix, origins } = problems[0]!
  return {
    from: listDistinct(problems.flatMap(({ nodes }) => nodes)),
    to: listDistinct(problems.flatMap((problem) => problem.origins)),
    ...((!prefix.isHost || origins.length === 0) && { prefix: prefix.text }),
  }
}

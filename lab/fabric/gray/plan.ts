import type { Random } from '../../faults/random.ts'
import type { Topology } from '../topology.ts'
import type { CableFault, FaultKind } from './wire.ts'

/** Lists the cables between servers: the first link of each, and the uplinks of the leaves behind those. */
export function listLoadedCables({ nodes, cables }: Topology): number[] {
  const hasRole = (name: string, role: string) =>
    nodes.some((node) => node.name === name && node.role === role)
  const access = cables.filter(([lower]) => hasRole(lower.node, 'server') && lower.port === 'eth1')
  const leaves = new Set(access.map(([, upper]) => upper.node))
  const uplinks = cables.filter(([lower, upper]) => leaves.has(lower.node) && hasRole(upper.node, 'spine'))
  return [...uplinks, ...access].map((cable) => cables.indexOf(cable))
}

/** Draws in shuffled rounds, so that a short run covers all items, and none follows itself. */
function drawInRounds<T>(random: Random, items: readonly T[], count: number): T[] {
  const drawn: T[] = []
  while (drawn.length < count) {
    const round = random.shuffle(items)
    drawn.push(...(round[0] === drawn.at(-1) ? round.reverse() : round))
  }
  return drawn.slice(0, count)
}

export interface FaultChoices {
  readonly faultCount: number
  readonly kinds: readonly FaultKind[]
  readonly lossPercent: number
}

export function planFaults(
  random: Random,
  cables: readonly number[],
  { faultCount, kinds, lossPercent }: FaultChoices,
): CableFault[] {
  const drawnKinds = drawInRounds(random, kinds, faultCount)
  return drawInRounds(random, cables, faultCount).map((cable, i) => ({
    cable,
    from: random.pick([0, 1] as const),
    kind: drawnKinds[i]!,
    lossPercent,
  }))
}

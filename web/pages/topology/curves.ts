import type { HostPair } from '../../../src/base/text/net/neighbor-map.ts'
import { NODE_HEIGHT_PX, type Point, type TopologyLayout } from './layout.ts'

/** Lines leave a node this far apart, if it is wide enough. */
const PORT_PITCH_PX = 44
const CORNER_PX = 12
/** The height of the control points of a line between two nodes of one row. */
const ARC_RISE_PX = 36

export interface Curve<Bundle> {
  readonly bundle: Bundle
  /** The hosts at the start and at the end of the line. */
  readonly hosts: readonly [string, string]
  readonly d: string
  /** Returns the point at a fraction of the way, from 0 to 1. */
  readonly locate: (fraction: number) => Point
}

/** Connects the bottom of each upper node to the top of the lower one, or the tops of two nodes in a row. */
export function routeLinks<Bundle extends HostPair>(
  bundles: readonly Bundle[],
  { positions, bendY, nodeWidth }: TopologyLayout,
): Curve<Bundle>[] {
  const lines = bundles.map((bundle) => {
    const [a, b] = bundle.hosts
      .map((name) => ({ name, ...positions.get(name)! }))
      .sort((left, right) => left.y - right.y || left.x - right.x)
    const toEnd = ({ name, x, y }: NonNullable<typeof a>, isBottom: boolean, peerX: number) => ({
      name,
      isBottom,
      peerX,
      x: x + nodeWidth / 2,
      y: y + (isBottom ? NODE_HEIGHT_PX : 0),
    })
    const isArc = a!.y === b!.y
    // An arc takes the outermost ports, so that it crosses no other line of its nodes.
    const start = toEnd(a!, !isArc, isArc ? 1e9 : b!.x)
    const end = toEnd(b!, false, isArc ? -1e9 : a!.x)
    return { bundle, start, end, isArc }
  })
  const ends = lines.flatMap(({ start, end }) => [start, end])
  for (const side of Map.groupBy(ends, ({ name, isBottom }) => `${isBottom} ${name}`).values()) {
    const { name, isBottom, y } = side[0]!
    // From an upper row of a tier, only the center passes between the nodes below.
    if (side.length === 1 || (isBottom && (bendY.get(name) ?? 0) > y)) continue
    const pitch = Math.min(PORT_PITCH_PX, (nodeWidth - 2 * CORNER_PX) / (side.length - 1))
    for (const [i, end] of side.sort((a, b) => a.peerX - b.peerX).entries())
      end.x += (i - (side.length - 1) / 2) * pitch
  }
  return lines.map(({ bundle, start, end, isArc }) => {
    const bend = bendY.get(start.name) ?? 0
    // Run straight past the lower rows of the tier before curving.
    const top = !isArc && bend < end.y ? Math.max(start.y, bend) : start.y
    const control = isArc ? top - ARC_RISE_PX : (top + end.y) / 2
    return {
      bundle,
      hosts: [start.name, end.name],
      d: `M${start.x} ${start.y}V${top}C${start.x} ${control} ${end.x} ${control} ${end.x} ${end.y}`,
      locate: (t) => ({
        x: evaluateBezier(start.x, start.x, end.x, end.x, t),
        y: evaluateBezier(top, control, control, end.y, t),
      }),
    }
  })
}

const evaluateBezier = (a: number, b: number, c: number, d: number, t: number) =>
  (1 - t) ** 3 * a + 3 * (1 - t) ** 2 * t * b + 3 * (1 - t) * t ** 2 * c + t ** 3 * d

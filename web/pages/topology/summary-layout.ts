import type { NodeGroup } from '../../../src/query/definitions/topology.ts'
import type { Area } from './layout.ts'

export const SUMMARY_HEIGHT_PX = 216
const BOX_PX = { height: 28, groupHeight: 40, maxWidth: 112, maxGap: 40, minGap: 4 }
/** A group is this many times as wide as a single node. */
const GROUP_WEIGHT = 2
/** Room for the icons on the corners of the top row, and for an arc above it. */
const TOP_MARGIN_PX = 10

/** Positions the groups, one row per tier, the highest on top. The result has the order of `groups`. */
export function layOutSummary(groups: readonly NodeGroup[], width: number): Area[] {
  const rows = [...Map.groupBy(groups, ({ tier }) => tier ?? -1)].sort(([a], [b]) => b - a)
  const getHeight = ({ hostname }: NodeGroup) => (hostname === null ? BOX_PX.groupHeight : BOX_PX.height)
  const getWeight = ({ hostname }: NodeGroup) => (hostname === null ? GROUP_WEIGHT : 1)
  const heights = rows.map(([, row]) => Math.max(...row.map(getHeight)))
  const spare = SUMMARY_HEIGHT_PX - TOP_MARGIN_PX - heights.reduce((sum, height) => sum + height, 0)
  const areas = new Map<NodeGroup, Area>()
  let y = TOP_MARGIN_PX + (rows.length === 1 ? spare / 2 : 0)
  for (const [i, [, row]] of rows.entries()) {
    const weight = row.reduce((sum, group) => sum + getWeight(group), 0)
    const gaps = row.length - 1
    const unit = Math.max(
      0,
      Math.min(BOX_PX.maxWidth, (width - gaps * BOX_PX.minGap) / weight, (0.88 * width) / weight),
    )
    const gap = gaps === 0 ? 0 : Math.min(BOX_PX.maxGap, (width - unit * weight) / gaps)
    let x = (width - unit * weight - gap * gaps) / 2
    for (const group of row) {
      const height = getHeight(group)
      areas.set(group, { x, y: y + (heights[i]! - height) / 2, width: unit * getWeight(group), height })
      x += unit * getWeight(group) + gap
    }
    y += heights[i]! + spare / Math.max(1, rows.length - 1)
  }
  return groups.map((group) => areas.get(group)!)
}

/** Connects two boxes. Returns the line and its middle. */
export function connectBoxes(first: Area, second: Area): { d: string; x: number; y: number } {
  const getMiddle = ({ y, height }: Area) => y + height / 2
  const [a, b] = [first, second].sort((p, q) => getMiddle(p) - getMiddle(q) || p.x - q.x) as [Area, Area]
  const isArc = getMiddle(a) === getMiddle(b)
  const [from, to] = isArc
    ? [a.x + 0.8 * a.width, b.x + 0.2 * b.width]
    : [a.x + a.width / 2, b.x + b.width / 2]
  const top = isArc ? a.y : a.y + a.height
  const bottom = b.y
  const control = isArc ? Math.min(top, bottom) - TOP_MARGIN_PX : (top + bottom) / 2
  return {
    d: `M${from} ${top}C${from} ${control} ${to} ${control} ${to} ${bottom}`,
    x: (from + to) / 2,
    y: (top + bottom) / 8 + 0.75 * control,
  }
}

import type { NodeGroup } from '../../../src/protocol/query/topology.ts'
import { type Area, CLEARANCE_PX, type Floor } from './geometry.ts'

const MIN_HEIGHT_PX = 248
const BOX_PX = { height: 28, groupHeight: 40, maxWidth: 112, maxGap: 40, minGap: 2 * CLEARANCE_PX }
const MIN_ROW_GAP_PX = 44
/** A group is this many times as wide as a single node. */
const GROUP_WEIGHT = 2
/** Room for the icons on the corners of the top row, and for arcs above it and below the last. */
const MARGIN_PX = 24

/** Positions the groups, one row per tier, the highest on top. The boxes have the indexes of `groups`. */
export function layOutSummary(
  groups: readonly NodeGroup[],
  width: number,
): Floor<number> & { height: number } {
  const rows = [...Map.groupBy(groups, ({ tier }) => tier ?? -1)].sort(([a], [b]) => b - a)
  const getHeight = ({ hostname }: NodeGroup) => (hostname === null ? BOX_PX.groupHeight : BOX_PX.height)
  const getWeight = ({ hostname }: NodeGroup) => (hostname === null ? GROUP_WEIGHT : 1)
  const heights = rows.map(([, row]) => Math.max(...row.map(getHeight)))
  const spare = MIN_HEIGHT_PX - 2 * MARGIN_PX - heights.reduce((sum, height) => sum + height, 0)
  const rowGap = Math.max(MIN_ROW_GAP_PX, spare / Math.max(2, rows.length - 1))
  const boxes = new Map<number, Area>()
  let y = MARGIN_PX
  for (const [i, [, row]] of rows.entries()) {
    const weight = row.reduce((sum, group) => sum + getWeight(group), 0)
    const gaps = row.length - 1
    const unit = Math.max(
      0,
      Math.min(BOX_PX.maxWidth, (width - gaps * BOX_PX.minGap) / weight, (0.9 * width) / weight),
    )
    const gap = gaps === 0 ? 0 : Math.min(BOX_PX.maxGap, (width - unit * weight) / gaps)
    let x = (width - unit * weight - gap * gaps) / 2
    for (const group of row) {
      const height = getHeight(group)
      const box = { x, y: y + (heights[i]! - height) / 2, width: unit * getWeight(group), height }
      boxes.set(groups.indexOf(group), box)
      x += box.width + gap
    }
    y += heights[i]! + rowGap
  }
  return { boxes, racks: [], width, margin: MARGIN_PX, height: y - rowGap + MARGIN_PX }
}

/**
 * Routes the lines of both maps. A line curves only in the space between two rows of nodes, and crosses a row
 * through a gap, so it touches no node but its ends.
 */

import { type Area, CLEARANCE_PX, type Floor, type Point } from './geometry.ts'

/** Lines leave a node this far apart, if it is wide enough. */
const PORT_PITCH_PX = 44
const CORNER_PX = 12
/** The lines of neighboring nodes run this far apart through a gap. */
const LANE_PITCH_PX = 5
/** A line goes this much further to avoid a gap with a single lane. */
const NARROW_GAP_DETOUR_PX = 48
/** The height of the control points of a line between two nodes of one row. */
const ARC_RISE_PX = 32
/** A lower space between two rows has no room for labels. */
const MIN_ROOMY_PX = 20

interface Connection<Key> {
  readonly hosts: readonly [Key, Key]
  /** Within a row, such a line runs below the nodes, where no cable between them does. */
  readonly isLostPath?: boolean
}

export interface Curve<Bundle, Key = string> {
  readonly bundle: Bundle
  /** The hosts at the start and at the end of the line. */
  readonly hosts: readonly [Key, Key]
  readonly d: string
  /** A dot for each end of the line. */
  readonly dots: string
  /** Returns a point on the line's first bend for a fraction from 0 to 0.5, and on its last up to 1. */
  readonly locate: (fraction: number) => Point
}

/** Areas side by side, and the stretches of the width that they leave for lines. */
interface Row {
  readonly top: number
  readonly bottom: number
  readonly areas: readonly Area[]
  readonly gaps: readonly (readonly [left: number, right: number])[]
}

/** A cubic curve that starts and ends vertically. Both control points are at the height `control`. */
interface Bend {
  readonly from: Point
  readonly to: Point
  readonly control: number
}

/** Connects the bottom of each upper node to the top of the lower one, or two nodes in a row by an arc. */
export function routeLinks<Key, Bundle extends Connection<Key>>(
  bundles: readonly Bundle[],
  { boxes, racks, width, margin }: Floor<Key>,
): Curve<Bundle, Key>[] {
  const rows = toRows([...boxes.values()], width)
  const bands = toRows(racks, width)
  const places = new Map(
    rows.flatMap(({ areas }, row) => areas.map((box, column) => [box, { row, column }] as const)),
  )
  const measureSpace = (row: number, isBelow: boolean) => {
    const upper = isBelow ? rows[row] : rows[row - 1]
    const lower = isBelow ? rows[row + 1] : rows[row]
    return upper && lower ? lower.top - upper.bottom : margin
  }
  const lines = bundles.map((bundle) => {
    const [a, b] = bundle.hosts
      .map((name) => ({ name, box: boxes.get(name)!, ...places.get(boxes.get(name)!)! }))
      .sort((p, q) => p.row - q.row || p.column - q.column)
    const toEnd = (place: NonNullable<typeof a>, isBottom: boolean, peerX: number) => {
      const { x, y, width, height } = place.box
      return { ...place, isBottom, peerX, x: x + width / 2, y: isBottom ? y + height : y }
    }
    const isArc = a!.row === b!.row
    const isBelow = isArc && bundle.isLostPath === true
    // An arc takes the outermost ports, so that it crosses no other line of its nodes.
    const start = toEnd(a!, !isArc || isBelow, isArc ? 2 * width - b!.box.x : b!.box.x)
    const end = toEnd(b!, isBelow, isArc ? -1 - a!.box.x : a!.box.x)
    return { bundle, start, end, isArc }
  })
  const ends = lines.flatMap(({ start, end }) => [start, end])
  for (const side of Map.groupBy(ends, ({ name, isBottom }) => `${isBottom} ${name}`).values()) {
    const { box, row, isBottom } = side[0]!
    // Lines that must squeeze past the next row stay together.
    if (side.length === 1 || measureSpace(row, isBottom) < 3 * CLEARANCE_PX + LANE_PITCH_PX) continue
    const pitch = Math.min(PORT_PITCH_PX, Math.max(0, box.width - 2 * CORNER_PX) / (side.length - 1))
    for (const [i, end] of side.sort((a, b) => a.peerX - b.peerX).entries())
      end.x += (i - (side.length - 1) / 2) * pitch
  }
  return lines.map(({ bundle, start, end, isArc }) => {
    const bends = isArc
      ? [toArc(start.x, end.x, rows[start.row]!, measureSpace(start.row, start.isBottom), start.isBottom)]
      : descend(start.x, end.x, listObstacles(rows.slice(start.row, end.row + 1), bands), start.column)
    const steps = bends.map(
      ({ from, to, control }) => `V${from.y}C${from.x} ${control} ${to.x} ${control} ${to.x} ${to.y}`,
    )
    const roomy = bends.filter(({ from, to }) => to.y - from.y >= MIN_ROOMY_PX)
    const labeled = roomy.length > 0 ? roomy : bends
    return {
      bundle,
      hosts: [start.name, end.name],
      d: `M${start.x} ${start.y}${steps.join('')}V${end.y}`,
      dots: `M${start.x} ${start.y}h0M${end.x} ${end.y}h0`,
      locate: (fraction) => locateOnBend(labeled.at(fraction < 0.5 ? 0 : -1)!, fraction),
    }
  })
}

/** Groups the areas whose heights overlap, from the top down and from left to right. */
function toRows(all: readonly Area[], width: number): Row[] {
  const groups: { top: number; bottom: number; areas: Area[] }[] = []
  for (const area of all.toSorted((a, b) => a.y - b.y)) {
    if (area.y >= (groups.at(-1)?.bottom ?? -Infinity)) groups.push({ top: area.y, bottom: 0, areas: [] })
    const group = groups.at(-1)!
    group.bottom = Math.max(group.bottom, area.y + area.height)
    group.areas.push(area)
  }
  return groups.map((group) => {
    const areas = group.areas.sort((a, b) => a.x - b.x)
    const gaps = [0, ...areas.map((area) => area.x + area.width)]
      .map((left, i) => [left + CLEARANCE_PX, (areas[i]?.x ?? width) - CLEARANCE_PX] as const)
      // Positions are fractions, whose sums are inexact.
      .filter(([left, right]) => right - left > -0.01)
    return { ...group, gaps }
  })
}

/** Replaces the rows within racks that a line only passes by those racks. */
function listObstacles(rows: readonly Row[], bands: readonly Row[]): Row[] {
  const passed = bands.filter(({ top, bottom }) => top > rows[0]!.bottom && bottom < rows.at(-1)!.top)
  const findBand = (row: Row) => passed.find(({ top, bottom }) => top <= row.top && row.bottom <= bottom)
  return [...new Set(rows.map((row) => findBand(row) ?? row))]
}

/** Leads from the first row to the last, moving sideways in the highest space and elsewhere only to evade. */
function descend(startX: number, endX: number, rows: readonly Row[], lane: number): Bend[] {
  const spaces = rows.slice(1).map(({ top }, i) => top - rows[i]!.bottom)
  const highest = spaces.indexOf(Math.max(...spaces))
  const xs = rows.map((_, i) => (i === 0 ? startX : endX))
  for (let i = 1; i <= highest; i++) xs[i] = findPassage(rows[i]!, xs[i - 1]!, lane)
  for (let i = rows.length - 2; i > highest; i--) xs[i] = findPassage(rows[i]!, xs[i + 1]!, lane)
  return spaces.flatMap((_, i) => {
    const from = { x: xs[i]!, y: rows[i]!.bottom + CLEARANCE_PX }
    const to = { x: xs[i + 1]!, y: rows[i + 1]!.top - CLEARANCE_PX }
    const isNeeded = from.x !== to.x || i === highest || i === spaces.length - 1
    return isNeeded ? { from, to, control: (from.y + to.y) / 2 } : []
  })
}

/** Returns `x` if a row is open there, or else a lane of the nearest gap. */
function findPassage({ gaps }: Row, x: number, lane: number): number {
  if (gaps.length === 0 || gaps.some(([left, right]) => x > left - 0.01 && x < right + 0.01)) return x
  const measureDetour = ([left, right]: Row['gaps'][number]) =>
    Math.max(left - x, x - right) + (right - left < LANE_PITCH_PX ? NARROW_GAP_DETOUR_PX : 0)
  const [left, right] = gaps.toSorted((a, b) => measureDetour(a) - measureDetour(b))[0]!
  const offset = ((lane + 1) * LANE_PITCH_PX) % (Math.floor(Math.max(0, right - left)) + 1)
  return x < left ? left + offset : right - offset
}

function toArc(startX: number, endX: number, row: Row, space: number, isBelow: boolean): Bend {
  const y = isBelow ? row.bottom + CLEARANCE_PX : row.top - CLEARANCE_PX
  // The curve reaches three quarters of the height of its control points.
  const rise = Math.min(ARC_RISE_PX, (space - 2 * CLEARANCE_PX) / 0.75)
  return { from: { x: startX, y }, to: { x: endX, y }, control: isBelow ? y + rise : y - rise }
}

const locateOnBend = ({ from, to, control }: Bend, t: number): Point => ({
  x: evaluateBezier(from.x, from.x, to.x, to.x, t),
  y: evaluateBezier(from.y, control, control, to.y, t),
})

const evaluateBezier = (a: number, b: number, c: number, d: number, t: number) =>
  (1 - t) ** 3 * a + 3 * (1 - t) ** 2 * t * b + 3 * (1 - t) * t ** 2 * c + t ** 3 * d

import type { CableBundle } from './graph.ts'
import { mapNeighbors } from './tiers.ts'

/** In pixels, as in topology.css. */
export const NODE_HEIGHT_PX = 32
const GAP_PX = 8
const RACK_PADDING_PX = 12
/** Room for lines: between levels, between leaves and a row of servers, and between racks. */
const TIER_GAP_PX = 72
const LEAF_GAP_PX = 40
const RACK_GAP_PX = 20
/** The width of a box: that of its letters, what is beside them, and a word on how the node is. */
const CHAR_WIDTH_PX = 8
const LABEL_PADDING_PX = 20
const STATUS_WIDTH_PX = 72
const NODE_WIDTH_PX = { min: 84, max: 240 }
/** Where there is no room for all, so many names may be longer than their boxes. */
const MAX_CLIPPED_FRACTION = 0.1
/** Servers stand in so many rows at most, while there is room at the side. */
const MAX_HOST_ROWS = 8
/** Leaves that share servers, and are drawn together. */
const MAX_LEAVES_PER_RACK = 4
/** More lines are a tangle in which nobody follows one. */
export const MAX_DRAWN_LINKS = 300

interface Point {
  readonly x: number
  readonly y: number
}

interface Area extends Point {
  readonly width: number
  readonly height: number
}

export interface TopologyLayout {
  /** The upper left corner of each node's box. */
  readonly positions: ReadonlyMap<string, Point>
  /** Where several rows of a level end: from there lines from the upper ones may turn. */
  readonly bendY: ReadonlyMap<string, number>
  /** How wide all boxes are. */
  readonly nodeWidth: number
  /** Leaves with the servers that stand below them. */
  readonly racks: readonly Area[]
  /** Servers stand below each other: a line to each would be hidden by others, and their place says it. */
  readonly isDense: boolean
  readonly height: number
}

interface Rack {
  leaves: string[]
  hosts: string[]
}

type Tiers = ReadonlyMap<string, number | undefined>

/**
 * Where the nodes stand: what is furthest from the servers on top, then the leaves with their servers. Racks
 * go on below where there is no more room beside.
 * @param levels of all nodes to draw, in the order in which they are to stand
 * @param room how wide the drawing may be, in pixels; 0 before it is on the page
 */
export function layOutTopology(levels: Tiers, bundles: readonly CableBundle[], room: number): TopologyLayout {
  const width = Math.max(room, NODE_WIDTH_PX.min + 2 * RACK_PADDING_PX)
  const lengths = [...levels.keys()].map((name) => name.length).sort((a, b) => b - a)
  const [longest = 0, usual = 0] = [lengths[0], lengths[Math.floor(lengths.length * MAX_CLIPPED_FRACTION)]]
  const racks = groupIntoRacks(levels, bundles)
  const layouts = [
    longest * CHAR_WIDTH_PX + STATUS_WIDTH_PX,
    usual * CHAR_WIDTH_PX + STATUS_WIDTH_PX,
    usual * CHAR_WIDTH_PX,
  ].map((letters) => {
    const box = Math.min(
      NODE_WIDTH_PX.max,
      Math.max(NODE_WIDTH_PX.min, letters + LABEL_PADDING_PX),
      width - 2 * RACK_PADDING_PX,
    )
    return layOutWithNodeWidth(box, levels, racks, width)
  })
  return layouts.find(({ isFlat }) => isFlat) ?? layouts.at(-1)!
}

/** @param box how wide the boxes are */
function layOutWithNodeWidth(box: number, levels: Tiers, racks: readonly Rack[], width: number) {
  const fitting = (room: number) => Math.max(1, Math.floor((room + GAP_PX) / (box + GAP_PX)))
  const rowWidth = (count: number) => count * (box + GAP_PX) - GAP_PX
  const places = new Map<string, Point>()
  /** Rows of so many boxes, in the middle. Returns where they end. */
  const put = (names: readonly string[], columns: number, { x, y, width: room }: Omit<Area, 'height'>) => {
    const left = (room - rowWidth(Math.min(columns, names.length))) / 2
    for (const [i, name] of names.entries()) {
      const row = Math.floor(i / columns)
      places.set(name, {
        x: x + left + (i % columns) * (box + GAP_PX),
        y: y + row * (NODE_HEIGHT_PX + GAP_PX),
      })
    }
    return y + Math.ceil(names.length / columns) * (NODE_HEIGHT_PX + GAP_PX) - GAP_PX
  }

  const turns = new Map<string, number>()
  /** The same of a level, with each second row between the boxes of the first: so lines from there go on. */
  const putLevel = (names: readonly string[], y: number) => {
    const columns = fitting(width)
    const left = (width - rowWidth(Math.min(columns, names.length))) / 2
    const rows: (readonly string[])[] = []
    for (let rest = names; rest.length > 0; ) {
      const room = Math.max(1, columns - (rows.length % 2))
      rows.push(rest.slice(0, room))
      rest = rest.slice(room)
    }
    const end = y + rows.length * (NODE_HEIGHT_PX + GAP_PX) - GAP_PX
    for (const [row, some] of rows.entries()) {
      const shift = columns > 1 ? (row % 2) / 2 : 0
      for (const [i, name] of some.entries()) {
        places.set(name, { x: left + (i + shift) * (box + GAP_PX), y: y + row * (NODE_HEIGHT_PX + GAP_PX) })
        turns.set(name, end)
      }
    }
    return end
  }

  let y = 0
  const upper = [...new Set(levels.values())].filter((level) => level !== undefined && level > 1)
  for (const level of upper.sort((a, b) => b! - a!)) {
    const names = [...levels.keys()].filter((name) => levels.get(name) === level)
    y = putLevel(names, y) + TIER_GAP_PX
  }

  const hosts = racks.reduce((sum, rack) => sum + rack.hosts.length, 0)
  const rows = Math.min(MAX_HOST_ROWS, Math.ceil((hosts * (box + GAP_PX)) / width))
  const sized = racks.map((rack) => {
    const columns = Math.min(
      fitting(width - 2 * RACK_PADDING_PX),
      Math.max(1, rack.leaves.length, Math.ceil(rack.hosts.length / Math.max(1, rows))),
    )
    return { ...rack, columns, width: rowWidth(columns) + 2 * RACK_PADDING_PX }
  })
  const isDense = sized.some((rack) => rack.hosts.length > rack.columns)
  const areas: Area[] = []
  const bands = wrapIntoBands(sized, width)
  for (const band of bands) {
    const taken = band.reduce((sum, rack) => sum + rack.width + RACK_GAP_PX, -RACK_GAP_PX)
    let x = (width - taken) / 2
    const ends = band.map((rack) => {
      const inner = { x: x + RACK_PADDING_PX, width: rack.width - 2 * RACK_PADDING_PX }
      const below =
        rack.leaves.length === 0
          ? y + RACK_PADDING_PX
          : put(rack.leaves, rack.columns, { ...inner, y: y + RACK_PADDING_PX })
      const gap = rack.leaves.length === 0 ? 0 : isDense ? RACK_GAP_PX : LEAF_GAP_PX
      const end =
        rack.hosts.length === 0 ? below : put(rack.hosts, rack.columns, { ...inner, y: below + gap })
      areas.push({ x, y, width: rack.width, height: end + RACK_PADDING_PX - y })
      x += rack.width + RACK_GAP_PX
      return end + RACK_PADDING_PX
    })
    y = Math.max(...ends) + 2 * RACK_GAP_PX
  }
  const isFlat = bands.length < 2 && !isDense && sized.every((rack) => rack.leaves.length <= rack.columns)
  return {
    positions: places,
    bendY: turns,
    nodeWidth: box,
    racks: areas,
    isDense,
    isFlat,
    height: Math.max(0, y - 2 * RACK_GAP_PX),
  }
}

/** Leaves that have servers or a cable in common are one rack; who is wired to no leaf stands in the last. */
function groupIntoRacks(levels: Tiers, bundles: readonly CableBundle[]): Rack[] {
  const neighbours = mapNeighbors(bundles)
  const leavesOf = (name: string) => [...(neighbours.get(name) ?? [])].filter((one) => levels.get(one) === 1)
  const names = [...levels.keys()]
  const leaves = names.filter((name) => levels.get(name) === 1)
  const rackOf = new Map(leaves.map((name): [string, Rack] => [name, { leaves: [name], hosts: [] }]))
  const join = (one: string, other: string) => {
    const [rack, gone] = [rackOf.get(one)!, rackOf.get(other)!]
    if (rack === gone || rack.leaves.length + gone.leaves.length > MAX_LEAVES_PER_RACK) return
    rack.leaves.push(...gone.leaves)
    for (const name of gone.leaves) rackOf.set(name, rack)
  }
  for (const name of leaves) for (const other of leavesOf(name)) join(name, other)
  const hosts = names.filter((name) => levels.get(name) === 0)
  for (const name of hosts) {
    const [first, ...others] = leavesOf(name)
    for (const other of others) join(first!, other)
  }
  const alone: Rack = { leaves: [], hosts: [] }
  for (const name of names)
    if (!((levels.get(name) ?? -1) > 0)) (rackOf.get(leavesOf(name)[0] ?? '') ?? alone).hosts.push(name)
  const racks = [...new Set(rackOf.values())]
  // Where no lines say it, leaves without servers stand with those that have the same spines.
  const podOf = ({ leaves: [leaf = ''] }: Rack) =>
    [...(neighbours.get(leaf) ?? [])]
      .filter((one) => levels.get(one) === 2)
      .sort()
      .join(' ')
  const pods = Map.groupBy(racks, (rack) =>
    bundles.length > MAX_DRAWN_LINKS && rack.hosts.length === 0 ? podOf(rack) : rack,
  )
  const joined = [...pods.values()].map((all) => ({ ...all[0]!, leaves: all.flatMap((one) => one.leaves) }))
  return [...joined, ...(alone.hosts.length > 0 ? [alone] : [])]
}

/** As many as fit beside each other, and the next ones below. */
function wrapIntoBands<T extends { readonly width: number }>(racks: readonly T[], width: number): T[][] {
  const bands: T[][] = []
  let taken = Number.POSITIVE_INFINITY
  for (const rack of racks) {
    if (taken + rack.width > width) {
      bands.push([])
      taken = 0
    }
    bands.at(-1)!.push(rack)
    taken += rack.width + RACK_GAP_PX
  }
  return bands
}

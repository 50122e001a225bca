import type { Bundle } from './graph.ts'
import { neighboursIn } from './tiers.ts'

/** In pixels, as in topology.css. */
export const BOX = 32
const GAP = 8
const PAD = 12
/** Room for lines: between levels, between leaves and a row of servers, and between racks. */
const LEVEL = 72
const BELOW_LEAVES = 40
const RACKS = 20
/** The width of a box: that of its letters, what is beside them, and a word on how the node is. */
const LETTER = 8
const BESIDE = 20
const WORD = 72
const WIDTH = { least: 84, most: 240 }
/** Where there is no room for all, so many names may be longer than their boxes. */
const FEW = 0.1
/** Servers stand in so many rows at most, while there is room at the side. */
const ROWS = 8
/** Leaves that share servers, and are drawn together. */
const TOGETHER = 4
/** More lines are a tangle in which nobody follows one. */
export const LINES = 300

interface Place {
  readonly x: number
  readonly y: number
}

interface Area extends Place {
  readonly width: number
  readonly height: number
}

export interface Layout {
  /** The upper left corner of each node's box. */
  readonly places: ReadonlyMap<string, Place>
  /** Where several rows of a level end: from there lines from the upper ones may turn. */
  readonly turns: ReadonlyMap<string, number>
  /** How wide all boxes are. */
  readonly box: number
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

type Levels = ReadonlyMap<string, number | undefined>

/**
 * Where the nodes stand: what is furthest from the servers on top, then the leaves with their servers. Racks
 * go on below where there is no more room beside.
 * @param levels of all nodes to draw, in the order in which they are to stand
 * @param room how wide the drawing may be, in pixels; 0 before it is on the page
 */
export function layoutOf(levels: Levels, bundles: readonly Bundle[], room: number): Layout {
  const width = Math.max(room, WIDTH.least + 2 * PAD)
  const lengths = [...levels.keys()].map((name) => name.length).sort((a, b) => b - a)
  const [longest = 0, usual = 0] = [lengths[0], lengths[Math.floor(lengths.length * FEW)]]
  const racks = racksOf(levels, bundles)
  const layouts = [longest * LETTER + WORD, usual * LETTER + WORD, usual * LETTER].map((letters) => {
    const box = Math.min(WIDTH.most, Math.max(WIDTH.least, letters + BESIDE), width - 2 * PAD)
    return layoutWith(box, levels, racks, width)
  })
  return layouts.find(({ isFlat }) => isFlat) ?? layouts.at(-1)!
}

/** @param box how wide the boxes are */
function layoutWith(box: number, levels: Levels, racks: readonly Rack[], width: number) {
  const fitting = (room: number) => Math.max(1, Math.floor((room + GAP) / (box + GAP)))
  const rowWidth = (count: number) => count * (box + GAP) - GAP
  const places = new Map<string, Place>()
  /** Rows of so many boxes, in the middle. Returns where they end. */
  const put = (names: readonly string[], columns: number, { x, y, width: room }: Omit<Area, 'height'>) => {
    const left = (room - rowWidth(Math.min(columns, names.length))) / 2
    for (const [i, name] of names.entries()) {
      const row = Math.floor(i / columns)
      places.set(name, { x: x + left + (i % columns) * (box + GAP), y: y + row * (BOX + GAP) })
    }
    return y + Math.ceil(names.length / columns) * (BOX + GAP) - GAP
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
    const end = y + rows.length * (BOX + GAP) - GAP
    for (const [row, some] of rows.entries()) {
      const shift = columns > 1 ? (row % 2) / 2 : 0
      for (const [i, name] of some.entries()) {
        places.set(name, { x: left + (i + shift) * (box + GAP), y: y + row * (BOX + GAP) })
        turns.set(name, end)
      }
    }
    return end
  }

  let y = 0
  const upper = [...new Set(levels.values())].filter((level) => level !== undefined && level > 1)
  for (const level of upper.sort((a, b) => b! - a!)) {
    const names = [...levels.keys()].filter((name) => levels.get(name) === level)
    y = putLevel(names, y) + LEVEL
  }

  const hosts = racks.reduce((sum, rack) => sum + rack.hosts.length, 0)
  const rows = Math.min(ROWS, Math.ceil((hosts * (box + GAP)) / width))
  const sized = racks.map((rack) => {
    const columns = Math.min(
      fitting(width - 2 * PAD),
      Math.max(1, rack.leaves.length, Math.ceil(rack.hosts.length / Math.max(1, rows))),
    )
    return { ...rack, columns, width: rowWidth(columns) + 2 * PAD }
  })
  const isDense = sized.some((rack) => rack.hosts.length > rack.columns)
  const areas: Area[] = []
  const bands = bandsOf(sized, width)
  for (const band of bands) {
    const taken = band.reduce((sum, rack) => sum + rack.width + RACKS, -RACKS)
    let x = (width - taken) / 2
    const ends = band.map((rack) => {
      const inner = { x: x + PAD, width: rack.width - 2 * PAD }
      const below =
        rack.leaves.length === 0 ? y + PAD : put(rack.leaves, rack.columns, { ...inner, y: y + PAD })
      const gap = rack.leaves.length === 0 ? 0 : isDense ? RACKS : BELOW_LEAVES
      const end =
        rack.hosts.length === 0 ? below : put(rack.hosts, rack.columns, { ...inner, y: below + gap })
      areas.push({ x, y, width: rack.width, height: end + PAD - y })
      x += rack.width + RACKS
      return end + PAD
    })
    y = Math.max(...ends) + 2 * RACKS
  }
  const isFlat = bands.length < 2 && !isDense && sized.every((rack) => rack.leaves.length <= rack.columns)
  return { places, turns, box, racks: areas, isDense, isFlat, height: Math.max(0, y - 2 * RACKS) }
}

/** Leaves that have servers or a cable in common are one rack; who is wired to no leaf stands in the last. */
function racksOf(levels: Levels, bundles: readonly Bundle[]): Rack[] {
  const neighbours = neighboursIn(bundles)
  const leavesOf = (name: string) => [...(neighbours.get(name) ?? [])].filter((one) => levels.get(one) === 1)
  const names = [...levels.keys()]
  const leaves = names.filter((name) => levels.get(name) === 1)
  const rackOf = new Map(leaves.map((name): [string, Rack] => [name, { leaves: [name], hosts: [] }]))
  const join = (one: string, other: string) => {
    const [rack, gone] = [rackOf.get(one)!, rackOf.get(other)!]
    if (rack === gone || rack.leaves.length + gone.leaves.length > TOGETHER) return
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
    bundles.length > LINES && rack.hosts.length === 0 ? podOf(rack) : rack,
  )
  const joined = [...pods.values()].map((all) => ({ ...all[0]!, leaves: all.flatMap((one) => one.leaves) }))
  return [...joined, ...(alone.hosts.length > 0 ? [alone] : [])]
}

/** As many as fit beside each other, and the next ones below. */
function bandsOf<T extends { readonly width: number }>(racks: readonly T[], width: number): T[][] {
  const bands: T[][] = []
  let taken = Number.POSITIVE_INFINITY
  for (const rack of racks) {
    if (taken + rack.width > width) {
      bands.push([])
      taken = 0
    }
    bands.at(-1)!.push(rack)
    taken += rack.width + RACKS
  }
  return bands
}

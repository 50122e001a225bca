import { naturalCompare } from '../../../src/base/text/format/natural-sort.ts'
import type { Labels } from '../../../src/base/text/net/labels.ts'
import { buildNeighborMap, type HostPair } from '../../../src/base/text/net/neighbor-map.ts'
import { type Area, CLEARANCE_PX, type Floor } from './geometry.ts'

/** Must match topology.css. */
const NODE_HEIGHT_PX = 32
/** Lines pass between the nodes of a row, and turn between the rows of a grid. */
const GAP_PX = 2 * CLEARANCE_PX
const ROW_GAP_PX = 14
const ROW_PITCH_PX = NODE_HEIGHT_PX + ROW_GAP_PX
/** Above and below the nodes: room for arcs, for the icons on nodes, and for the names of racks. */
export const MARGIN_PX = 44
const MAX_TIER_SPACING_PX = 160
const RACK_PADDING_PX = 12
/** Space for link lines: between tiers, between leaves and their servers, and around racks. */
const TIER_GAP_PX = 104
const LEAF_GAP_PX = 72
const DENSE_LEAF_GAP_PX = 24
const RACK_GAP_PX = 20
const BAND_GAP_PX = 64
/** A node's width is that of its name, plus padding, plus room for a status label. */
const CHAR_WIDTH_PX = 8
const LABEL_PADDING_PX = 20
const STATUS_WIDTH_PX = 72
const NODE_WIDTH_PX = { min: 84, max: 240 }
/** When space is tight, this fraction of the names may be clipped. */
const MAX_CLIPPED_FRACTION = 0.1
/** Servers use at most this many rows, as long as the rack can grow wider. */
const MAX_HOST_ROWS = 8
/** Leaves that share servers are drawn in one rack, up to this many. */
const MAX_LEAVES_PER_RACK = 4
/** More lines than this are unreadable. */
export const MAX_DRAWN_LINKS = 300

interface RackArea extends Area {
  /** From the labels `site` and `rack`; empty if there are none. */
  readonly name: string
}

export interface TopologyLayout extends Floor<string> {
  /** The outline of each group of leaves and their servers. */
  readonly racks: readonly RackArea[]
  /** Servers are stacked in several rows. Their lines would overlap, so position alone shows their leaves. */
  readonly isDense: boolean
  readonly height: number
}

interface Rack {
  name: string
  leaves: string[]
  hosts: string[]
}

type LabelGetter = (hostname: string) => Labels | undefined
type Tiers = ReadonlyMap<string, number | undefined>

/**
 * Positions the nodes: the highest tier on top, then the leaves with their servers. Racks wrap onto new rows.
 * @param tiers the tier of every node to draw, in display order
 * @param availableWidth in pixels; 0 before the diagram is mounted
 */
export function layOutTopology(
  tiers: Tiers,
  bundles: readonly HostPair[],
  availableWidth: number,
  getLabels: LabelGetter = () => undefined,
): TopologyLayout {
  const width = Math.max(availableWidth, NODE_WIDTH_PX.min + 2 * (RACK_PADDING_PX + RACK_GAP_PX))
  const lengths = [...tiers.keys()].map((name) => name.length).sort((a, b) => b - a)
  const longest = lengths[0] ?? 0
  const usual = lengths[Math.floor(lengths.length * MAX_CLIPPED_FRACTION)] ?? 0
  // The start of an address does not identify its host.
  const typical = Math.max(usual, ...[...tiers.keys()].map((name) => /^[\d.]*/.exec(name)![0].length + 1))
  const racks = groupIntoRacks(tiers, bundles, getLabels)
  const layouts = [
    longest * CHAR_WIDTH_PX + STATUS_WIDTH_PX,
    typical * CHAR_WIDTH_PX + STATUS_WIDTH_PX,
    typical * CHAR_WIDTH_PX,
  ].map((labelWidth) => {
    const nodeWidth = Math.min(
      NODE_WIDTH_PX.max,
      Math.max(NODE_WIDTH_PX.min, labelWidth + LABEL_PADDING_PX),
      width - 2 * (RACK_PADDING_PX + RACK_GAP_PX),
    )
    return layOutWithNodeWidth(nodeWidth, tiers, racks, width)
  })
  return layouts.find(({ isFlat }) => isFlat) ?? layouts.at(-1)!
}

function layOutWithNodeWidth(nodeWidth: number, tiers: Tiers, racks: readonly Rack[], width: number) {
  const countColumns = (availableWidth: number) =>
    Math.max(1, Math.floor((availableWidth + GAP_PX) / (nodeWidth + GAP_PX)))
  const rowWidth = (count: number) => count * (nodeWidth + GAP_PX) - GAP_PX
  const boxes = new Map<string, Area>()
  const place = (name: string, x: number, y: number) =>
    boxes.set(name, { x, y, width: nodeWidth, height: NODE_HEIGHT_PX })
  /** Places nodes in a centered grid, and returns its bottom edge. */
  const placeGrid = (
    names: readonly string[],
    columns: number,
    { x, y, width: availableWidth }: Omit<Area, 'height'>,
  ) => {
    const left = (availableWidth - rowWidth(Math.min(columns, names.length))) / 2
    for (const [i, name] of names.entries())
      place(name, x + left + (i % columns) * (nodeWidth + GAP_PX), y + Math.floor(i / columns) * ROW_PITCH_PX)
    return y + measureGrid(names, columns)
  }

  /** Places a tier, staggering alternate rows so that lines pass between nodes. Returns its bottom edge. */
  const placeTier = (names: readonly string[], y: number) => {
    const columns = countColumns(width)
    // A short tier spreads out, which makes room for its port labels.
    const pitch = Math.max(
      nodeWidth + GAP_PX,
      Math.min(nodeWidth + MAX_TIER_SPACING_PX, width / names.length),
    )
    const left = (width - (Math.min(columns, names.length) - 1) * pitch - nodeWidth) / 2
    const rows: (readonly string[])[] = []
    for (let rest = names; rest.length > 0; ) {
      const capacity = Math.max(1, columns - (rows.length % 2))
      rows.push(rest.slice(0, capacity))
      rest = rest.slice(capacity)
    }
    for (const [row, rowNames] of rows.entries()) {
      const shift = columns > 1 ? (row % 2) / 2 : 0
      for (const [i, name] of rowNames.entries())
        place(name, left + (i + shift) * pitch, y + row * ROW_PITCH_PX)
    }
    return y + rows.length * ROW_PITCH_PX - ROW_GAP_PX
  }

  let y = 0
  const upperTiers = [...new Set(tiers.values())].filter((tier) => tier !== undefined && tier > 1)
  for (const tier of upperTiers.sort((a, b) => b! - a!)) {
    const names = [...tiers.keys()].filter((name) => tiers.get(name) === tier)
    y = placeTier(names, y) + TIER_GAP_PX
  }

  const hosts = racks.reduce((sum, rack) => sum + rack.hosts.length, 0)
  const rows = Math.min(MAX_HOST_ROWS, Math.ceil((hosts * (nodeWidth + GAP_PX)) / width))
  // The lines to the lower bands run down both sides.
  const bandWidth = racks.length > 1 ? width - 2 * RACK_GAP_PX : width
  const sized = racks.map((rack) => {
    const columns = Math.min(
      countColumns(bandWidth - 2 * RACK_PADDING_PX),
      Math.max(1, rack.leaves.length, Math.ceil(rack.hosts.length / Math.max(1, rows))),
    )
    return { ...rack, columns, width: rowWidth(columns) + 2 * RACK_PADDING_PX }
  })
  const isDense = sized.some((rack) => rack.hosts.length > rack.columns)
  const areas: RackArea[] = []
  const bands = wrapIntoBands(sized, bandWidth)
  for (const band of bands) {
    const usedWidth = band.reduce((sum, rack) => sum + rack.width + RACK_GAP_PX, -RACK_GAP_PX)
    let x = (width - usedWidth) / 2
    // The servers of a band share their rows, so that lines can run between those.
    const leafHeight = Math.max(...band.map(({ leaves, columns }) => measureGrid(leaves, columns)))
    const leafGap = isDense ? DENSE_LEAF_GAP_PX : LEAF_GAP_PX
    const leafY = y + RACK_PADDING_PX
    const hostY = leafHeight === 0 ? leafY : leafY + leafHeight + leafGap
    const ends = band.map((rack) => {
      const inner = { x: x + RACK_PADDING_PX, width: rack.width - 2 * RACK_PADDING_PX }
      const leafEnd = placeGrid(rack.leaves, rack.columns, { ...inner, y: leafY })
      const end =
        rack.hosts.length === 0 ? leafEnd : placeGrid(rack.hosts, rack.columns, { ...inner, y: hostY })
      areas.push({ name: rack.name, x, y, width: rack.width, height: end + RACK_PADDING_PX - y })
      x += rack.width + RACK_GAP_PX
      return end + RACK_PADDING_PX
    })
    y = Math.max(...ends) + BAND_GAP_PX
  }
  const isFlat = bands.length < 2 && !isDense && sized.every((rack) => rack.leaves.length <= rack.columns)
  return {
    boxes,
    width,
    margin: MARGIN_PX,
    racks: areas,
    isDense,
    isFlat,
    height: Math.max(0, y - BAND_GAP_PX),
  }
}

const measureGrid = (names: readonly string[], columns: number): number =>
  Math.max(0, Math.ceil(names.length / columns) * ROW_PITCH_PX - ROW_GAP_PX)

/**
 * Nodes with the same labels `site` and `rack` form one rack. Without the label `rack`, leaves of one site
 * that share a server or a cable do. Nodes connected to no leaf go in a final rack.
 */
function groupIntoRacks(tiers: Tiers, bundles: readonly HostPair[], getLabels: LabelGetter): Rack[] {
  const neighbors = buildNeighborMap(bundles)
  const listLeaves = (name: string) =>
    [...(neighbors.get(name) ?? [])].filter((peer) => tiers.get(peer) === 1)
  const labeledRacks = new Map<string, Rack>()
  const findLabeledRack = (hostname: string) => {
    const { site, rack } = getLabels(hostname) ?? {}
    if (rack === undefined) return undefined
    const name = site === undefined ? rack : `${site} / ${rack}`
    const key = name.toLowerCase()
    if (!labeledRacks.has(key)) labeledRacks.set(key, { name, leaves: [], hosts: [] })
    return labeledRacks.get(key)
  }
  const names = [...tiers.keys()]
  const leaves = names.filter((name) => tiers.get(name) === 1)
  const rackByLeaf = new Map<string, Rack>()
  for (const name of leaves) {
    const rack = findLabeledRack(name) ?? { name: getLabels(name)?.site ?? '', leaves: [], hosts: [] }
    rack.leaves.push(name)
    rackByLeaf.set(name, rack)
  }
  const join = (peer: string, other: string) => {
    const rack = rackByLeaf.get(peer)!
    const merged = rackByLeaf.get(other)!
    if (rack === merged || rack.name !== merged.name) return
    if (rack.leaves.length + merged.leaves.length > MAX_LEAVES_PER_RACK) return
    rack.leaves.push(...merged.leaves)
    for (const name of merged.leaves) rackByLeaf.set(name, rack)
  }
  for (const name of leaves) for (const other of listLeaves(name)) join(name, other)
  const hosts = names.filter((name) => tiers.get(name) === 0)
  for (const name of hosts) {
    const [first, ...others] = listLeaves(name)
    for (const other of others) join(first!, other)
  }
  const unattached: Rack = { name: '', leaves: [], hosts: [] }
  for (const name of names)
    if (!((tiers.get(name) ?? -1) > 0))
      (findLabeledRack(name) ?? rackByLeaf.get(listLeaves(name)[0] ?? '') ?? unattached).hosts.push(name)
  const racks = [...new Set([...rackByLeaf.values(), ...labeledRacks.values()])].sort(
    (a, b) => Number(a.name === '') - Number(b.name === '') || naturalCompare(a.name, b.name),
  )
  // If lines are not drawn, group leaves without servers by the spines that they share.
  const getPodKey = ({ leaves: [leaf = ''] }: Rack) =>
    [...(neighbors.get(leaf) ?? [])]
      .filter((peer) => tiers.get(peer) === 2)
      .sort()
      .join(' ')
  const pods = Map.groupBy(racks, (rack) =>
    bundles.length > MAX_DRAWN_LINKS && rack.hosts.length === 0 ? `${rack.name}\t${getPodKey(rack)}` : rack,
  )
  const joined = [...pods.values()].map((podRacks) => ({
    ...podRacks[0]!,
    leaves: podRacks.flatMap((peer) => peer.leaves),
  }))
  return [...joined, ...(unattached.hosts.length > 0 ? [unattached] : [])]
}

/** Wraps racks into rows that fit the width. */
function wrapIntoBands<T extends { readonly width: number }>(racks: readonly T[], width: number): T[][] {
  const bands: T[][] = []
  let usedWidth = Number.POSITIVE_INFINITY
  for (const rack of racks) {
    if (usedWidth + rack.width > width) {
      bands.push([])
      usedWidth = 0
    }
    bands.at(-1)!.push(rack)
    usedWidth += rack.width + RACK_GAP_PX
  }
  return bands
}

import type { Curve } from './curves.ts'
import type { Area, Point } from './geometry.ts'
import type { LinkBundle } from './graph.ts'
import type { TopologyLayout } from './layout.ts'
import { BUSY_PERCENT, formatUtilization } from './problems.ts'

/** Sizes on the screen, at any zoom. They must match topology.css. */
const LABEL_PX = { height: 13, perChar: 6.8, padding: 3 }
const MARKER_PX = 20
/** Among more lines of one node, at 100%, it is unclear which one a label belongs to. */
const MAX_LABELED_FAN_LINES = 12
const MAX_LABEL_CHARS = 18

/** Where on its line a label may go, best first, as fractions of the way from its own end. */
const PORT_FRACTIONS = Array.from({ length: 11 }, (_, i) => 0.04 + i * 0.04)
/** Further from its node, the label of an ordinary line could be taken for that of a crossing one. */
const NEAR_FRACTIONS = PORT_FRACTIONS.slice(0, 4)
const MIDDLE_FRACTIONS = [0.5, 0.42, 0.58, 0.34, 0.66, 0.26, 0.74]

interface LineEnd {
  readonly curve: Curve<LinkBundle>
  /** Indexes the curve's hosts. */
  readonly side: number
}

interface LineLabel extends Area {
  readonly text: string
  readonly kind: 'port' | 'utilization'
  readonly bundle: LinkBundle
}

export interface LineAnnotations {
  /** The center of the status icon of each line that is not up. */
  readonly markers: ReadonlyMap<LinkBundle, Point>
  readonly labels: readonly LineLabel[]
}

/**
 * Places status icons, port names and utilization along the lines. No label hides a node, an icon or another
 * label. Links with problems come first, then those of the selected node. Any other node has all of its ports
 * named or none, because a partial set would be read as complete.
 * @param scale the zoom factor; labels keep their size on the screen, so zooming in makes room
 */
export function annotateLines(
  curves: readonly Curve<LinkBundle>[],
  { boxes }: TopologyLayout,
  scale: number,
  selected: string | undefined,
): LineAnnotations {
  const space = new OccupiedSpace()
  for (const box of boxes.values()) space.add(box)
  const findRoom = (points: readonly Point[], width: number, height: number) =>
    points
      .map(({ x, y }): Area => ({ x: x - width / 2, y: y - height / 2, width, height }))
      .find((area) => space.isFree(area))

  const markers = new Map<LinkBundle, Point>()
  for (const { bundle, locate } of curves) {
    if (bundle.state === 'up') continue
    const area = findRoom(MIDDLE_FRACTIONS.map(locate), MARKER_PX, MARKER_PX)
    if (area) space.add(area)
    markers.set(bundle, area ? { x: area.x + MARKER_PX / 2, y: area.y + MARKER_PX / 2 } : locate(0.5))
  }

  const place = (bundle: LinkBundle, kind: LineLabel['kind'], text: string, points: readonly Point[]) => {
    const width = (text.length * LABEL_PX.perChar + LABEL_PX.padding) / scale
    const area = findRoom(points, width, LABEL_PX.height / scale)
    const label = area && { ...area, text, kind, bundle }
    if (label) space.add(label)
    return label
  }
  const placePort = ({ curve: { bundle, hosts, locate }, side }: LineEnd, fractions: readonly number[]) => {
    const points = fractions.map((fraction) => locate(side === 0 ? fraction : 1 - fraction))
    return place(bundle, 'port', formatPorts(bundle, hosts[side]!), points)
  }
  const isSelected = ({ hosts }: Curve<LinkBundle>) => selected !== undefined && hosts.includes(selected)
  const isCrowded = curves.filter(isSelected).length > MAX_LABELED_FAN_LINES * scale
  const ends = curves.flatMap((curve) => [0, 1].map((side): LineEnd => ({ curve, side })))
  const byPriority = Object.groupBy(ends, ({ curve, side }) => {
    if (curve.bundle.state !== 'up') return 'troubled'
    return isSelected(curve) && !(isCrowded && curve.hosts[side] === selected) ? 'selected' : 'other'
  })
  const preferred = [...(byPriority.troubled ?? []), ...(byPriority.selected ?? [])]
  const labels = preferred.map((end) => placePort(end, PORT_FRACTIONS))
  for (const curve of curves) {
    const { utilization } = curve.bundle
    if (utilization !== null && utilization >= (isSelected(curve) ? 1 : BUSY_PERCENT))
      labels.push(
        place(
          curve.bundle,
          'utilization',
          formatUtilization(utilization),
          MIDDLE_FRACTIONS.map(curve.locate),
        ),
      )
  }
  for (const ports of Map.groupBy(byPriority.other ?? [], ({ curve, side }) => curve.hosts[side]).values()) {
    const placed = ports.map((end) => placePort(end, NEAR_FRACTIONS))
    if (placed.every((label) => label !== undefined)) labels.push(...placed)
    else for (const label of placed) if (label) space.delete(label)
  }
  return { markers, labels: labels.filter((label) => label !== undefined) }
}

/** Names the port of the worst link, and counts the others: `swp1 +3`. */
function formatPorts({ links, state }: LinkBundle, hostname: string): string {
  const link = links.find((other) => other.state === state)!
  const port = (link.hostname === hostname ? link.interface : link.peerInterface) ?? ''
  // The end of a long name, as of `TenGigabitEthernet1/0/1`, is what tells ports apart.
  const name = port.length > MAX_LABEL_CHARS ? `…${port.slice(1 - MAX_LABEL_CHARS)}` : port
  return links.length > 1 ? `${name} +${links.length - 1}` : name
}

const CELL_PX = 128

/** Rectangles in a grid, so that a test for overlap does not visit all of them. */
class OccupiedSpace {
  private readonly cells = new Map<string, Set<Area>>()

  add(area: Area): void {
    for (const cell of this.listCells(area)) cell.add(area)
  }

  delete(area: Area): void {
    for (const cell of this.listCells(area)) cell.delete(area)
  }

  isFree(a: Area): boolean {
    const overlaps = (b: Area) =>
      a.x < b.x + b.width && b.x < a.x + a.width && a.y < b.y + b.height && b.y < a.y + a.height
    return !this.listCells(a).some((cell) => [...cell].some(overlaps))
  }

  private listCells({ x, y, width, height }: Area): Set<Area>[] {
    const cells: Set<Area>[] = []
    for (let column = Math.floor(x / CELL_PX); column * CELL_PX <= x + width; column++)
      for (let row = Math.floor(y / CELL_PX); row * CELL_PX <= y + height; row++) {
        const key = `${column} ${row}`
        if (!this.cells.has(key)) this.cells.set(key, new Set())
        cells.push(this.cells.get(key)!)
      }
    return cells
  }
}

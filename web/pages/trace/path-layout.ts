/** The fields of a `netq trace` path that the console displays. */
export interface TracedPathJson {
  readonly id: number
  readonly verdict: PathOutcome
  readonly mtu: number | null
  readonly errors: readonly Message[]
  readonly unknown: readonly Message[]
  readonly warnings: readonly Message[]
  readonly hops: readonly Hop[]
}

export type PathOutcome = 'delivered' | 'dropped' | 'unknown'
type Message = { readonly sentence: string }

interface Hop {
  readonly hostname: string
  readonly inPort: string | null
  readonly outPort: string | null
  readonly route: string | null
  readonly via: string | null
}

/** The height must match topology.css. */
const NODE_SIZE_PX = { width: 132, height: 32 }
const GAP_PX = 8
const HOP_GAP_PX = { across: 28, down: 44 }

interface Point {
  readonly x: number
  readonly y: number
}

/** A positioned node of the path diagram. */
interface PathNode extends Point {
  readonly name: string
  /** The worst outcome of the paths that end at this node. */
  readonly outcome: PathOutcome
  /** Tooltip lines: errors, ports and routes. */
  readonly details: readonly string[]
}

interface Edge {
  readonly d: string
  /** The best outcome of the paths that use this edge. */
  readonly verdict: PathOutcome
}

export interface PathDiagram {
  readonly nodes: readonly PathNode[]
  readonly edges: readonly Edge[]
  readonly nodeWidth: number
  readonly height: number
}

const BEST_TO_WORST: readonly PathOutcome[] = ['delivered', 'unknown', 'dropped']
const pickBest = (...outcomes: readonly PathOutcome[]) =>
  BEST_TO_WORST.find((outcome) => outcomes.includes(outcome))!
const pickWorst = (...outcomes: readonly PathOutcome[]) =>
  BEST_TO_WORST.findLast((outcome) => outcomes.includes(outcome))!

/**
 * Lays out the paths from left to right, or from top to bottom if they do not fit.
 * @param width of the diagram in pixels
 */
export function layOutPaths(paths: readonly TracedPathJson[], width: number): PathDiagram {
  const columns = groupByHopCount(paths)
  const maxPerColumn = Math.max(0, ...columns.map(({ length }) => length))
  const isHorizontal = columns.length * (NODE_SIZE_PX.width + HOP_GAP_PX.across) - HOP_GAP_PX.across <= width
  const nodeWidth = isHorizontal
    ? NODE_SIZE_PX.width
    : Math.min(NODE_SIZE_PX.width, (width + GAP_PX) / maxPerColumn - GAP_PX)
  const positions = new Map<string, Point>()
  const height = isHorizontal
    ? maxPerColumn * (NODE_SIZE_PX.height + GAP_PX) - GAP_PX
    : columns.length * (NODE_SIZE_PX.height + HOP_GAP_PX.down) - HOP_GAP_PX.down
  for (const [i, names] of columns.entries())
    for (const [j, name] of names.entries()) {
      const offset = j - (names.length - 1) / 2
      const progress = columns.length > 1 ? i / (columns.length - 1) : 0
      positions.set(
        name,
        isHorizontal
          ? {
              x: progress * (width - nodeWidth),
              y: (height - NODE_SIZE_PX.height) / 2 + offset * (NODE_SIZE_PX.height + GAP_PX),
            }
          : {
              x: (width - nodeWidth) / 2 + offset * (nodeWidth + GAP_PX),
              y: progress * (height - NODE_SIZE_PX.height),
            },
      )
    }
  const edges = collectEdges(paths).map(({ from, to, verdict }) => {
    const [a, b] = [positions.get(from)!, positions.get(to)!]
    return {
      verdict,
      d: isHorizontal ? toHorizontalCurve(a, b, nodeWidth) : toVerticalCurve(a, b, nodeWidth),
    }
  })
  const nodes = [...positions].map(([name, position]) => ({
    name,
    ...position,
    ...describeNode(name, paths),
  }))
  return { nodes, edges, nodeWidth, height: Math.max(0, height) }
}

/** Groups the nodes by their greatest hop index on any path. */
function groupByHopCount(paths: readonly TracedPathJson[]): string[][] {
  const depths = new Map<string, number>()
  for (const { hops } of paths)
    for (const [i, { hostname }] of hops.entries())
      depths.set(hostname, Math.max(i, depths.get(hostname) ?? 0))
  const columns = Map.groupBy(depths, ([, depth]) => depth)
  return [...columns].sort(([a], [b]) => a - b).map(([, nodes]) => nodes.map(([name]) => name))
}

function collectEdges(paths: readonly TracedPathJson[]) {
  const edges = new Map<string, { from: string; to: string; verdict: PathOutcome }>()
  for (const { hops, verdict } of paths)
    for (const [i, { hostname: to }] of hops.entries()) {
      const from = hops[i - 1]?.hostname
      if (from === undefined || from === to) continue
      const key = `${from}\t${to}`
      edges.set(key, { from, to, verdict: pickBest(verdict, edges.get(key)?.verdict ?? verdict) })
    }
  return [...edges.values()]
}

function describeNode(name: string, paths: readonly TracedPathJson[]): Pick<PathNode, 'outcome' | 'details'> {
  const ending = paths.filter(({ hops }) => hops.at(-1)?.hostname === name)
  const localHops = paths.flatMap(({ hops }) => hops.filter(({ hostname }) => hostname === name))
  const ports = localHops.map(({ inPort, outPort }) => [inPort, outPort].filter(Boolean).join(' → '))
  const routes = localHops.map(({ route, via }) => route && `${route}${via ? ` via ${via}` : ''}`)
  const problems = ending.flatMap(({ errors, unknown }) =>
    [...errors, ...unknown].map(({ sentence }) => sentence),
  )
  return {
    outcome: pickWorst('delivered', ...ending.map(({ verdict }) => verdict)),
    details: [...new Set([...problems, ...ports, ...routes])].filter(
      (line) => typeof line === 'string' && line !== '',
    ),
  } as Pick<PathNode, 'outcome' | 'details'>
}

function toHorizontalCurve(a: Point, b: Point, nodeWidth: number): string {
  const [x1, y1, x2, y2] = [
    a.x + nodeWidth,
    a.y + NODE_SIZE_PX.height / 2,
    b.x,
    b.y + NODE_SIZE_PX.height / 2,
  ]
  const half = (x1 + x2) / 2
  return `M${x1} ${y1}C${half} ${y1} ${half} ${y2} ${x2} ${y2}`
}

function toVerticalCurve(a: Point, b: Point, nodeWidth: number): string {
  const [x1, y1, x2, y2] = [a.x + nodeWidth / 2, a.y + NODE_SIZE_PX.height, b.x + nodeWidth / 2, b.y]
  const half = (y1 + y2) / 2
  return `M${x1} ${y1}C${x1} ${half} ${x2} ${half} ${x2} ${y2}`
}

/** A way of packets, as netq trace tells it: what of it is drawn. */
export interface Path {
  readonly id: number
  readonly verdict: Verdict
  readonly mtu: number | null
  readonly errors: readonly Said[]
  readonly unknown: readonly Said[]
  readonly warnings: readonly Said[]
  readonly hops: readonly Hop[]
}

export type Verdict = 'delivered' | 'dropped' | 'unknown'
type Said = { readonly sentence: string }

interface Hop {
  readonly hostname: string
  readonly inPort: string | null
  readonly outPort: string | null
  readonly route: string | null
  readonly via: string | null
}

/** In pixels; the height is that of a box in topology.css. */
const BOX = { width: 132, height: 32 }
const GAP = 8
const BETWEEN = { across: 28, down: 44 }

interface Place {
  readonly x: number
  readonly y: number
}

/** A node on the way, and what happens to packets there. */
interface Passed extends Place {
  readonly name: string
  /** As what the ways end that end here before they should. */
  readonly ends: Verdict
  /** What goes on there, a line each. */
  readonly about: readonly string[]
}

interface Line {
  readonly d: string
  /** The best of what becomes of packets on it. */
  readonly verdict: Verdict
}

export interface Drawing {
  readonly nodes: readonly Passed[]
  readonly lines: readonly Line[]
  readonly box: number
  readonly height: number
}

const ORDER: readonly Verdict[] = ['delivered', 'unknown', 'dropped']
const best = (...all: readonly Verdict[]) => ORDER.find((one) => all.includes(one))!
const worst = (...all: readonly Verdict[]) => ORDER.findLast((one) => all.includes(one))!

/**
 * Where the nodes of some ways stand: from the left to the right, or from above where there is no room.
 * @param width of the drawing, in pixels
 */
export function drawingOf(paths: readonly Path[], width: number): Drawing {
  const steps = stepsOf(paths)
  const most = Math.max(0, ...steps.map(({ length }) => length))
  const isAcross = steps.length * (BOX.width + BETWEEN.across) - BETWEEN.across <= width
  const box = isAcross ? BOX.width : Math.min(BOX.width, (width + GAP) / most - GAP)
  const places = new Map<string, Place>()
  const height = isAcross
    ? most * (BOX.height + GAP) - GAP
    : steps.length * (BOX.height + BETWEEN.down) - BETWEEN.down
  for (const [i, names] of steps.entries())
    for (const [j, name] of names.entries()) {
      const beside = j - (names.length - 1) / 2
      const along = steps.length > 1 ? i / (steps.length - 1) : 0
      places.set(
        name,
        isAcross
          ? { x: along * (width - box), y: (height - BOX.height) / 2 + beside * (BOX.height + GAP) }
          : { x: (width - box) / 2 + beside * (box + GAP), y: along * (height - BOX.height) },
      )
    }
  const lines = linesOf(paths).map(({ from, to, verdict }) => {
    const [a, b] = [places.get(from)!, places.get(to)!]
    return { verdict, d: isAcross ? acrossFrom(a, b, box) : downFrom(a, b, box) }
  })
  const nodes = [...places].map(([name, place]) => ({ name, ...place, ...whatOf(name, paths) }))
  return { nodes, lines, box, height: Math.max(0, height) }
}

/** The nodes by how far along they are: each as far as on the longest way to it. */
function stepsOf(paths: readonly Path[]): string[][] {
  const far = new Map<string, number>()
  for (const { hops } of paths)
    for (const [i, { hostname }] of hops.entries()) far.set(hostname, Math.max(i, far.get(hostname) ?? 0))
  const steps = Map.groupBy(far, ([, step]) => step)
  return [...steps].sort(([a], [b]) => a - b).map(([, nodes]) => nodes.map(([name]) => name))
}

function linesOf(paths: readonly Path[]) {
  const lines = new Map<string, { from: string; to: string; verdict: Verdict }>()
  for (const { hops, verdict } of paths)
    for (const [i, { hostname: to }] of hops.entries()) {
      const from = hops[i - 1]?.hostname
      if (from === undefined || from === to) continue
      const key = `${from}\t${to}`
      lines.set(key, { from, to, verdict: best(verdict, lines.get(key)?.verdict ?? verdict) })
    }
  return [...lines.values()]
}

function whatOf(name: string, paths: readonly Path[]): Pick<Passed, 'ends' | 'about'> {
  const ending = paths.filter(({ hops }) => hops.at(-1)?.hostname === name)
  const here = paths.flatMap(({ hops }) => hops.filter(({ hostname }) => hostname === name))
  const ports = here.map(({ inPort, outPort }) => [inPort, outPort].filter(Boolean).join(' → '))
  const routes = here.map(({ route, via }) => route && `${route}${via ? ` via ${via}` : ''}`)
  const why = ending.flatMap(({ errors, unknown }) => [...errors, ...unknown].map(({ sentence }) => sentence))
  return {
    ends: worst('delivered', ...ending.map(({ verdict }) => verdict)),
    about: [...new Set([...why, ...ports, ...routes])].filter((one) => typeof one === 'string' && one !== ''),
  } as Pick<Passed, 'ends' | 'about'>
}

function acrossFrom(a: Place, b: Place, box: number): string {
  const [x1, y1, x2, y2] = [a.x + box, a.y + BOX.height / 2, b.x, b.y + BOX.height / 2]
  const half = (x1 + x2) / 2
  return `M${x1} ${y1}C${half} ${y1} ${half} ${y2} ${x2} ${y2}`
}

function downFrom(a: Place, b: Place, box: number): string {
  const [x1, y1, x2, y2] = [a.x + box / 2, a.y + BOX.height, b.x + box / 2, b.y]
  const half = (y1 + y2) / 2
  return `M${x1} ${y1}C${x1} ${half} ${x2} ${half} ${x2} ${y2}`
}

import fc from 'fast-check'
import { describe, expect, it } from 'vitest'
import { buildLeafSpine, type FabricSizes } from '../../../lab/fabric/topology.ts'
import type { NodeGroup } from '../../../src/protocol/query/topology.ts'
import { routeLinks } from '../../../web/pages/topology/curves.ts'
import type { Area, Floor, Point } from '../../../web/pages/topology/geometry.ts'
import { layOutTopology } from '../../../web/pages/topology/layout.ts'
import { layOutSummary } from '../../../web/pages/topology/summary-layout.ts'

/** From a small phone to a wide screen. */
const WIDTHS = [270, 310, 340, 375, 480, 700, 958, 1374]
/** More than half the width of the thickest line. */
const MIN_DISTANCE_PX = 3
const STEP_PX = 2

interface Connection<Key> {
  readonly hosts: readonly [Key, Key]
  readonly isLostPath?: boolean
}

/** Returns points along SVG path data, as a browser would draw it. */
function samplePath(d: string): Point[] {
  const points: Point[] = []
  for (const [, command, text] of d.matchAll(/([A-Z])([^A-Z]*)/g)) {
    const [a, b, c, e, f, g] = text!.split(' ').map(Number) as [number, ...number[]]
    const from = points.at(-1)!
    if (command === 'M') {
      points.push({ x: a, y: b! })
      continue
    }
    if (command !== 'V' && command !== 'C') throw new Error(`unknown command in ${d}`)
    const xs = command === 'V' ? [from.x, from.x, from.x, from.x] : [from.x, a, c!, f!]
    const ys = command === 'V' ? [from.y, from.y, a, a] : [from.y, b!, e!, g!]
    const count = Math.ceil((Math.abs(xs[3]! - xs[0]!) + Math.abs(ys[3]! - ys[0]!) + 16) / STEP_PX)
    for (let i = 1; i <= count; i++) {
      const t = i / count
      const weights = [(1 - t) ** 3, 3 * (1 - t) ** 2 * t, 3 * (1 - t) * t ** 2, t ** 3]
      const mix = (values: number[]) => values.reduce((sum, value, k) => sum + value * weights[k]!, 0)
      points.push({ x: mix(xs), y: mix(ys) })
    }
  }
  return points
}

const measureDistance = ({ x, y }: Point, box: Area) =>
  Math.hypot(Math.max(box.x - x, 0, x - box.x - box.width), Math.max(box.y - y, 0, y - box.y - box.height))

/** Lists the lines that come near a node which is not one of their ends, miss an end, or leave the map. */
function findMisleadingLines<Key>(connections: readonly Connection<Key>[], floor: Floor<Key>): string[] {
  return routeLinks(connections, floor).flatMap(({ hosts, d }) => {
    const points = samplePath(d)
    const ends = [points[0]!, points.at(-1)!]
    const isNear = (box: Area) =>
      points.some((point) => Math.abs(point.y - box.y) < 50 && measureDistance(point, box) < MIN_DISTANCE_PX)
    const problems = [
      ...[...floor.boxes].flatMap(([name, box]) =>
        !hosts.includes(name) && isNear(box) ? `passes ${name}` : [],
      ),
      ...hosts.flatMap((name, i) =>
        measureDistance(ends[i]!, floor.boxes.get(name)!) < 0.01 ? [] : `misses ${name}`,
      ),
      ...(points.every(({ x, y }) => x >= 0 && x <= floor.width && y >= -floor.margin)
        ? []
        : ['leaves the map']),
    ]
    return problems.map((problem) => `at ${floor.width} px, ${hosts.join(' to ')} ${problem}`)
  })
}

function buildFabric(sizes: FabricSizes) {
  const { nodes, cables } = buildLeafSpine(sizes)
  const tiers = new Map(
    nodes.map(({ name, role }) => [name, role === 'spine' ? 2 : role === 'server' ? 0 : 1]),
  )
  return { tiers, cables: cables.map(([a, b]) => ({ hosts: [a.node, b.node] as const })) }
}

describe('no line touches a node that it only passes', () => {
  it.each([
    ['the demo', { spines: 2, leaves: 4, servers: 4, exits: 1 }],
    ['spines in several rows', { spines: 7, leaves: 6, servers: 6, exits: 0 }],
    ['servers in several rows', { spines: 2, leaves: 4, servers: 44, exits: 1 }],
    ['switches without servers', { spines: 2, leaves: 12, servers: 0, exits: 0 }],
    ['a pod of many leaves', { spines: 4, leaves: 80, servers: 0, exits: 0 }],
  ])('in %s', (_, sizes) => {
    const { tiers, cables } = buildFabric(sizes)
    const names = [...tiers.keys()]
    const lost = names
      .slice(-4, -1)
      .map((name) => ({ hosts: [name, names.at(-1)!] as const, isLostPath: true }))
    // A large map draws only some of its lines at a time.
    const drawn = cables.filter((_, i) => cables.length < 150 || i % 7 === 0)
    const problems = WIDTHS.flatMap((width) =>
      findMisleadingLines([...drawn, ...lost], layOutTopology(tiers, cables, width)),
    )
    expect(problems).toEqual([])
  })

  const connect = (count: number) =>
    fc
      .array(fc.tuple(fc.nat(count - 1), fc.nat(count - 1), fc.boolean()), { minLength: 8, maxLength: 24 })
      .map((all) => all.filter(([a, b]) => a !== b))

  it('in any cabling, with any tiers, racks and names', () => {
    const node = fc.record({
      tier: fc.constantFrom(undefined, 0, 0, 1, 1, 2, 3),
      rack: fc.constantFrom(undefined, 'a', 'b'),
      prefix: fc.constantFrom('n', 'a-long-name-', 'a-name-that-is-longer-than-a-phone-'),
    })
    const nodes = fc.array(node, { minLength: 20, maxLength: 20 })
    fc.assert(
      fc.property(nodes, connect(20), fc.integer({ min: 200, max: 1600 }), (all, pairs, width) => {
        const names = all.map(({ prefix }, i) => prefix + i)
        const lines = pairs.map(([a, b, isLostPath]) => ({
          hosts: [names[a]!, names[b]!] as const,
          isLostPath,
        }))
        const tiers = new Map(all.map(({ tier }, i) => [names[i]!, tier]))
        const getLabels = (name: string) => {
          const { rack } = all[names.indexOf(name)]!
          return rack === undefined ? undefined : { rack }
        }
        expect(findMisleadingLines(lines, layOutTopology(tiers, lines, width, getLabels))).toEqual([])
      }),
      { numRuns: 150 },
    )
  })

  it("in the overview's map", () => {
    const levels = { good: 1, unknown: 0, warning: 0, bad: 0 }
    const shapes = [['a'], [...'abcdef'], [...'abc', null], [null]]
    const tiers = fc.array(fc.constantFrom(...shapes), { minLength: 2, maxLength: 5 })
    const map = tiers.chain((rows) => {
      const groups = rows.flatMap((row, tier) =>
        row.map((hostname): NodeGroup => ({ tier, hostname, levels, worstHostname: 'a', reason: '' })),
      )
      return fc.tuple(fc.constant(groups), connect(groups.length))
    })
    fc.assert(
      fc.property(map, fc.constantFrom(...WIDTHS), ([groups, pairs], width) => {
        const lines = pairs.map(([a, b, isLostPath]) => ({ hosts: [a, b] as const, isLostPath }))
        expect(findMisleadingLines(lines, layOutSummary(groups, width))).toEqual([])
      }),
      { numRuns: 150 },
    )
  })
})

it('leads the uplinks of a lower rack around the racks above it, on a phone', () => {
  const { tiers, cables } = buildFabric({ spines: 2, leaves: 4, servers: 4, exits: 0 })
  const layout = layOutTopology(tiers, cables, 340)
  const [upper, lower] = layout.racks
  expect(lower!.y).toBeGreaterThan(upper!.y + upper!.height)
  const uplinks = routeLinks(cables, layout).filter(({ hosts }) => /^spine.*leaf04$/.test(hosts.join()))
  const distances = uplinks.map(({ d }) =>
    Math.min(...samplePath(d).map((point) => measureDistance(point, upper!))),
  )
  expect(distances.map((distance) => distance >= MIN_DISTANCE_PX)).toEqual([true, true])
})

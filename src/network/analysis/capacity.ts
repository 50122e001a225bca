import { formatPortSpeed, formatSiUnits } from '../../base/text/format/units.ts'
import type { TrafficShift } from './failed-graph.ts'
import type { ImpactFinding } from './failure.ts'
import { formatPort, type Port } from './port-map.ts'

const DIRECTIONS = ['send', 'receive'] as const

/** In bits per second. A value that is not known is undefined. */
export type PortLoad = { readonly [Key in (typeof DIRECTIONS)[number] | 'speed']?: number | undefined }

export interface CapacityImpact {
  readonly findings: readonly ImpactFinding[]
  /** The ports whose rate or speed is needed and not known. */
  readonly unmeasured: readonly Port[]
}

/**
 * Spreads the traffic of each lost port evenly over the ports that replace it, as hashing does. What a lost
 * port receives moves too, and only that shows the load on the links into a node.
 */
export function assessCapacity(
  shifts: readonly TrafficShift[],
  getLoad: (port: Port) => PortLoad,
): CapacityImpact {
  const replacements = new Map<Port, Set<Port>>()
  for (const { from, to } of shifts)
    for (const port of from) replacements.set(port, new Set([...(replacements.get(port) ?? []), ...to]))
  const unmeasured = new Set<Port>()
  const measure = (port: Port, quantity: keyof PortLoad) => {
    const value = getLoad(port)[quantity]
    if (value === undefined) unmeasured.add(port)
    return value
  }
  const overloads = DIRECTIONS.flatMap((direction) => {
    const added = new Map<Port, number>()
    for (const [lost, ports] of replacements)
      for (const port of ports)
        added.set(port, (added.get(port) ?? 0) + (measure(lost, direction) ?? 0) / ports.size)
    return [...added].flatMap(([port, extra]) => {
      const rate = extra + (measure(port, direction) ?? 0)
      const speed = measure(port, 'speed') ?? Infinity
      return extra > 0 && rate > speed ? { port, direction, rate, speed } : []
    })
  })
  const [worst] = overloads.sort((a, b) => b.rate / b.speed - a.rate / a.speed)
  if (!worst) return { findings: [], unmeasured: [...unmeasured] }
  const ports = new Set(overloads.map(({ port }) => port))
  const load = `${worst.direction} ${formatSiUnits(worst.rate, 'bit/s')} at a speed of ${formatPortSpeed(worst.speed / 1e6)}`
  const finding: ImpactFinding = {
    result: 'degraded',
    code: 'capacity',
    nodes: [...ports].map(({ hostname }) => hostname),
    reason: `${formatPort(worst.port)} would ${load}${ports.size > 1 ? `, the worst of ${ports.size} overloaded ports` : ''}`,
  }
  return { findings: [finding], unmeasured: [...unmeasured] }
}

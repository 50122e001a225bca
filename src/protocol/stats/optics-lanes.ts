import type { OpticsQuantity, OpticsSample, SampleData } from './samples.ts'

/** Modules report no light or current as 0 or as their smallest steps. */
export const MAX_DARK_LANE_VALUE = 0.0002
export const LASER_QUANTITIES: readonly string[] = [
  'rxPower',
  'txPower',
  'biasCurrent',
] satisfies OpticsQuantity[]

/** What a register of all ones decodes to. */
const REGISTER_ENDS: Partial<Record<OpticsQuantity, number>> = {
  rxPower: 6.5535,
  txPower: 6.5535,
  biasCurrent: 131.07,
  voltage: 6.5535,
}

/** As Cumulus Linux and switchdev drivers name the parts of a split port. `enp1s0` is a PCI slot. */
const BREAKOUT_PORT = /^(swp\d+|sw\d+p\d+|\w+\dnp\d+)s(\d+)$/

/** A measurement that belongs to a port. */
export interface LaneValue {
  /** The lane's number in its module, from 0. */
  readonly lane: number
  readonly value: number
  /** True if the lane is dark and its laser is off, while another lane of the port has light. */
  readonly isUnused: boolean
}

export type LaneLister = (port: string, quantity: OpticsQuantity) => LaneValue[]

/**
 * Returns a function that lists the measurements of a port. ethtool prints every lane that the module's type
 * could have, and does so for each port of a split module.
 */
export function createLaneLister(ports: SampleData['optics']): LaneLister {
  const parts = [...ports.keys()].flatMap((port) => {
    const [, cage, index] = BREAKOUT_PORT.exec(port) ?? []
    return cage === undefined ? [] : { cage, index: Number(index) }
  })
  const byCage = Map.groupBy(parts, ({ cage }) => cage)
  return (port, quantity) => {
    const module = ports.get(port)!
    if (isBlankModule(module)) return []
    const values = module[quantity]?.values ?? []
    const [, cage = '', index] = BREAKOUT_PORT.exec(port) ?? []
    const isLaser = LASER_QUANTITIES.includes(quantity)
    const indexes = (isLaser ? byCage.get(cage) : undefined)?.map((part) => part.index) ?? []
    const own = selectOwnLanes(module, values.length, Number(index), indexes)
    const isLaserOff = (lane: number) =>
      (module.biasCurrent ?? module.txPower)?.values[lane] !== undefined && !isLit(module, lane)
    const hasLight = isLaser && own.some((lane) => isLit(module, lane))
    return own.flatMap((lane) =>
      values[lane] === REGISTER_ENDS[quantity]
        ? []
        : { lane, value: values[lane]!, isUnused: hasLight && isLaserOff(lane) },
    )
  }
}

/** An EEPROM that reads as all ones decodes to a plausible temperature, but not to a plausible voltage. */
export const isBlankModule = ({ voltage }: OpticsSample): boolean =>
  voltage?.values[0] === REGISTER_ENDS.voltage

const isLit = (module: OpticsSample, lane: number): boolean =>
  LASER_QUANTITIES.some((name) => (module[name as OpticsQuantity]?.values[lane] ?? 0) > MAX_DARK_LANE_VALUE)

const roundUpToPowerOfTwo = (count: number): number => 2 ** Math.ceil(Math.log2(count))

/** @param indexes those of all the module's ports, of which `index` is one. Empty if it is not split. */
function selectOwnLanes(
  module: OpticsSample,
  count: number,
  index: number,
  indexes: readonly number[],
): number[] {
  const all = Array.from({ length: count }, (_, lane) => lane)
  if (indexes.length < 2) return all
  // The halves of a module may be named s0 and s2.
  const isSparse = indexes.length === 2 && indexes.includes(0) && Math.max(...indexes) % 2 === 0
  const parts = isSparse ? 2 : roundUpToPowerOfTwo(Math.max(...indexes) + 1)
  const part = isSparse ? Math.sign(index) : index
  // The driver has split the lanes already.
  if (count < parts) return all
  // A module with four optical lanes in a cage for eight prints zeros for the rest.
  const isHalfUsed = count === 8 && parts <= 4 && !all.slice(4).some((lane) => isLit(module, lane))
  const width = Math.floor((isHalfUsed ? 4 : count) / parts)
  return all.slice(part * width, (part + 1) * width)
}

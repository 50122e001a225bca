import { formatSiUnits } from '../../../src/base/text/format/units.ts'

export interface ChartUnit {
  format(value: number): string
  /** Returns the bounds of an axis for values in this range. */
  getBounds(min: number, max: number): [number, number]
  /** The width of the axis labels. */
  readonly axisPx: number
}

const HEADROOM = 1.1
/** Modules report power in steps of 0.1 µW, so no light is shown as that. */
const MIN_POWER_MW = 0.0001

const padBy =
  (margin: number): ChartUnit['getBounds'] =>
  (min, max) => [Math.floor(min - margin), Math.ceil(max + margin)]

export const UNITS = {
  percent: { format: (value) => `${value.toFixed(1)}%`, getBounds: () => [0, 100], axisPx: 46 },
  bits: {
    format: (value) => formatSiUnits(value, 'bit/s'),
    getBounds: (_, max) => [0, Math.max(1000, max * HEADROOM)],
    axisPx: 78,
  },
  // A single error in a long step must not be rounded to 0.
  events: {
    format: (value) =>
      value >= 1000 ? formatSiUnits(value, '/s') : `${Number(value.toPrecision(value < 1 ? 2 : 3))}/s`,
    getBounds: (_, max) => [0, max * HEADROOM || 1],
    axisPx: 66,
  },
  dBm: { format: (value) => `${value.toFixed(2)} dBm`, getBounds: padBy(1), axisPx: 70 },
  celsius: { format: (value) => `${value.toFixed(1)} °C`, getBounds: padBy(2), axisPx: 56 },
} as const satisfies Record<string, ChartUnit>

export const toDbm = (milliwatts: number): number => 10 * Math.log10(Math.max(MIN_POWER_MW, milliwatts))

/** Drops a fraction of zeros: `20 kbit/s`. */
export const formatTick = (unit: ChartUnit, value: number): string =>
  unit.format(value).replace(/\.0+(?!\d)/, '')

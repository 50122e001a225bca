import { parseArgs } from 'node:util'
import type { FaultChoices } from './plan.ts'
import { FAULT_KINDS, type FaultKind } from './wire.ts'

export interface GrayOptions extends FaultChoices {
  /** Minutes of congestion and churn after the faults, during which nothing may page. */
  readonly quietMinutes: number
  readonly hasProbes: boolean
  readonly hasOffloads: boolean
  /** How long the healthy load runs before the first fault. */
  readonly warmUpMs: number
  /** How long a fault lasts without a page. */
  readonly deadlineMs: number
  /** How long a fault lasts after its page. */
  readonly holdMs: number
  /** No fault starts later than this after the first. */
  readonly budgetMs: number
  readonly seed: number
}

const DEFAULTS = {
  on: { share: 5, deadline: 75 },
  off: { share: 1, deadline: 180 },
} as const
const DEFAULT_HOLD_S = 10
const DEFAULT_WARM_UP_S = 60

export const grayUsage = `       npm run lab -- fabric [--gray N] [--gray-quiet M] [--probes on|off] [--seed S] [<option>...]
  --gray N        gives N busy cables a hidden fault, one at a time; each must page once, and name its link
  --gray-quiet M  runs saturated links, slow receivers and churn for M minutes, during which nothing may page
  --probes on|off (default: off)
  --kinds K,...   some of ${FAULT_KINDS.join(', ')} (default: all)
  --share P       the percentage that loss drops (default: ${DEFAULTS.on.share} with probes, ${DEFAULTS.off.share} without)
  --deadline S    waits S seconds for a page (default: ${DEFAULTS.on.deadline} with probes, ${DEFAULTS.off.deadline} without)
  --hold S        keeps each fault for S seconds after its page (default: ${DEFAULT_HOLD_S})
  --warm-up S     runs the healthy load for S seconds first (default: ${DEFAULT_WARM_UP_S})
  --stop-after M  starts no fault after M minutes
  --offloads on|off  segmentation offloads on the ports (default: off)
`

const NAMES = [
  'gray',
  'gray-quiet',
  'probes',
  'kinds',
  'share',
  'deadline',
  'hold',
  'warm-up',
  'stop-after',
  'offloads',
  'seed',
] as const
type OptionName = (typeof NAMES)[number]

export const isGrayRun = (words: readonly string[]): boolean =>
  words.some((word) => word.startsWith('--gray'))

/** Throws for invalid arguments. */
export function parseGrayOptions(words: readonly string[]): GrayOptions {
  const options = Object.fromEntries(NAMES.map((name) => [name, { type: 'string' } as const]))
  const values: Partial<Record<OptionName, string>> = parseArgs({ args: [...words], options }).values
  const parseCount = (name: OptionName, fallback: number): number => {
    const text = values[name]
    if (text === undefined) return fallback
    if (!/^\d{1,9}$/.test(text)) throw new Error(`--${name} takes a whole number, not "${text}"`)
    return Number(text)
  }
  const parseSwitch = (name: OptionName): 'on' | 'off' => {
    const text = values[name] ?? 'off'
    if (text !== 'on' && text !== 'off') throw new Error(`--${name} takes on or off, not "${text}"`)
    return text
  }
  const probes = parseSwitch('probes')
  const faultCount = parseCount('gray', 0)
  const quietMinutes = parseCount('gray-quiet', 0)
  if (faultCount + quietMinutes === 0) throw new Error('--gray or --gray-quiet must be at least 1')
  return {
    faultCount,
    quietMinutes,
    kinds: values.kinds?.split(',').map(parseKind) ?? FAULT_KINDS,
    lossPercent: values.share === undefined ? DEFAULTS[probes].share : parsePercent(values.share),
    hasProbes: probes === 'on',
    hasOffloads: parseSwitch('offloads') === 'on',
    warmUpMs: parseCount('warm-up', DEFAULT_WARM_UP_S) * 1000,
    deadlineMs: parseCount('deadline', DEFAULTS[probes].deadline) * 1000,
    holdMs: parseCount('hold', DEFAULT_HOLD_S) * 1000,
    budgetMs: parseCount('stop-after', Infinity) * 60_000,
    seed: parseCount('seed', 1),
  }
}

function parseKind(text: string): FaultKind {
  const kind = FAULT_KINDS.find((name) => name === text)
  if (!kind) throw new Error(`--kinds takes ${FAULT_KINDS.join(', ')}, not "${text}"`)
  return kind
}

function parsePercent(text: string): number {
  if (!/^\d{1,2}(\.\d{1,3})?$/.test(text) || Number(text) === 0)
    throw new Error(`--share takes a percentage above 0 and below 100, not "${text}"`)
  return Number(text)
}

/** A driver that is busy or resetting can report zeros or garbage, and then its true totals again. */

import { type CounterSample, type CounterValues, findExactIncrease } from './counter-increases.ts'
import { computeUtilizationPercent, type InterfaceSample, type Sample } from './samples.ts'

type Totals = Readonly<Record<string, number | undefined>>

/** Allows for drivers that update their counters only every few seconds. */
const MAX_PLAUSIBLE_PERCENT = 200
/** Counters that stay at zero for longer were reset. */
const MAX_MISREAD_SAMPLES = 20
/** A register that does not answer reads as all ones. */
const isAllOnes = (value: number | undefined): boolean => value === 2 ** 32 - 1 || value === 2 ** 64

function exceedsSpeed(bytes: number, seconds: number, { speed_mbps }: InterfaceSample): boolean {
  return (computeUtilizationPercent(bytes / seconds, speed_mbps) ?? 0) > MAX_PLAUSIBLE_PERCENT
}

/** Returns an interface's increase between two samples, unless they show a reset or a misreading. */
export function findInterfaceIncrease(
  { time, data }: Sample<'interfaces'>,
  previous: Sample<'interfaces'> | undefined,
  name: string,
): CounterValues | undefined {
  const before = previous?.data.get(name)
  const after = data.get(name)
  if (!previous || !before || !after) return undefined
  const seconds = (time - previous.time) / 1000
  const leaps = (counter: 'rx_bytes' | 'tx_bytes') =>
    isAllOnes(after[counter]) || (before[counter] === 0 && exceedsSpeed(after[counter], seconds, after))
  return leaps('rx_bytes') || leaps('tx_bytes') ? undefined : findExactIncrease(before, after)
}

/** Finds the misreadings of one host that take more than two samples to see. Give it each interval once. */
export class MisreadDetector {
  /** By port: the counters that fell, and their totals before. */
  private readonly falls = new Map<string, { names: readonly string[]; totals: Totals; samples: number }>()
  private readonly tooFast = new Set<string>()

  /** True if a counter is all ones, or if those that fell have leapt back to their old totals. */
  isMisread<Name extends string>(
    port: string,
    counters: readonly Name[],
    before: Readonly<Partial<Record<Name, number>>>,
    after: Readonly<Partial<Record<Name, number>>>,
  ): boolean {
    const from: Totals = before
    const to: Totals = after
    const fall = this.falls.get(port)
    const isBack = fall?.names.every((name) => to[name]! >= fall.totals[name]!) ?? false
    if (fall && (++fall.samples > MAX_MISREAD_SAMPLES || fall.names.some((name) => to[name] !== from[name])))
      this.falls.delete(port)
    const names = counters.filter((name) => to[name]! < from[name]!)
    if (names.length > 0) this.falls.set(port, { names, totals: from, samples: 0 })
    return (
      isBack ||
      counters.some((name) => to[name] !== from[name] && (isAllOnes(to[name]) || isAllOnes(from[name])))
    )
  }

  /** True for the first interval in a row above the link's speed. A virtual link can stay above it. */
  isSpike(
    port: string,
    increase: CounterValues | undefined,
    seconds: number,
    link: InterfaceSample,
  ): boolean {
    const wasTooFast = this.tooFast.delete(port)
    if (!increase || !exceedsSpeed(Math.max(increase.rx_bytes, increase.tx_bytes), seconds, link))
      return false
    this.tooFast.add(port)
    return !wasTooFast
  }
}

/** Drops the samples of a series in which counters are zero, if they then resume from their old totals. */
export function dropMisreadSamples(samples: readonly CounterSample[]): CounterSample[] {
  let last: Totals = {}
  return samples.filter(({ counters }, i) => {
    const totals: Totals = counters
    const zeroed = Object.keys(last).filter((name) => totals[name] === 0 && last[name]! > 0)
    const later: Totals[] =
      zeroed.length === 0 ? [] : samples.slice(i + 1, i + 1 + MAX_MISREAD_SAMPLES).map((s) => s.counters)
    const next = later.find((values) => zeroed.some((name) => values[name] !== 0))
    if (next && Object.keys(last).every((name) => next[name]! >= last[name]!)) return false
    last = totals
    return true
  })
}

/** The fields of a sample: the kernel's cumulative counters. */
export const INTERFACE_COUNTERS = [
  'rx_bytes',
  'rx_packets',
  'rx_errs',
  'rx_drop',
  'rx_frame',
  'rx_multicast',
  'tx_bytes',
  'tx_packets',
  'tx_errs',
  'tx_drop',
  'tx_colls',
  'tx_carrier',
] as const

export type InterfaceCounter = (typeof INTERFACE_COUNTERS)[number]

/** The counters of an interface. Values above 2^53 are rounded, by at most 2 KB. */
export type CounterValues = Readonly<Record<InterfaceCounter, number>>

export interface CounterSample {
  /** In epoch milliseconds. */
  readonly time: number
  readonly counters: CounterValues
}

const WRAP_32 = 2 ** 32

/**
 * Returns the increase of each counter between two samples. If every counter that decreased was below 2^32
 * and advanced by less than half that range, they are 32-bit counters that wrapped. Otherwise the node or
 * driver restarted, and all counters began again at 0. 64-bit counters never wrap in practice.
 */
export function computeCounterIncrease(before: CounterValues, after: CounterValues): CounterValues {
  const decreased = INTERFACE_COUNTERS.filter((counter) => after[counter] < before[counter])
  const hasWrapped = (counter: InterfaceCounter) =>
    before[counter] < WRAP_32 && after[counter] + WRAP_32 - before[counter] < WRAP_32 / 2
  const restarted = decreased.length > 0 && !decreased.every(hasWrapped)
  if (restarted) return mapCounters((counter) => after[counter])
  return mapCounters(
    (counter) => after[counter] - before[counter] + (decreased.includes(counter) ? WRAP_32 : 0),
  )
}

/**
 * Returns undefined without an earlier sample, or if a counter went back other than by wrapping. The counts
 * before a reset are lost, and a driver that corrects one counter has not reset the others.
 */
export function findExactIncrease(
  before: CounterValues | undefined,
  after: CounterValues,
): CounterValues | undefined {
  if (!before) return undefined
  const increase = computeCounterIncrease(before, after)
  const wasReset = INTERFACE_COUNTERS.some(
    (name) => after[name] < before[name] && (after[name] === 0 || increase[name] === after[name]),
  )
  return wasReset ? undefined : increase
}

/** Sums the increases between consecutive samples. */
export function sumCounterIncreases(samples: readonly CounterSample[]): CounterValues {
  return samples
    .slice(1)
    .map(({ counters }, i) => computeCounterIncrease(samples[i]!.counters, counters))
    .reduce(
      (sum, step) => mapCounters((counter) => sum[counter] + step[counter]),
      mapCounters(() => 0),
    )
}

export function mapCounters(value: (counter: InterfaceCounter) => number): CounterValues {
  return Object.fromEntries(INTERFACE_COUNTERS.map((counter) => [counter, value(counter)])) as CounterValues
}

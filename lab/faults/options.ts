export interface FaultRunOptions {
  readonly minutes: number
  readonly seed: number
  /** First round, starting at 1. */
  readonly round: number
  /** Maximum number of rounds. */
  readonly rounds: number
  /** Number of polled devices. */
  readonly devices: number
}

/** At least one for each server. */
const [MIN_DEVICES, MAX_DEVICES] = [3, 99]

export const usage = `Usage: npm run faults -- [--minutes N] [--seed S] [--round K] [--rounds M] [--devices D]
  --minutes N   duration (default 10); the last round runs to its end
  --seed S      random seed (default 1); the same seed gives the same plan
  --round K     start at round K of the plan, on a fresh cluster
  --rounds M    stop after M rounds
  --devices D   also poll ${MIN_DEVICES} to ${MAX_DEVICES} devices by SNMP, and inject faults into the pollers
`

/** Returns the options, or an error message. */
export function parseOptions(words: readonly string[]): FaultRunOptions | string {
  const values: Record<string, number> = {
    minutes: 10,
    seed: 1,
    round: 1,
    rounds: Number.POSITIVE_INFINITY,
    devices: 0,
  }
  for (let i = 0; i < words.length; i += 2) {
    const name = /^--(\w+)$/.exec(words[i]!)?.[1] ?? ''
    if (!Object.hasOwn(values, name)) return `${words[i]} is not an option.`
    const value = Number(words[i + 1])
    if (!(name === 'minutes' ? value > 0 : Number.isSafeInteger(value) && value >= (name === 'seed' ? 0 : 1)))
      return `--${name} needs a valid number, but got ${words[i + 1] ?? 'nothing'}.`
    if (name === 'devices' && (value < MIN_DEVICES || value > MAX_DEVICES))
      return `--devices needs a number from ${MIN_DEVICES} to ${MAX_DEVICES}, but got ${value}.`
    values[name] = value
  }
  return values as unknown as FaultRunOptions
}

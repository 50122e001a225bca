import { externalFaults } from './kinds/external/index.ts'
import { listFaults } from './kinds/index.ts'
import { pollerFaults } from './kinds/pollers.ts'
import { HELD_ROTATION } from './plan.ts'
import { regressionRounds } from './regression-rounds.ts'

/** All episodes of a round, or only those of one sort. */
const EPISODE_SELECTIONS = ['all', 'short', 'external', 'held'] as const

export interface FaultRunOptions {
  readonly minutes: number
  readonly seed: number
  /** First round, starting at 1. */
  readonly round: number
  /** Maximum number of rounds. */
  readonly rounds: number
  /** Number of polled devices. */
  readonly devices: number
  readonly episodes: (typeof EPISODE_SELECTIONS)[number]
  /** The only kinds of faults to inject. */
  readonly kinds?: readonly string[]
  /** The number of the regression round that replaces the plan, starting at 1. */
  readonly regression?: number
  /** The git revision that the servers and agents run, instead of this build. */
  readonly release?: string
}

/** At least one for each server. */
const MIN_DEVICES = 3
const MAX_DEVICES = 99
/** Fewer rounds may hold no write outage. */
const MIN_COMPLETE_ROUNDS = HELD_ROTATION.length
const NUMBER_OPTIONS = ['minutes', 'seed', 'round', 'rounds', 'devices', 'regression']

export const usage = `Usage: npm run faults -- [option]...
  --minutes N      duration (default 10); the last round runs to its end
  --seed S         random seed (default 1); the same seed gives the same plan
  --round K        start at round K of the plan, on a fresh cluster
  --rounds M       stop after M rounds
  --devices D      also poll ${MIN_DEVICES} to ${MAX_DEVICES} devices by SNMP, and inject faults into the pollers
  --episodes E     all (default), or only the short ones, the external one or the held one:
                   short, external or held
  --kinds A,B      inject only these kinds of faults
  --regression N   repeat the Nth round of lab/faults/regression-rounds.ts
  --release REV    test the servers and agents of an earlier commit
`

/** Returns the options, or an error message. */
export function parseOptions(words: readonly string[]): FaultRunOptions | string {
  const values: Record<string, unknown> = {
    minutes: 10,
    seed: 1,
    round: 1,
    rounds: Number.POSITIVE_INFINITY,
    devices: 0,
    episodes: 'all',
  }
  for (let i = 0; i < words.length; i += 2) {
    const name = /^--(\w+)$/.exec(words[i]!)?.[1] ?? ''
    const text = words[i + 1]
    const reject = (wanted: string) => `--${name} needs ${wanted}, but got ${text ?? 'nothing'}.`
    if (NUMBER_OPTIONS.includes(name)) {
      const value = Number(text)
      if (
        !(name === 'minutes' ? value > 0 : Number.isSafeInteger(value) && value >= (name === 'seed' ? 0 : 1))
      )
        return reject('a valid number')
      if (name === 'devices' && (value < MIN_DEVICES || value > MAX_DEVICES))
        return reject(`a number from ${MIN_DEVICES} to ${MAX_DEVICES}`)
      if (name === 'regression' && value > regressionRounds.length)
        return reject(`a number from 1 to ${regressionRounds.length}`)
      values[name] = value
    } else if (name === 'episodes') {
      if (!EPISODE_SELECTIONS.some((selection) => selection === text))
        return reject('all, short, external or held')
      values[name] = text
    } else if (name === 'kinds') {
      const kinds = (text ?? '').split(',').map((kind) => kind.trim())
      const known = [...listFaults(true), ...externalFaults, ...pollerFaults].map(({ kind }) => kind)
      if (!kinds.every((kind) => known.includes(kind)))
        return `${reject('kinds of faults')} The kinds are: ${known.join(', ')}.`
      values[name] = kinds
    } else if (name === 'release') {
      if (!text) return reject('a commit')
      values[name] = text
    } else return `${words[i]} is not an option.`
  }
  if (values.regression !== undefined) values.rounds = 1
  return values as unknown as FaultRunOptions
}

/** True if the options narrow the run so that some checks cannot be expected to apply. */
export function isPartialRun({ rounds, episodes, kinds }: FaultRunOptions): boolean {
  return (
    rounds < MIN_COMPLETE_ROUNDS || episodes === 'short' || episodes === 'external' || kinds !== undefined
  )
}

/** Returns the command that repeats one round of this run. */
export function formatRerunCommand(options: FaultRunOptions, round: number): string {
  const { seed, devices, episodes, kinds, regression, release } = options
  return [
    'npm run faults --',
    regression === undefined ? `--seed ${seed} --round ${round} --rounds 1` : `--regression ${regression}`,
    ...(devices > 0 ? [`--devices ${devices}`] : []),
    ...(episodes === 'all' ? [] : [`--episodes ${episodes}`]),
    ...(kinds ? [`--kinds '${kinds.join(',')}'`] : []),
    ...(release === undefined ? [] : [`--release ${release}`]),
  ].join(' ')
}

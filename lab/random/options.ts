import { randomInt } from 'node:crypto'
import { parseArgs } from 'node:util'
import { errorMessage } from '../../src/base/platform/log.ts'
import { FIRST_EXTENDED_SEED } from './network/mix.ts'

export interface RandomLabOptions {
  /** The first of consecutive seeds. */
  readonly seed: number
  readonly networks: number
  /** For each network. */
  readonly changes: number
  readonly jobs: number
  readonly real: boolean
  readonly kernel: boolean
  readonly flows?: boolean
  readonly out?: string
  readonly replay?: string
  readonly shrink?: string
}

export const USAGE = `Usage: npm run lab -- random [option]...
  --seed S       the first seed (default: a new one)
  --networks N   the number of networks, with consecutive seeds (default 6)
  --changes N    the changes to each network (default 10)
  --jobs N       the networks that run at the same time (default 6)
  --real         use real agents and a real server; a change then takes about 2 minutes
  --kernel       add VRFs, VLANs and bonds, in User-mode Linux: one network at a time, and no firewalls
  --out DIR      where to save the trials and the failures (default: a new temporary directory)
  --replay FILE  score a saved case, or the trials.jsonl of a run, again without a network
  --flows        with the replay of a run: let netq learn its TCP connections, or declare them
  --shrink FILE  replace a saved case with the smallest network that still shows its failure
`

const RANGES = { seed: [0, 2 ** 31 - 1], networks: [1, 10_000], changes: [0, 100], jobs: [1, 32] } as const

/** Returns the options, or what is wrong with the words. */
export function parseOptions(args: string[]): RandomLabOptions | string {
  const text = { type: 'string' } as const
  const files = { out: text, replay: text, shrink: text }
  const options = {
    seed: text,
    networks: text,
    changes: text,
    jobs: text,
    real: { type: 'boolean' },
    kernel: { type: 'boolean' },
    flows: { type: 'boolean' },
    ...files,
  } as const
  try {
    const { values } = parseArgs({ args, options })
    const readNumber = (name: keyof typeof RANGES, fallback: number) => {
      const value = values[name] ?? String(fallback)
      const [min, max] = RANGES[name]
      if (/^\d+$/.test(value) && Number(value) >= min && Number(value) <= max) return Number(value)
      throw new Error(`--${name} needs a number from ${min} to ${max}, but got "${value}"`)
    }
    if (values.flows && !values.replay?.endsWith('.jsonl'))
      throw new Error('--flows needs --replay with the trials.jsonl of a run')
    if ((values.replay ?? values.shrink) !== undefined && Object.keys(values).length > (values.flows ? 2 : 1))
      throw new Error('--replay and --shrink take no other option')
    if (values.kernel && (values.real || values.jobs !== undefined))
      throw new Error('--kernel has one slow core, so it takes neither --real nor --jobs')
    return {
      ...values,
      seed: readNumber('seed', randomInt(FIRST_EXTENDED_SEED, 2 * FIRST_EXTENDED_SEED)),
      networks: readNumber('networks', 6),
      changes: readNumber('changes', 10),
      jobs: readNumber('jobs', values.kernel ? 1 : 6),
      real: values.real === true,
      kernel: values.kernel === true,
    }
  } catch (error) {
    return errorMessage(error).split(/\.\s/)[0]!
  }
}

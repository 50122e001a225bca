import { parseArgs } from 'node:util'
import { errorMessage } from '../../src/base/platform/log.ts'

export interface NetlabOptions {
  /** Holds the generated labs, or the recordings for `replay`. */
  readonly directory: string
  /** All labs if it is empty. */
  readonly names: readonly string[]
  readonly jobs: number
  readonly replay: boolean
  readonly out?: string
}

export const USAGE = `Usage: npm run lab -- netlab <directory> [<lab>...] [option]...
  <directory>  has one directory for each lab, as \`netlab create\` wrote it
  <lab>        only these labs, in this order (default: all, the smallest first)
  --jobs N     the labs that run at the same time (default 8); User-mode Linux runs half as many more
  --out DIR    where to save the recordings (default: a new temporary directory); keeps those that it has
  --replay     score the recordings in <directory> again, without root
`

/** Returns the options, or what is wrong with the words. */
export function parseOptions(args: string[]): NetlabOptions | string {
  const options = { jobs: { type: 'string' }, out: { type: 'string' }, replay: { type: 'boolean' } } as const
  try {
    const { values, positionals } = parseArgs({ args, options, allowPositionals: true })
    const [directory, ...names] = positionals
    const { jobs = '8', replay = false } = values
    if (directory === undefined) return 'the directory of the labs is missing'
    if (!/^[1-9]\d?$/.test(jobs)) return `--jobs needs a number from 1 to 99, but got "${jobs}"`
    if (replay && Object.keys(values).length > 1) return '--replay takes no other option'
    return { ...values, directory, names, jobs: Number(jobs), replay }
  } catch (error) {
    return errorMessage(error).split(/\.\s/)[0]!
  }
}

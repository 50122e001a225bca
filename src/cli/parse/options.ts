/** What stands beside a command: options, wherever they are, as no other word begins with a dash. */
export interface GlobalOptions {
  /** The words without them. */
  readonly rest: readonly string[]
  /** The name of the place that `--on` names. */
  readonly on?: string
  /** What follows the words is asked for. Those after the first `-h` or `--help` do not count. */
  readonly help?: true
  readonly version?: true
  /** The command is run again so many seconds after its answer, until Ctrl-C. */
  readonly watch?: number
}

/** Seconds between two rounds of `--watch` if none are given. */
const DEFAULT_WATCH_INTERVAL_S = 2

/**
 * Reads `--on <name>`, `--on=<name>`, `-h`, `--help`, `--version`, `--watch [seconds]`. Throws one sentence
 * if they make no sense.
 */
export function parseGlobalOptions(words: readonly string[]): GlobalOptions {
  const asked = words.findIndex((word) => word === '-h' || word === '--help')
  const read = asked < 0 ? words : words.slice(0, asked)
  const rest: string[] = []
  const names: string[] = []
  let version = false
  let watch: number | undefined
  for (let index = 0; index < read.length; index++) {
    const word = read[index]!
    if (word === '--on') names.push(read[++index] ?? '')
    else if (word.startsWith('--on=')) names.push(word.slice('--on='.length))
    else if (word === '--version') version = true
    else if (word === '--watch')
      watch = /^\d+$/.test(read[index + 1] ?? '') ? Number(read[++index]) : DEFAULT_WATCH_INTERVAL_S
    else if (word.startsWith('--watch=')) watch = Number(word.slice('--watch='.length))
    else rest.push(word)
  }
  if (names.length > 1) throw new Error('`--on` is given twice: it takes the name of one server.')
  if (names[0] === '') throw new Error('`--on` needs the name of a server: netq --on ts01 ...')
  if (watch !== undefined && !(watch >= 1 && watch <= 3600))
    throw new Error(
      '`--watch` takes the seconds between two answers, from 1 to 3600: netq show agents --watch 5',
    )
  return {
    rest,
    ...(watch === undefined ? {} : { watch }),
    ...(names.length > 0 ? { on: names[0]! } : {}),
    ...(asked < 0 ? {} : { help: true }),
    ...(version ? { version } : {}),
  }
}

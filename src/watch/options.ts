import { parseArgs } from 'node:util'
import { toPrintable } from '../base/text/format/table.ts'
import { WATCH_LAB_OPTIONS } from '../protocol/agent/watch-options.ts'

const MAX_PORT = 65535

export interface WatchOptions {
  readonly action: 'watch' | 'detach' | 'stop' | 'login' | 'help'
  readonly name: string | undefined
  readonly keepsHistory: boolean
  /** Of the console. 0 means any free one. */
  readonly port: number
}

/** Parses the words after `netq watch lab`. Throws if they are invalid. */
export function parseWatchOptions(words: readonly string[]): WatchOptions {
  const reject = (problem: string) => new Error(`${problem}. For the options, run: netq watch lab --help`)
  const options = { ...WATCH_LAB_OPTIONS, help: { type: 'boolean', short: 'h' } } as const
  const { values, positionals, tokens } = parseArgs({
    args: [...words],
    options,
    strict: false,
    tokens: true,
  })
  for (const token of tokens.filter((one) => one.kind === 'option')) {
    if (!Object.hasOwn(options, token.name)) throw reject(`${toPrintable(token.rawName)} is not an option`)
    if (token.name !== 'port' && token.value !== undefined) throw reject(`${token.rawName} takes no value`)
  }
  if (positionals.length > 1) throw reject('expected at most one lab name')
  const action = (['help', 'stop', 'login', 'detach'] as const).find((name) => values[name]) ?? 'watch'
  const other = Object.keys(values).find((name) => name !== action)
  if (other !== undefined && (action === 'stop' || action === 'login'))
    throw reject(`--${action} cannot be combined with --${other}`)
  const { port = '0' } = values
  if (typeof port !== 'string' || !/^\d+$/.test(port) || Number(port) > MAX_PORT)
    throw reject(`--port takes a number up to ${MAX_PORT}`)
  return { action, name: positionals[0], keepsHistory: values.keep === true, port: Number(port) }
}

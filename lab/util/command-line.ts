import { resolve } from 'node:path'

export const print = (line: string): void => void process.stdout.write(`${line}\n`)

/** npm runs scripts in the checkout. */
export const resolveArgument = (path: string): string => resolve(process.env.INIT_CWD ?? '.', path)

/** Prints the usage, after the problem unless the words ask for help. Returns the exit status. */
export function printUsage(words: readonly string[], problem: string, usage: string): number {
  if (words.includes('--help')) {
    process.stdout.write(usage)
    return 0
  }
  process.stderr.write(`lab: ${problem}. Nothing was started.\n${usage}`)
  return 2
}

import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import type { RunningDemo } from './demo.ts'
import { until } from './until.ts'

const checkout = join(import.meta.dirname, '../..')

interface DocumentedCommand {
  readonly command: string
  /** 0, unless the command's comment says `exits with <status>`. */
  readonly status: number
  readonly lines: readonly string[]
}

/** Masks what varies between runs: ages, times, prefix counts, path order, the new master and widths. */
const normalizeLines = (text: string): string[] =>
  text
    .replace(/\b(\d+[hm]:)*[\d.]+m?s\b/g, '<age>')
    .replace(/\b\d{4}-\d\d-\d\dT[\d:.]+Z/g, '<time>')
    .replace(/ \d+\/\d+\/\d+ /g, ' <prefixes> ')
    .replace(/^\d+ (?=.* -- )/gm, '')
    .replace(/127\.0\.0\.[67]\b/g, '<other server>')
    .split('\n')
    .map((line) => line.replace(/\s+/g, ' ').trim())
    .filter((line) => !/^[-. ]*$/.test(line))

/** Returns the commands of a page's `console` blocks, each with the output shown for it. */
export function readDocumentedCommands(page: string): DocumentedCommand[] {
  const blocks = readFileSync(join(checkout, page), 'utf8').matchAll(/^```console\n(.*?)^```/gms)
  return [...blocks]
    .flatMap(([, block = '']) => block.split(/^\$ /m).slice(1))
    .map((entry) => {
      const [line = '', ...output] = entry.split('\n')
      const [command = '', comment = ''] = line.split(/ +# /)
      const status = Number(/exits with (\d)/.exec(comment)?.[1] ?? 0)
      return { command, status, lines: normalizeLines(output.join('\n')) }
    })
}

/** Returns the quickstart's command that starts a demo with this option, and those that run in that demo. */
export function readQuickstartTour(option: '--ha' | '--fabric'): DocumentedCommand[] {
  const commands = readDocumentedCommands('docs/quickstart.md')
  const find = (name: string) => commands.findIndex(({ command }) => command === `npm run demo -- ${name}`)
  return commands.slice(find(option), option === '--ha' ? find('--fabric') : undefined)
}

export async function expectDocumentedOutput(
  demo: RunningDemo,
  steps: readonly DocumentedCommand[],
): Promise<void> {
  for (const { command, status, lines } of steps) {
    // A reader is slower than this loop, so a command may run before the previous one has taken effect.
    await until(command, async () => {
      const result = await demo.type(command)
      const printed = normalizeLines(result.out + result.err)
      const missing = lines.filter((line) => !printed.includes(line))
      if (result.status === status && missing.length === 0) return true
      throw new Error(
        `status ${result.status}, missing ${JSON.stringify(missing)}:\n${result.out}${result.err}`,
      )
    })
  }
}

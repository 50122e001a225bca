import { readdirSync, readFileSync } from 'node:fs'
import { join, resolve } from 'node:path'
import type { IntentRule } from '../../src/settings/intent/schema.ts'
import type { FakeNetwork } from './query/fake-network.ts'
import { NOW, show } from './query/fake-reader.ts'

const SOURCE = resolve(import.meta.dirname, '../../src')

export interface Limit {
  /** Without its directory and extension. */
  readonly file: string
  readonly name: string
  readonly value: number
}

/** The source files of the network model and the checks. */
export const LIMITED_SOURCES = ['network', 'checks']
  .flatMap((directory) => readdirSync(join(SOURCE, directory), { recursive: true, withFileTypes: true }))
  .filter(({ name }) => name.endsWith('.ts'))
  .map(({ parentPath, name }) => ({
    file: name.slice(0, -3),
    text: readFileSync(join(parentPath, name), 'utf8'),
  }))

/** Their `MAX_` and `_LIMITS` constants. */
export const LIMITS: readonly Limit[] = LIMITED_SOURCES.flatMap(({ file, text }) =>
  [...text.matchAll(/\bconst (MAX_\w+|\w+_LIMITS?) =\s(.*)/g)].map(([, name, value]) => ({
    file,
    name: name!,
    value: Number(value!.replaceAll('_', '')),
  })),
)

/**
 * Returns the value of a constant that its module need not export.
 * @param file needed if several files have a constant of that name
 */
export function readLimit(name: string, file?: string): number {
  const found = LIMITS.filter((limit) => limit.name === name && limit.file === (file ?? limit.file))
  if (found.length !== 1 || !(found[0]!.value > 0)) throw new Error(`${name} is not one numeric constant`)
  return found[0]!.value
}

/** Returns a limit, and one more. */
export const listSides = (...limit: Parameters<typeof readLimit>): [at: number, past: number] => [
  readLimit(...limit),
  readLimit(...limit) + 1,
]

export const listNumbers = (count: number): number[] => Array.from({ length: count }, (_, i) => i)

/** Returns the JSON result of a check. Its `outcome` is the verdict, or `cut short`. */
export async function runCheck(network: FakeNetwork, name: string, args = {}, rules: IntentRule[] = []) {
  const request = { question: `check-${name}`, args: { json: true, ...args } } as const
  const sources = { intent: async () => rules }
  const { body, warnings } = await show(request, network.reader(), NOW, undefined, [], undefined, sources)
  const result = JSON.parse(body)
  const isCutShort = result.verdict === 'unknown' && warnings.some(({ code }) => code === 'cut-short')
  const reasons: string[] = result.failedNodes.map(({ reason }: { reason: string }) => reason)
  return { ...result, outcome: isCutShort ? 'cut short' : result.verdict, reasons }
}

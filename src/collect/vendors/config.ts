/** Configurations whose sections are indented. */

import { configOrderTable, configTable } from '../../tables/host/config.ts'
import { type ConfigLine, toKeyedLines } from '../../tables/host/config-lines.ts'
import { MASK, maskText } from '../../tables/host/config-secrets.ts'
import { findNamedStart } from './object-names.ts'
import { buildRows } from './rows.ts'
import { memoizeLast } from './values.ts'
import type { TableParser } from './vendor.ts'

export interface ConfigSection {
  readonly text: string
  readonly children: readonly ConfigSection[]
}

/** Deeper lines become siblings, which bounds the recursion. */
const MAX_DEPTH = 16

/** Returns the top level as a section without text. Comments, which start with `!` or `#`, are left out. */
export const parseIndentedConfig = memoizeLast((config: string): ConfigSection => {
  const root = { text: '', children: [] as ConfigSection[] }
  const open = [{ indent: -1, section: root }]
  for (const line of config.split('\n')) {
    const indent = line.search(/\S/)
    const text = line.trim()
    if (/^([!#]|(end|exit)?$)/.test(text)) continue
    while (open.at(-1)!.indent >= indent || open.length > MAX_DEPTH) open.pop()
    const section = { text, children: [] }
    open.at(-1)!.section.children.push(section)
    open.push({ indent, section })
  }
  return root
})

/** Returns the first group of `pattern` in each line directly below `section` that it matches. */
export const listSettings = (section: ConfigSection | undefined, pattern: RegExp): string[] =>
  section?.children.flatMap(({ text }) => pattern.exec(text)?.[1] ?? []) ?? []

export const findSetting = (section: ConfigSection | undefined, pattern: RegExp): string | undefined =>
  listSettings(section, pattern)[0]

/** Returns the sections directly below `section` that match `pattern`, by its first group. */
export function findSections(
  section: ConfigSection | undefined,
  pattern: RegExp,
): Map<string, ConfigSection> {
  const sections = new Map<string, ConfigSection>()
  for (const child of section?.children ?? []) {
    const name = pattern.exec(child.text)?.[1]
    if (name !== undefined) sections.set(name, child)
  }
  return sections
}

export const flattenConfig = (section: ConfigSection, context: readonly string[] = []): ConfigLine[] =>
  section.children.flatMap((child) => [
    { context, text: child.text },
    ...flattenConfig(child, [...context, child.text]),
  ])

/**
 * Declares `config` and `config-order`.
 * @param source the name of the operating system
 */
export function defineConfigTables<Id extends string>(
  source: string,
  command: Id,
  parseLines: (output: unknown) => readonly ConfigLine[],
): TableParser<Id>[] {
  const toRows = memoizeLast((output: unknown) =>
    toKeyedLines(parseLines(output)).map((line, i) => ({ source, ...line, moves: 0, position: i + 1 })),
  )
  return [configTable, configOrderTable].map((table) => ({
    table,
    needs: [command],
    parse: (outputs) => buildRows(table, toRows(outputs[command]), (row) => row),
  }))
}

/** Longer than any list of VLANs. Some patterns take quadratic time. */
const MAX_LINE_CHARS = 16_000
/** On several lines, or on one with `\n`. Its end may be cut off. */
const PRIVATE_KEY = /-----BEGIN [A-Z\d ]{0,30}PRIVATE KEY-----.*?(?:-----END [A-Z\d ]{1,50}-----|$)/gs

/** Splits a text that is to be masked. Private keys and the end of an overlong line are masked already. */
export const splitForMasking = (text: string): string[] =>
  text
    .replace(PRIVATE_KEY, MASK)
    .split(/\r?\n/)
    .map((line) =>
      line.length > MAX_LINE_CHARS ? line.slice(0, line.lastIndexOf(' ', MAX_LINE_CHARS) + 1) + MASK : line,
    )

/** Each pattern matches the start of a line without its indentation. */
export interface MaskRules {
  /** Commands up to their secret. All that follows is masked. */
  readonly beforeSecret: readonly RegExp[]
  /** Words that are public although one may look like the introduction of a secret, as a name can. */
  readonly publicStarts: readonly RegExp[]
}

/** Masks by position. In a command that no rule knows, it masks all after a word such as `password`. */
export function maskConfigLine(line: string, { beforeSecret, publicStarts }: MaskRules): string {
  const text = line.trim()
  const indent = line.slice(0, line.length - line.trimStart().length)
  const findStart = (patterns: readonly RegExp[]) =>
    patterns.reduce<string | undefined>((found, pattern) => found ?? pattern.exec(text)?.[0], undefined)
  const known = findStart(beforeSecret)
  if (known !== undefined) return indent + known + MASK
  const start = findStart(publicStarts) ?? ''
  const masked = start + maskText(text.slice(start.length))
  if (masked === text) return indent + text
  const { length } = findNamedStart(text)
  return indent + (length > start.length ? text.slice(0, length) + maskText(text.slice(length)) : masked)
}

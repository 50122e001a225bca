/** Turns the changed lines of one configuration into a text diff. */

import { CHANGE_KINDS, type ChangeKind, type Difference } from './differences.ts'

/** A row of the `config` table. */
export interface ConfigRow {
  /** The lines that enclose this one, joined by SECTION_SEPARATOR. */
  readonly section: string
  readonly line: string
}

export interface DiffLine {
  readonly text: string
  /** `changed` is a line that has moved, and `gap` stands for omitted lines. */
  readonly kind: ChangeKind | 'context' | 'gap'
}

const SECTION_SEPARATOR = ' / '
const CONTEXT_LINES = 3
const GAP: DiffLine = { kind: 'gap', text: '' }

const splitSection = (section: string): string[] => (section === '' ? [] : section.split(SECTION_SEPARATOR))
const toPath = ({ section, line }: ConfigRow): string[] => [...splitSection(section), line]
const toKey = (path: readonly string[]): string => path.join(SECTION_SEPARATOR)
const getKey = (line: ConfigRow): string => toKey(toPath(line))
const getLine = ({ before, after }: Difference) => (after ?? before) as unknown as ConfigRow

/** Merges two versions into one list, with each removed line after the line that preceded it. */
function mergeVersions(before: readonly ConfigRow[], after: readonly ConfigRow[]): ConfigRow[] {
  const removedAfter = new Map<string, ConfigRow[]>(after.map((line) => [getKey(line), []]))
  const leading: ConfigRow[] = []
  let removed = leading
  for (const line of before) {
    const following = removedAfter.get(getKey(line))
    if (following) removed = following
    else removed.push(line)
  }
  const merged = [...leading, ...after.flatMap((line) => [line, ...removedAfter.get(getKey(line))!])]
  return nestLines(merged)
}

/** Puts each line below its section's header, adding headers that are missing. Siblings keep their order. */
function nestLines(lines: readonly ConfigRow[]): ConfigRow[] {
  type Tree = Map<string, Tree>
  const root: Tree = new Map()
  for (const line of lines)
    toPath(line).reduce((tree, text) => tree.get(text) ?? tree.set(text, new Map()).get(text)!, root)
  const flatten = (tree: Tree, path: readonly string[]): ConfigRow[] =>
    [...tree].flatMap(([line, inner]) => [{ section: toKey(path), line }, ...flatten(inner, [...path, line])])
  return flatten(root, [])
}

/**
 * Lists the changed lines below their section headers.
 * @param versions the whole text at both times, which adds the neighboring lines and the true order
 */
export function buildConfigDiff(
  changes: readonly Difference[],
  versions?: { readonly before: readonly ConfigRow[]; readonly after: readonly ConfigRow[] },
): DiffLine[] {
  const kinds = new Map(changes.map((change) => [getKey(getLine(change)), CHANGE_KINDS[change.dbState]]))
  const merged = versions ? mergeVersions(versions.before, versions.after) : []
  // A truncated version must not lose a change.
  const isComplete = merged.filter((line) => kinds.has(getKey(line))).length === kinds.size
  const lines = isComplete ? merged : nestLines(changes.map(getLine))
  const shown = new Set<string>()
  for (const [i, line] of lines.entries()) {
    if (!kinds.has(getKey(line))) continue
    for (const path of lines.slice(Math.max(0, i - CONTEXT_LINES), i + CONTEXT_LINES + 1).map(toPath))
      for (let depth = 1; depth <= path.length; depth++) shown.add(toKey(path.slice(0, depth)))
  }
  return lines.flatMap((line, i): DiffLine[] => {
    if (!shown.has(getKey(line))) return i === 0 || shown.has(getKey(lines[i - 1]!)) ? [GAP] : []
    const text = '  '.repeat(splitSection(line.section).length) + line.line
    return [{ kind: kinds.get(getKey(line)) ?? 'context', text }]
  })
}

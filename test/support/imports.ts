import { readdirSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { REPO_ROOT, readRepoFile } from './markdown.ts'

export interface Import {
  readonly from: string
  readonly to: string
  /** `file:line: text` */
  readonly where: string
  readonly typeOnly: boolean
}

/** Lists the relative imports in a source text: static, dynamic and re-exports. */
export function listImports(from: string, text: string): Import[] {
  const pattern =
    /(?:^(import|export)(\s+type)?\b[\w$\s{},*]*?\bfrom\s*|^import\s*|\bimport\(\s*)['"](\.[^'"]+)['"]/gm
  return [...text.matchAll(pattern)].map((match) => {
    const line = text.slice(0, match.index).split('\n').length
    const to = join(dirname(from), match[3] ?? '')
    return { from, to, where: `${from}:${line}: ${match[0].replace(/\s+/g, ' ')}`, typeOnly: !!match[2] }
  })
}

/** Widens both ends of an import to the files or directories that are beside each other. */
export function toSiblings(one: Import): Import {
  const from = one.from.split('/')
  const to = one.to.split('/')
  const depth = from.findIndex((name, index) => name !== to[index]) + 1
  return { ...one, from: from.slice(0, depth).join('/'), to: to.slice(0, depth).join('/') }
}

/** Returns the import lines of the first cycle, or an empty list. */
export function findCycle(imports: readonly Import[]): string[] {
  const byFile = Map.groupBy(imports, ({ from }) => from)
  const done = new Set<string>()
  const walk = (file: string, path: readonly Import[]): string[] => {
    const start = path.findIndex(({ from }) => from === file)
    if (start >= 0) return path.slice(start).map(({ where }) => where)
    if (done.has(file)) return []
    for (const next of byFile.get(file) ?? []) {
      const cycle = walk(next.to, [...path, next])
      if (cycle.length > 0) return cycle
    }
    done.add(file)
    return []
  }
  for (const file of byFile.keys()) {
    const cycle = walk(file, [])
    if (cycle.length > 0) return cycle
  }
  return []
}

export const SOURCE_FILES = ['src', 'lab', 'web'].flatMap((top) =>
  readdirSync(join(REPO_ROOT, top), { recursive: true, encoding: 'utf8' })
    .filter((name) => /\.tsx?$/.test(name))
    .map((name) => `${top}/${name}`),
)

export const IMPORTS = SOURCE_FILES.flatMap((file) => listImports(file, readRepoFile(file)))

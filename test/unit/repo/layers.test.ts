import { existsSync, readdirSync } from 'node:fs'
import { join } from 'node:path'
import { describe, expect, it } from 'vitest'
import { findCycle, IMPORTS, type Import, listImports, toSiblings } from '../../support/imports.ts'
import { REPO_ROOT, readRepoFile } from '../../support/markdown.ts'

const FIRST_FOUR = ['base', 'tables', 'protocol', 'settings']

/** The directories of `src`, and those that each may import. */
const LAYERS: Record<string, readonly string[]> = {
  base: [],
  tables: ['base'],
  protocol: ['base', 'tables'],
  settings: ['base', 'tables', 'protocol'],
  http: FIRST_FOUR,
  store: FIRST_FOUR,
  collect: FIRST_FOUR,
  network: FIRST_FOUR,
  history: [...FIRST_FOUR, 'http', 'store'],
  stats: [...FIRST_FOUR, 'http', 'store'],
  notifier: [...FIRST_FOUR, 'http', 'store'],
  agent: [...FIRST_FOUR, 'http', 'store', 'collect'],
  poller: [...FIRST_FOUR, 'http', 'store', 'collect', 'agent'],
  checks: [...FIRST_FOUR, 'store', 'network', 'history'],
  alerts: [...FIRST_FOUR, 'http', 'store', 'network', 'notifier'],
  cluster: [...FIRST_FOUR, 'http', 'store', 'network'],
  access: [...FIRST_FOUR, 'http', 'store', 'notifier', 'cluster'],
  admin: [...FIRST_FOUR, 'http', 'store', 'notifier', 'cluster', 'access'],
  query: [...FIRST_FOUR, 'http', 'store', 'network', 'history', 'stats', 'checks'],
  cli: [...FIRST_FOUR, 'http'],
  console: [...FIRST_FOUR, 'http', 'cli'],
  watch: [...FIRST_FOUR, 'http', 'store', 'collect', 'agent', 'cli'],
}
// The programs are wired from everything else.
LAYERS.app = Object.keys(LAYERS)

/** Returns `store` for `src/store/read/reader.ts`, and `web` for `web/console.tsx`. */
const findLayer = (file: string) => file.split('/')[file.startsWith('src/') ? 1 : 0]!

function isUpward({ from, to }: Import): boolean {
  return findLayer(from) !== findLayer(to) && !LAYERS[findLayer(from)]?.includes(findLayer(to))
}

const sourceImports = IMPORTS.filter(({ from }) => from.startsWith('src/'))

describe('the layers', () => {
  it('are the directories of src', () => {
    expect(readdirSync(join(REPO_ROOT, 'src')).sort()).toEqual(['README.md', ...Object.keys(LAYERS).sort()])
  })

  it('import only what the table allows', () => {
    expect(sourceImports.filter(isUpward).map(({ where }) => where)).toEqual([])
  })

  it('are in the same table in src/README.md', () => {
    const names = Object.keys(LAYERS)
    const expand = (cell: string) =>
      cell
        .replace('Nothing', '')
        .replace('The first four', FIRST_FOUR.join())
        .replace('Everything', names.slice(0, -1).join())
        .match(/\w+/g) ?? []
    const section = readRepoFile('src/README.md').split('\n## ')[1]!
    const rows = [...section.matchAll(/^\| `(\w+)` \|.*\| ([^|]+) \|$/gm)]
    expect(rows.map(([, name, cell]) => [name, expand(cell!)])).toEqual(Object.entries(LAYERS))
  })
})

it('no files import each other, even through others', () => {
  expect(findCycle(IMPORTS)).toEqual([])
})

it('no directories import each other, at any depth, even through others', () => {
  expect(findCycle(sourceImports.map(toSiblings))).toEqual([])
})

it('protocol has only what two other directories use', () => {
  const importers = Map.groupBy(
    IMPORTS.filter(({ from }) => !from.startsWith('lab/')),
    ({ to }) => to,
  )
  const listUsers = (file: string): string[] => {
    const reached = new Set([file])
    for (const next of reached) {
      if (findLayer(next) === 'protocol') for (const { from } of importers.get(next) ?? []) reached.add(from)
    }
    return [...new Set([...reached].map(findLayer))].filter((layer) => layer !== 'protocol')
  }
  const shared = [...importers.keys()].filter((file) => findLayer(file) === 'protocol')
  expect(shared.length).toBeGreaterThan(100)
  expect(shared.filter((file) => listUsers(file).length < 2)).toEqual([])
})

it.each(['unit', 'integration'])('the directories of test/%s mirror the source', (tier) => {
  // These test the repository as a whole, or what releases promise.
  const withoutSource = ['repo', 'stability', 'storage']
  const top = join(REPO_ROOT, 'test', tier)
  const directories = readdirSync(top, { recursive: true, withFileTypes: true })
    .filter(({ name }) => name.endsWith('.test.ts'))
    .map(({ parentPath }) => parentPath.slice(top.length + 1))
  const hasSource = (directory: string) =>
    ['src', '.'].some((parent) => existsSync(join(REPO_ROOT, parent, directory)))
  expect(directories.filter((name) => !hasSource(name) && !withoutSource.includes(name))).toEqual([])
})

describe('the rules', () => {
  const upward = (from: string, line: string) => listImports(from, line).some(isUpward)

  it('detect an upward import in each syntax', () => {
    expect(upward('src/cli/a.ts', `import { x } from '../store/x.ts'`)).toBe(true)
    expect(upward('src/cli/a.ts', `import type { x } from '../store/x.ts'`)).toBe(true)
    expect(upward('src/cli/a.ts', `import {\n  x,\n} from '../store/x.ts'`)).toBe(true)
    expect(upward('src/agent/a.ts', `export { x } from '../cli/x.ts'`)).toBe(true)
    expect(upward('src/tables/a.ts', `import '../protocol/x.ts'`)).toBe(true)
    expect(upward('src/base/a.ts', `const x = await import('../tables/x.ts')`)).toBe(true)
    expect(upward('src/app/a.ts', `import { x } from '../../lab/x.ts'`)).toBe(true)
  })

  it('allow downward imports', () => {
    expect(upward('src/app/main/netq.ts', `import { x } from '../../cli/x.ts'`)).toBe(false)
    expect(upward('src/agent/a.ts', `import { x } from '../store/x.ts'`)).toBe(false)
    expect(upward('src/base/text/a.ts', `import { x } from '../x.ts'`)).toBe(false)
    expect(upward('src/base/text/a.ts', `// never import from '../../store/x.ts'`)).toBe(false)
  })

  it('detect a cycle of files, and name its lines', () => {
    const cycle = [
      ...listImports('src/base/text/a.ts', `import { b } from './b.ts'`),
      ...listImports('src/base/text/b.ts', `\nimport { a } from './a.ts'`),
    ]
    expect(findCycle(cycle)).toEqual([
      `src/base/text/a.ts:1: import { b } from './b.ts'`,
      `src/base/text/b.ts:2: import { a } from './a.ts'`,
    ])
  })

  it('detect a cycle of directories whose files form none', () => {
    const cycle = [
      ...listImports('src/store/read/a.ts', `import { b } from '../aof/b.ts'`),
      ...listImports('src/store/aof/c.ts', `import type { d } from '../read/d.ts'`),
    ]
    expect(findCycle(cycle)).toEqual([])
    expect(findCycle(cycle.map(toSiblings))).toEqual(cycle.map(({ where }) => where))
  })
})

import { spawnSync } from 'node:child_process'
import { copyFileSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join, resolve } from 'node:path'
import { expect, it, onTestFinished } from 'vitest'
import { listRepoFiles, readRepoFile } from '../../support/markdown.ts'

const ROOT = resolve(import.meta.dirname, '../../..')

const PACKED = [
  'const a = 1, b = 2',
  'const [a, b] = [x, y]',
  'const [a, b] = [x, y] as const',
  'const [a, b] = [x, y].map(f)',
  "const [a, b] = (['x', 'y'] as const).map((name) => f(name))",
  'const [a, b] = z ? [x, y] : [y, x]',
  'const { a, b } = { a: x, b: y }',
]
const PLAIN = [
  'const [a, b] = f(x)',
  'const [a, b] = await Promise.all([x, y])',
  'const [a, b] = x.map(f)',
  'const [a, ...b] = [...x, y]',
  'const { a, ...b } = { ...x, y }',
]

it('the linter rejects a statement that declares several values', () => {
  const directory = mkdtempSync(join(tmpdir(), 'netq-lint-'))
  onTestFinished(() => rmSync(directory, { recursive: true }))
  mkdirSync(join(directory, 'scripts'))
  for (const file of ['biome.json', '.gitignore', 'scripts/one-declaration.grit'])
    copyFileSync(join(ROOT, file), join(directory, file))
  const statements = [...PACKED, ...PLAIN]
  writeFileSync(join(directory, 'sample.ts'), statements.map((one) => `{ ${one}; f(a, b) }\n`).join(''))
  const { stdout } = spawnSync(
    join(ROOT, 'node_modules/.bin/biome'),
    ['lint', '--reporter=github', 'sample.ts'],
    {
      cwd: directory,
      encoding: 'utf8',
    },
  )
  const rejected = [...stdout.matchAll(/^::error .*\bline=(\d+)/gm)].map(
    ([, line]) => statements[Number(line) - 1],
  )
  expect(rejected.sort()).toEqual(PACKED.toSorted())
})

/** A call may return several values, so only a comma between expressions counts. */
function isPackedLua(line: string): boolean {
  let values = /^\s*local \w+, [\w, ]+ =(.*)/.exec(line.replace(/'[^']*'/g, "''"))?.[1] ?? ''
  const innermost = /[([{][^()[\]{}]*([)\]}]|$)/
  while (innermost.test(values)) values = values.replace(innermost, '')
  return values.includes(',')
}

it('a Lua statement declares one value, or the results of one call', () => {
  expect(['local a, b = f(x), {}', "local a, b = f(g(x), ',')"].map(isPackedLua)).toEqual([true, false])
  const files = listRepoFiles().filter((file) => /^src\/.*\.lua$/.test(file))
  expect(files.length).toBeGreaterThan(20)
  const listPacked = (file: string) => readRepoFile(file).split('\n').filter(isPackedLua)
  expect(files.flatMap((file) => listPacked(file).map((line) => `${file}: ${line}`))).toEqual([])
})

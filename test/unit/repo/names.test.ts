import { existsSync, globSync, readFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { expect, test } from 'vitest'

const root = join(import.meta.dirname, '../../..')
const files = globSync('{src,web}/**/*.{ts,tsx,lua}', { cwd: root })
const EXPORT = /^export (?:async |abstract )?(?:function\*?|const|class|interface|type) (\w+)/gm

test('each exported name is declared in one file only', () => {
  const exports = files.flatMap((file) => {
    const names = [...readFileSync(join(root, file), 'utf8').matchAll(EXPORT)].map(([, name]) => name)
    return [...new Set(names)].map((name) => ({ name, file }))
  })
  expect(exports.length).toBeGreaterThan(1000)
  const duplicates = [...Map.groupBy(exports, ({ name }) => name)]
    .filter(([, declarations]) => declarations.length > 1)
    .map(([name, declarations]) => `${name}: ${declarations.map(({ file }) => file).join(', ')}`)
  expect(duplicates).toEqual([])
})

test('each source directory has a README that says what it owns', () => {
  const directories = [...new Set(files.map(dirname))]
  expect(directories.filter((directory) => !existsSync(join(root, directory, 'README.md')))).toEqual([])
})

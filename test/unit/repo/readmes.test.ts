import { existsSync, globSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { expect, test } from 'vitest'

const root = join(import.meta.dirname, '../../..')
const files = globSync('{src,web}/**/*.{ts,tsx,lua}', { cwd: root })

test('each source directory has a README that says what it owns', () => {
  const directories = [...new Set(files.map(dirname))]
  expect(directories.filter((directory) => !existsSync(join(root, directory, 'README.md')))).toEqual([])
})

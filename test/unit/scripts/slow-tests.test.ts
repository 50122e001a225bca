import { existsSync, readdirSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { SLOW_TESTS_BY_SOURCE, selectSlowTests } from '../../../scripts/slow-tests.mjs'
import { listTestFiles } from '../../../scripts/tiers.mjs'

const root = join(import.meta.dirname, '../../..')
const testFiles = listTestFiles(root)
const select = (...changed: string[]) => selectSlowTests(changed, testFiles)

test('the table has a row for each directory of src, and none for a directory that is gone', () => {
  const directories = readdirSync(join(root, 'src'), { withFileTypes: true })
    .filter((entry) => entry.isDirectory())
    .map(({ name }) => `src/${name}/`)
  const sources = Object.keys(SLOW_TESTS_BY_SOURCE)
  expect(sources).toEqual(expect.arrayContaining(directories))
  expect(sources.filter((source) => !existsSync(join(root, source)))).toEqual([])
})

test('each entry of the table selects a test file', () => {
  const prefixes = Object.values(SLOW_TESTS_BY_SOURCE).flat()
  expect(prefixes.filter((prefix) => !testFiles.some((file) => file.startsWith(`test/${prefix}`)))).toEqual(
    [],
  )
})

test('the most specific directory selects the tests, each once', () => {
  expect(select('src/access/audit/a.ts', 'src/access/audit/b.ts', 'src/query/metrics/c.ts')).toEqual({
    files: ['test/system/query/prometheus.test.ts', 'test/system/server/audit.test.ts'],
    needsMachines: false,
  })
})

test('a changed slow test selects itself, and documents and deleted tests select nothing', () => {
  const changed = ['test/cluster/server/tls.test.ts', 'test/cluster/deleted.test.ts', 'docs/install.md']
  expect(select(...changed).files).toEqual(['test/cluster/server/tls.test.ts'])
})

test('a change to the packages calls for the machines tier, without starting it', () => {
  expect(select('packaging/units/netqd.service', 'test/machines/packages.test.ts')).toEqual({
    files: [],
    needsMachines: true,
  })
})

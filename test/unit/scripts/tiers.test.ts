import { join } from 'node:path'
import { expect, test } from 'vitest'
import { DEFAULT_PATHS, listTestFiles, planTests, TIERS } from '../../../scripts/tiers.mjs'
import { SLOWEST } from '../../setup/sequencer.ts'

const files = listTestFiles(join(import.meta.dirname, '../../..'))

test('npm test needs Redis and the bundles, and no browser, FRR or InfluxDB', () => {
  expect(planTests([], DEFAULT_PATHS).needs.sort()).toEqual(['bundles', 'redis'])
})

test('a path selects its tier instead of the default tests', () => {
  expect(planTests(['./test/system/console', '-t', 'login'], DEFAULT_PATHS)).toEqual({
    args: ['--project=system', './test/system/console', '-t', 'login'],
    needs: [...TIERS.system!, 'site'],
  })
})

test('options alone apply to the default tests', () => {
  expect(planTests(['-t', 'login'], ['test/unit/']).args).toEqual([
    '--project=unit',
    'test/unit/',
    '-t',
    'login',
  ])
})

test('every test file belongs to a tier, so that none is silently left out', () => {
  const tiers = files.map((file) => file.split('/')[1])
  expect([...new Set(tiers)].sort()).toEqual(Object.keys(TIERS).sort())
})

test('installs Docker only for the container tests', () => {
  const needsDocker = (path: string) => planTests([path], DEFAULT_PATHS).needs.includes('docker')
  const paths = ['test/machines/', 'test/machines/containers.test.ts', 'test/machines/packages.test.ts']
  expect(paths.map(needsDocker)).toEqual([true, true, false])
})

test('every file that is to start early exists', () => {
  expect(SLOWEST.filter((name) => !files.some((file) => file.endsWith(`/${name}.test.ts`)))).toEqual([])
})

test('only the tests that read the site of the manual have it built', () => {
  const needsSite = (path: string) => planTests([path], DEFAULT_PATHS).needs.includes('site')
  expect(['test/system/', './test/system/console/manual', 'test/cluster'].map(needsSite)).not.toContain(false)
  expect(['test/unit/', 'test/system/console/node.test.ts'].map(needsSite)).not.toContain(true)
})

import { readdirSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { DEFAULT_PATHS, planTests, TIERS } from '../../../scripts/tiers.mjs'
import { SLOWEST } from '../../setup/sequencer.ts'

test('npm test needs Redis and the bundles, and no browser, FRR or InfluxDB', () => {
  expect(planTests([], DEFAULT_PATHS).needs.sort()).toEqual(['bundles', 'redis'])
})

test('a path selects its tier instead of the default tests', () => {
  expect(planTests(['./test/system/console', '-t', 'login'], DEFAULT_PATHS)).toEqual({
    args: ['--project=system', './test/system/console', '-t', 'login'],
    needs: TIERS.system,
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
  const files = readdirSync(join(import.meta.dirname, '../..'), { recursive: true, encoding: 'utf8' })
  const tiers = files.filter((file) => file.endsWith('.test.ts')).map((file) => file.split('/')[0])
  expect([...new Set(tiers)].sort()).toEqual(Object.keys(TIERS).sort())
})

test('installs Docker only for the container tests', () => {
  const needsDocker = (path: string) => planTests([path], DEFAULT_PATHS).needs.includes('docker')
  const paths = ['test/machines/', 'test/machines/containers.test.ts', 'test/machines/packages.test.ts']
  expect(paths.map(needsDocker)).toEqual([true, true, false])
})

test('every file that is to start early exists', () => {
  const files = readdirSync(join(import.meta.dirname, '../..'), { recursive: true, encoding: 'utf8' })
  expect(SLOWEST.filter((name) => !files.some((file) => file.endsWith(`/${name}.test.ts`)))).toEqual([])
})

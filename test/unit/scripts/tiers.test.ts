import { join } from 'node:path'
import { expect, test, vi } from 'vitest'
import { SLOW_TIER } from '../../../scripts/slow-tier.mjs'
import { DEFAULT_PATHS, listTestFiles, planEachTier, planTests, TIERS } from '../../../scripts/tiers.mjs'
import BudgetReporter from '../../setup/budget-reporter.ts'
import { SLOWEST } from '../../setup/sequencer.ts'

const files = listTestFiles(join(import.meta.dirname, '../../..'))

test('npm test needs Redis and the bundles, and no browser, FRR or InfluxDB', () => {
  expect(planTests([], DEFAULT_PATHS).needs.sort()).toEqual(['bundles', 'redis'])
})

test('a path selects its tier instead of the default tests', () => {
  expect(planTests(['./test/system/console', '-t', 'login'], DEFAULT_PATHS)).toEqual({
    args: ['--project=cluster', './test/system/console', '-t', 'login'],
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

test('a plan for each tier has its own paths and needs, and all options', () => {
  const options = ['--exclude=test/unit/network/oracle.test.ts', '--maxWorkers=1']
  expect(planEachTier(['test/integration/cli', 'test/unit/', ...options], DEFAULT_PATHS)).toEqual([
    { args: ['--project=unit', 'test/unit/', ...options], needs: TIERS.unit },
    { args: ['--project=integration', 'test/integration/cli', ...options], needs: TIERS.integration },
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
  expect(['test/system/', 'test/system/lab/fabric.test.ts'].map(needsDocker)).toEqual([true, false])
})

test('every file that is to start early exists', () => {
  expect(SLOWEST.filter((name) => !files.some((file) => file.endsWith(`/${name}.test.ts`)))).toEqual([])
})

test('only the tests that read the site of the manual have it built', () => {
  const needsSite = (path: string) => planTests([path], DEFAULT_PATHS).needs.includes('site')
  expect(['test/system/', './test/system/console/manual', 'test/cluster'].map(needsSite)).not.toContain(false)
  expect(['test/unit/', 'test/system/console/node.test.ts'].map(needsSite)).not.toContain(true)
})

test('every file of the slow tier exists, and npm test keeps a sample of every part', () => {
  expect(SLOW_TIER.filter((file) => !files.includes(file))).toEqual([])
  const toPart = (file: string) => file.split('/')[2]
  const quick = files.filter((file) => /^test\/(unit|integration)\//.test(file) && !SLOW_TIER.includes(file))
  expect([...new Set(SLOW_TIER.map(toPart)).difference(new Set(quick.map(toPart)))]).toEqual([])
})

test('a quick file that exceeds its CPU budget is reported', () => {
  const write = vi.spyOn(process.stdout, 'write').mockReturnValue(true)
  const toModule = (cpuSeconds: number) => ({
    relativeModuleId: `${cpuSeconds}.test.ts`,
    project: { name: 'unit' },
    meta: () => ({ cpuSeconds }),
  })
  new BudgetReporter().onTestRunEnd([toModule(1), toModule(9)])
  expect(write.mock.calls).toEqual([[expect.stringMatching(/^Over budget: 9.test.ts took 9.0 s of CPU/)]])
})

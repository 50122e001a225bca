import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { readCheckCoverage } from '../../../src/query/checks/custom/coverage.ts'
import { CustomCheckLoader } from '../../../src/query/checks/custom/loader.ts'
import { LocalStoreReader } from '../../../src/store/read/reader.ts'
import { createTempDir } from '../../support/agent/helpers.ts'
import { startThresholdStore, type ThresholdStore } from '../../support/threshold-store.ts'

let store: ThresholdStore
beforeAll(async () => {
  store = await startThresholdStore()
  const agent = await store.addAgent('leaf01')
  await agent.put('link', 'swp1', { interface: 'swp1', state: 'up', mtu: 1500 })
  await agent.put('link', 'eth0', { interface: 'eth0', state: 'down', mtu: 1500 })
})
afterAll(() => store.stop())

function createLoader(line: string) {
  const directory = createTempDir()
  writeFileSync(join(directory, 'mine.yml'), `table: link\n${line}\nat_least: 1\nmessage: wrong\n`)
  return new CustomCheckLoader(directory)
}

async function addCheck(line: string) {
  const checks = await createLoader(line).load()
  return readCheckCoverage(new LocalStoreReader({ get: async () => store.handle }), checks)
}

const SIMILAR = 'A similar spelling that matches is'

test.each([
  ['where: {interface: swp*}', 1, []],
  ['hosts: leaf.*', 0, [`no host matches leaf.*. ${SIMILAR} leaf*`]],
  ['hosts: leaf01, spine*', 2, ['no host matches spine*']],
  ['where: {interface: swp.*}', 0, [`no row has \`interface: swp.*\`. ${SIMILAR} swp*`]],
  ['must: {state: UP}', 2, [`no row has \`state: UP\`. ${SIMILAR} up`]],
  [
    'must: {state: not DOWN}',
    2,
    [`\`state: not DOWN\` excludes nothing, because case matters: write not down`],
  ],
  ['must: {state: not dormant}', 2, []],
  ['where: {mtu: 1550}', 0, ['no row has `mtu: 1550`']],
  ['where: {interface: eth0, state: up}', 0, ['no row meets all conditions of `where`']],
])('a check with %s selects %d rows', async (line, rows, problems) => {
  expect(await addCheck(line)).toMatchObject([{ name: 'mine', rows, complete: true, problems }])
})

test.each([
  ['hosts: leaf\\d+', /line 2.*such as leaf\*/],
  ["where: {state: '> 1'}", /line 2.*not a number/],
])('a check with %s loads as in 0.2.0, with a warning', async (line, problem) => {
  const loader = createLoader(line)
  expect(await loader.load()).toMatchObject([{ name: 'mine' }])
  expect(loader.warnings).toEqual([expect.stringMatching(problem)])
})

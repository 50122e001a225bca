import { mkdirSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, it } from 'vitest'
import { TestCluster } from '../../support/cluster.ts'
import { until } from '../../support/until.ts'

let cluster: TestCluster
beforeAll(async () => {
  cluster = new TestCluster()
  await cluster.form()
})
afterAll(() => cluster.end())

const ts = (on: string, ...words: string[]) => cluster.netq(on, 'config', 'ts', ...words)

/** Waits until a server's `show` output matches. */
const waitForOutput = (on: string, subject: string, pattern: RegExp) =>
  until(`${on} shows ${pattern}`, async () => {
    const { out, err } = await ts(on, 'show', subject)
    if (!pattern.test(out)) throw new Error(out + err)
    return true
  })

it('a custom check defined on one server is used by all until its file is removed', async () => {
  const { checks } = cluster.getServer('ts02').paths
  const file = join(checks, 'uplinks.yml')
  mkdirSync(checks, { recursive: true })
  writeFileSync(file, 'table: link\nmust: {state: up}\nmessage: an uplink is down\n')
  await waitForOutput('ts03', 'checks', /^uplinks +link +\* +an uplink is down$/m)
  const { out } = await cluster.netq('ts01', 'check', 'own')
  expect(out).toMatch(/^0 +uplinks +unknown +0 +0 +0$/m)

  writeFileSync(file, 'table: link\nmust: {color: red}\nmessage: an uplink is down\n')
  await waitForOutput(
    'ts02',
    'checks',
    /uplinks\.yml, line 2: link has no column `color`.*\n[\s\S]*^uplinks /m,
  )

  rmSync(file)
  await waitForOutput('ts01', 'checks', /^No custom checks are defined/)
})

it('a blueprint added on one server is used by all', async () => {
  const file = join(cluster.folder, 'topology.dot')
  writeFileSync(file, 'graph {\n  "leaf01":"swp51" -- "spine01"\n}\n')
  expect(await ts('ts02', 'add', 'blueprint', file)).toMatchObject({
    status: 1,
    err: expect.stringMatching(
      /topology\.dot, line 2: .* is not a valid link; expected an edge such as .*\nNothing was changed\.\n$/,
    ),
  })
  writeFileSync(file, 'graph {\n  "leaf01":"swp51" -- "spine01":"swp1"\n}\n')
  expect(await ts('ts02', 'add', 'blueprint', file)).toMatchObject({
    status: 0,
    out: 'Saved the blueprint with 1 link. To compare it with the actual cabling: netq check topology\n',
  })
  await waitForOutput('ts03', 'blueprint', /^leaf01 +swp51 +spine01 +swp1$/m)
  const { out, status } = await cluster.netq('ts03', 'check', 'topology')
  expect({ out, status }).toEqual({
    out: expect.stringMatching(/^leaf01 +no agent with this hostname/m),
    status: 2,
  })
  expect(await ts('ts01', 'del', 'blueprint')).toMatchObject({ status: 0 })
  await waitForOutput('ts02', 'blueprint', /^No blueprint is configured/)
})

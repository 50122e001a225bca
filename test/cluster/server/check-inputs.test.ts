import { mkdirSync, rmSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { afterAll, beforeAll, expect, it } from 'vitest'
import { TestCluster } from '../../support/cluster.ts'
import { until } from '../../support/until.ts'

let cluster: TestCluster
beforeAll(async () => {
  cluster = new TestCluster(1)
  await cluster.form()
})
afterAll(() => cluster.end())

const netq = (...words: string[]) => cluster.netq('ts01', ...words)

/** Waits until the `show` output matches. */
const waitForOutput = (subject: string, pattern: RegExp) =>
  until(`show ${subject} matches ${pattern}`, async () => {
    const { out, err } = await netq('show', subject)
    if (!pattern.test(out)) throw new Error(out + err)
    return true
  })

it('a custom check is used until its file is removed', async () => {
  const { checks } = cluster.getServer('ts01').paths
  const file = join(checks, 'uplinks.yml')
  mkdirSync(checks, { recursive: true })
  writeFileSync(file, 'table: link\nmust: {state: up}\nmessage: an uplink is down\n')
  await waitForOutput('checks', /^uplinks +link +\* +an uplink is down +0 hosts, 0 rows$/m)
  const { out } = await netq('check', 'custom')
  expect(out).toMatch(/^0 +uplinks +unknown +0 +0 +0$/m)

  writeFileSync(file, 'table: link\nmust: {color: red}\nmessage: an uplink is down\n')
  await waitForOutput('checks', /uplinks\.yml, line 2: link has no column `color`.*\n[\s\S]*^uplinks /m)

  rmSync(file)
  await waitForOutput('checks', /^No custom checks are defined/)
})

it('a blueprint is validated, used by its check, and deleted', async () => {
  const file = join(cluster.folder, 'topology.dot')
  writeFileSync(file, 'graph {\n  "leaf01":"swp51" -- "spine01"\n}\n')
  expect(await netq('add', 'blueprint', file)).toMatchObject({
    status: 1,
    err: expect.stringMatching(
      /topology\.dot, line 2: .* is not a valid link; expected an edge such as .*\nNothing was changed\.\n$/,
    ),
  })
  writeFileSync(file, 'graph {\n  "leaf01":"swp51" -- "spine01":"swp1"\n}\n')
  expect(await netq('add', 'blueprint', file)).toMatchObject({
    status: 0,
    out: 'Saved the blueprint with 1 link. To compare it with the actual cabling: netq check topology\n',
  })
  await waitForOutput('blueprint', /^leaf01 +swp51 +spine01 +swp1$/m)
  const { out, status } = await netq('check', 'topology')
  expect({ out, status }).toEqual({
    out: expect.stringMatching(/^leaf01 +no agent with this hostname/m),
    status: 2,
  })
  writeFileSync(file, 'graph {\n  "leaf01":"swp51" -- "spine01":"swp1" [LLDP="match=name"]\n}\n')
  expect(await netq('add', 'blueprint', file)).toMatchObject({
    status: 0,
    out: expect.stringMatching(/^Saved .*\nWarning: .*topology\.dot, line 2: .* The option is ignored\n$/),
  })
  expect(await netq('del', 'blueprint')).toMatchObject({ status: 0 })
  await waitForOutput('blueprint', /^No blueprint is configured/)
})

it('an intent is shown as it was added, and a faulty file changes nothing', async () => {
  const file = join(cluster.folder, 'intent.yml')
  const text = 'rules:\n  internet:\n    from: role=leaf\n    reach: 0.0.0.0/0\n'
  writeFileSync(file, text)
  expect(await netq('add', 'intent', file)).toMatchObject({
    status: 0,
    out: 'Saved the intent with 1 rule. To check it: netq check reachability\n',
  })
  writeFileSync(file, text.replace('/0', '/33'))
  expect(await netq('add', 'intent', file)).toMatchObject({
    status: 1,
    err: expect.stringMatching(/intent\.yml, line 4: .*\nNothing was changed\.\n$/),
  })
  await waitForOutput('intent', new RegExp(`^${text}$`))
  expect(await netq('del', 'intent')).toMatchObject({ status: 0 })
  await waitForOutput('intent', /^No intent is declared/)
  await until('both changes are in the audit log', async () => {
    const { out } = await netq('show', 'audit', 'json')
    return ['add intent', 'del intent'].every((command) => out.includes(command))
  })
})

function write(path: string, text: string): void {
  mkdirSync(dirname(path), { recursive: true })
  writeFileSync(path, text)
}

it('a server names the YAML tag that it refuses, and the proxy variable that it ignores', async () => {
  const { paths } = cluster.getServer('ts01')
  write(join(paths.checks, 'up.yml'), 'table: link\nmust: {state: up}\nmessage: !secret a link is down\n')
  await waitForOutput('checks', /^\S*up\.yml, line 3: .*YAML tag/m)
  write(paths.notifierProxyEnvironment, '{"https_proxy":"socks5://127.0.0.1:1"}')
  await waitForOutput('channels', /^Warning: HTTPS_PROXY .* connect directly/m)
})

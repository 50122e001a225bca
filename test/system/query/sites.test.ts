import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdtempSync, readFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { text } from 'node:stream/consumers'
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest'
import type { LabCluster } from '../../../lab/cluster/cluster.ts'
import { enterNetworkNamespace } from '../../../lab/cluster/enter-namespace.ts'
import { installFakePam, PASSWORD } from '../../../lab/cluster/fake-pam.ts'
import { expectSuccess } from '../../../lab/cluster/form.ts'
import { AGENTS_ADDRESS } from '../../../lab/cluster/netns.ts'
import {
  addSite,
  createNamespacedSites,
  createToken,
  runWithSecret,
  startSite,
} from '../../../lab/cluster/sites.ts'
import { goToPage, logIn, openBrowser, openPage } from '../../../lab/util/browser.ts'
import { removeFolder, runCleanups } from '../../../lab/util/cleanup.ts'
import { writeNodeApiToken } from '../../../src/base/config/node-api-token.ts'
import { findA11yViolations, needsBrowser } from '../../support/browser.ts'
import { toConsoleUrl } from '../../support/console.ts'
import { type NetworkAgents, startNetworkAgents } from '../../support/network-agents.ts'
import { FakeNetwork } from '../../support/query/fake-network.ts'
import { fetchRest } from '../../support/rest.ts'
import { until } from '../../support/until.ts'

/* Three clusters of three servers. The tests build on each other, because the clusters are slow to start. */

const folder = mkdtempSync(join(tmpdir(), 's-'))
const program = join(import.meta.dirname, '../../../dist/netq.cjs')
const prefix = `nqt-${process.env.NETQ_TEST_RUN}-sites-`
const { sites, network } = createNamespacedSites(prefix, folder, program, { london: 3, paris: 3, oslo: 3 })
const { london, paris, oslo } = sites
const agents: NetworkAgents[] = []
const tokens = { paris: '', oslo: '' }
let leave = () => {}

beforeAll(async () => {
  network.create()
  leave = await enterNetworkNamespace(network.namespacePath(AGENTS_ADDRESS))
  installFakePam(PASSWORD, london.servers[0]!.paths)
  london.servers[0]!.extras = ['netq-gui']
  await Promise.all(Object.values(sites).map(startSite))
  for (const [i, [name, cluster]] of Object.entries(sites).entries()) {
    const host = `${name}-leaf`
    const fake = new FakeNetwork()
    fake.node(host, `10.${i}.0.1`).link(host, 'swp1')
    fake.address(host, 'swp1', '192.0.2.1/24')
    agents.push(startNetworkAgents(fake, cluster))
  }
  tokens.paris = await createToken(paris, 'london')
  tokens.oslo = await createToken(oslo, 'london')
}, 240_000)

afterAll(() =>
  runCleanups(
    () => Promise.all(agents.map(({ stop }) => stop())),
    () => Promise.all(Object.values(sites).flatMap(({ servers }) => servers.map((server) => server.kill()))),
    () => london.stop(),
    () => leave(),
    () => network.remove(),
    () => removeFolder(folder),
  ),
)

const netq = (line: string, on = 'ts01', cluster = london) => cluster.netq(on, ...line.split(' '))
const configure = (line: string, token: string) => runWithSecret(london, token, ...line.split(' '))

/** Polls, because a starved server is reported as not answering. */
async function waitFor(line: string, status: number, pattern: RegExp, on = 'ts01', cluster = london) {
  let output = { out: '', err: '', status: 0 }
  await until(line, async () => {
    output = await netq(line, on, cluster)
    if (output.status !== status || !pattern.test(output.out)) throw new Error(JSON.stringify(output))
    return true
  })
  return output
}

async function readFingerprints(cluster: LabCluster): Promise<string[]> {
  const read = (address: string) => expectSuccess(netq(`config ts show server ${address}`, 'ts01', cluster))
  const texts = await Promise.all(cluster.addresses.map(read))
  return texts.map((shown) => /^Fingerprint:? +(\S+)/m.exec(shown)![1]!)
}

test('a site is added only with its own fingerprints and a token that it accepts', async () => {
  const [parisPins, osloPins] = await Promise.all([readFingerprints(paris), readFingerprints(oslo)])
  const added = await addSite(london, 'paris', paris, tokens.paris)
  for (const pin of parisPins) expect(added).toContain(pin)
  await addSite(paris, 'london', london, await createToken(london, 'paris'))
  await expectSuccess(netq('add site london local'))

  const add = `add site oslo server ${oslo.addresses}`
  const refusals = [
    [`${add} fingerprint ${parisPins}`, tokens.oslo, 'the token was not sent'],
    [`${add} yes`, tokens.paris, 'did not accept the token'],
    [add, '', 'It needs an API token'],
    [`${add} token ${tokens.oslo}`, '', 'never from the command line'],
    [`add site all server ${oslo.addresses}`, tokens.oslo, 'other than all and local'],
    [`add site twice server ${paris.addresses}`, tokens.paris, 'belongs to site paris'],
    [`add site self server ${london.addresses}`, tokens.paris, 'belongs to this cluster'],
    ['add site other local', '', 'This cluster is named london'],
  ] as const
  for (const [line, token, problem] of refusals) {
    const { err } = await configure(line, token)
    expect(err).toContain(problem)
    expect(err).toContain('Nothing was changed')
    expect(err).not.toContain('netq_')
  }
  // Oslo would reject this token, if it got it.
  const unconfirmed = await configure(add, tokens.paris)
  expect(unconfirmed).toMatchObject({ status: 1, err: expect.stringContaining('again with `yes`') })
  for (const pin of osloPins) expect(unconfirmed.out).toContain(`presents the fingerprint ${pin}`)
  await expectSuccess(configure(`${add} fingerprint ${osloPins}`, tokens.oslo))

  const listing = await waitFor('show site', 0, /\nlondon +this cluster.*\noslo .*\nparis /, 'ts02')
  const audit = await waitFor('show audit json', 0, /add site/)
  const logs = london.servers.flatMap(({ paths }) => [paths.logs['cts-auth'], paths.logs.netqd])
  const json = await netq('show site json')
  for (const shown of [listing.out, audit.out, json.out, ...logs.map((log) => readFileSync(log, 'utf8'))])
    for (const token of Object.values(tokens)) expect(shown).not.toContain(token)
})

test('queries reach one site or all, on servers and nodes, and sites that name each other do not loop', async () => {
  const rows = /\nSite +Hostname .*\n-.*\nlondon +london-leaf .*\noslo +oslo-leaf .*\nparis +paris-leaf .*\n$/
  await waitFor('show agents --site all', 0, rows)
  expect((await netq('show agents')).out).not.toMatch(/Site|paris/)
  await waitFor('resolve 10.1.0.1 --site paris', 0, /\nparis +10\.1\.0\.1 +paris-leaf /)
  await waitFor('paris-leaf check agents --site all', 0, /london +no match\noslo +no match\nparis +passed/)
  expect((await waitFor('oslo-leaf show interfaces --site all', 0, /\noslo +oslo-leaf /)).err).toBe('')
  await waitFor('nowhere show interfaces --site all', 1, /^london, oslo, paris: No matching/)
  await waitFor('show alerts --site oslo,paris', 0, /^oslo, paris: No matching alerts/)
  await Promise.all([
    waitFor('check agents --site all', 0, /Overall verdict: passed/),
    waitFor('check agents --site all', 0, /local +passed\nlondon +passed\n\n/, 'ts01', paris),
  ])
  await expectSuccess(netq(`config add server ${london.addresses.join(' ')}`, 'node'))
  writeNodeApiToken(london.node, await createToken(london, 'node'))
  await london.nodeServices.start('netqd')
  await waitFor('show agents --site all', 0, rows, 'node')
})

test('a client gains nothing through the sites that it could not ask here', async () => {
  const [host] = london.addresses
  const token = await createToken(london, 'narrow', 'show')
  const ask = (path: string) => fetchRest(host!, `/api/v1/${path}`, { token })
  await until('all sites answer', async () => JSON.parse((await ask('agents?site=all')).body).complete)
  expect(JSON.parse((await ask('agents?site=oslo')).body).agents).toMatchObject([{ site: 'oslo' }])
  for (const path of ['check-agents?site=all', 'agents?site=paris&around=1s', 'outages?site=paris'])
    expect((await ask(path)).status, path).toBe(403)
  const body = JSON.stringify({ question: 'sites:agents', site: 'paris', args: {} })
  expect((await fetchRest(host!, '/v1/show', { method: 'POST', body })).status).toBe(401)
})

test('a deleted token makes the site unknown until it is replaced', async () => {
  await expectSuccess(netq('del api-token london', 'ts01', oslo))
  await waitFor('check agents --site all', 2, /oslo +unknown: it refused the token/)
  const token = await createToken(oslo, 'london')
  await until('the token is replaced', async () => (await configure('set site oslo', token)).status === 0)
  await waitFor('check agents --site all', 0, /oslo +passed/)
})

test('a failover is followed, and a site that is cut off makes the result unknown', async () => {
  const master = await paris.master()
  const cutOff = [master, ...oslo.servers]
  for (const { address } of cutOff) network.silence(address)
  // The others cannot tell, and a server that has lost its peers searches for them many times a second.
  await Promise.all(cutOff.map((server) => server.kill()))
  const survivor = paris.servers.find((server) => server !== master)!
  await until('paris has a new master', async () => {
    const { status } = await netq('add snapshot written', survivor.name, paris)
    return status === 0
  })
  const { err } = await waitFor(
    'check agents --site all',
    2,
    /oslo +unknown: it does not answer\nparis +passed/,
  )
  expect(err).toMatch(/^UNKNOWN: site oslo does not answer/)
  const { out } = await waitFor('resolve 10.2.0.1 json --site all', 2, /"unreachable"[^\]]*"answered"/)
  const result = JSON.parse(out)
  expect(result).toMatchObject({ owners: [], complete: false, truncatedResult: true })
  expect(paris.addresses.filter((address) => address !== master.address)).toContain(result.sites[2].server)
})

test('the filter netq resolve annotates what the other sites know, and exits with 2', async () => {
  await until('the address is annotated', async () => {
    const env = { ...process.env, NETQ_ROOT: london.servers[0]!.paths.root }
    const child = spawn(process.execPath, [program, 'resolve', '--site', 'all'], { env })
    child.stdin.end('via 10.1.0.1\n')
    const [out, err, [status]] = await Promise.all([
      text(child.stdout),
      text(child.stderr),
      once(child, 'exit'),
    ])
    expect([status, err]).toEqual([2, expect.stringContaining('site oslo does not answer')])
    return out.includes('paris/paris-leaf:lo')
  })
})

test('the console has a tile per site, and searches all of them', async () => {
  needsBrowser()
  const browser = await openBrowser(join(folder, 'browser'))
  onTestFinished(() => browser.close())
  const { page, errors } = await openPage(browser, toConsoleUrl(london.servers[0]!), '/terminal')
  await logIn(page, 'root', PASSWORD)
  await goToPage(page, 'Sites')
  const getTile = (name: string) => page.locator('.site-tile', { has: page.getByRole('heading', { name }) })
  await getTile('paris').getByText('1/1').first().waitFor()
  await getTile('oslo').getByText('No answer: status unknown').waitFor()
  expect(await getTile('oslo').locator('.good').count()).toBe(0)
  expect(await findA11yViolations(page)).toEqual([])

  await page.goto('/search?q=192.0.2.1')
  await page.getByRole('combobox', { name: 'Site' }).selectOption('all')
  await page.getByRole('heading', { name: /192\.0\.2\.1 is at oslo is unknown/ }).waitFor()
  await page.getByRole('columnheader', { name: 'Site' }).first().waitFor()
  const link = page.getByRole('link', { name: 'paris-leaf' }).first()
  expect(await link.getAttribute('href')).toMatch(/^https:\/\/10\.99\.1\.2\d:9443\/node\?hostname=paris-leaf/)
  expect(await findA11yViolations(page)).toEqual([])
  expect(errors).toEqual([])
})

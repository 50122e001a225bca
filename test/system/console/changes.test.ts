import { readFileSync } from 'node:fs'
import { afterAll, beforeAll, beforeEach, expect, it } from 'vitest'
import { bgpTable } from '../../../src/tables/routing/bgp.ts'
import { findA11yViolations, needsBrowser } from '../../support/browser.ts'
import { TestConsoles } from '../../support/console.ts'
import { parseJunit } from '../../support/junit.ts'
import { fetchRest } from '../../support/rest.ts'
import { until } from '../../support/until.ts'

/* Planned changes on a real cluster, through the CLI, the REST API and the console. */

/** No notifier runs here, so no outages are recorded. */
const QUICKLY = 'expect gap settle 1s'
const consoles = new TestConsoles()
const netq = (server: string, line: string) => consoles.cluster.netq(server, ...line.split(' '))
const waitForOutput = (server: string, line: string, pattern: RegExp) =>
  until(`${line} shows ${pattern}`, async () => pattern.test((await netq(server, line)).out))
const startFailingLeaf = () =>
  consoles.startAgent('leaf02', bgpTable, [{ vrf: 'default', peerName: 'swp1', state: 'failed' }])

beforeAll(async () => {
  await consoles.start()
  await consoles.cluster.startHistory()
})
afterAll(() => consoles.end())
beforeEach(needsBrowser)
beforeEach(async () => {
  consoles.startAgent('leaf01', bgpTable, [])
  for (const { name } of consoles.cluster.servers)
    await waitForOutput(name, 'show agents around 2s', /leaf01 +Fresh/)
})

it('runs a change through the REST API, and shows its report in the console', async () => {
  const server = consoles.cluster.getServer('ts02')
  const addToken = async (words: string) => (await netq('ts02', `add api-token ${words}`)).out.trim()
  const reader = await addToken('reader')
  const bot = await addToken('bot scope change')
  const send = async (method: string, path: string, request?: object, token = bot) => {
    const options = { method, token, ...(request && { body: JSON.stringify(request) }) }
    const { status, body } = await fetchRest(server.address, `/api/v1/${path}`, options)
    return { ...JSON.parse(body), status }
  }
  await until('the server has the tokens', async () => (await send('GET', 'change-list')).status === 403)
  const begin = async (request: object, token = bot) =>
    (await send('POST', 'change/rack/begin', request, token)).status
  expect([await begin({}, reader), await begin({ nodes: 'leaf01', silence: '1h' })]).toEqual([403, 403])
  for (const request of [{ nodes: 'leaf99' }, { expect: ['routes'] }, { by: 'root' }])
    expect(await begin(request)).toBe(400)
  expect(await begin({ nodes: 'leaf01', comment: '<b>new rack</b>' })).toBe(200)
  startFailingLeaf()
  await waitForOutput('ts02', 'show bgp', /leaf02/)
  const request = { expect: ['gap'], settle: '1s' }
  let reply = await send('POST', 'change/rack/end', request)
  expect(reply).toMatchObject({ status: 202, state: 'settling' })
  while (reply.status === 202)
    reply = await send('POST', 'change/rack/end', { ...request, since: reply.since })
  expect(reply).toMatchObject({ status: 200, state: 'failed', by: 'token bot' })
  expect(await send('POST', 'change/rack/begin')).toMatchObject({ status: 409, code: 'change-not-passed' })
  const { out, status } = await netq('ts03', 'change end rack junit')
  expect([status, parseJunit(out)['rack: Other differences']]).toEqual([1, 'Failure: 1 failed'])

  const { page, errors } = await consoles.openLoggedIn(await consoles.cluster.master(), { path: '/compare' })
  await page.getByRole('main').getByRole('link', { name: 'Planned changes' }).click()
  await page.getByText('<b>new rack</b>').waitFor()
  await page.getByRole('link', { name: 'rack', exact: true }).click()
  await page.getByRole('region', { name: 'Check failures' }).getByText('not established').waitFor()
  expect(await findA11yViolations(page)).toEqual([])
  const [download] = await Promise.all([
    page.waitForEvent('download'),
    page.getByText('Save as Markdown').click(),
  ])
  expect(readFileSync(await download.path(), 'utf8')).toMatch(/^# Change rack failed\n/)
  await page.route(/junit=true/, (route) => route.abort(), { times: 1 })
  await page.getByText('Save as JUnit').click()
  await page.getByText('is not responding').waitFor()

  const kinds = new Set(reply.findings.map(({ kind }: { kind: string }) => kind))
  expect(await netq('ts01', `change end rack again expect ${[...kinds].join(' ')} settle 1s`)).toMatchObject({
    status: 0,
  })
  await page.getByRole('heading', { name: 'Change rack passed' }).waitFor()
  expect(errors).toEqual([])
  await page.close()
  expect(await send('DELETE', 'change/rack')).toMatchObject({ status: 200 })
  expect(await send('POST', 'change/rack/end')).toMatchObject({ status: 404 })
})

it('begins a change in a form, and asks for the outages of one host', async () => {
  const { page } = await consoles.openLoggedIn(await consoles.cluster.master(), { path: '/changes' })
  // The form takes the focus before the next key can arrive, and so never from one of its own fields.
  const focused = await page.getByRole('button', { name: 'Begin a change' }).evaluate(async (button) => {
    await new Promise((resolve) => {
      new MutationObserver(resolve).observe(button.parentNode, { childList: true })
      button.click()
    })
    return document.activeElement.tagName
  })
  expect(focused).toBe('H2')
  await page.getByLabel('Name', { exact: true }).fill('form')
  await page.keyboard.press('Enter')
  await page.getByRole('link', { name: 'form', exact: true }).waitFor()
  expect(await netq('ts01', 'change delete form')).toMatchObject({ status: 0 })
  await page.goto('/outages')
  await page.getByLabel('Host', { exact: true }).fill('leaf01')
  const filtered = page.waitForResponse(/v1\/outages.*hostname=leaf01/)
  await page.keyboard.press('Enter')
  expect((await filtered).status()).toBe(200)
  await page.close()
})

it('keeps two changes and their silences through a killed end and a failover', {
  timeout: 300_000,
}, async () => {
  // A node that stays silent would fail the gate.
  startFailingLeaf()
  const { cluster } = consoles
  const master = await cluster.master()
  const [one = '', other = ''] = cluster.servers.filter((server) => server !== master).map(({ name }) => name)
  const begin = (server: string, name: string) => netq(server, `change begin ${name} nodes leaf01 silence 1h`)
  const waitForSilences = (...names: string[]) =>
    until(`the silences are those of ${names}`, async () => {
      const { silences } = JSON.parse((await netq(one, 'show silences json')).out)
      expect(silences).toMatchObject(names.map((name) => ({ comment: `until netq change end ${name}` })))
      return true
    })
  const replies = await Promise.all([begin(master.name, 'first'), begin(one, 'first')])
  expect(replies.map(({ out }) => /Began|already open/.exec(out)?.[0]).sort()).toEqual([
    'Began',
    'already open',
  ])
  expect(await begin(master.name, 'second')).toMatchObject({ status: 0 })
  await waitForSilences('first', 'second')
  expect((await netq(other, 'diff first now bgp')).out).toMatch(/^No differences/)

  const killed = cluster.spawnNetq(one, ...'change end first settle 4m'.split(' '))
  await waitForOutput(one, 'show audit', /netq change end .*settle=4m/)
  killed.end()
  expect(await netq(other, 'change report first')).toMatchObject({
    status: 2,
    out: expect.stringContaining('is open'),
  })

  await master.kill()
  const ends = await Promise.all(
    [one, other].map((server) => netq(server, `change end first ${QUICKLY} json`)),
  )
  expect(
    ends.map(({ status }) => status),
    ends[0]!.out,
  ).toEqual([0, 0])
  expect(JSON.parse(ends[0]!.out)).toEqual(JSON.parse(ends[1]!.out))
  await waitForSilences('second')
  expect(await netq(other, 'change delete second')).toMatchObject({ status: 0 })
  await waitForSilences()
})

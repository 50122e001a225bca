import { readFileSync } from 'node:fs'
import { text } from 'node:stream/consumers'
import type { Page } from 'playwright-core'
import { afterAll, beforeAll, beforeEach, expect, it } from 'vitest'
import type { LabServer } from '../../../lab/cluster/server.ts'
import { goToPage } from '../../../lab/util/browser.ts'
import { postToDaemon } from '../../../src/cli/core/http-client.ts'
import { ntpTable } from '../../../src/tables/host/ntp.ts'
import { listPrivilegedRoutes } from '../../support/access-table.ts'
import { findA11yViolations, needsBrowser } from '../../support/browser.ts'
import { readServerCards, TestConsoles, toConsoleUrl } from '../../support/console.ts'
import { findSetupMark } from '../../support/settings-form.ts'
import { until } from '../../support/until.ts'

const consoles = new TestConsoles()

beforeEach(needsBrowser)
beforeAll(() => consoles.start())
afterAll(() => consoles.end())

/** Returns the master, followed by the two replicas. */
async function getServersByRole(): Promise<[LabServer, LabServer, LabServer]> {
  const master = await consoles.cluster.master()
  return [master, ...consoles.cluster.servers.filter((server) => server !== master)] as [
    LabServer,
    LabServer,
    LabServer,
  ]
}

/** Posts to the console as its own pages do, and parses the JSON lines of the response. */
async function post(page: Page, path: string, body: object, headers: Record<string, string> = {}) {
  const origin = new URL(page.url()).origin
  const data = JSON.stringify(body)
  const response = await page.request.post(path, { data, headers: { origin, ...headers } })
  const lines = (await response.text()).trim().split('\n')
  return { status: response.status(), output: lines.map((line) => JSON.parse(line) as unknown) }
}

const postCommand = (page: Page, words: readonly unknown[], headers?: Record<string, string>) =>
  post(page, '/console/command', { words }, headers)
const postAction = (page: Page, body: object, headers?: Record<string, string>) =>
  post(page, '/console/action', body, headers)

it('switches the master over from a server card, and all consoles show the new roles', async () => {
  const [master, next, third] = await getServersByRole()
  const { page, errors } = await consoles.openLoggedIn(third)
  const other = (await consoles.openLoggedIn(master)).page
  await page.getByRole('button', { name: `Switch over to ${next.address}` }).click()
  const action = page.getByRole('region', { name: `Switch over to ${next.address}` })
  await action
    .getByText(`The current master is ${master.address}; the new master will be ${next.address}.`, {
      exact: true,
    })
    .waitFor()
  expect(await findA11yViolations(page)).toEqual([])
  expect((await consoles.cluster.master()).address).toBe(master.address)

  await action.getByRole('button', { name: `Switch over to ${next.address}` }).click()
  await action.getByText('Done', { exact: true }).waitFor()
  await action.getByText(/ is the master, .* are its replicas; all three agree\.$/).waitFor()
  const expected = [master, next, third].map(
    (server) => `${server.address} ${server === next ? 'master' : 'replica'} ok`,
  )
  for (const shown of [page, other])
    await until('the page has the new roles', async () => {
      expect(await readServerCards(shown)).toEqual(expect.arrayContaining(expected))
      return true
    })
  const log = () => readFileSync(third.paths.logs['cts-auth'], 'utf8')
  await until('it is logged', () => log().includes('netq config ts add server, by root in the console'))

  const { page: masterPage } = await consoles.openLoggedIn(next)
  await masterPage.getByRole('button', { name: `Step down on ${next.address}` }).click()
  const stepping = masterPage.getByRole('region', { name: `Step down on ${next.address}` })
  await stepping.getByRole('button', { name: `Step down on ${next.address}` }).click()
  await stepping
    .getByText(/ is the master(; .* can now be stopped\.$|, but not all servers confirmed)/)
    .waitFor()
  await stepping.getByText('Done', { exact: true }).waitFor()
  expect(errors).toEqual([])
})

it('shows a preview and asks for confirmation before an irreversible action', async () => {
  const [, server] = await getServersByRole()
  consoles.startAgent('leaf01', ntpTable, [{ ntpApp: 'chrony', ntpSync: 'no' }])
  const { page } = await consoles.openLoggedIn(server, { path: '/terminal' })
  // The page fetches only once, so wait for the failure itself: a host without data is listed too.
  await until('the check has failed', async () => {
    const response = await page.request.get('/api/v1/check-ntp')
    expect(await response.json()).toMatchObject({ failedNodes: [{ hostname: 'leaf01' }] })
    return true
  })
  await goToPage(page, 'Validation')
  await page.getByRole('link', { name: /^ntp .* 1 failed/ }).click()
  await page.getByRole('button', { name: 'Suppress failures' }).click()
  const suppressing = page.getByRole('region', { name: 'Suppress failures' })
  expect(await suppressing.getByLabel('Host').inputValue()).toBe('leaf01')
  expect(await findA11yViolations(page)).toEqual([])
  await suppressing.getByLabel('Duration').fill('')
  await suppressing.getByLabel('Host').fill('spine*')
  await suppressing.getByRole('button', { name: 'Suppress failures' }).click()
  await suppressing.getByText('Failed', { exact: true }).waitFor()
  expect(await suppressing.getByRole('listitem').allTextContents()).toEqual([
    expect.stringContaining('Nothing was changed.'),
  ])
  await suppressing.getByLabel('Duration').fill('2h')
  await suppressing.getByLabel('Host').fill('leaf01')
  await suppressing.getByRole('button', { name: 'Suppress failures' }).click()
  await suppressing
    .getByText(/^Added suppression ntp-leaf01: check ntp ignores these failures until /)
    .waitFor()
  await page.getByRole('heading', { name: 'Suppressed failures' }).waitFor()
  const { output } = await postCommand(page, ['show', 'suppression'])
  expect(JSON.stringify(output)).toContain(`root on ${server.address}`)

  await goToPage(page, 'Cluster')
  await page.getByRole('button', { name: 'Reset the Sentinels' }).click()
  const rebuilding = page.getByRole('region', { name: 'Reset the Sentinels' })
  await rebuilding.getByText(/^The Sentinels on .* would be restarted one at a time/).waitFor()
  await rebuilding.getByRole('button', { name: 'Reset the Sentinels' }).click()
  await rebuilding.getByText(/^The Sentinels on .* will be restarted one at a time/).waitFor()
  await rebuilding.getByText('Done', { exact: true }).waitFor()
})

it('shows in the setup that the cluster is formed', async () => {
  const { page, errors } = await consoles.openLoggedIn(await consoles.cluster.master(), { path: '/settings' })
  await findSetupMark(page, 'Grow to three servers', 'Done').waitFor()
  expect(await page.getByText('Form a cluster').count()).toBe(0)
  expect(errors).toEqual([])
})

it('rejects every change from a read-only user, on every route', async () => {
  const [, server] = await getServersByRole()
  const { page } = await consoles.openLoggedIn(server, { user: 'nobody' })
  await page.getByText(/^nobody has read-only access\. To make changes, log in/).waitFor()
  expect(await page.getByRole('button', { name: /^Switch over / }).count()).toBe(0)
  expect(await findA11yViolations(page)).toEqual([])
  const { output } = await postCommand(page, ['config', 'ts', 'step-down'])
  expect(output).toEqual([
    {
      err: 'nobody has read-only access. netq config ts step-down requires a login on this server as a member of the netq group (log in again if cts-auth has restarted). Nothing was changed.\n',
    },
    { exit: 1 },
  ])
  expect(await postCommand(page, ['show', 'agents'])).toMatchObject({ status: 200 })
  expect(
    (await postAction(page, { words: ['config', 'ts', 'step-down'], preview: false })).output,
  ).toMatchObject([{ step: { code: 'may-only-look' } }, { result: { outcome: 'failed' } }])

  const [{ value: session } = { value: '' }] = await page.context().cookies()
  const changes = listPrivilegedRoutes().map(({ path }) => path)
  expect(changes.length).toBeGreaterThan(15)
  for (const path of changes) {
    for (const [shown, code] of [
      [session, 'may-only-look'],
      [`${session}x`, 'not-logged-in'],
      [undefined, 'not-an-administrator'],
    ]) {
      const response = await postToDaemon(server.paths.ctsAuthSocket, path, {}, 10_000, shown)
      expect([response.status, JSON.parse(await text(response.body)).code], path).toEqual([403, code])
    }
  }
})

it('accepts commands only from its own origin and from logged-in users', async () => {
  const [master, server] = await getServersByRole()
  const { page } = await consoles.openLoggedIn(server, { path: '/terminal' })
  const words = ['config', 'ts', 'step-down']
  expect((await postCommand(page, words, { origin: 'https://elsewhere.example' })).status).toBe(403)
  expect((await postCommand(page, words, { origin: toConsoleUrl(master) })).status).toBe(403)
  expect((await postCommand(page, ['show', 1])).status).toBe(400)
  expect((await postCommand(page, ['x'.repeat(20_000)])).status).toBe(400)
  const action = { words, preview: false }
  expect((await postAction(page, action, { origin: 'https://elsewhere.example' })).status).toBe(403)
  expect((await postAction(page, { words })).status).toBe(400)
  await page.context().clearCookies()
  expect((await postAction(page, action)).status).toBe(401)
  expect((await postCommand(page, words)).status).toBe(401)
  expect(await consoles.cluster.master()).toBe(master)
})

it('has a terminal that runs only netq commands, with completion', async () => {
  const [, server] = await getServersByRole()
  const { page, errors } = await consoles.openLoggedIn(server, { path: '/terminal' })
  const line = page.getByLabel('netq', { exact: true })
  const last = page.locator('.terminal pre').last()
  const enter = async (typed: string) => {
    await line.fill(typed)
    await line.press('Enter')
    await page.locator('.command-line').last().filter({ hasText: typed }).waitFor()
    await until(`${typed} has output`, async () => (await last.textContent()) !== '')
    await page.locator('[role=log][aria-busy=false]').waitFor()
    return (await last.textContent())!
  }
  for (const typed of ['ls -la', 'sh', '$(id)', '| id', '__complete show', '--on ts01 show agents'])
    expect(await enter(typed), typed).toMatch(/^netq: /)
  // These commands act on the local machine, so the console does not offer them.
  for (const typed of ['config show server', 'config restart agent', 'resolve', 'completion bash'])
    expect(await enter(typed), typed).toMatch(/^netq: .*(unexpected|unknown command|is incomplete)/)
  expect(await enter('netq config ts show server')).toContain(server.address)
  expect(await findA11yViolations(page)).toEqual([])

  await line.fill('config ts step')
  await line.press('Tab')
  await until('the word is complete', async () => (await line.inputValue()) === 'config ts step-down ')
  await line.fill('show s')
  await line.press('Tab')
  await page.getByRole('button', { name: 'suppression' }).click()
  expect(await line.inputValue()).toBe('show suppression ')
  await line.press('ArrowUp')
  expect(await line.inputValue()).toBe('netq config ts show server')
  expect(errors).toEqual([])
})

/** Fills in and runs an action of the cluster page, and returns its steps and outcome. */
async function runAction(page: Page, title: string, fields: Record<string, string> = {}, hasPreview = false) {
  await page.getByRole('button', { name: title }).click()
  const action = page.getByRole('region', { name: title })
  for (const [label, value] of Object.entries(fields)) await action.getByLabel(label).fill(value)
  if (hasPreview) await action.getByRole('button', { name: 'Preview' }).click()
  await action.getByRole('button', { name: title }).click()
  await action.locator('.state').waitFor()
  const output = (await action.locator('li, .state').allTextContents()).join('\n').trim()
  await action.getByRole('button', { name: 'Close' }).click()
  return output
}

it('silences a host and tests a channel', async () => {
  const [master] = await getServersByRole()
  await master.services.start('netq-notifier')
  const { page, errors } = await consoles.openLoggedIn(master)
  expect(await runAction(page, 'Silence a host', { Host: 'leaf07' })).toMatch(/\bDone$/)
  expect((await consoles.cluster.netq(master.name, 'show', 'channels')).out).toContain('leaf07')
  expect(await runAction(page, 'Test a channel', { Channel: 'nowhere' })).toMatch(/Failed$/)
  expect(await runAction(page, 'Test a channel', { Channel: 'syslog' })).toMatch(/\bDone$/)
  expect(errors).toEqual([])
})

it('creates and restores a backup', async () => {
  const [, replica] = await getServersByRole()
  const { page, errors } = await consoles.openLoggedIn(replica)
  const [file = ''] = /\S+\.gz/.exec(await runAction(page, 'Back up now')) ?? []
  expect(await runAction(page, 'Restore a backup', { Backup: file }, true)).toMatch(/\bDone$/)
  const { output } = await postCommand(page, ['config', 'ts', 'restore', '/etc/shadow'])
  expect(JSON.stringify(output)).toContain('The console can only restore backups listed by')
  expect(errors).toEqual([])
})

it('replaces a failed server from its card', async () => {
  const [master, replica, lost] = await getServersByRole()
  const { page, errors } = await consoles.openLoggedIn(replica)
  const newServer = await consoles.cluster.newServer('ts04')
  await lost.kill()
  const list = [master, replica, newServer].map(({ address }) => address)
  const joining = consoles.cluster.netq('ts04', 'config', 'ts', 'add', 'server', ...list)
  expect(await runAction(page, `Replace ${lost.address}`, { 'New server': newServer.address }, true)).toMatch(
    /\bDone$/,
  )
  await joining
  await until('the page shows the new server', async () =>
    (await readServerCards(page)).includes(`${newServer.address} replica ok`),
  )
  expect(errors).toEqual([])
})

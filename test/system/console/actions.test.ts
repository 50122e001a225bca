import { readFileSync } from 'node:fs'
import { text } from 'node:stream/consumers'
import type { Page } from 'playwright-core'
import { afterAll, beforeAll, beforeEach, expect, it } from 'vitest'
import type { LabServer } from '../../../lab/cluster/server.ts'
import { post } from '../../../src/cli/core/http-client.ts'
import type { ConsoleOutput } from '../../../src/model/protocol/console.ts'
import { AUDIT_NAMES, SERVICE_ROUTES } from '../../../src/server/auth/authorize.ts'
import { ntpTable } from '../../../src/tables/host/ntp.ts'
import { needsBrowser, obstaclesOn } from '../../support/browser.ts'
import { Consoles, consoleOf, serversOn } from '../../support/console.ts'
import { until } from '../../support/until.ts'

const consoles = new Consoles()

beforeEach(needsBrowser)
beforeAll(() => consoles.start())
afterAll(() => consoles.end())

/** The master, and two others. */
async function roles(): Promise<[LabServer, LabServer, LabServer]> {
  const master = await consoles.cluster.master()
  return [master, ...consoles.cluster.servers.filter((server) => server !== master)] as [
    LabServer,
    LabServer,
    LabServer,
  ]
}

/** Asks the console for a command, as its page does. */
async function command(page: Page, words: readonly unknown[], headers: Record<string, string> = {}) {
  const origin = new URL(page.url()).origin
  const data = JSON.stringify({ words })
  const answer = await page.request.post('/console/command', { data, headers: { origin, ...headers } })
  const lines = (await answer.text()).trim().split('\n')
  return { status: answer.status(), said: lines.map((line) => JSON.parse(line) as ConsoleOutput) }
}

it('makes another server the master by a button, and shows it on all three consoles', async () => {
  const [master, next, third] = await roles()
  const { page, wrong } = await consoles.visitor(third)
  const other = (await consoles.visitor(master)).page
  await page.getByRole('button', { name: `Make ${next.address} the master` }).click()
  const action = page.getByRole('region', { name: `Make ${next.address} the master` })
  await action
    .getByText(`${master.address} is the master now; ${next.address} is to be the master.`, { exact: true })
    .waitFor()
  expect(await obstaclesOn(page)).toEqual([])
  expect((await consoles.cluster.master()).address).toBe(master.address)

  await action.getByRole('button', { name: `Make ${next.address} the master` }).click()
  await action.getByText('Done', { exact: true }).waitFor()
  await action.getByText(/ is the master, .* are its replicas; all three agree\.$/).waitFor()
  const wanted = [master, next, third].map(
    (server) => `${server.address} ${server === next ? 'master' : 'replica'} ok`,
  )
  for (const shown of [page, other])
    await until('the page has the new roles', async () => {
      expect(await serversOn(shown)).toEqual(expect.arrayContaining(wanted))
      return true
    })
  const log = () => readFileSync(third.paths.logs['cts-auth'], 'utf8')
  await until('it is logged', () => log().includes('netq config ts add server, by root in the console'))

  const { page: own } = await consoles.visitor(next)
  await own.getByRole('button', { name: `Step down on ${next.address}` }).click()
  const stepping = own.getByRole('region', { name: `Step down on ${next.address}` })
  await stepping.getByRole('button', { name: `Step down on ${next.address}` }).click()
  await stepping.getByText(/ is the master(; .* may be stopped\.$|, and not all servers agree)/).waitFor()
  await stepping.getByText('Done', { exact: true }).waitFor()
  expect(wrong).toEqual([])
})

it('asks again, with the plan in sight, before what cannot be undone', async () => {
  const [, server] = await roles()
  consoles.agent('leaf01', ntpTable, [{ ntpApp: 'chrony', ntpSync: 'no' }])
  const { page } = await consoles.visitor(server)
  // The page asks once; a host of which nothing is known is named, too.
  await until('the check has failed', async () => {
    const answer = await page.request.get('/api/v1/check-ntp')
    expect(await answer.json()).toMatchObject({ failedNodes: [{ hostname: 'leaf01' }] })
    return true
  })
  await page.getByRole('link', { name: 'Validation', exact: true }).click()
  await page.getByRole('link', { name: /^ntp .* 1 failed/ }).click()
  await page.getByRole('button', { name: 'Suppress failures' }).click()
  const suppressing = page.getByRole('region', { name: 'Suppress failures' })
  expect(await suppressing.getByLabel('Host').inputValue()).toBe('leaf01')
  expect(await obstaclesOn(page)).toEqual([])
  await suppressing.getByRole('button', { name: 'Suppress failures' }).click()
  await suppressing.getByText(/^ntp-leaf01: check ntp does not count these failures until /).waitFor()
  await page.getByRole('heading', { name: 'What is suppressed' }).waitFor()
  const { said } = await command(page, ['config', 'ts', 'show', 'suppression'])
  expect(JSON.stringify(said)).toContain(`root on ${server.address}`)

  await page.getByRole('link', { name: 'Cluster' }).click()
  await page.getByRole('button', { name: 'Rebuild the Sentinels' }).click()
  const rebuilding = page.getByRole('region', { name: 'Rebuild the Sentinels' })
  await rebuilding.getByText(/^The Sentinels of .* would be restarted, one after the other/).waitFor()
  await rebuilding.getByRole('button', { name: 'Rebuild the Sentinels' }).click()
  await rebuilding.getByText(/^The Sentinels of .* are restarted, one after the other/).waitFor()
  await rebuilding.getByText('Done', { exact: true }).waitFor()
})

it('lets nobody change anything who may only look, by whatever way it is asked', async () => {
  const [, server] = await roles()
  const { page } = await consoles.visitor(server, 'nobody')
  await page.getByText(/^nobody may look, and not change anything: that takes a log-in/).waitFor()
  expect(await page.getByRole('button', { name: /^Make / }).count()).toBe(0)
  expect(await obstaclesOn(page)).toEqual([])
  const { said } = await command(page, ['config', 'ts', 'step-down'])
  expect(said).toEqual([
    {
      err: 'nobody may look, and not change anything: netq config ts step-down takes a log-in on this server with an account of its group netq, and another one when cts-auth has restarted. Nothing was changed.\n',
    },
    { exit: 1 },
  ])
  expect(await command(page, ['show', 'agents'])).toMatchObject({ status: 200 })

  const [{ value: session } = { value: '' }] = await page.context().cookies()
  const changes = Object.keys(AUDIT_NAMES).filter((path) => !SERVICE_ROUTES.includes(path))
  expect(changes.length).toBeGreaterThan(15)
  for (const path of changes) {
    for (const [shown, code] of [
      [session, 'may-only-look'],
      [`${session}x`, 'not-logged-in'],
      [undefined, 'not-an-administrator'],
    ]) {
      const answer = await post(server.paths.ctsAuthSocket, path, {}, 10_000, shown)
      expect([answer.status, JSON.parse(await text(answer.body)).code], path).toEqual([403, code])
    }
  }
})

it('takes commands from its own pages only, and from those who are logged in', async () => {
  const [master, server] = await roles()
  const { page } = await consoles.visitor(server)
  const words = ['config', 'ts', 'step-down']
  expect((await command(page, words, { origin: 'https://elsewhere.example' })).status).toBe(403)
  expect((await command(page, words, { origin: consoleOf(master) })).status).toBe(403)
  expect((await command(page, ['show', 1])).status).toBe(400)
  expect((await command(page, ['x'.repeat(20_000)])).status).toBe(400)
  await page.context().clearCookies()
  expect((await command(page, words)).status).toBe(401)
  expect(await consoles.cluster.master()).toBe(master)
})

it('has a terminal that runs netq, with completion, and nothing else', async () => {
  const [, server] = await roles()
  const { page, wrong } = await consoles.visitor(server)
  await page.getByRole('link', { name: 'Terminal' }).click()
  const line = page.getByLabel('netq', { exact: true })
  const last = page.locator('.terminal pre').last()
  const enter = async (typed: string) => {
    await line.fill(typed)
    await line.press('Enter')
    await page.locator('.typed').last().filter({ hasText: typed }).waitFor()
    await until(`${typed} is answered`, async () => (await last.textContent()) !== '')
    await page.locator('[role=log][aria-busy=false]').waitFor()
    return (await last.textContent())!
  }
  for (const typed of ['ls -la', 'sh', '$(id)', '| id', '__complete show', '--on ts01 show agents'])
    expect(await enter(typed), typed).toMatch(/^netq: /)
  // These are of the machine where they are typed.
  for (const typed of ['config show server', 'config restart agent', 'resolve', 'completion bash'])
    expect(await enter(typed), typed).toMatch(/^netq: .*(is not understood|there is no command|not complete)/)
  expect(await enter('netq config ts show server')).toContain(server.address)
  expect(await obstaclesOn(page)).toEqual([])

  await line.fill('config ts step')
  await line.press('Tab')
  await until('the word is complete', async () => (await line.inputValue()) === 'config ts step-down ')
  await line.fill('config ts show s')
  await line.press('Tab')
  await page.getByRole('button', { name: 'suppression' }).click()
  expect(await line.inputValue()).toBe('config ts show suppression ')
  await line.press('ArrowUp')
  expect(await line.inputValue()).toBe('netq config ts show server')
  expect(wrong).toEqual([])
})

/** Fills in an action of the cluster's page, and has it done. @returns what it said */
async function press(page: Page, title: string, fields: Record<string, string> = {}, isPlanned = false) {
  await page.getByRole('button', { name: title }).click()
  const action = page.getByRole('region', { name: title })
  for (const [label, value] of Object.entries(fields)) await action.getByLabel(label).fill(value)
  if (isPlanned) await action.getByRole('button', { name: 'What would it do?' }).click()
  await action.getByRole('button', { name: title }).click()
  await action.locator('.state').waitFor()
  const said = (await action.locator('li, .state').allTextContents()).join('\n').trim()
  await action.getByRole('button', { name: 'Close' }).click()
  return said
}

it('silences a host and tests a channel by their buttons', async () => {
  const [master] = await roles()
  await master.services.start('netq-notifier')
  const { page, wrong } = await consoles.visitor(master)
  expect(await press(page, 'Silence a host', { Host: 'leaf07' })).toMatch(/\bDone$/)
  expect((await consoles.cluster.netq(master.name, 'config', 'ts', 'show', 'notifier')).out).toContain(
    'leaf07',
  )
  expect(await press(page, 'Test a channel', { Channel: 'nowhere' })).toMatch(/Not done$/)
  expect(await press(page, 'Test a channel', { Channel: 'syslog' })).toMatch(/\bDone$/)
  expect(wrong).toEqual([])
})

it('makes a backup and restores it by their buttons', async () => {
  const [, replica] = await roles()
  const { page, wrong } = await consoles.visitor(replica)
  const [file = ''] = /\S+\.gz/.exec(await press(page, 'Back up now')) ?? []
  expect(await press(page, 'Restore a backup', { Backup: file }, true)).toMatch(/\bDone$/)
  const { said } = await command(page, ['config', 'ts', 'restore', '/etc/shadow'])
  expect(JSON.stringify(said)).toContain('The console restores only what')
  expect(wrong).toEqual([])
})

it('replaces a server that is lost by the button on its card', async () => {
  const [master, replica, lost] = await roles()
  const { page, wrong } = await consoles.visitor(replica)
  const fresh = await consoles.cluster.newServer('ts04')
  await lost.kill()
  const list = [master, replica, fresh].map(({ address }) => address)
  const typedThere = consoles.cluster.netq('ts04', 'config', 'ts', 'add', 'server', ...list)
  expect(await press(page, `Replace ${lost.address}`, { 'New server': fresh.address }, true)).toMatch(
    /\bDone$/,
  )
  await typedThere
  await until('the page has it', async () => (await serversOn(page)).includes(`${fresh.address} replica ok`))
  expect(wrong).toEqual([])
})

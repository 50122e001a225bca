import { execFileSync } from 'node:child_process'
import { once } from 'node:events'
import { writeFileSync } from 'node:fs'
import { request } from 'node:https'
import { join } from 'node:path'
import { text } from 'node:stream/consumers'
import { connect } from 'node:tls'
import type { Page } from 'playwright-core'
import { afterAll, beforeAll, beforeEach, expect, it, onTestFinished } from 'vitest'
import { installFakePam, PASSWORD, writePamConfig } from '../../../lab/cluster/fake-pam.ts'
import type { LabServer } from '../../../lab/cluster/server.ts'
import { goToPage, logIn } from '../../../lab/util/browser.ts'
import { INVALID_CREDENTIALS_MESSAGE } from '../../../src/base/platform/native/pam.ts'
import { CONSOLE_PORT } from '../../../src/protocol/console/console-api.ts'
import type { Row } from '../../../src/tables/core/table.ts'
import { linkTable } from '../../../src/tables/link/link.ts'
import { findA11yViolations, needsBrowser } from '../../support/browser.ts'
import { readServerCards, TestConsoles, toConsoleUrl } from '../../support/console.ts'
import { setReaders } from '../../support/readers.ts'
import { until } from '../../support/until.ts'

const consoles = new TestConsoles()

beforeEach(needsBrowser)
beforeAll(() => consoles.start())
afterAll(() => consoles.end())

const toInterfaceRow = (name: string): Row => ({
  interface: name,
  type: 'swp',
  state: 'up',
  adminState: 'up',
  vrf: 'default',
})

it('logs in valid accounts, rejects others, and serves no data without a session', async () => {
  const [ts01, ts02] = consoles.cluster.servers as [LabServer, LabServer]
  const { page, errors } = await consoles.open(ts01)
  await logIn(page, 'root', 'guessed')
  await page.getByText(INVALID_CREDENTIALS_MESSAGE).waitFor()
  for (const path of ['/console/session', '/console/cluster', '/console/changes', '/api/v1/agents'])
    expect((await page.request.get(path)).status(), path).toBe(401)

  await logIn(page, 'root', PASSWORD)
  await page.getByRole('region', { name: 'Network status' }).waitFor()
  expect(await findA11yViolations(page)).toEqual([])
  const [cookie] = await page.context().cookies()
  expect(cookie).toMatchObject({ name: '__Host-netq', httpOnly: true, secure: true, sameSite: 'Strict' })
  const headers = { cookie: `${cookie!.name}=${cookie!.value}` }
  const session = (server: LabServer) =>
    page.request.get(`${toConsoleUrl(server)}/console/session`, { headers })
  expect(await (await session(ts02)).json()).toMatchObject({ user: 'root', server: ts02.address })

  const other = { ...headers, origin: 'https://elsewhere.example' }
  expect((await page.request.delete('/console/session', { headers: other })).status()).toBe(403)
  await page.getByRole('button', { name: 'Log out' }).click()
  await page.getByLabel('Password').waitFor()
  expect((await session(ts01)).status()).toBe(401)
  await until(
    'the session has ended on the other servers',
    async () => (await session(ts02)).status() === 401,
  )
  expect(errors).toEqual([])
})

it('mentions a locked account as a possible cause of a failed login', async () => {
  const [{ paths }] = consoles.cluster.servers as [LabServer]
  const lock = `pam_faillock.so dir=${join(paths.root, 'faillock')} deny=2 unlock_time=600 even_deny_root`
  onTestFinished(() => installFakePam(PASSWORD, paths))
  writePamConfig(
    paths,
    `auth requisite ${lock} preauth silent`,
    `auth [success=1 default=ignore] pam_exec.so expose_authtok quiet ${join(paths.root, 'check')}`,
    `auth [default=die] ${lock} authfail`,
    'auth required pam_permit.so',
    'account required pam_permit.so',
  )
  const { page } = await consoles.open(consoles.cluster.servers[0]!)
  for (const password of ['guessed', 'guessed again', PASSWORD]) {
    const responded = page.waitForResponse((response) => response.request().method() === 'POST')
    await logIn(page, 'root', password)
    expect((await responded).status(), password).toBe(403)
    await page.getByText(INVALID_CREDENTIALS_MESSAGE).waitFor()
  }
  installFakePam(PASSWORD, paths)
  await logIn(page, 'root', PASSWORD)
  await page.getByRole('region', { name: 'Network status' }).waitFor()
})

it('asks for a one-time code, and shows the login page on every server once the account is locked', async () => {
  const [, other, issuer] = consoles.cluster.servers as [LabServer, LabServer, LabServer]
  const { paths } = issuer
  const usersFile = join(paths.root, 'oath')
  const secret = 'a1'.repeat(20)
  // No server has such an account, so only the one that verified the password can know of the lock.
  writeFileSync(usersFile, `HOTP/T30 night-shift - ${secret}\n`)
  setReaders(paths, 'nobody', 'night-shift')
  onTestFinished(() => installFakePam(PASSWORD, paths))
  writePamConfig(
    paths,
    `auth requisite pam_exec.so expose_authtok quiet ${join(paths.root, 'check')}`,
    'auth optional pam_echo.so <b>Authorized</b> use only.',
    `auth required pam_oath.so usersfile=${usersFile} window=2`,
    'account required pam_permit.so',
  )
  const { page, errors } = await consoles.open(issuer)
  const answer = async (code: string) => {
    await page.getByLabel('One-time password (OATH)').fill(code)
    await page.getByRole('button', { name: 'Continue' }).click()
  }
  await logIn(page, 'night-shift', PASSWORD)
  await page.getByText('<b>Authorized</b> use only.').waitFor()
  expect(await findA11yViolations(page)).toEqual([])
  expect(await page.context().cookies()).toEqual([])
  await answer('abcdef')
  await page.getByText(INVALID_CREDENTIALS_MESSAGE).waitFor()
  await logIn(page, 'night-shift', PASSWORD)
  await answer(execFileSync('oathtool', ['--totp', secret], { encoding: 'utf8' }).trim())
  await page.getByRole('region', { name: 'Network status' }).waitFor()

  const [{ name, value }] = await page.context().cookies()
  const url = toConsoleUrl(other)
  await page.context().addCookies([{ name, value, url, secure: true, httpOnly: true }])
  const terminal = await page.context().newPage()
  await terminal.goto(`${url}/terminal`)
  await terminal.getByRole('button', { name: 'Log out' }).waitFor()
  writePamConfig(paths, 'account required pam_deny.so')
  for (const current of [page, terminal])
    await current.getByText('your account was locked').waitFor({ timeout: 60_000 })
  await terminal.getByLabel('Password').waitFor()
  expect(errors).toEqual([])
})

const TYPED_SECRET = 'typed-by-the-first-user'

/** Opens a further tab with a command in its terminal, and with entries in both kinds of storage. */
async function openUsedTerminal(page: Page): Promise<Page> {
  const tab = await page.context().newPage()
  await tab.goto('/cluster')
  await expect.poll(() => tab.evaluate('localStorage.length')).toBe(1)
  await goToPage(tab, 'Terminal')
  await tab.locator('#line').fill(`show ${TYPED_SECRET}`)
  await tab.keyboard.press('Enter')
  await tab.getByText('exit status').waitFor()
  await tab.evaluate('sessionStorage.draft = window.cached = "private"')
  return tab
}

async function expectLoggedOut(tab: Page): Promise<void> {
  await tab.getByLabel('Password').waitFor({ timeout: 60_000 })
  expect(await tab.evaluate('[localStorage.length, sessionStorage.length, "cached" in window]')).toEqual([
    0,
    0,
    false,
  ])
}

async function expectEmptyTerminal(tab: Page): Promise<void> {
  await goToPage(tab, 'Terminal')
  await tab.getByText('Press Tab to complete').waitFor()
  await tab.locator('#line').press('ArrowUp')
  expect(await tab.locator('#line').inputValue()).toBe('')
}

/** Returns a function that tries the page's current session on a server, as a copy of its cookie would. */
async function copySession(page: Page): Promise<(server: LabServer) => Promise<number>> {
  const [{ name, value }] = await page.context().cookies()
  const options = { headers: { cookie: `${name}=${value}` }, rejectUnauthorized: false, agent: false }
  return async (server) => {
    const [response] = await once(
      request(`${toConsoleUrl(server)}/console/session`, options).end(),
      'response',
    )
    return response.resume().statusCode
  }
}

it('a logout leaves nothing in any tab, nor behind the Back button', async () => {
  const { page, errors } = await consoles.openLoggedIn(consoles.cluster.servers[1]!)
  const tab = await openUsedTerminal(page)
  for (const path of ['/console/session', '/console/cluster', '/console/configuration', '/api/v1/agents'])
    expect((await page.request.get(path)).headers()['cache-control'], path).toBe('no-store')
  await page.getByRole('button', { name: 'Log out' }).click()
  for (const current of [page, tab]) await expectLoggedOut(current)
  expect(await page.context().cookies()).toEqual([])
  await tab.goBack()
  await expectLoggedOut(tab)
  await logIn(tab, 'nobody', PASSWORD)
  await expectEmptyTerminal(tab)
  expect(errors).toEqual([])
})

it('refuses an account without a group, and leaves nothing when it loses its group', async () => {
  const server = consoles.cluster.servers[2]!
  const { page, errors } = await consoles.open(server)
  await logIn(page, 'daemon', PASSWORD)
  await page.getByText(/: sudo adduser daemon netq-reader$/).waitFor()
  expect(await page.context().cookies()).toEqual([])
  setReaders(server.paths, 'nobody', 'daemon')
  await logIn(page, 'daemon', PASSWORD)
  await page.getByRole('button', { name: 'Log out' }).waitFor()
  const tab = await openUsedTerminal(page)
  setReaders(server.paths, 'nobody')
  await expectLoggedOut(tab)
  await tab.getByText('denied access').waitFor()
  await logIn(tab, 'root', PASSWORD)
  await expectEmptyTerminal(tab)
  expect(errors).toEqual([])
})

it("empties the first user's tabs when another user logs in", async () => {
  const { page } = await consoles.open(consoles.cluster.servers[1]!)
  const stale = await page.context().newPage()
  await stale.goto('/')
  await stale.getByLabel('Password').waitFor()
  await logIn(page, 'root', PASSWORD)
  await page.getByRole('button', { name: 'Log out' }).waitFor()
  const tab = await openUsedTerminal(page)
  await logIn(stale, 'nobody', PASSWORD)
  await tab.getByTitle('nobody has the role reader').waitFor()
  expect(await tab.evaluate('[sessionStorage.length, "cached" in window]')).toEqual([0, false])
  await expectEmptyTerminal(tab)
})

it('empties a page that the browser keeps for its Back button, and loads it again on return', async () => {
  const { page } = await consoles.openLoggedIn(consoles.cluster.servers[1]!)
  // Playwright turns that cache off.
  const dispatch = (type: string) =>
    page.evaluate(`dispatchEvent(new PageTransitionEvent('${type}', { persisted: true }))`)
  await dispatch('pagehide')
  expect(await page.getByRole('main').count()).toBe(0)
  await dispatch('pageshow')
  await page.getByRole('heading', { name: 'Cluster' }).waitFor()
})

it.each(['netq-gui', 'cts-auth'] as const)(
  'says that a logout is not complete while %s is down, and completes it afterward',
  async (service) => {
    const [other, server] = consoles.cluster.servers as [LabServer, LabServer]
    const { page, errors } = await consoles.openLoggedIn(server)
    const tab = await openUsedTerminal(page)
    const fetchStatus = await copySession(page)
    await server.services.kill(service)
    await page.getByRole('button', { name: 'Log out' }).click()
    for (const current of [page, tab]) await current.getByText('has not confirmed the logout').waitFor()
    expect(await tab.content()).not.toContain(TYPED_SECRET)
    expect(await findA11yViolations(page)).toEqual([])
    await server.services.start(service)
    for (const current of [page, tab]) await expectLoggedOut(current)
    await until('the session has ended everywhere', async () => (await fetchStatus(other)) === 401)
    expect(errors).toEqual([])
  },
)

it('ends the session at the next request if the tab was closed after a logout that failed', async () => {
  const server = consoles.cluster.servers[2]!
  const { page } = await consoles.openLoggedIn(server)
  const fetchStatus = await copySession(page)
  await page.context().setOffline(true)
  await page.getByRole('button', { name: 'Log out' }).click()
  await page.getByText('has not confirmed the logout').waitFor()
  await page.goto('about:blank')
  await page.context().setOffline(false)
  expect(await fetchStatus(server)).toBe(200)
  expect((await page.goto('/api/v1/agents'))!.status()).toBe(401)
  expect(await fetchStatus(server)).toBe(401)
  expect(await page.context().cookies()).toEqual([])
})

it('stays available while other clients send slowly, and disconnects them', async () => {
  const [server] = consoles.cluster.servers as [LabServer]
  const partialRequests = [
    'GET / HTTP/1.1\r\nhost: x\r\nx: ',
    'POST /console/session HTTP/1.1\r\nhost: x\r\norigin: https://x\r\ncontent-length: 99\r\n\r\n{',
  ]
  const slow = Array.from({ length: 40 }, (_, i) => {
    const to = { host: server.address, port: CONSOLE_PORT, localAddress: '127.0.0.9' }
    const socket = connect({ ...to, rejectUnauthorized: false })
    // Writes fail once the server has closed the connection.
    socket.on('error', () => {})
    const dripTimer = setInterval(() => socket.write('x'), 500)
    const closed = new Promise<void>((resolve) => socket.once('close', () => resolve()))
    const open = new Promise<void>((resolve) => socket.once('secureConnect', () => resolve()))
    open.then(() => socket.write(partialRequests[i % 2]!))
    return { closed: closed.then(() => clearInterval(dripTimer)), open: Promise.race([open, closed]) }
  })
  await Promise.all(slow.map(({ open }) => open))
  const { page } = await consoles.openLoggedIn(server)
  await page.getByRole('heading', { name: 'Cluster' }).waitFor()
  await Promise.all(slow.map(({ closed }) => closed))
})

it('redirects from port 9000', async () => {
  const [{ address }] = consoles.cluster.servers as [LabServer]
  await until('the port is open', async () => {
    const { status, headers } = await fetch(`http://${address}:9000/cluster?around=2h`, {
      redirect: 'manual',
    })
    expect([status, headers.get('location')]).toEqual([308, `https://${address}:9443/cluster?around=2h`])
    return true
  })
})

it('does not adopt a client-chosen session, and serves no files outside its bundle', async () => {
  const [server] = consoles.cluster.servers as [LabServer]
  const { page } = await consoles.open(server)
  const chosenCookie = {
    name: '__Host-netq',
    value: 'chosen-by-others',
    url: toConsoleUrl(server),
    secure: true,
  }
  await page.context().addCookies([{ ...chosenCookie, httpOnly: true, sameSite: 'Strict' }])
  expect((await page.request.get('/console/session')).status()).toBe(401)
  await logIn(page, 'root', PASSWORD)
  await page.getByRole('region', { name: 'Network status' }).waitFor()
  const cookies = await page.context().cookies()
  expect(cookies.map(({ value }) => value)).toEqual([expect.not.stringContaining('chosen')])

  // Sends the path verbatim; a browser would normalize it first.
  const raw = (path: string, headers = {}, body = '') =>
    new Promise<string>((resolve) => {
      const method = body === '' ? 'GET' : 'POST'
      const options = { path, method, headers, rejectUnauthorized: false, agent: false }
      const call = request(toConsoleUrl(server), options, (response) => {
        text(response).then(
          (body) => resolve(`${response.statusCode} ${body}`),
          () => resolve('disconnected'),
        )
      })
      call.on('upgrade', () => resolve('upgraded'))
      call.on('error', () => resolve('disconnected'))
      call.end(body)
    })
  for (const path of [
    '/../../../../etc/passwd',
    '/%2e%2e/%2e%2e/etc/passwd',
    '//etc/passwd',
    '/..%2fetc%2fpasswd',
  ])
    expect(await raw(path), path).not.toMatch(/root:/)
  expect(await raw('/console.js/../../package.json')).toMatch(/^404 /)
  const upgrade = { connection: 'Upgrade', upgrade: 'websocket', origin: 'https://elsewhere.example' }
  expect(await raw('/console/session', { ...upgrade, 'sec-websocket-version': '13' })).toMatch(
    /^(401 |disconnected)/,
  )
  expect(await raw('/', { 'x-long': 'x'.repeat(100_000) })).toMatch(/^(431 |disconnected)/)
  const sameOrigin = { origin: toConsoleUrl(server) }
  expect(await raw('/console/session', sameOrigin, 'x'.repeat(1_000_000))).toMatch(
    /^(403 |413 |disconnected)/,
  )
})

it('escapes network data in tables, CSV and SQL results, and shows check results', async () => {
  const names = ['<img src=x onerror=document.title="owned">', '=1+1', 'swp1']
  consoles.startAgent('leaf01', linkTable, names.map(toInterfaceRow))
  const [server] = consoles.cluster.servers as [LabServer]
  await until('the server has them', async () =>
    (await consoles.cluster.netq(server.name, 'leaf01', 'show', 'interfaces', 'count')).out.endsWith(': 3\n'),
  )
  const { page, errors } = await consoles.openLoggedIn(server, { path: '/terminal' })
  await goToPage(page, 'Tables')
  await page.getByRole('cell', { name: 'leaf01' }).waitFor()
  expect(await findA11yViolations(page)).toEqual([])

  await page.goto('/network/interfaces?find=leaf01&sort=-interface')
  const cells = page.locator('td:nth-child(2)')
  await until('the rows are in descending order', async () => {
    expect(await cells.allTextContents()).toEqual(['swp1', '=1+1', names[0]])
    return true
  })
  const download = page.waitForEvent('download')
  await page.getByRole('button', { name: 'CSV' }).click()
  expect(await text(await (await download).createReadStream())).toContain(`"leaf01","up","'=1+1",`)
  await page.getByLabel('Filter rows').fill('onerror')
  await page.getByText('1 of 3 rows').waitFor()
  expect(page.url()).toContain('find=onerror')
  await page.goto(
    `/network/query?sql=${encodeURIComponent('select count(*) as ports, null as master from link')}`,
  )
  await page.getByRole('cell', { name: '3', exact: true }).waitFor()
  const saved = page.waitForEvent('download')
  await page.getByRole('button', { name: 'CSV' }).click()
  expect(await text(await (await saved).createReadStream())).toBe('"ports","master"\r\n"3",""\r\n')

  await goToPage(page, 'Validation')
  await page.getByRole('link', { name: /^agents .* passed/ }).waitFor()
  await page.getByRole('link', { name: /^bgp .* not applicable nothing to check/ }).waitFor()
  expect(await page.locator('.checks .verdict-word').last().textContent()).toBe('not applicable')
  expect(await findA11yViolations(page)).toEqual([])
  await page.getByRole('link', { name: /^agents / }).click()
  await page.getByRole('heading', { name: 'check agents' }).waitFor()
  await page
    .getByText(/: passed\s*1 checked/)
    .first()
    .waitFor()

  await page.getByRole('button', { name: 'Time: Live' }).click()
  await page.getByLabel('Time', { exact: true }).fill('5m')
  await page.keyboard.press('Enter')
  await page.getByRole('button', { name: 'Time: Past' }).waitFor()
  // netq-history is not running in this cluster.
  await page
    .getByText(/^This server has no history/)
    .first()
    .waitFor()
  // A busy server may fail the page's first request.
  await page.route('**/console/changes', (route) => route.fulfill({ body: 'cut off' }), { times: 1 })
  await goToPage(page, 'Cluster')
  await page.getByText(/was the master at|The master at .* is unknown/).waitFor()
  expect(page.url()).toMatch(/\/cluster\?around=20\d\d-/)
  expect(await page.title()).toMatch(/^(\([\d?]+\) )?Cluster/)
  expect(errors).toEqual([])
})

it('shows on every page that netqd is down, with links to the other servers', async () => {
  const [server, other] = consoles.cluster.servers as [LabServer, LabServer]
  const { page } = await consoles.openLoggedIn(server)
  await expect.poll(() => page.evaluate('localStorage.length')).toBe(1)
  await server.services.kill('netqd')
  onTestFinished(() => server.services.start('netqd'))
  const paths = ['/overview', '/alerts', '/network/bgp', '/validation', '/events', '/search?q=leaf01']
  for (const path of [...paths, '/trace?from=leaf01&to=10.0.0.1']) {
    await page.goto(path)
    await page.getByRole('status').getByText(/netqd/).waitFor()
    const link = page.getByRole('link', { name: `Open this page on ${other.address}` })
    expect(await link.getAttribute('href')).toBe(toConsoleUrl(other) + path)
  }
})

it('shows the master through a failover, and marks the status stale when the server stops responding', async () => {
  const master = await consoles.cluster.master()
  const [watched, third] = consoles.cluster.servers.filter((server) => server !== master) as [
    LabServer,
    LabServer,
  ]
  const { page, errors } = await consoles.openLoggedIn(watched)
  const { page: thirdPage } = await consoles.openLoggedIn(third)
  const { page: failedPage } = await consoles.openLoggedIn(master)
  // The failover history shows the same error if it has not loaded yet.
  const waitForStatusError = (current: typeof page, message: string) =>
    current.getByRole('alert').getByText(message).waitFor()
  const lines = (...entries: (readonly [LabServer, string])[]) =>
    entries.map(([{ address }, body]) => `${address} ${body}`).sort()
  for (const current of [page, thirdPage, failedPage])
    await until('all servers are healthy', async () => {
      expect(await readServerCards(current)).toEqual(
        lines([master, 'master ok'], [watched, 'replica ok'], [third, 'replica ok']),
      )
      return true
    })
  await page.getByText(/^\d+\.\d batches\/s$/).waitFor()
  await page.getByText('3/3 (2 required)').waitFor()

  // `npm run bench -- console killed` measures how long this takes.
  await master.kill()
  for (const current of [page, thirdPage])
    await until('one of the others is the master', async () => {
      const seen = await readServerCards(current)
      expect(seen.filter((line) => / master /.test(line))).toEqual([
        expect.not.stringContaining(`${master.address} `),
      ])
      expect(seen.find((line) => line.startsWith(`${master.address} `))).toMatch(/ replica unreachable/)
      return true
    })
  await until('the page of the failed server shows no current master', async () => {
    expect((await readServerCards(failedPage)).join()).not.toMatch(/\d master/)
    return true
  })
  await waitForStatusError(failedPage, `${master.address}:${CONSOLE_PORT} is not responding.`)
  await page.locator('.changes li').first().getByText('failover: the master was lost').waitFor()
  await page.getByText('2/3 (2 required)').waitFor()

  await watched.services.kill('cts-auth')
  await page.getByText(/^Status unknown for /).waitFor()
  await waitForStatusError(page, 'cts-auth is not running on this server; try another server.')
  await watched.services.kill('netq-gui')
  await waitForStatusError(page, `${watched.address}:${CONSOLE_PORT} is not responding.`)
  expect((await readServerCards(page)).join()).toMatch(/was master/)
  expect((await readServerCards(page)).join()).not.toMatch(/\d master/)
  expect(await page.getByRole('link', { name: third.address }).getAttribute('href')).toBe(
    `${toConsoleUrl(third)}/cluster`,
  )
  for (const name of ['cts-auth', 'netq-gui'] as const) await watched.services.start(name)
  await page.getByText('live', { exact: true }).waitFor()
  expect(errors).toEqual([])
})

import { execFile } from 'node:child_process'
import { once } from 'node:events'
import { readFileSync } from 'node:fs'
import { connect, createServer, type Socket } from 'node:net'
import { join } from 'node:path'
import { pipeline } from 'node:stream'
import { text } from 'node:stream/consumers'
import type { Page } from 'playwright-core'
import { afterAll, beforeAll, beforeEach, expect, it, onTestFinished } from 'vitest'
import type { LabServer } from '../../../lab/cluster/server.ts'
import { postToDaemon } from '../../../src/cli/core/http-client.ts'
import { CONSOLE_PORT } from '../../../src/protocol/console/console-api.ts'
import { ntpTable } from '../../../src/tables/host/ntp.ts'
import { skip } from '../../setup/skip.ts'
import { listPrivilegedRoutes } from '../../support/access-table.ts'
import { freshAddresses } from '../../support/addresses.ts'
import { findA11yViolations, hasBrowser, needsBrowser } from '../../support/browser.ts'
import { TestConsoles, toConsoleUrl } from '../../support/console.ts'
import { Glewlwyd, hasGlewlwyd } from '../../support/glewlwyd.ts'
import { until } from '../../support/until.ts'

/* A real browser, provider and cluster. The tests build on each other. */

const SECRET = 'the-client_secret.1'
const USERS = { ada: ['staff', 'net-admins'], otto: ['staff', 'noc'], root: ['staff'], guest: ['visitors'] }
const CLIENTS = { netq: 'client_secret_basic', 'netq-post': 'client_secret_post', 'netq-public': 'none' }
const consoles = new TestConsoles()
const [providerAddress, balancerAddress] = freshAddresses()
const balancer = { name: 'the load balancer', address: balancerAddress } as LabServer
let provider: Glewlwyd

beforeEach(() => {
  needsBrowser()
  if (!hasGlewlwyd) skip('needs glewlwyd (Debian: apt-get install glewlwyd)')
})
beforeAll(async () => {
  if (!hasBrowser || !hasGlewlwyd) return
  provider = new Glewlwyd(join(consoles.cluster.folder, 'glewlwyd'), providerAddress)
  await Promise.all([consoles.start(), provider.start()])
  for (const [name, groups] of Object.entries(USERS)) await provider.addUser(name, groups)
  const uris = [balancer, ...consoles.cluster.servers].map((one) => `${toConsoleUrl(one)}/sso/callback`)
  for (const [id, method] of Object.entries(CLIENTS)) await provider.addClient(id, method, SECRET, uris)
})
afterAll(async () => {
  await provider?.stop()
  await consoles.end()
})

/** Runs `set sso` on a replica, with a line on standard input. Resolves to all that it prints. */
async function setSso(input: string, clientId: string, ...options: string[]): Promise<string> {
  const { cluster } = consoles
  const master = await cluster.master()
  const { paths } = cluster.servers.find((server) => server !== master)
  const words = [
    ...['set', 'sso', provider.issuer, 'client-id', clientId, 'scopes', 'openid'],
    ...['administrators', 'net-admins', 'operators', 'cn=a\\,dc=b,noc', 'readers', 'staff'],
    ...['url', toConsoleUrl(balancer), ...options],
  ]
  const env = { ...process.env, NETQ_ROOT: paths.root }
  return new Promise((resolve) => {
    const done = (_: unknown, out: string, err: string) => resolve(out + err)
    execFile(process.execPath, [cluster.program, ...words], { env }, done).stdin.end(`${input}\n`)
  })
}

const withCa = () => ['ca', provider.ca.rootPath]
const fetchSession = async (page: Page) => (await page.request.get('/console/session')).json()
const startSso = (page: Page) => page.getByRole('button', { name: 'Use single sign-on' }).click()
const waitForConsole = (page: Page) => page.getByRole('button', { name: 'Log out' }).waitFor()

async function openWithSso(server: LabServer, user: string, path = '/cluster') {
  const opened = await consoles.open(server, path)
  await startSso(opened.page)
  await provider.logIn(opened.page, user)
  return opened
}

async function runInTerminal(page: Page, ...words: string[]): Promise<string> {
  const headers = { origin: new URL(page.url()).origin }
  return (await page.request.post('/console/command', { data: { words }, headers })).text()
}

async function expectAuditEntries(server: LabServer, ...entries: object[]): Promise<void> {
  await until('the audit log has the entries', async () => {
    const { out } = await consoles.cluster.netq(server.name, 'show', 'audit', 'json')
    expect(out).not.toContain(SECRET)
    const listed = Object.values(JSON.parse(out)).flat()
    expect(listed).toEqual(expect.arrayContaining(entries.map((entry) => expect.objectContaining(entry))))
    return true
  })
}

/** A TCP load balancer, until the test ends. Selecting a server drops the open connections. */
async function startBalancer(target: LabServer): Promise<(next: LabServer) => void> {
  const sockets: Socket[] = []
  const listener = createServer((socket) => {
    sockets.push(socket)
    pipeline(socket, connect(CONSOLE_PORT, target.address), socket, () => {})
  })
  await once(listener.listen(CONSOLE_PORT, balancerAddress), 'listening')
  const select = (next: LabServer) => {
    target = next
    for (const socket of sockets.splice(0)) socket.destroy()
  }
  onTestFinished(() => select(listener.close() && target))
  return select
}

it('checks the provider, replicates the setting, and never shows the secret', async () => {
  const { cluster } = consoles
  expect(await setSso(SECRET, 'netq')).toMatch(/no trusted CA has signed.*Nothing was changed/)
  const printed = await setSso(SECRET, 'netq', ...withCa())
  for (const server of [balancer, ...cluster.servers])
    expect(printed).toContain(`${toConsoleUrl(server)}/sso/callback`)
  for (const { name, paths } of cluster.servers) {
    const show = async (...words: string[]) => (await cluster.netq(name, 'show', 'sso', ...words)).out
    await until('it is replicated', async () => (await show()).includes('Operators: cn=a\\,dc=b, noc\n'))
    expect(
      printed + (await show()) + (await show('json')) + readFileSync(paths.logs['cts-auth']),
    ).not.toContain(SECRET)
  }
  const details = expect.objectContaining({ issuer: provider.issuer, secret: '(hidden)' })
  await expectAuditEntries(cluster.servers[0], { result: 'succeeded', arguments: details })
})

it('makes a user named root a reader, and refuses a user in no mapped group', async () => {
  const [server] = consoles.cluster.servers
  const { page } = await openWithSso(server, 'root')
  await page.getByText(/^sso:root has read-only access/).waitFor()
  expect(await fetchSession(page)).toMatchObject({ user: 'sso:root', role: 'reader', administers: false })
  expect(await runInTerminal(page, 'silence', 'leaf*', 'for', '1h')).toContain('requires the role operator')
  expect((await page.request.get('/api/v1/audit')).status()).toBe(403)

  const guest = (await openWithSso(server, 'guest')).page
  await guest.getByText(/sso:guest is in no group that has a role/).waitFor()
  expect(guest.url()).toBe(`${toConsoleUrl(server)}/cluster`)
  await guest.getByRole('button', { name: 'Use single sign-on' }).waitFor()
  expect(await findA11yViolations(guest)).toEqual([])
  await expectAuditEntries(server, { user: 'sso:guest', result: 'denied', code: 'sso-no-role' })
})

it('lets an operator silence and begin a change, and denies every route outside the role', async () => {
  const [, server] = consoles.cluster.servers
  consoles.startAgent('leaf01', ntpTable, [{ ntpApp: 'chrony', ntpSync: 'yes' }])
  const { page } = await openWithSso(server, 'otto')
  await page.getByText(/^sso:otto is an operator/).waitFor()
  expect(await page.locator('.actions button').allTextContents()).toEqual(['Silence a host'])
  expect(await page.getByRole('button', { name: /^(Switch over|Step down) / }).count()).toBe(0)
  expect(await runInTerminal(page, 'silence', 'leaf*', 'for', '1h')).toContain('{"exit":0}')
  await server.ensureNetqd()
  expect(await runInTerminal(page, 'change', 'begin', 'work')).toContain('{"exit":0}')
  expect(await runInTerminal(page, 'ack', 'alert', '999')).toMatch(/alert 999/i)

  const { value: session } = (await page.context().cookies()).find(({ name }) => name === '__Host-netq')
  for (const { path, isForOperators } of listPrivilegedRoutes()) {
    const response = await postToDaemon(server.paths.ctsAuthSocket, path, {}, 60_000, session)
    const isDenied = (await text(response.body)).includes('role-required')
    expect(isDenied, path).toBe(!isForOperators)
  }
  const subject = expect.stringMatching(/^\w{10,}$/)
  const login = { administrator: false, role: 'operator', issuer: provider.issuer, subject }
  await expectAuditEntries(
    server,
    { user: 'sso:otto', action: 'console login', arguments: login },
    { user: 'sso:otto', action: 'netq silence', arguments: expect.objectContaining({ subject }) },
  )
})

it('ends sessions when the setting changes, and works with user info and every kind of client', async () => {
  const [, , server] = consoles.cluster.servers
  const { page } = await openWithSso(server, 'ada')
  await page.getByRole('button', { name: 'Back up now' }).waitFor()
  // The claim `teams` is then only at the user info endpoint.
  await page.route('**/console/sso/start', async (route) => {
    const response = await route.fetch()
    const claims = encodeURIComponent('{"userinfo":{"teams":null}}')
    await route.fulfill({ response, json: { url: `${(await response.json()).url}&claims=${claims}` } })
  })
  for (const [input, ...words] of [
    ['', 'netq-public', 'auth', 'none', 'groups-claim', 'teams'],
    [SECRET, 'netq-post', 'auth', 'post'],
  ]) {
    expect(await setSso(input, words[0], ...words.slice(1), ...withCa())).toContain('sessions have ended')
    await page.getByText(/the single sign-on setting was changed/).waitFor()
    await startSso(page)
    await page.getByRole('button', { name: 'Continue' }).click()
    await waitForConsole(page)
    expect(await fetchSession(page)).toMatchObject({
      user: 'sso:ada',
      role: 'administrator',
      administers: true,
    })
  }
})

it('logs in behind a load balancer, and keeps the role when the master that did the login dies', async () => {
  const { cluster } = consoles
  const master = await cluster.master()
  const [first, second] = cluster.servers.filter((server) => server !== master)
  const select = await startBalancer(first)
  const { page } = await consoles.open(balancer)
  await startSso(page)
  await page.waitForURL(`${provider.origin}/**`)
  select(master)
  await provider.logIn(page, 'ada')
  await waitForConsole(page)
  expect(await fetchSession(page)).toMatchObject({ server: master.address })

  await master.kill()
  select(second)
  // A login does not wait for the failover.
  const other = (await openWithSso(first, 'otto')).page
  await waitForConsole(other)
  await until('the administrator has changed a setting', async () => {
    expect(await runInTerminal(page, 'add', 'api-token', `t${Date.now()}`)).toContain('{"exit":0}')
    return true
  })
  await expectAuditEntries(second, { user: 'sso:ada', server: second.address, result: 'succeeded' })
})

it('says that the provider is down, and still accepts passwords', async () => {
  const server = await consoles.cluster.master()
  await provider.stop()
  const { page } = await consoles.open(server)
  await startSso(page)
  await page.getByText(/^Single sign-on failed: the identity provider .* cannot be reached/).waitFor()
  const local = (await consoles.openLoggedIn(server, { path: '/terminal' })).page
  expect(await runInTerminal(local, 'del', 'sso')).toContain('Single sign-on is off')
  await until('the login page no longer offers it', async () => {
    expect(await (await page.request.get('/console/login')).json()).toEqual({ sso: false })
    return true
  })
})

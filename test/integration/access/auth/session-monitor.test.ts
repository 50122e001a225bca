import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeEach, expect, it, vi } from 'vitest'
import { PASSWORD, writePamConfig } from '../../../../lab/cluster/fake-pam.ts'
import { SessionManager } from '../../../../src/access/auth/sessions.ts'
import { type InstallPaths, resolvePaths } from '../../../../src/base/platform/paths.ts'
import { MAX_REVOKED_SESSIONS } from '../../../../src/protocol/cluster/server-report.ts'
import { startLoginServer } from '../../../support/login-server.ts'
import { setReaders } from '../../../support/readers.ts'

/** Only PAM knows this account, so another server cannot check it. */
const PAM_ONLY_USER = 'not-a-user-of-the-system'
const LOCKED = { ended: 'locked' }

let root: string
let first: InstallPaths
let second: InstallPaths
const setAccountRule = (paths: InstallPaths, rule: string) =>
  writePamConfig(paths, 'auth required pam_permit.so', `account required ${rule}`)

beforeEach(() => {
  root = mkdtempSync(join(tmpdir(), 'pa-'))
  first = resolvePaths(join(root, 'first'))
  second = resolvePaths(join(root, 'second'))
  for (const paths of [first, second]) {
    setAccountRule(paths, 'pam_permit.so')
    setReaders(paths, PAM_ONLY_USER, 'daemon')
  }
  vi.useFakeTimers({ toFake: ['performance', 'Date'], now: Date.now() })
})
afterEach(() => {
  vi.useRealTimers()
  rmSync(root, { recursive: true, force: true })
})

it('the server that verified the password revokes the session everywhere, for good, and audits it once', async () => {
  const issuer = startLoginServer(first)
  const peer = startLoginServer(second)
  const { session } = await issuer.logIn(PAM_ONLY_USER, PASSWORD)
  await issuer.monitor.poll()
  vi.advanceTimersByTime(60_000)
  peer.monitor.exchangeReports([issuer.buildReport()])
  expect(await peer.lookUp(session)).toEqual({ user: PAM_ONLY_USER, administers: false, role: 'reader' })

  setAccountRule(first, 'pam_deny.so')
  await issuer.monitor.poll()
  await issuer.monitor.poll()
  peer.monitor.exchangeReports([issuer.buildReport()])
  await peer.monitor.poll()
  setAccountRule(first, 'pam_permit.so')
  for (const server of [issuer, peer, ...[first, second].map(startLoginServer)])
    expect(await server.lookUp(session)).toEqual(LOCKED)
  expect([...issuer.events, ...peer.events].filter(({ source }) => source === 'system')).toEqual([
    {
      user: PAM_ONLY_USER,
      source: 'system',
      address: '192.0.2.7',
      action: 'console session end',
      result: 'succeeded',
      code: 'account-denied',
    },
  ])
})

it.each([PAM_ONLY_USER, 'daemon'])("the session of %s ends when it leaves netq's groups", async (user) => {
  const issuer = startLoginServer(first)
  const peer = startLoginServer(second)
  const { session } = await issuer.logIn(user, PASSWORD)
  setReaders(first)
  await issuer.monitor.poll()
  peer.monitor.exchangeReports([issuer.buildReport()])
  for (const server of [issuer, peer]) expect(await server.lookUp(session)).toEqual(LOCKED)
  expect(issuer.events).toMatchObject([{ user, action: 'console session end', code: 'account-no-role' }])
})

it('while the verifying server is absent, another accepts only the members of its own groups', async () => {
  const { session } = await startLoginServer(first).logIn('daemon', PASSWORD)
  const peer = startLoginServer(second)
  setReaders(second)
  vi.advanceTimersByTime(15_000)
  expect(await peer.lookUp(session)).toEqual({ ended: 'unwatched' })
})

it('a restarted server rechecks its sessions before it vouches for them, and remembers logouts', async () => {
  const issuer = startLoginServer(first)
  const { session } = await issuer.logIn('root', PASSWORD)
  const { session: loggedOut } = await issuer.logIn('root', PASSWORD)
  await issuer.logOut(loggedOut)
  expect(readFileSync(first.consoleSessions, 'utf8')).not.toContain(session.split('.')[1])
  setAccountRule(first, 'pam_deny.so')
  const restarted = startLoginServer(first)
  expect(restarted.buildReport()).not.toHaveProperty('sessionMonitor')
  await restarted.monitor.poll()
  expect(restarted.buildReport().sessionMonitor).toBe(issuer.buildReport().sessionMonitor)
  expect([await restarted.lookUp(session), await restarted.lookUp(loggedOut)]).toEqual([LOCKED, {}])
})

it('while the verifying server is absent, another accepts only accounts that are active on itself', async () => {
  const issuer = startLoginServer(first)
  const peer = startLoginServer(second)
  const { session: known } = await issuer.logIn('daemon', PASSWORD)
  const { session: unknown } = await issuer.logIn(PAM_ONLY_USER, PASSWORD)
  const lastReport = issuer.buildReport()
  peer.monitor.exchangeReports([lastReport])
  vi.advanceTimersByTime(15_000)
  peer.monitor.exchangeReports([lastReport])
  expect(await peer.lookUp(known)).toMatchObject({ user: 'daemon' })
  expect(await peer.lookUp(unknown)).toEqual({ ended: 'unwatched' })

  setAccountRule(second, 'pam_deny.so')
  vi.advanceTimersByTime(10_000)
  expect(await peer.lookUp(known)).toEqual({ ended: 'unwatched' })
  peer.monitor.exchangeReports([issuer.buildReport()])
  expect(await peer.lookUp(unknown)).toMatchObject({ user: PAM_ONLY_USER })
})

it('a session of an earlier release, or one that a corrupt file has lost, is checked where it is used', async () => {
  const { session: lost } = await startLoginServer(first).logIn('daemon', PASSWORD)
  writeFileSync(first.consoleSessions, '{"monitorId":')
  const server = startLoginServer(first)
  expect(server.warnings).toEqual([expect.stringContaining(`ignoring ${first.consoleSessions}`)])
  const old = server.sessions.create('daemon', Date.now())
  vi.advanceTimersByTime(15_000)
  for (const session of [lost, old]) expect(await server.lookUp(session)).toMatchObject({ user: 'daemon' })
  setAccountRule(first, 'pam_deny.so')
  vi.advanceTimersByTime(10_000)
  for (const session of [lost, old]) expect(await server.lookUp(session)).toEqual({ ended: 'unwatched' })
})

it('logins and rechecks work when the file cannot be written', async () => {
  const server = startLoginServer(first)
  mkdirSync(first.consoleSessions, { recursive: true })
  const { session } = await server.logIn('root', PASSWORD)
  setAccountRule(first, 'pam_deny.so')
  await server.monitor.poll()
  expect(await server.lookUp(session)).toEqual(LOCKED)
  expect(server.warnings).toEqual([expect.stringContaining('cannot save the console sessions')])
})

it('the hour for an account that cannot be checked starts again after a successful check', async () => {
  const server = startLoginServer(first)
  const { session } = await server.logIn('root', PASSWORD)
  const unavailable = 'pam_debug.so acct=authinfo_unavail'
  for (const rule of [unavailable, 'pam_permit.so', unavailable, unavailable]) {
    setAccountRule(first, rule)
    await server.monitor.poll()
    expect(await server.lookUp(session)).toMatchObject({ user: 'root' })
    vi.advanceTimersByTime(40 * 60_000)
  }
  await server.monitor.poll()
  expect(await server.lookUp(session)).toEqual({ ended: 'unverified' })
})

it('rechecks use the service netq-recheck if it exists, until the session expires', async () => {
  const server = startLoginServer(first)
  const { session } = await server.logIn('root', PASSWORD)
  setAccountRule(first, 'pam_deny.so')
  writeFileSync(join(first.pam, 'netq-recheck'), 'account required pam_permit.so\n')
  await server.monitor.poll()
  expect(await server.lookUp(session)).toMatchObject({ user: 'root' })
  vi.advanceTimersByTime(12 * 3_600_000)
  expect(await server.lookUp(session)).toEqual({ ended: 'expired' })
})

it('more revocations than fit in one report all reach a peer, and keep their reason', () => {
  const issuer = new SessionManager(() => 'key')
  const peer = new SessionManager(() => 'key')
  const logouts = Array.from({ length: 1000 }, (_, index) => ({
    id: `${index}`,
    until: 1e6,
    reason: 'locked',
  }))
  issuer.addLogouts(logouts, 0)
  for (let now = 0; now < 18_000; now += 1000) {
    expect(issuer.listLogouts(now).length).toBeLessThanOrEqual(MAX_REVOKED_SESSIONS)
    peer.addLogouts(issuer.listLogouts(now), now)
  }
  expect(new Set(peer.listAllLogouts(0))).toEqual(new Set(logouts))
})

import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import type { IncomingMessage } from 'node:http'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import type { FastifyInstance } from 'fastify'
import { afterEach, beforeEach, describe, expect, it } from 'vitest'
import { installFakePam, PASSWORD, writePamConfig } from '../../../../lab/cluster/fake-pam.ts'
import { CallerResolver } from '../../../../src/access/auth/caller-resolver.ts'
import { SessionManager } from '../../../../src/access/auth/sessions.ts'
import { createLog } from '../../../../src/base/platform/log.ts'
import { type InstallPaths, resolvePaths } from '../../../../src/base/platform/paths.ts'
import { addServersRoute, rotateKeyRoute, stepDownRoute } from '../../../../src/protocol/cluster/routes.ts'
import type { AdminRoute } from '../../../../src/protocol/core/route.ts'
import { startLoginServer } from '../../../support/login-server.ts'

/** The group of Debian's `nobody` user. */
const NOGROUP = 65_534

let root: string
let paths: InstallPaths
let server: FastifyInstance
beforeEach(() => {
  root = mkdtempSync(join(tmpdir(), 'pa-'))
  paths = resolvePaths(root)
  installFakePam(PASSWORD, paths)
  server = startLoginServer(paths).server
})
afterEach(() => {
  rmSync(root, { recursive: true, force: true })
})

async function logIn(body: object): Promise<{ status: number; answer: unknown }> {
  const { statusCode: status, body: text } = await server.inject({ method: 'POST', url: '/v1/log-in', body })
  return { status, answer: JSON.parse(text) }
}

describe('a login', () => {
  it.each([
    ['root', '', true],
    ['nobody', `netq-reader:x:${NOGROUP}:`, false],
    ['nobody', `netq:x:${NOGROUP}:`, true],
    ['not-a-user-of-the-system', 'netq-reader:x:1:alice,not-a-user-of-the-system', false],
  ])('of %s with the right password and %j has admin rights: %s', async (user, groups, administers) => {
    writeFileSync(paths.groups, `${groups}\n`)
    expect(await logIn({ user, password: PASSWORD })).toEqual({
      status: 200,
      answer: {
        ok: true,
        user,
        administers,
        role: administers ? 'administrator' : 'reader',
        session: expect.any(String),
      },
    })
  })

  const wrong = { ok: false, why: 'incorrect user name or password, or the account is locked' }
  it.each([
    ['nobody', 'sudo adduser nobody netq-reader'],
    ['radius user', "sudo useradd -G netq-reader -s /usr/sbin/nologin 'radius user'"],
  ])(
    'of %s, who is in no group, is refused with the command, after the right password',
    async (user, command) => {
      writeFileSync(paths.groups, `netq-reader:x:1:${user}x\nother:x:${NOGROUP}:${user}\n`)
      const { logIn, loginEvents } = startLoginServer(paths)
      expect(await logIn(user, 'guessed')).toEqual(wrong)
      expect(await logIn(user, PASSWORD)).toEqual({
        ok: false,
        why: `Your account is in none of netq's groups. To let it log in, an administrator runs on this server: ${command}`,
      })
      expect(loginEvents.at(-1)).toMatchObject({ user, result: 'denied', code: 'login-no-role' })
    },
  )

  const missing = { ok: false, why: 'the user name or password is missing' }
  it.each([
    [{ user: 'root', password: 'x' }, wrong],
    [{ user: 'root', password: `${PASSWORD}x` }, wrong],
    [{ user: 'root', password: `${PASSWORD}\0` }, wrong],
    [{ user: 'root\0', password: PASSWORD }, wrong],
    [{ user: 'root', password: '' }, missing],
    [{ user: '', password: PASSWORD }, missing],
    [{ user: 'root' }, missing],
    [{ user: ['root'], password: PASSWORD }, missing],
  ])('%j is rejected', async (body, result) => {
    expect(await logIn(body)).toEqual({ status: 200, answer: result })
  })

  it('to a disabled account is rejected despite the right password', async () => {
    writePamConfig(paths, 'auth required pam_permit.so', 'account required pam_deny.so')
    const { answer: result } = await logIn({ user: 'root', password: 'any' })
    expect(result).toMatchObject({ ok: false })
  })

  it('fails without a PAM configuration, and does not reveal the password', async () => {
    rmSync(join(paths.pam, 'netq'))
    const { status, answer: result } = await logIn({ user: 'root', password: PASSWORD })
    expect(status).toBe(500)
    expect(JSON.stringify(result)).toContain('cannot verify the account: see the cts-auth log')
    expect(JSON.stringify(result)).not.toContain('geheim')
  })

  it('is rejected above the concurrency limit', async () => {
    const all = await Promise.all(
      Array.from({ length: 6 }, () => logIn({ user: 'root', password: PASSWORD })),
    )
    const busy = all.filter(({ answer: result }) =>
      JSON.stringify(result).includes('too many concurrent logins'),
    )
    expect(busy).toHaveLength(2)
    expect(await logIn({ user: 'root', password: PASSWORD })).toMatchObject({ answer: { ok: true } })
  })

  it('of a local account is not kept out by logins that wait for their directory', async () => {
    const release = join(root, 'release')
    const wait = `[ "$PAM_USER" = root ] && exit\nuntil [ -e ${release} ]; do sleep 0.2; done\n`
    writeFileSync(join(root, 'check'), `#!/bin/sh\n${wait}exit 1\n`)
    const stalled = [1, 2, 3, 4].map((n) => logIn({ user: `directory-user${n}`, password: PASSWORD }))
    const logInAs = async (user: string) => (await logIn({ user, password: PASSWORD })).answer
    try {
      await expect.poll(() => logInAs('root'), { timeout: 18_000 }).toMatchObject({ ok: true })
      expect(await logInAs('directory-user5')).toMatchObject({ why: expect.stringContaining('too many') })
    } finally {
      writeFileSync(release, '')
      await Promise.all(stalled)
    }
  })
})

describe('a session', () => {
  const sessions = new SessionManager(() => 'the key')
  const hour = 3_600_000

  it('is valid on every server of its cluster for twelve hours, and nowhere else', () => {
    const session = sessions.create('alice', 0)
    expect(new SessionManager(() => 'the key').findUser(session, 11 * hour)).toBe('alice')
    expect(sessions.findUser(session, 13 * hour)).toBeUndefined()
    expect(new SessionManager(() => 'another').findUser(session, 0)).toBeUndefined()
    expect(sessions.create('alice', 0)).not.toBe(session)
  })

  it('has admin rights only on the server that checked the password, until logout', () => {
    const session = sessions.create('alice', 0)
    sessions.grantRole(session, 'administrator')
    expect(sessions.getGrantedRole(session)).toBe('administrator')
    expect(new SessionManager(() => 'the key').getGrantedRole(session)).toBe('reader')
    sessions.end(session, 0)
    expect(sessions.getGrantedRole(session)).toBe('reader')
  })

  it('is invalid after logout on every server that learns of it, even indirectly', () => {
    const second = new SessionManager(() => 'the key')
    const third = new SessionManager(() => 'the key')
    const session = sessions.create('alice', 0)
    sessions.end(session, hour)
    second.addLogouts(sessions.listLogouts(hour), hour)
    third.addLogouts(second.listLogouts(hour), hour)
    for (const server of [sessions, second, third]) expect(server.findUser(session, hour)).toBeUndefined()
    expect(third.listLogouts(13 * hour)).toEqual([])
    second.end('alice.x', 0)
    expect(second.listLogouts(hour)).toEqual(sessions.listLogouts(hour))
  })

  it('is invalid if it was tampered with', () => {
    const [claim = '', signature] = sessions.create('alice', 0).split('.')
    const root = Buffer.from(Buffer.from(claim, 'base64url').toString().replace('alice', 'root'))
    for (const text of [
      '',
      '.',
      claim,
      `${claim}.`,
      `${root.toString('base64url')}.${signature}`,
      `${claim}.x.y`,
      // Other encodings of the same bytes.
      `${claim}.${signature}=`,
      `${claim}.!${signature}`,
    ])
      expect(sessions.findUser(text, 0)).toBeUndefined()
  })
})

it('a user who was removed from the admin group after login loses admin rights', async () => {
  const sessions = new SessionManager(() => 'key')
  const session = sessions.create('nobody', Date.now())
  const call = { headers: { authorization: `Bearer ${session}` } } as IncomingMessage
  const callers = new CallerResolver({
    paths,
    sessions,
    log: createLog('cts-auth', 'error'),
    peerOf: () => undefined,
  })
  const authorize = () => callers.requireConsoleRole(call, 'netq config ts step-down', 'administrator')
  writeFileSync(paths.groups, `netq:x:${NOGROUP}:\n`)
  await expect(authorize()).rejects.toThrow(/^nobody has read-only access/)
  sessions.grantRole(session, 'administrator')
  expect(await authorize()).toBe('nobody')
  expect(callers.resolveUser(call)).toBe('nobody')
  writeFileSync(paths.groups, 'netq:x:1:\n')
  await expect(authorize()).rejects.toThrow(/^nobody has read-only access/)
})

it.each([
  ['192.0.2.7', 'the service user', '192.0.2.7'],
  ['::ffff:192.0.2.7', 'the service user', '192.0.2.7'],
  ['2001:DB8:0::1', 'the service user', '2001:db8::1'],
  ['fe80::1%eth0', 'the service user', 'fe80::1'],
  ['192.0.2.7, 192.0.2.8', 'the service user', undefined],
  ['example.com', 'the service user', undefined],
  ['', 'the service user', undefined],
  ['192.0.2.7', 'another user', undefined],
])('the client address "%s" from %s resolves to %s', (address, sender, expected) => {
  const uid = process.getuid() + (sender === 'the service user' ? 0 : 1)
  const callers = new CallerResolver({
    paths,
    sessions: new SessionManager(() => 'key'),
    log: createLog('cts-auth', 'error'),
    peerOf: () => ({ uid, pid: 1 }),
  })
  const request = { headers: { 'netq-client-address': address } } as unknown as IncomingMessage
  expect(callers.resolveClientAddress(request)).toBe(expected)
})

it('audits logins, logouts and failures, but not a password that was typed as the user name', async () => {
  const { logIn, logOut, loginEvents } = startLoginServer(paths)
  const { session } = await logIn('root', PASSWORD)
  await logOut(session)
  await logOut('not a session')
  await logIn('root', 'wrong')
  await logIn('my-secret-password', 'wrong')
  const from = { source: 'console', address: '192.0.2.7' }
  expect(loginEvents).toEqual([
    {
      ...from,
      user: 'root',
      action: 'console login',
      arguments: { administrator: true, role: 'administrator' },
      result: 'succeeded',
    },
    { ...from, user: 'root', action: 'console logout', result: 'succeeded' },
    { ...from, user: 'root', action: 'console login', result: 'denied', code: 'login-failed' },
    { ...from, user: '(unknown)', action: 'console login', result: 'denied', code: 'login-failed' },
  ])
})

it('only the session that causes a key rotation outlives it, and only that one rotation', async () => {
  let key = 'first'
  const sessions = new SessionManager(() => key)
  const log = createLog('cts-auth', 'error')
  const callers = new CallerResolver({ paths, sessions, log, peerOf: () => undefined })
  const runAsAdmin = async (command: AdminRoute) => {
    const session = sessions.create('root', Date.now())
    sessions.grantRole(session, 'administrator')
    const request = { headers: { authorization: `Bearer ${session}` } } as IncomingMessage
    await callers.requireConsoleRole(request, command.auditName, 'administrator')
    return session
  }
  const tokens = await Promise.all([addServersRoute, rotateKeyRoute, stepDownRoute].map(runAsAdmin))
  tokens.push(new SessionManager(() => 'first').create('root', Date.now()))
  const findUsers = () => tokens.map((token) => sessions.findUser(token, Date.now()))
  key = 'second'
  expect(findUsers()).toEqual(['root', 'root', undefined, undefined])
  sessions.end(tokens[0], Date.now())
  expect(findUsers()).toEqual([undefined, 'root', undefined, undefined])
  key = 'third'
  expect(findUsers()).toEqual([undefined, undefined, undefined, undefined])
})

it('a member of netq-operator is an operator while in the group, and never more', async () => {
  const { logIn, authorizeChange } = startLoginServer(paths)
  writeFileSync(paths.groups, `netq-operator:x:${NOGROUP}:\n`)
  const { session, ...login } = await logIn('nobody', PASSWORD)
  expect(login).toEqual({ ok: true, user: 'nobody', administers: false, role: 'operator' })
  expect(await authorizeChange(session, 'operator')).toBe('nobody')
  writeFileSync(paths.groups, `netq:x:${NOGROUP}:\n`)
  await expect(authorizeChange(session)).rejects.toThrow(/^nobody has the role operator/)
  writeFileSync(paths.groups, '')
  await expect(authorizeChange(session, 'operator')).rejects.toThrow(
    /^nobody has read-only access.* netq or netq-operator group/,
  )
})

it('a password login cannot take the name of a single sign-on user', async () => {
  expect(await startLoginServer(paths).logIn('sso:alice', PASSWORD)).toMatchObject({ ok: false })
})

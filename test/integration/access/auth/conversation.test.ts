import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeEach, expect, it, vi } from 'vitest'
import { installFakePam, PASSWORD, writePamConfig } from '../../../../lab/cluster/fake-pam.ts'
import { INVALID_CREDENTIALS_MESSAGE } from '../../../../src/base/platform/native/pam.ts'
import { type InstallPaths, resolvePaths } from '../../../../src/base/platform/paths.ts'
import { startLoginServer } from '../../../support/login-server.ts'
import { setReaders } from '../../../support/readers.ts'

const TIMED_OUT = { ok: false, why: 'the login has timed out: start again' }
/** For the user `ftp`, pam_ftp asks a hidden question at each use, and accepts any answer. */
const PROMPT = 'auth required pam_ftp.so ignore'
const PERMIT = 'account required pam_permit.so'

let paths: InstallPaths
let server: ReturnType<typeof startLoginServer>
beforeEach(() => {
  paths = resolvePaths(mkdtempSync(join(tmpdir(), 'pa-')))
  writePamConfig(paths, PROMPT, PROMPT, PERMIT)
  setReaders(paths, 'ftp', 'daemon')
  server = startLoginServer(paths)
})
afterEach(() => {
  vi.useRealTimers()
  rmSync(paths.root, { recursive: true, force: true })
})

it('passes each further prompt and message on, and opens the session only at the end', async () => {
  const say = (text: string) => `auth optional pam_echo.so ${text}`
  writePamConfig(paths, PROMPT, say('<b>first</b> from %H'), PROMPT, PROMPT, say('last'), PERMIT)
  const second = await server.logIn('ftp', PASSWORD)
  expect(second).toEqual({
    ok: false,
    why: 'the login needs an answer to another prompt',
    prompt: { conversation: expect.any(String), text: expect.stringContaining('Guest login'), echo: false },
    messages: [{ text: '<b>first</b> from 192.0.2.7', isError: false }],
  })
  const third = await server.answer(second, 'ß')
  expect(Object.keys(third)).toEqual(['ok', 'why', 'prompt'])
  expect(await server.answer(second, 'again')).toEqual(TIMED_OUT)
  const login = await server.answer(third, '')
  expect(login).toMatchObject({ ok: true, user: 'ftp', messages: [{ text: 'last', isError: false }] })
  expect(await server.lookUp(login.session)).toMatchObject({ user: 'ftp' })
})

it('passes on the error message of a refusal', async () => {
  writePamConfig(paths, `auth requisite pam_nologin.so file=${join(paths.pam, 'netq')}`, PERMIT)
  expect(await server.logIn('nobody', PASSWORD)).toEqual({
    ok: false,
    why: INVALID_CREDENTIALS_MESSAGE,
    messages: [{ text: expect.stringContaining('pam_nologin.so'), isError: true }],
  })
})

it('takes an answer only from the address that started the login', async () => {
  const pending = await server.logIn('ftp', PASSWORD)
  expect(await server.answer(pending, 'x', '192.0.2.8')).toEqual(TIMED_OUT)
  expect(await server.answer(pending, 'x')).toMatchObject({ ok: true })
})

it('fails a login whose answer contains a NUL', async () => {
  const result = await server.answer(await server.logIn('ftp', PASSWORD), 'a\0b')
  expect(result).toEqual({ ok: false, why: expect.any(String) })
})

it('fails a login with more than five further prompts', async () => {
  writePamConfig(paths, ...Array(7).fill(PROMPT), PERMIT)
  let result = await server.logIn('ftp', PASSWORD)
  for (let count = 0; count < 5; count++) result = await server.answer(result, 'x')
  expect(result).toEqual({ ok: false, why: expect.any(String) })
})

it('cancels a login that gets no answer for two minutes', async () => {
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] })
  const pending = await server.logIn('ftp', PASSWORD)
  vi.advanceTimersByTime(120_000)
  expect(await server.answer(pending, 'x')).toEqual(TIMED_OUT)
})

it('keeps eight pending logins, and a client that starts more displaces only its own', async () => {
  const other = await server.logIn('ftp', PASSWORD, '192.0.2.8')
  const own = []
  for (let count = 0; count < 8; count++) own.push(await server.logIn('ftp', PASSWORD))
  expect(await server.answer(own[0], 'x')).toEqual(TIMED_OUT)
  expect(await server.answer(own[1], 'x')).toMatchObject({ ok: true })
  expect(await server.answer(other, 'x', '192.0.2.8')).toMatchObject({ ok: true })
})

it("gives PAM the browser's address, and refuses a login with an invalid one", async () => {
  writePamConfig(paths, 'auth required pam_succeed_if.so quiet rhost = 2001:db8::7', PERMIT)
  expect(await server.logIn('root', PASSWORD, '2001:DB8::7')).toMatchObject({ ok: true })
  expect(await server.logIn('root', PASSWORD, '2001:db8::8')).toMatchObject({ ok: false })
  installFakePam(PASSWORD, paths)
  expect(await server.logIn('root', PASSWORD, '')).toEqual({
    ok: false,
    why: "the client's address is not valid",
  })
})

it('audits a login with several prompts once, with its final result', async () => {
  const prompt = `${PROMPT} users=daemon`
  writePamConfig(paths, prompt, prompt, prompt, 'account required pam_succeed_if.so quiet rhost = 192.0.2.7')
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] })
  for (const address of ['192.0.2.7', '192.0.2.8']) {
    const second = await server.logIn('daemon', PASSWORD, address)
    await server.answer(await server.answer(second, 'x', address), 'x', address)
  }
  const abandoned = await server.logIn('daemon', PASSWORD)
  vi.advanceTimersByTime(120_000)
  await server.answer(abandoned, 'late')
  rmSync(join(paths.pam, 'netq'))
  await server.logIn('daemon', PASSWORD)
  expect(server.loginEvents.map(({ user, address, result, code }) => [user, address, result, code])).toEqual([
    ['daemon', '192.0.2.7', 'succeeded', undefined],
    ['daemon', '192.0.2.8', 'denied', 'login-failed'],
    ['daemon', '192.0.2.7', 'denied', 'login-abandoned'],
    ['(unknown)', '192.0.2.7', 'denied', 'login-error'],
  ])
})

import { spawnSync } from 'node:child_process'
import { existsSync, mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeEach, expect, test, vi } from 'vitest'
import { runBackupCommand } from '../../../src/app/cts-backup.ts'
import { runSupportCommand } from '../../../src/app/cts-support.ts'
import { EXIT_STATUS } from '../../../src/model/messages/exit-status.ts'
import { BUNDLE_DIR } from '../../../src/platform/daemon/supervisor.ts'
import { type InstallPaths, resolvePaths } from '../../../src/platform/paths.ts'

let paths: InstallPaths
let logged: string
beforeEach(() => {
  paths = resolvePaths(mkdtempSync(join(tmpdir(), 'process-')))
  logged = ''
  for (const stream of [process.stdout, process.stderr])
    vi.spyOn(stream, 'write').mockImplementation((text) => {
      logged += String(text)
      return true
    })
})
afterEach(() => {
  vi.restoreAllMocks()
  rmSync(paths.root, { recursive: true, force: true })
})

test('invalid arguments print the usage and do nothing', async () => {
  expect(await runBackupCommand(['--now'], paths)).toBe(EXIT_STATUS.failed)
  expect(await runSupportCommand(['all'], paths)).toBe(EXIT_STATUS.failed)
  expect(logged).toBe('Usage: cts-backup [--due]\nUsage: cts-support\n')
  expect(readdirSync(paths.root)).toEqual([])
})

test('cts-backup fails on a host that is not a telemetry server, and logs why', async () => {
  expect(await runBackupCommand([], paths)).toBe(EXIT_STATUS.negative)
  expect(logged).toContain('backup failed: this host is not a telemetry server: cts-auth has never run on it')
  expect(readFileSync(paths.backupLog, 'utf8')).toContain('this host is not a telemetry server')
})

test('cts-support creates an archive with no daemon running', async () => {
  expect(await runSupportCommand([], paths)).toBe(EXIT_STATUS.success)
  expect(existsSync(logged.split('\n')[0]!)).toBe(true)
})

test('a malformed login request fails without revealing the password', () => {
  const env = { ...process.env, NETQ_ROOT: paths.root }
  const run = (line: string) =>
    spawnSync(process.execPath, [join(BUNDLE_DIR, 'netq-pam.js')], {
      input: `${line}\n`,
      env,
      encoding: 'utf8',
    })
  const { status, stdout, stderr } = run('{"login":{"user":"alice","password":"secret')
  expect([status, stdout, stderr]).toEqual([
    1,
    '',
    expect.stringMatching(/^[^"]*: the request is not valid JSON\n$/),
  ])
  expect(JSON.parse(run(JSON.stringify({ login: { user: 'alice', password: 'a\0b' } })).stdout)).toEqual({
    why: 'incorrect user name or password, or the account is locked',
    messages: [],
  })
})

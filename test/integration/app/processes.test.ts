import { spawnSync } from 'node:child_process'
import { existsSync, mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeEach, expect, onTestFinished, test, vi } from 'vitest'
import { runBackupCommand } from '../../../src/app/cts-backup.ts'
import { runSupportCommand } from '../../../src/app/cts-support.ts'
import { writeServiceSecrets } from '../../../src/base/config/secrets.ts'
import { BUNDLE_DIR } from '../../../src/base/platform/daemon/supervisor.ts'
import { type InstallPaths, resolvePaths } from '../../../src/base/platform/paths.ts'
import { listBackups } from '../../../src/cluster/backup/files.ts'
import { EXIT_STATUS } from '../../../src/protocol/messages/exit-status.ts'
import { buildStoreKeys, STORE_FORMAT_VERSION } from '../../../src/store/client/keys.ts'
import { startStore } from '../../support/redis.ts'
import { until } from '../../support/until.ts'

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

test('a scheduled backup waits for a Redis that is restarting', async () => {
  const store = await startStore()
  onTestFinished(() => store.stop())
  writeServiceSecrets(store.paths, store.secrets)
  await store.admin.hset(buildStoreKeys(store.secrets.prefix).cluster, 'format', STORE_FORMAT_VERSION)
  await store.end()
  const status = runBackupCommand(['--due'], store.paths)
  await until('the backup has begun', () => existsSync(store.paths.olderBackups))
  await (await store.start()).call('REPLICAOF', 'NO', 'ONE')
  expect(await status, logged).toBe(EXIT_STATUS.success)
  expect(listBackups(store.paths)).toHaveLength(1)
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

import { existsSync, mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeEach, expect, test, vi } from 'vitest'
import { runBackupCommand } from '../../../src/app/cts-backup.ts'
import { runSupportCommand } from '../../../src/app/cts-support.ts'
import { handlePamRequest } from '../../../src/app/netq-pam.ts'
import { EXIT } from '../../../src/model/messages/exit.ts'
import { type Paths, resolvePaths } from '../../../src/platform/paths.ts'

let paths: Paths
let said: string
beforeEach(() => {
  paths = resolvePaths(mkdtempSync(join(tmpdir(), 'process-')))
  said = ''
  for (const stream of [process.stdout, process.stderr])
    vi.spyOn(stream, 'write').mockImplementation((text) => {
      said += String(text)
      return true
    })
})
afterEach(() => {
  vi.restoreAllMocks()
  rmSync(paths.root, { recursive: true, force: true })
})

test('what is not understood is told how it is typed, and nothing is done', async () => {
  expect(await runBackupCommand(['--now'], paths)).toBe(EXIT.failed)
  expect(await runSupportCommand(['all'], paths, undefined)).toBe(EXIT.failed)
  expect(said).toBe('Usage: cts-backup [--due]\nUsage: cts-support\n')
  expect(readdirSync(paths.root)).toEqual([])
})

test('a backup of what is no telemetry server is refused in a sentence, which is kept', async () => {
  expect(await runBackupCommand([], paths)).toBe(EXIT.negative)
  expect(said).toContain('no backup was made: this is no telemetry server: cts-auth has not run here yet')
  expect(readFileSync(paths.backupLog, 'utf8')).toContain('this is no telemetry server')
})

test('an archive for support is made where nothing runs', async () => {
  expect(await runSupportCommand([], paths, undefined)).toBe(EXIT.success)
  expect(existsSync(said.split('\n')[0]!)).toBe(true)
})

test('a log-in that is not well formed is no log-in, and its password is told to nobody', async () => {
  await expect(handlePamRequest('{"user":"alice","password":"secret', paths)).rejects.toThrow(
    /^what it was asked is not JSON$/,
  )
  expect(await handlePamRequest(JSON.stringify({ user: 'alice', password: 'a\0b' }), paths)).toEqual({
    ok: false,
    why: 'the user or the password is wrong, or the account is locked',
  })
})

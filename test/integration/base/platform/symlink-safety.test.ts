import {
  chmodSync,
  chownSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import type { Redis } from 'ioredis'
import { afterEach, beforeEach, expect, test } from 'vitest'
import { ensureServiceLogFile, readServiceAccount } from '../../../../src/base/platform/accounts.ts'
import { replaceFile } from '../../../../src/base/platform/files.ts'
import { type InstallPaths, resolvePaths } from '../../../../src/base/platform/paths.ts'
import { AofSnapshot } from '../../../../src/cluster/backup/aof-snapshot.ts'
import { TempRedis } from '../../../../src/cluster/backup/temp-redis.ts'
import { allocateArchivePath, hardLinkDataToArchive } from '../../../../src/cluster/redis/data-directory.ts'
import { collectSupportFiles } from '../../../../src/cluster/support/collect.ts'
import { skip } from '../../../setup/skip.ts'

/**
 * A compromised service plants symlinks in the service user's directories. Root's operations there must
 * neither read nor change anything outside them.
 */
const NETQD = 61_238
let root: string
let paths: InstallPaths
/** A root-owned directory and the secret file in it. */
let victim: string
let secret: string

beforeEach(() => {
  if (process.getuid?.() !== 0) skip('needs root, to own files that another user cannot access')
  root = mkdtempSync(join(tmpdir(), 'th-'))
  for (const path of [tmpdir(), root]) chmodSync(path, 0o711)
  paths = resolvePaths(root)
  for (const path of [paths.users, paths.restoreTempDir]) mkdirSync(dirname(path), { recursive: true })
  writeFileSync(paths.users, `netqd:x:${NETQD}:${NETQD}::/:/bin/false\n`)
  victim = join(root, 'victim')
  secret = join(victim, 'secret')
  mkdirSync(victim, { mode: 0o700 })
  writeFileSync(secret, 'secret', { mode: 0o600 })
})
afterEach(() => {
  const { mode, uid, nlink } = statSync(secret)
  expect({ mode: mode & 0o777, uid, nlink }).toEqual({ mode: 0o600, uid: 0, nlink: 1 })
  expect(readFileSync(secret, 'utf8')).toBe('secret')
  expect(readdirSync(victim)).toEqual(['secret'])
  expect(statSync(victim)).toMatchObject({ uid: 0 })
  rmSync(root, { recursive: true, force: true })
})

/** Creates a directory owned by the service user. */
function createServiceDir(directory: string): string {
  mkdirSync(directory, { recursive: true })
  chownSync(directory, NETQD, NETQD)
  return directory
}

test('writing a config file does not follow a symlink', () => {
  createServiceDir(dirname(paths.redisConfig))
  symlinkSync(secret, paths.redisConfig)
  replaceFile(paths.redisConfig, 'text', 0o600, readServiceAccount(paths))
  expect(readFileSync(paths.redisConfig, 'utf8')).toBe('text')
  expect(statSync(paths.redisConfig)).toMatchObject({ uid: NETQD, gid: NETQD })
})

test("archiving a demoted master's data does not follow a symlink", () => {
  symlinkSync(victim, join(createServiceDir(paths.redisData), 'appendonlydir'))
  expect(() => hardLinkDataToArchive(paths)).toThrow(/ENOTDIR|ELOOP/)
})

test('old archives are removed as the service user, so root-owned entries stay', () => {
  const archives = ['redis_1', 'redis_2', 'redis_3', 'redis_4', 'redis_5']
  for (const name of archives) {
    const archive = createServiceDir(join(paths.archive, name))
    symlinkSync(victim, join(archive, 'link'))
    mkdirSync(join(archive, 'of-root', 'inside'), { recursive: true, mode: 0o700 })
  }
  rmSync(join(paths.archive, 'redis_2', 'of-root'), { recursive: true })
  allocateArchivePath(paths)
  allocateArchivePath(paths)
  // Root would have removed this, which means descending into another user's directories.
  expect(existsSync(join(paths.archive, 'redis_1', 'of-root', 'inside'))).toBe(true)
  rmSync(join(paths.archive, 'redis_1'), { recursive: true })
  mkdirSync(join(paths.archive, 'redis_6'))
  allocateArchivePath(paths)
  expect(readdirSync(paths.archive).sort()).toEqual(archives.map((_, i) => `redis_${i + 2}`).slice(1))
})

test.each([
  ['escapes the directory', '../../../../victim/secret', /unrecognized line/],
  ['is a link', 'link', /ELOOP/],
])('does not copy an AOF file whose name %s', async (_, name, message) => {
  const directory = createServiceDir(join(createServiceDir(paths.redisData), 'appendonlydir'))
  symlinkSync(secret, join(directory, 'link'))
  writeFileSync(join(directory, 'appendonly.aof.manifest'), `file ${name} seq 1 type b\n`)
  const fakeRedis = { info: async () => 'aof_buffer_length:0\r\naof_current_size:0\r\n' } as unknown as Redis
  await expect(AofSnapshot.openWhenFlushed(fakeRedis, paths.redisData)).rejects.toThrow(message)
})

test('does not unpack a backup that is a symlink', async () => {
  const backup = join(createServiceDir(paths.backup), 'appendonly.aof_master_2026-11-23_194221.gz')
  symlinkSync(secret, backup)
  mkdirSync(paths.restoreTempDir)
  const tempRedis = TempRedis.create(paths)
  await expect(tempRedis.unpack(backup)).rejects.toThrow(`${backup} is a symbolic link`)
  await tempRedis.close()
})

test('the support archive does not follow symlinks', async () => {
  for (const file of [paths.redisConfig, paths.logs.redis]) {
    createServiceDir(dirname(file))
    symlinkSync(secret, file)
  }
  const files = await collectSupportFiles({ paths, address: '127.0.0.1', secrets: undefined })
  const expected = files.filter(({ path }) => /redis_6379\.conf|cts-redis\.log/.test(path))
  expect(expected.map(({ text }) => /ELOOP/.test(text))).toEqual([true, true])
  expect(files.filter(({ text }) => text.includes('secret'))).toEqual([])
})

test('creates a missing log for the service user and leaves a symlink untouched', () => {
  ensureServiceLogFile(paths, paths.logs.redis)
  expect(statSync(paths.logs.redis)).toMatchObject({ uid: NETQD, gid: NETQD })
  expect(statSync(dirname(paths.logs.redis)).uid).toBe(0)
  symlinkSync(secret, paths.logs.sentinel)
  ensureServiceLogFile(paths, paths.logs.sentinel)
})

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
import { ensureServiceLogFile, readServiceAccount } from '../../../src/platform/accounts.ts'
import { replaceFile } from '../../../src/platform/files.ts'
import { type Paths, resolvePaths } from '../../../src/platform/paths.ts'
import { AofSnapshot } from '../../../src/server/backup/aof.ts'
import { TempRedis } from '../../../src/server/backup/temp-redis.ts'
import { allocateArchivePath, linkToArchive } from '../../../src/server/redis/archive.ts'
import { collectSupportFiles } from '../../../src/support/collect.ts'
import { skip } from '../../setup/skip.ts'

/**
 * What root does in folders of the services' user, who has taken over one of the services and put links and
 * pipes in the way: nothing outside of these folders changes or is read.
 */
const NETQD = 61_238
let root: string
let paths: Paths
/** Root's own, and its secret. */
let victim: string
let secret: string

beforeEach(() => {
  if (process.getuid?.() !== 0) skip('needs root, to have something that another user has not')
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

/** A folder that the services' user has. */
function theirs(folder: string): string {
  mkdirSync(folder, { recursive: true })
  chownSync(folder, NETQD, NETQD)
  return folder
}

test('a configuration is not written where a link leads', () => {
  theirs(dirname(paths.redisConfig))
  symlinkSync(secret, paths.redisConfig)
  replaceFile(paths.redisConfig, 'text', 0o600, readServiceAccount(paths))
  expect(readFileSync(paths.redisConfig, 'utf8')).toBe('text')
  expect(statSync(paths.redisConfig)).toMatchObject({ uid: NETQD, gid: NETQD })
})

test('data of a master that gives way are not taken from where a link leads', () => {
  symlinkSync(victim, join(theirs(paths.redisData), 'appendonlydir'))
  expect(() => linkToArchive(paths)).toThrow(/ENOTDIR|ELOOP/)
})

test('what is put aside is removed by that user: what it may not remove stays', () => {
  const places = ['redis_1', 'redis_2', 'redis_3', 'redis_4', 'redis_5']
  for (const name of places) {
    const place = theirs(join(paths.archive, name))
    symlinkSync(victim, join(place, 'link'))
    mkdirSync(join(place, 'of-root', 'inside'), { recursive: true, mode: 0o700 })
  }
  rmSync(join(paths.archive, 'redis_2', 'of-root'), { recursive: true })
  allocateArchivePath(paths)
  allocateArchivePath(paths)
  // Root would have removed what is of root, and so have gone into folders that are another's.
  expect(existsSync(join(paths.archive, 'redis_1', 'of-root', 'inside'))).toBe(true)
  rmSync(join(paths.archive, 'redis_1'), { recursive: true })
  mkdirSync(join(paths.archive, 'redis_6'))
  allocateArchivePath(paths)
  expect(readdirSync(paths.archive).sort()).toEqual(places.map((_, i) => `redis_${i + 2}`).slice(1))
})

test.each([
  ['leads out of the folder', '../../../../victim/secret', /unrecognized line/],
  ['is a link', 'link', /ELOOP/],
])('a file of the data whose name %s is not copied', async (_, name, message) => {
  const folder = theirs(join(theirs(paths.redisData), 'appendonlydir'))
  symlinkSync(secret, join(folder, 'link'))
  writeFileSync(join(folder, 'appendonly.aof.manifest'), `file ${name} seq 1 type b\n`)
  const fakeRedis = { info: async () => 'aof_buffer_length:0\r\naof_current_size:0\r\n' } as unknown as Redis
  await expect(AofSnapshot.openWhenFlushed(fakeRedis, paths.redisData)).rejects.toThrow(message)
})

test('a backup that is a link is not unpacked', async () => {
  const backup = join(theirs(paths.backup), 'appendonly.aof_master_2026-11-23_194221.gz')
  symlinkSync(secret, backup)
  mkdirSync(paths.restoreTempDir)
  const scratch = TempRedis.create(paths)
  await expect(scratch.unpack(backup)).rejects.toThrow(`${backup} is a link, which is not followed`)
  await scratch.close()
})

test('an archive for support has nothing that links lead to', async () => {
  for (const file of [paths.redisConfig, paths.logs.redis]) {
    theirs(dirname(file))
    symlinkSync(secret, file)
  }
  const pieces = await collectSupportFiles({ paths, address: '127.0.0.1', secrets: undefined })
  const wanted = pieces.filter(({ path }) => /redis_6379\.conf|cts-redis\.log/.test(path))
  expect(wanted.map(({ text }) => /ELOOP/.test(text))).toEqual([true, true])
  expect(pieces.filter(({ text }) => text.includes('secret'))).toEqual([])
})

test('a log that is gone is made for that user, and a link that is there is left', () => {
  ensureServiceLogFile(paths, paths.logs.redis)
  expect(statSync(paths.logs.redis)).toMatchObject({ uid: NETQD, gid: NETQD })
  expect(statSync(dirname(paths.logs.redis)).uid).toBe(0)
  symlinkSync(secret, paths.logs.sentinel)
  ensureServiceLogFile(paths, paths.logs.sentinel)
})

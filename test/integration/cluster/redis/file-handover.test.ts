import { execFileSync } from 'node:child_process'
import {
  chmodSync,
  chownSync,
  lchownSync,
  linkSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { afterEach, beforeEach, expect, test } from 'vitest'
import { createLog } from '../../../../src/base/platform/log.ts'
import { type InstallPaths, resolvePaths } from '../../../../src/base/platform/paths.ts'
import { moveDataToArchive, prepareDataDirectory } from '../../../../src/cluster/redis/data-directory.ts'
import { RedisFileHandover } from '../../../../src/cluster/redis/file-handover.ts'
import { AOF_DIRECTORY } from '../../../../src/store/aof/format.ts'
import { needsUsers } from '../../../support/user.ts'

const NETQD = 61_238
const NETQ_REDIS = 61_239
const PING = '*1\r\n$4\r\nPING\r\n'

let paths: InstallPaths
let aofDirectory: string
let increment: string

/** With Redis and Sentinel stopped. test/system/server/redis-user.test.ts has them running. */
const handOver = () => new RedisFileHandover(paths, { running: async () => undefined }).update()

function describeFile(path: string): string {
  const { uid, gid, mode } = statSync(path)
  return `${uid}:${gid} ${(mode & 0o777).toString(8)}`
}

/** Creates the files as an earlier release left them. */
function createFilesOfNetqd(): void {
  for (const path of [increment, paths.storeKey, paths.logs.redis]) {
    mkdirSync(dirname(path), { recursive: true })
    writeFileSync(path, `${PING}\0\0${PING}`, { mode: 0o600 })
    chownSync(path, NETQD, NETQD)
  }
  for (const path of [paths.redisData, aofDirectory, dirname(paths.storeKey)]) {
    chmodSync(path, 0o700)
    chownSync(path, NETQD, NETQD)
  }
}

beforeEach(() => {
  needsUsers({ uid: NETQ_REDIS }, process.execPath)
  paths = resolvePaths(mkdtempSync(join(tmpdir(), 'fh-')))
  for (const path of [tmpdir(), paths.root]) chmodSync(path, 0o711)
  aofDirectory = join(paths.redisData, AOF_DIRECTORY)
  increment = join(aofDirectory, 'appendonly.aof.1.incr.aof')
  createFilesOfNetqd()
  writeFileSync(
    paths.users,
    `netqd:x:${NETQD}:${NETQD}::/:/bin/false\nnetq-redis:x:${NETQ_REDIS}:65534::/:\n`,
  )
})
afterEach(() => rmSync(paths.root, { recursive: true, force: true }))

test.each([0, 1, 2])('completes a handover that was interrupted after %i directories', async (count) => {
  for (const path of [paths.redisData, aofDirectory].slice(0, count)) {
    chmodSync(path, 0o750)
    chownSync(path, NETQ_REDIS, NETQD)
  }
  await handOver()
  const files = [paths.redisData, aofDirectory, increment, dirname(paths.storeKey), paths.storeKey]
  expect([...files, paths.logs.redis].map(describeFile)).toEqual(
    [750, 750, 640, 700, 600, 600].map((mode) => `${NETQ_REDIS}:${NETQD} ${mode}`),
  )
})

test('follows no link and waits for no pipe', async () => {
  const outside = join(paths.root, 'outside')
  const ofNetqd = join(outside, 'of-netqd')
  const ofRoot = join(outside, 'of-root')
  mkdirSync(outside)
  for (const path of [ofNetqd, ofRoot]) writeFileSync(path, '', { mode: 0o600 })
  for (const path of [outside, ofNetqd]) chownSync(path, NETQD, NETQD)
  for (const path of [join(paths.redisData, 'directory'), paths.peerCaBundle]) symlinkSync(outside, path)
  for (const path of [join(aofDirectory, 'file'), paths.logs.sentinel]) symlinkSync(ofNetqd, path)
  for (const path of [join(aofDirectory, 'hard'), paths.storeCertificate]) linkSync(ofRoot, path)
  execFileSync('mkfifo', [join(aofDirectory, 'pipe')])
  const before = [outside, ofNetqd, ofRoot].map(describeFile)
  await handOver()
  expect(statSync(increment).uid).toBe(NETQ_REDIS)

  rmSync(paths.redisData, { recursive: true })
  symlinkSync(outside, paths.redisData)
  lchownSync(paths.redisData, NETQD, NETQD)
  await expect(handOver()).rejects.toThrow('cannot give Redis and Sentinel their files')
  expect([outside, ofNetqd, ofRoot].map(describeFile)).toEqual(before)
})

test('a repaired append-only file belongs to Redis, and backups can read it', async () => {
  await handOver()
  await prepareDataDirectory(paths, createLog('test', 'error'))
  expect(statSync(increment).size).toBe(2 * PING.length)
  expect(describeFile(increment)).toBe(`${NETQ_REDIS}:${NETQD} 640`)
})

test('old archives of both users are deleted', async () => {
  mkdirSync(paths.archive)
  moveDataToArchive(paths, 'damaged')
  for (let i = 0; i < 2; i++) {
    createFilesOfNetqd()
    await handOver()
    const latest = moveDataToArchive(paths, 'damaged')
    expect(readdirSync(paths.archive).map((name) => join(paths.archive, name))).toEqual([latest])
  }
})

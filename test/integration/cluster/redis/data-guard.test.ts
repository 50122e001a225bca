import { execFileSync } from 'node:child_process'
import {
  chmodSync,
  chownSync,
  cpSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  truncateSync,
  writeFileSync,
} from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { afterAll, beforeAll, beforeEach, describe, expect, onTestFinished, test } from 'vitest'
import { createLog } from '../../../../src/base/platform/log.ts'
import { type InstallPaths, resolvePaths } from '../../../../src/base/platform/paths.ts'
import { checkAsRedisUser } from '../../../../src/cluster/redis/data-directory.ts'
import { RedisDataGuard } from '../../../../src/cluster/redis/data-guard.ts'
import { testDisk } from '../../../../src/cluster/redis/disk-test.ts'
import { reportFieldsSchema } from '../../../../src/protocol/cluster/server-report.ts'
import { flushAof, readReplicationPosition } from '../../../../src/store/aof/flush.ts'
import { AOF_DIRECTORY } from '../../../../src/store/aof/format.ts'
import { SYNCED_POSITION_FILE } from '../../../../src/store/aof/synced-position.ts'
import { startStore } from '../../../support/redis.ts'
import { mountSmallDisk } from '../../../support/small-disk.ts'
import { until } from '../../../support/until.ts'
import { needsUsers } from '../../../support/user.ts'

const NETQD = 61_238
const NETQ_REDIS = 61_239
const VERSION = { epoch: 3, marker: 7 }

let store: Awaited<ReturnType<typeof startStore>>
let paths: InstallPaths
let directory: string

beforeAll(async () => {
  store = await startStore()
  await store.admin.bgrewriteaof()
  await until('the rewrite has ended', async () =>
    (await store.admin.info('persistence')).includes('aof_rewrite_in_progress:0'),
  )
  await store.admin.set('key', 'value')
  const position = await readReplicationPosition(store.admin)
  await flushAof(store.admin, store.paths.redisData, position, 10_000, async () => VERSION)
})
afterAll(() => store.stop())
beforeEach(() => {
  paths = resolvePaths(mkdtempSync(join(tmpdir(), 'dg-')))
  onTestFinished(() => rmSync(paths.root, { recursive: true, force: true }))
  directory = join(paths.redisData, AOF_DIRECTORY)
  copyData()
})

const copyData = () => cpSync(join(store.paths.redisData, AOF_DIRECTORY), directory, { recursive: true })
const find = (part: string) => join(directory, readdirSync(directory).find((name) => name.includes(part))!)
const createGuard = () =>
  new RedisDataGuard(paths, createLog('test', 'error'), {
    readHeartbeatMs: async () => 0,
    stop: async () => {},
  })

test('a deleted directory that held confirmed data is damage, until an operator accepts that', async () => {
  const guard = createGuard()
  guard.recordFlush()
  rmSync(paths.redisData, { recursive: true })
  await expect(guard.check()).rejects.toThrow('the Redis data is damaged')
  await guard.acceptLoss()
  expect(await guard.check()).toBeUndefined()
})

test('the files of an earlier release and a backup that was copied into place start', async () => {
  createGuard().recordFlush()
  rmSync(join(directory, SYNCED_POSITION_FILE))
  expect(await createGuard().check()).toBeUndefined()
  rmSync(directory, { recursive: true })
  writeFileSync(join(paths.redisData, 'appendonly.aof'), 'REDIS')
  expect(await createGuard().check()).toBeUndefined()
})

test('the repair of an unreadable position keeps the data', async () => {
  const increment = readFileSync(find('.incr.'))
  truncateSync(join(directory, SYNCED_POSITION_FILE))
  const guard = createGuard()
  await expect(guard.check()).rejects.toThrow(`damaged (${SYNCED_POSITION_FILE})`)
  await guard.acceptLoss()
  expect(await guard.check()).toBeUndefined()
  expect(readFileSync(find('.incr.'))).toEqual(increment)
})

test('no time is promised if the base is corrupt too', async () => {
  writeFileSync(find('.base.'), readFileSync(find('.base.')).fill('?', 200, 210))
  truncateSync(find('.incr.'))
  const guard = createGuard()
  await expect(guard.check()).rejects.toThrow('.base.')
  expect(guard.reportFields.damage?.intactUntil).toBeUndefined()
})

test.each(['', '\0\0\0', '{"epoch":3'])('a record of owed data with %j is a debt of unknown size', (text) => {
  writeFileSync(paths.redisOwed, text)
  const guard = createGuard()
  expect(reportFieldsSchema.shape.owed.parse(guard.reportFields.owed)).toMatchObject({ isUnknown: true })
  guard.recordFlush()
  expect(createGuard().reportFields).toEqual({})
})

test('a deleted record of owed data is written again', () => {
  const guard = createGuard()
  guard.giveUp(VERSION)
  rmSync(paths.redisOwed)
  guard.restoreOwedRecord()
  expect(createGuard().reportFields).toEqual({ owed: VERSION })
})

describe('with a user for Redis', () => {
  const giveToRedis = () => execFileSync('chown', ['-R', `${NETQ_REDIS}:${NETQD}`, paths.redisData])

  beforeEach(() => {
    needsUsers({ uid: NETQ_REDIS }, process.execPath)
    for (const path of [tmpdir(), paths.root]) chmodSync(path, 0o711)
    mkdirSync(dirname(paths.users), { recursive: true })
    writeFileSync(paths.users, `netqd:x:${NETQD}:${NETQD}::/:\nnetq-redis:x:${NETQ_REDIS}:${NETQD}::/:\n`)
    giveToRedis()
  })

  test.each([
    ['.incr.', 0o644],
    ['.base.', 0o600],
    ['.manifest', 0o600],
    ['', 0o700],
  ])('a file of root (%s) is a permission error, which chown clears', async (part, mode) => {
    const path = part === '' ? directory : find(part)
    chownSync(path, 0, 0)
    chmodSync(path, mode)
    const guard = createGuard()
    await expect(guard.check()).rejects.toThrow(/belongs to root .* run: chown -R netq-redis /)
    expect(guard.reportFields).toEqual({ denied: expect.objectContaining({ path }) })
    await expect(guard.acceptLoss()).rejects.toThrow('permission denied')
    expect(existsSync(paths.archive)).toBe(false)
    giveToRedis()
    expect(await guard.check()).toBeUndefined()
    expect(guard.reportFields).toEqual({})
  })

  test('a base that Redis may only read starts, and is never called corrupt', async () => {
    chownSync(find('.base.'), 0, 0)
    chmodSync(find('.base.'), 0o644)
    const guard = createGuard()
    expect(await guard.check()).toBeUndefined()
    expect(await checkAsRedisUser(paths, find('.base.'))).not.toBe('corrupt')
    expect(await guard.findProblem()).toBeUndefined()
    await expect(guard.check()).rejects.toThrow('permission denied')
  })

  test('a read-only disk is neither damage nor a missing permission', async () => {
    mountSmallDisk(paths.redisData, '1m')
    copyData()
    giveToRedis()
    expect(await testDisk(paths.redisData)).toBeUndefined()
    expect(readdirSync(paths.redisData)).toEqual([AOF_DIRECTORY])
    execFileSync('mount', ['-o', 'remount,ro', paths.redisData])
    const guard = createGuard()
    await expect(guard.check()).rejects.toThrow('the file system is read-only')
    expect(guard.reportFields).toEqual({})
  })
})

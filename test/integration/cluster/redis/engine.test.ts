/**
 * Tests what netq reads from the Redis or Valkey on the PATH. `test:redis8` and `test:valkey` repeat them.
 */
import { execFileSync, spawn } from 'node:child_process'
import {
  appendFileSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from 'node:fs'
import { syncBuiltinESMExports } from 'node:module'
import os, { tmpdir } from 'node:os'
import { join } from 'node:path'
import type { Redis } from 'ioredis'
import { describe, expect, onTestFinished, test, vi } from 'vitest'
import { endChild } from '../../../../lab/util/child.ts'
import { resolvePaths } from '../../../../src/base/platform/paths.ts'
import { writeVerifiedCopy } from '../../../../src/cluster/backup/verified-copy.ts'
import { findAofProblem } from '../../../../src/cluster/redis/data-directory.ts'
import { readStoreEngine } from '../../../../src/cluster/redis/engine.ts'
import { buildStoreKeys, STORE_FORMAT_VERSION } from '../../../../src/store/client/keys.ts'
import { INFO_FIELDS, RedisInfo } from '../../../../src/store/client/redis-info.ts'
import { freshAddresses } from '../../../support/addresses.ts'
import { connect } from '../../../support/connection.ts'
import { until } from '../../../support/until.ts'

const prefix = `nq:${'ab'.repeat(12)}:`
const keys = buildStoreKeys(prefix)

async function startEngine(...args) {
  const paths = resolvePaths(mkdtempSync(join(tmpdir(), 'e-')))
  const [host] = freshAddresses()
  mkdirSync(paths.redisData, { recursive: true })
  const config = join(paths.root, 'conf')
  const socket = join(paths.root, 'sock')
  writeFileSync(
    config,
    `bind ${host}\nport 6379\nprotected-mode no\ndir ${paths.redisData}\nunixsocket ${socket}\n`,
  )
  const child = spawn('redis-server', [config, ...args], { stdio: 'ignore' })
  let redis: Redis
  onTestFinished(async () => {
    redis?.disconnect()
    await endChild(child, () => child.kill())
    rmSync(paths.root, { recursive: true })
  })
  await until('the engine accepts connections', async () => {
    redis = await connect({ path: socket })
    return true
  })
  return { paths, host, redis, child }
}

/** A store with 100 batches in the base of its AOF and 100 more in the increment. */
async function startFilledStore() {
  const engine = await startEngine('--appendonly', 'yes')
  const { redis, paths } = engine
  const write = async () => {
    for (let i = 0; i < 100; i++) await redis.incr(keys.applied)
  }
  await redis.hset(keys.cluster, 'format', STORE_FORMAT_VERSION)
  await write()
  await redis.bgrewriteaof()
  await until('the AOF is rewritten', async () => {
    return /aof_rewrite_in_progress:0\r\naof_rewrite_scheduled:0/.test(await redis.info('persistence'))
  })
  await write()
  const directory = join(paths.redisData, 'appendonlydir')
  const base = join(directory, 'appendonly.aof.2.base.rdb')
  const increment = join(directory, 'appendonly.aof.2.incr.aof')
  const manifest = join(directory, 'appendonly.aof.manifest')
  const target = join(paths.root, 'copy.gz')
  const copy = () => writeVerifiedCopy({ paths, store: redis, prefix, target, reserveSpace: async () => {} })
  return { ...engine, base, increment, manifest, target, copy }
}

function edit(path, change) {
  writeFileSync(path, change(readFileSync(path, 'latin1')), 'latin1')
}

test('the engine reports every INFO field that netq reads', async () => {
  const master = await startEngine('--rdb-key-save-delay', '1000000', '--repl-diskless-sync-delay', '0')
  const replica = await startEngine('--appendonly', 'yes', '--replicaof', master.host, '6379')
  const sentinel = await startEngine('--sentinel')
  await master.redis.mset(Array.from({ length: 60 }, (_, i) => `key${i}`))
  await replica.redis.replicaof('NO', 'ONE')
  await replica.redis.replicaof(master.host, 6379)
  const missing = new Set(INFO_FIELDS)
  // Some fields appear only during a full sync, which the master's delay keeps running.
  await expect
    .poll(async () => {
      for (const { redis } of [master, replica, sentinel]) {
        const info = new RedisInfo(await redis.info())
        for (const name of missing) if (info.text(name) !== undefined) missing.delete(name)
      }
      return [...missing]
    })
    .toEqual([])
  await master.redis.call('CLIENT', 'KILL', 'TYPE', 'replica')
})

describe.each([
  [
    'with memory to load it',
    Number.MAX_SAFE_INTEGER,
    'verified by loading it and comparing it with the store',
  ],
  ['without memory to load it', 0, 'verified with redis-check-aof (not enough memory to load it)'],
])('a copy of the store, %s,', (_, memory, method) => {
  const start = async () => {
    const fakeMemory = vi.spyOn(os, 'freemem').mockReturnValue(memory)
    syncBuiltinESMExports()
    onTestFinished(() => {
      fakeMemory.mockRestore()
      syncBuiltinESMExports()
    })
    return startFilledStore()
  }

  test('holds the base and the increment', async () => {
    const { copy, base, increment, paths } = await start()
    expect(await copy()).toMatchObject({
      method,
      uncompressedBytes: readFileSync(base).length + readFileSync(increment).length,
    })
    expect(readdirSync(paths.backupTempDir)).toEqual([])
  })

  test.each(['base', 'increment'])('is refused and deleted if the %s is corrupt', async (file) => {
    const store = await start()
    edit(store[file], (text) => `${text.slice(0, 70)}${'?'.repeat(60)}${text.slice(130)}`)
    await expect(store.copy()).rejects.toThrow(/cannot be loaded|is corrupt/)
    expect(existsSync(store.target)).toBe(false)
  })
})

test('a copy is refused if the manifest omits the increment', async () => {
  const { copy, manifest, target } = await startFilledStore()
  edit(manifest, (text) => text.replace(/^.* type i.*\n/m, ''))
  await expect(copy()).rejects.toThrow(/has \d+ bytes on disk, but Redis wrote \d+/)
  expect(existsSync(target)).toBe(false)
})

test('a copy is refused if the manifest has an unrecognized line', async () => {
  const { copy, manifest } = await startFilledStore()
  appendFileSync(manifest, 'file appendonly.aof.3.delta seq 3 type d\n')
  await expect(copy()).rejects.toThrow(/unrecognized line: "file appendonly.aof.3.delta seq 3 type d"/)
})

test.each(['base', 'increment'])(
  'a healthy AOF is not called corrupt, and one with a bad %s is',
  async (file) => {
    const store = await startFilledStore()
    await endChild(store.child, () => store.child.kill())
    expect(await findAofProblem(store.paths)).toBeUndefined()
    edit(store[file], (text) => `${text.slice(0, 70)}${'?'.repeat(60)}${text.slice(130)}`)
    expect(await findAofProblem(store.paths)).toBe('corrupt')
  },
)

test('the engine is identified by its real version and the format of the files that it writes', async () => {
  const { redis, base } = await startFilledStore()
  const [, magic, format] = /^(REDIS|VALKEY)(\d{3,4})/.exec(readFileSync(base, 'latin1'))!
  const [, program, version] = /^(\w+) server v=(\S+)/.exec(
    String(execFileSync('redis-server', ['--version'])),
  )!
  expect(program.toUpperCase()).toBe(magic)
  expect(await readStoreEngine(redis)).toEqual({
    name: program.toLowerCase(),
    version,
    rdbVersion: Number(format),
  })
})

test.each(['REDIS0079', 'VALKEY999'])(
  'an AOF base that starts with %s is newer, not corrupt',
  async (header) => {
    const store = await startFilledStore()
    await endChild(store.child, () => store.child.kill())
    edit(store.base, (text) => header + text.slice(header.length))
    expect(await findAofProblem(store.paths)).toBe('newer-format')
  },
)

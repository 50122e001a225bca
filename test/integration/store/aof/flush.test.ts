import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { flushAof, readReplicationPosition } from '../../../../src/store/aof/flush.ts'
import { AOF_DIRECTORY, parseAofManifest, readAofManifest } from '../../../../src/store/aof/format.ts'
import { buildStoreKeys } from '../../../../src/store/client/keys.ts'
import { RedisInfo } from '../../../../src/store/client/redis-info.ts'
import { startStore } from '../../../support/redis.ts'
import { until } from '../../../support/until.ts'

type Store = Awaited<ReturnType<typeof startStore>>
/** Too short to be compressed, and absent from the function library. */
const MARK = 'x7-during'
let master: Store
let replica: Store
beforeAll(async () => {
  ;[master, replica] = await Promise.all([startStore(), startStore()])
})
afterAll(() => Promise.all([master.stop(), replica.stop()]))

const readInfo = async ({ admin }: Store) => new RedisInfo(await admin.info('replication', 'persistence'))

async function flush({ admin, paths }: Store, timeoutMs: number): Promise<void> {
  await flushAof(admin, paths.redisData, await readReplicationPosition(master.admin), timeoutMs)
}

/** Checks whether the files that Redis would load contain the text. */
function holdsOnDisk({ paths }: Store, text: string): boolean {
  const directory = join(paths.redisData, AOF_DIRECTORY)
  return parseAofManifest(readAofManifest(directory)).some((name) =>
    readFileSync(join(directory, name)).includes(text),
  )
}

/** Keeps the next rewrite running until `endRewrite`. */
const slowRewrites = ({ admin }: Store) => admin.config('SET', 'rdb-key-save-delay', 60_000_000)

async function endRewrite({ admin }: Store): Promise<void> {
  await admin.config('SET', 'rdb-key-save-delay', 0, 'appendonly', 'no')
  await admin.config('SET', 'appendonly', 'yes')
}

test('confirms during an ordinary rewrite, whose increment is already in the manifest', async () => {
  await master.admin.set('key', 'before')
  await slowRewrites(master)
  await master.admin.bgrewriteaof()
  await master.admin.set('key', MARK)
  await flush(master, 5000)
  expect((await readInfo(master)).number('aof_rewrite_in_progress')).toBe(1)
  await endRewrite(master)
})

test('confirms on a replica only once its files would load the data', async () => {
  await expect(flush(replica, 20)).rejects.toThrow('Redis has not received the data')
  await slowRewrites(replica)
  await replica.admin.config('SET', 'tls-ca-cert-file', master.paths.peerCaBundle)
  await replica.admin.call('REPLICAOF', master.address!, 6379)
  await until(
    'the replica has synced',
    async () => (await readInfo(replica)).text('master_link_status') === 'up',
  )
  // Valkey 9.1 adopts the received file as its base and needs no rewrite. Redis has the data in memory only.
  if (holdsOnDisk(replica, MARK)) await flush(replica, 10_000)
  else await expect(flush(replica, 200)).rejects.toThrow('rewriting its append-only file after a full sync')
  await endRewrite(replica)
  await flush(replica, 10_000)
  expect(holdsOnDisk(replica, MARK)).toBe(true)
})

test("confirms the previous master's writes after a promotion, but no later ones", async () => {
  const shared = await readReplicationPosition(replica.admin)
  await replica.admin.call('REPLICAOF', 'NO', 'ONE')
  await flushAof(replica.admin, replica.paths.redisData, shared, 5000)
  await master.admin.set('key', 'after')
  await replica.admin.set('key', 'a longer value, which takes the offset past that of the master')
  await expect(flush(replica, 20)).rejects.toThrow('Redis has not received the data')
})

test('the store ignores a flush result from an earlier epoch', async () => {
  const { cluster } = buildStoreKeys(master.secrets.prefix)
  const record = (...args: (string | number)[]) => master.admin.call('FCALL', 'netq_flushed', 0, ...args)
  await master.admin.hset(cluster, 'marker-epoch', 2, 'marker-n', 9)
  await record(2, 7, 'all')
  await record(2, 8, 'majority')
  expect([await record(1, 9, 'all'), await record(2, 10, 'all')]).toEqual(['STALE', 'STALE'])
  expect(await master.admin.hget(cluster, 'flushed')).toBe('8 7')
})

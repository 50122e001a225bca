import { afterAll, beforeAll, beforeEach, expect, test } from 'vitest'
import { createLog } from '../../../../src/base/platform/log.ts'
import { DiskFlusher } from '../../../../src/cluster/redis/disk-flusher.ts'
import { UnsavedDataTracker } from '../../../../src/cluster/redis/unsaved-data.ts'
import type { ServerReport } from '../../../../src/protocol/cluster/server-report.ts'
import { buildStoreKeys } from '../../../../src/store/client/keys.ts'
import { IngestSession } from '../../../../src/store/ingest/session.ts'
import { startStore } from '../../../support/redis.ts'

let store: Awaited<ReturnType<typeof startStore>>
beforeAll(async () => {
  store = await startStore()
})
afterAll(() => store.stop())
beforeEach(async () => {
  const { cluster } = buildStoreKeys(store.secrets.prefix)
  await store.admin.hset(cluster, 'marker-epoch', 1, 'marker-n', 7, 'flushed', '0 0')
})

/** Each peer is named after its behavior. */
type Peer = 'confirms' | 'fails' | 'hangs'

function createFlusher(peers: readonly Peer[], required: Peer[] = [], isDamaged = false): DiskFlusher {
  return new DiskFlusher({
    local: { paths: store.paths, redisWithLongTimeout: async () => store.admin },
    unsaved: new UnsavedDataTracker(createLog('test', 'error'), () => performance.now()),
    prefix: () => store.secrets.prefix,
    listPeers: () => peers,
    findReport: () => ({ redis: { role: 'master' } }) as ServerReport,
    listRequiredCopies: async () => required,
    isDamaged: () => isDamaged,
    async flushPeer(ip) {
      if (ip === 'hangs') await new Promise(() => {})
      if (ip !== 'confirms') throw new Error('no disk')
    },
  })
}

test.each<[Peer[], number, number]>([
  [[], 7, 0],
  [['confirms', 'confirms'], 7, 7],
  [['confirms', 'fails'], 7, 0],
  [['fails', 'fails'], 0, 0],
])(
  'with the peers %j, agents see marker %i on a majority and %i on all',
  async (peers, onMajority, onAll) => {
    await createFlusher(peers).step('self', new AbortController().signal)
    const session = new IngestSession(store.address!, await store.as(), 'leaf01', 'aa')
    expect((await session.hello(Date.now(), { secret: 's'.repeat(43) })).flush).toEqual({
      marker: 7,
      onMajority,
      onAll,
    })
  },
)

test('a setting also waits for a replica that a failover could promote', async () => {
  await expect(createFlusher(['confirms', 'fails'], ['fails']).commit()).rejects.toThrow(
    'a failover could undo it: no disk',
  )
  await createFlusher(['confirms', 'fails'], ['confirms']).commit()
})

test('a setting is committed by a majority, under a new marker that an election prefers', async () => {
  await createFlusher(['confirms', 'hangs']).commit()
  expect(await store.admin.hget(buildStoreKeys(store.secrets.prefix).cluster, 'marker-n')).toBe('8')
  await expect(createFlusher(['fails', 'fails']).commit()).rejects.toThrow(
    'the change is in effect, but a power loss could undo it: too few servers have the data on disk (no disk)',
  )
})

test('a server with damaged data confirms nothing', async () => {
  await expect(createFlusher([], [], true).flushMajority()).rejects.toThrow('the Redis data is damaged')
})

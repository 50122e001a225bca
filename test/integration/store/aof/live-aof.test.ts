import {
  copyFileSync,
  openSync,
  readdirSync,
  renameSync,
  rmSync,
  statSync,
  truncateSync,
  writeFileSync,
  writeSync,
} from 'node:fs'
import { join } from 'node:path'
import { afterAll, beforeAll, beforeEach, expect, test } from 'vitest'
import { useAndClose } from '../../../../src/base/platform/files.ts'
import { flushAof, readReplicationPosition, verifyAof } from '../../../../src/store/aof/flush.ts'
import { AOF_DIRECTORY, AOF_MANIFEST } from '../../../../src/store/aof/format.ts'
import { inspectAof } from '../../../../src/store/aof/inspect.ts'
import { LiveAof } from '../../../../src/store/aof/live-aof.ts'
import { readSyncedPosition, SYNCED_POSITION_FILE } from '../../../../src/store/aof/synced-position.ts'
import { startStore } from '../../../support/redis.ts'
import { until } from '../../../support/until.ts'

let store: Awaited<ReturnType<typeof startStore>>
let directory: string
let files: LiveAof
let marker = 0

async function writeAndFlush(value = 'value'): Promise<void> {
  await store.admin.set(`key${++marker}`, value)
  const version = { epoch: 1, marker }
  const position = await readReplicationPosition(store.admin)
  await flushAof(store.admin, store.paths.redisData, position, 30_000, async () => version, files)
}

async function rewrite(): Promise<void> {
  await store.admin.bgrewriteaof()
  await until('the rewrite has ended', async () =>
    /aof_rewrite_in_progress:0\r\naof_rewrite_scheduled:0/.test(await store.admin.info('persistence')),
  )
}

beforeAll(async () => {
  store = await startStore()
  directory = join(store.paths.redisData, AOF_DIRECTORY)
  files = new LiveAof(directory)
})
afterAll(() => store.stop())
beforeEach(() => writeAndFlush('x'.repeat(20_000)))

const find = (part: string) => join(directory, readdirSync(directory).find((name) => name.includes(part))!)
const zero = (path: string, offset = 0, bytes = statSync(path).size) =>
  void useAndClose(openSync(path, 'r+'), (fd) => writeSync(fd, Buffer.alloc(bytes), 0, bytes, offset))

const DAMAGES: Record<string, (path: string) => void> = {
  deleted: (path) => rmSync(path),
  emptied: (path) => truncateSync(path),
  halved: (path) => truncateSync(path, Math.floor(statSync(path).size / 2)),
  zeroed: (path) => zero(path),
}

function replaceWithCopy(path: string): void {
  copyFileSync(path, `${path}.copy`)
  renameSync(`${path}.copy`, path)
}

test.each<[string, () => void]>([
  ...['.incr.', '.base.', AOF_MANIFEST].flatMap((part) =>
    Object.entries(DAMAGES).map(([how, damage]): [string, () => void] => [
      `${part} ${how}`,
      () => damage(find(part)),
    ]),
  ),
  ['.incr. replaced by a copy', () => replaceWithCopy(find('.incr.'))],
  ['.incr. with zeros far from its end', () => zero(find('.incr.'), 1000, 100)],
  ['.base. with a few zeros', () => zero(find('.base.'), 200, 10)],
  ['the directory deleted', () => rmSync(directory, { recursive: true })],
])('with %s, nothing is confirmed until a rewrite', async (_, damage) => {
  damage()
  await expect(verifyAof(store.admin, files)).rejects.toMatchObject({ kind: 'lost' })
  await expect(writeAndFlush()).rejects.toMatchObject({ kind: 'lost' })
  await expect(writeAndFlush()).rejects.toMatchObject({ kind: 'lost' })
  await rewrite()
  await writeAndFlush()
  expect(await inspectAof(directory)).toEqual({})
  expect(readSyncedPosition(directory)?.version.marker).toBe(marker)
})

test.each(Object.entries(DAMAGES))('a record that is %s is written again as it was', async (_, damage) => {
  const position = readSyncedPosition(directory)
  damage(join(directory, SYNCED_POSITION_FILE))
  await verifyAof(store.admin, files)
  expect(readSyncedPosition(directory)).toEqual(position)
})

test('a deleted record does not hide a zeroed increment, now or after a power loss', async () => {
  rmSync(join(directory, SYNCED_POSITION_FILE))
  zero(find('.incr.'))
  await expect(writeAndFlush()).rejects.toMatchObject({ kind: 'lost' })
  expect((await inspectAof(directory)).damage?.confirmed).toEqual({ epoch: 1, marker: marker - 1 })
  await rewrite()
})

test.each([
  ['the record', () => writeFileSync(join(directory, SYNCED_POSITION_FILE), 'garbage')],
  ['the increment', () => zero(find('.incr.'), 1000, 100)],
])('damage to %s is also found by a cts-auth that starts afterward', async (_, damage) => {
  damage()
  files = new LiveAof(directory)
  await expect(writeAndFlush()).rejects.toMatchObject({ kind: 'lost' })
  await rewrite()
  await writeAndFlush()
})

test('damage deep in a large increment is found within a few flushes', async () => {
  await writeAndFlush('x'.repeat(3_000_000))
  zero(find('.incr.'), 2_500_000, 100)
  const verifyAll = async () => {
    for (let i = 0; i < 4; i++) await writeAndFlush()
  }
  await expect(verifyAll()).rejects.toMatchObject({ kind: 'lost' })
  await rewrite()
})

test('rewrites during concurrent flushes never look like a loss', async () => {
  let isRewriting = true
  const flushers = Array.from({ length: 3 }, async () => {
    while (isRewriting) await writeAndFlush()
  })
  const rewriter = (async () => {
    for (let i = 0; i < 8; i++) await rewrite()
  })().finally(() => {
    isRewriting = false
  })
  await Promise.all([rewriter, ...flushers])
  expect(await inspectAof(directory)).toEqual({})
})

import { join } from 'node:path'
import { describe, expect, onTestFinished, test } from 'vitest'
import { createLog } from '../../../src/base/platform/log.ts'
import { compactHostLog } from '../../../src/history/ingest/compactor.ts'
import { ChangeLogConsumer } from '../../../src/history/ingest/log-consumer.ts'
import { forEachTransition } from '../../../src/history/read/change-scan.ts'
import { PointInTimeReader } from '../../../src/history/read/point-in-time-reader.ts'
import { HistoryDb } from '../../../src/history/storage/history-db.ts'
import { parseLogEntry } from '../../../src/protocol/core/batch.ts'
import { parseEntryTime } from '../../../src/protocol/core/entry-id.ts'
import { backfillFrom } from '../../support/history/backfill.ts'
import { startSteppedStore } from '../../support/stepped-store.ts'

const YEAR_S = 365 * 86_400

/** A history that has recorded the MTU 1500 and then 1501. */
async function startHistory() {
  const store = await startSteppedStore()
  const db = new HistoryDb(join(store.directory, 'history.db'))
  onTestFinished(() => db.close())
  const createConsumer = () =>
    new ChangeLogConsumer({ get: async () => store.handle }, db, createLog('test', 'error'))
  let consumer: ChangeLogConsumer | undefined = createConsumer()
  const run = async (seconds: number) => {
    for (let passed = 0; passed < seconds; passed += 2) {
      store.pass(2)
      await store.beat()
      while ((await consumer?.step()) === 0);
    }
  }
  /** Returns a true time at which the MTU had this value. */
  const change = async (mtu: number) => {
    await store.setMtu(mtu)
    const at = store.trueNow() + 1000
    await run(4)
    return at
  }
  /** Returns the MTU, or `doubt` in a gap. */
  const readAt = async (at: number) => {
    const reader = new PointInTimeReader(db, at)
    if ((await reader.health()).past?.gap) return 'doubt'
    return (await reader.rows(['link'], ['leaf01']))[0]![0]?.row.mtu
  }
  const listChanges = (to = store.trueNow()) => {
    const mtus: number[] = []
    const range = { from: db.metadata.readStartTime()!, to }
    forEachTransition(db, 'leaf01', ['link'], range, ({ after }) => mtus.push(JSON.parse(after!).mtu))
    return mtus
  }
  await store.setMtu(1500)
  await run(20)
  const before = await change(1501)
  await run(4)
  const stop = () => {
    consumer = undefined
  }
  const start = () => {
    consumer = createConsumer()
  }
  return { ...store, db, before, run, change, readAt, listChanges, stop, start }
}

describe.each([
  ['a replica', 0],
  ['the master', 1],
])('on %s', (_, isMaster) => {
  test.each([12, 60, 3600, YEAR_S, -12, -60, -3600, -8 * YEAR_S])(
    'only the period in which the clock was off by %i s is in doubt',
    async (errorSeconds) => {
      const history = await startHistory()
      const { setClocks, run, change, readAt } = history
      setClocks(errorSeconds, isMaster * errorSeconds)
      const during = await change(1502)
      await run(16)
      setClocks(0)
      await run(2)
      const after = [await change(1503), await change(1504)]
      const found = await Promise.all([history.before, during + 6000, ...after].map(readAt))
      expect(found).toEqual([1501, 'doubt', 1503, 1504])
      expect(history.listChanges()).toEqual([1501, 1502, 1503, 1504])
    },
  )
})

test.each([YEAR_S, -YEAR_S])('the present is in doubt while the master is off by %i s', async (seconds) => {
  const { setClocks, change, readAt, before } = await startHistory()
  setClocks(seconds)
  expect([await readAt(await change(1502)), await readAt(before)]).toEqual(['doubt', 1501])
})

test.each([YEAR_S, -YEAR_S])('a server that was down during an error of %i s catches up', async (seconds) => {
  const { setClocks, run, change, readAt, listChanges, before, stop, start } = await startHistory()
  stop()
  setClocks(seconds)
  await change(1502)
  await run(10)
  setClocks(0)
  const after = await change(1503)
  start()
  await run(4)
  expect([await readAt(before), await readAt(after)]).toEqual([1501, 1503])
  expect(listChanges()).toEqual([1501, 1502, 1503])
})

test.each([21 * 86_400, -3600])(
  'a peer that saw no step of %i s does not replace the changes before or within it',
  async (seconds) => {
    const { db, setClocks, run, change, readAt, listChanges, trueNow } = await startHistory()
    setClocks(seconds)
    await change(1502)
    if (seconds < 0) setClocks(0)
    await run(4)
    const gaps = db.metadata.readGaps()
    const end = db.metadata.readCheckpoint()!.until
    const peer = new HistoryDb(':memory:')
    onTestFinished(() => peer.close())
    peer.metadata.setStartTime(db.metadata.readStartTime()!)
    peer.metadata.setCheckpoint(db.metadata.readCheckpoint()!)
    await backfillFrom(db, peer, end)
    expect(gaps).toHaveLength(1)
    expect(db.metadata.readGaps()).toEqual(gaps)
    expect(listChanges(Math.max(end, trueNow()))).toEqual([1501, 1502])
    expect(await readAt(end)).toBe(1502)
  },
)

test('a server that starts long after the clock went ahead follows the correction', async () => {
  const { setClocks, run, change, readAt, listChanges, before, stop, start } = await startHistory()
  stop()
  setClocks(YEAR_S)
  await change(1502)
  await run(70)
  start()
  await run(4)
  setClocks(0)
  await run(2)
  const after = await change(1503)
  expect([await readAt(before), await readAt(after)]).toEqual([1501, 1503])
  expect(listChanges()).toEqual([1501, 1502, 1503])
})

test('what followed an outage has its true time again after a step back into that outage', async () => {
  const { db, setClocks, pass, run, change, readAt, listChanges, before } = await startHistory()
  pass(10 * 3600)
  await run(2)
  const morning = [await change(1502), await change(1503)]
  compactHostLog(db, 'leaf01', morning[0]!)
  setClocks(-7200)
  await run(10)
  setClocks(0)
  await run(2)
  const after = await change(1504)
  for (const [i, at] of morning.entries()) {
    const found: unknown[] = []
    forEachTransition(db, 'leaf01', ['link'], { from: at - 2000, to: at }, ({ after, changed }) =>
      found.push([JSON.parse(after!).mtu, at - changed! < 2000]),
    )
    expect(found).toEqual([[1502 + i, true]])
  }
  expect(await Promise.all([before, morning[1]!, after].map(readAt))).toEqual([1501, 'doubt', 1504])
  expect(listChanges()).toEqual([1501, 1502, 1503, 1504])
})

test('moves back what was compacted or taken as a baseline, over two steps and a restart', async () => {
  const { db, handle, setClocks, run, change, readAt, listChanges, before, start } = await startHistory()
  setClocks(YEAR_S, YEAR_S)
  await change(1502)
  await handle.redis.hset(handle.keys.cluster, 'restored', 'id 1 a.gz')
  await run(4)
  setClocks(2 * YEAR_S, 2 * YEAR_S)
  await change(1503)
  await change(1504)
  compactHostLog(db, 'leaf01', Date.now() - 6000)
  setClocks(0)
  start()
  await run(4)
  const after = await change(1505)
  expect([await readAt(before), await readAt(after)]).toEqual([1501, 1505])
  expect(listChanges()).toEqual([1501, 1502, 1503, 1504, 1505])
})

test('discards the entries that a failover has lost while the IDs lead the clock', async () => {
  const { db, handle, setClocks, run, change, readAt, listChanges } = await startHistory()
  setClocks(YEAR_S)
  await change(1502)
  setClocks(0)
  await change(1503)
  const gaps = db.metadata.readGaps()
  await change(1504)
  await handle.redis.xdel(handle.keys.log, db.metadata.readCheckpoint()!.cursor)
  await run(2)
  expect(await readAt(await change(1505))).toBe(1505)
  expect(listChanges()).toEqual([1501, 1502, 1503, 1505])
  expect(db.metadata.readGaps()).toEqual(gaps)
})

test('records the true times from a master of 0.3.0, which logs none', async () => {
  const { handle, setClocks, run, readAt, before, trueNow } = await startHistory()
  let seq = 10
  const change = async (mtu: number) => {
    const text = `P\tlink\tswp1\t{"interface":"swp1","mtu":${mtu}}`
    await handle.redis.xadd(
      handle.keys.log,
      '*',
      'h',
      'leaf01',
      'p',
      seq,
      'q',
      ++seq,
      't',
      trueNow(),
      'd',
      text,
    )
    await run(4)
    return trueNow() - 3000
  }
  setClocks(YEAR_S)
  await change(1502)
  setClocks(0)
  await run(4)
  const after = [await change(1503), await change(1504)]
  expect(await Promise.all([before, ...after].map(readAt))).toEqual([1501, 1503, 1504])
})

test('a history that 0.3.0 has recorded a year ahead records again', async () => {
  const { db, handle, setClocks, run, change, readAt, listChanges, before, trueNow, stop, start } =
    await startHistory()
  stop()
  const jumpedAt = db.metadata.readCheckpoint()!.until
  setClocks(YEAR_S)
  await change(1502)
  setClocks(0)
  await change(1503)
  // What 0.3.0 has left: entries at the times of their IDs, a gap up to them, and a pruned start.
  const { cursor, ...checkpoint } = db.metadata.readCheckpoint()!
  const entries = (await handle.redis.xrange(handle.keys.log, `(${cursor}`, '+')).map(parseLogEntry)
  for (const entry of entries) db.appendEntry(entry)
  const until = parseEntryTime(entries.at(-1)!.id)
  db.metadata.setCheckpoint({ ...checkpoint, cursor: entries.at(-1)!.id, until })
  db.metadata.addGap({ from: jumpedAt, until, why: "the master's clock was ahead and has been set back" })
  db.metadata.setStartTime(jumpedAt + 3_600_000)
  db.sql.run("delete from mark where name = 'clock'")
  start()
  await run(4)
  const after = await change(1504)
  expect([await readAt(before), await readAt(jumpedAt + 2000), await readAt(after)]).toEqual([
    1501,
    'doubt',
    1504,
  ])
  expect(db.metadata.readStartTime()).toBeLessThan(trueNow())
  expect(listChanges().at(-1)).toBe(1504)
})

test('a baseline waits for a heartbeat that advances, and then follows the corrected clock', async () => {
  const { handle, setClocks, run, change, readAt, before } = await startHistory()
  setClocks(YEAR_S)
  await change(1502)
  setClocks(0)
  await handle.redis.hset(handle.keys.cluster, 'restored', 'id 1 a.gz')
  await run(6)
  expect([await readAt(await change(1503)), await readAt(before)]).toEqual([1503, 1501])
})

test('a step long ago does not explain a later step back', async () => {
  const { db, setClocks, pass, run, change, readAt } = await startHistory()
  pass(60)
  await run(2)
  const between = await change(1502)
  db.metadata.setCheckpoint({ ...db.metadata.readCheckpoint()!, until: Date.now() + 2 * 86_400_000 })
  pass(2 * 86_400)
  await run(2)
  setClocks(-30)
  await run(4)
  expect(await readAt(between)).toBe(1502)
})

import { expect, it, onTestFinished, vi } from 'vitest'
import { BatchWriter } from '../../../../src/agent/diff/batch-writer.ts'
import { BatchOutbox } from '../../../../src/agent/spool/batch-outbox.ts'
import type { CollectionFailure } from '../../../../src/protocol/read-model.ts'
import { createTempDir, recordingLog, sampleTable } from '../../../support/agent/helpers.ts'

const table = sampleTable('port', [])
const rows = (size: number) => [{ name: 'swp1', size }]

function createWriter(capBytes = 1 << 20) {
  const log = recordingLog()
  const outbox = new BatchOutbox(createTempDir(), capBytes, log)
  onTestFinished(() => outbox.spool.close())
  const payloads: string[] = []
  const writer = new BatchWriter(outbox, log, { spooled: ({ payload }) => void payloads.push(payload) })
  const source = {
    unreadable: {} as Record<string, CollectionFailure>,
    polls: 0,
    start() {},
    readAll: () => void source.polls++,
    async stop() {},
  }
  writer.attach(source)
  return { outbox, writer, source, payloads }
}

it('reports an oversized row as left out until it fits again', () => {
  const { writer } = createWriter()
  writer.onRows(table, [...rows(1), { name: 'swp2', size: 'x'.repeat(2 ** 20) }])
  expect(writer.getHealth().leftOut).toEqual({ port: 1 })
  writer.onRows(table, rows(1))
  expect(writer.getHealth().leftOut).toBeUndefined()
})

it('counts the unacknowledged batches apart from those that stay in the spool', () => {
  const { outbox, writer } = createWriter()
  for (const size of [1, 2, 3]) writer.onRows(table, rows(size))
  const countAt = (acknowledgedSeq: number) => {
    writer.onAcknowledged(acknowledgedSeq, '192.0.2.1')
    const { spooledBatches, unacknowledgedBatches } = writer.getHealth()
    return [spooledBatches, unacknowledgedBatches]
  }
  const { last } = outbox.spool
  expect(countAt(last - 2)).toEqual([3, 2])
  expect(countAt(last)).toEqual([3, 0])
  // A failover can move the store back.
  expect(countAt(last - 1)).toEqual([3, 1])
})

it('keeps the row of a malformed entry, and still deletes other rows', () => {
  const { writer, payloads } = createWriter()
  const poll = (names: string[], ...skipped: string[]) => {
    writer.onSkipped(table, new Set(skipped))
    writer.onRows(
      table,
      names.map((name) => ({ name, size: 1 })),
    )
    return payloads.splice(0)
  }
  poll(['a', 'b', 'c'])
  expect(poll(['a', 'c'], 'b is invalid')).toEqual([])
  expect(poll(['a'], 'b is invalid')).toEqual(['D\tport\tc'])
  expect(poll(['a'])).toEqual(['D\tport\tb'])
})

it('spools only changes, and the whole table after a full sync request', () => {
  const { writer, source, payloads } = createWriter()
  for (const size of [1, 1, 2]) writer.onRows(table, rows(size))
  writer.requestFullSync()
  expect(source.polls).toBe(1)
  for (const size of [2, 2]) writer.onRows(table, rows(size))
  expect(payloads.map((payload) => payload[0])).toEqual(['B', 'P', 'B'])
})

it('starts one full sync after a spool overflow, but only when the store has caught up', () => {
  const { outbox, writer, source } = createWriter(2000)
  for (let size = 0; size < 100; size++) writer.onRows(table, rows(size))
  writer.onAcknowledged(outbox.spool.last - 1, '192.0.2.1')
  expect(source.polls).toBe(0)
  writer.onCaughtUp()
  writer.onCaughtUp()
  expect(source.polls).toBe(1)
})

it('reports a recovered table as unreadable until the store has its rows', () => {
  const { outbox, writer, source } = createWriter()
  const failure = { since: 1, why: 'timed out' }
  source.unreadable = { port: failure }
  writer.onRows(table, rows(1))
  source.unreadable = {}
  writer.onAcknowledged(0, '192.0.2.1')
  expect(writer.getHealth().unreadable).toEqual({ port: failure })
  expect(outbox.isHeartbeatRequested).toBe(false)
  writer.onAcknowledged(1, '192.0.2.1')
  expect(writer.getHealth().unreadable).toEqual({})
  expect(outbox.isHeartbeatRequested).toBe(true)
})

it('wakes a waiting pusher when it spools a batch', async () => {
  const { outbox, writer } = createWriter()
  const waiting = outbox.waitUntil(performance.now() + 3_600_000)
  writer.onRows(table, rows(1))
  await expect(waiting).resolves.toBeUndefined()
})

it('writes a backdated row once, with its own time', () => {
  const { outbox, writer, payloads } = createWriter()
  writer.onRows(table, rows(1))
  const append = vi.spyOn(outbox, 'append')
  writer.backdate(table, rows(2), new Map([['swp1', 9000]]))
  writer.onRows(table, rows(2))
  expect(append.mock.calls).toEqual([[payloads[1], 9000]])
})

it('reports its tables as unreadable from a deferred full sync until that is delivered', () => {
  const { outbox, writer } = createWriter()
  const deliver = () => {
    writer.onAcknowledged(outbox.spool.last, '192.0.2.1')
    return writer.getHealth().unreadable
  }
  const rejected = { port: { why: 'the servers rejected an update' } }
  writer.onRows(table, rows(1))
  writer.onFullSyncDeferred()
  expect(outbox.isHeartbeatRequested).toBe(true)
  writer.onRows(table, rows(2))
  expect(deliver()).toMatchObject(rejected)
  writer.requestFullSync()
  expect(deliver()).toMatchObject(rejected)
  writer.onRows(table, rows(2))
  expect(deliver()).toEqual({})
})

import { randomUUID } from 'node:crypto'
import fc from 'fast-check'
import type { Redis } from 'ioredis'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { readLog } from '../../../../lab/verify/read-log.ts'
import { StateModel } from '../../../../lab/verify/state-model.ts'
import {
  type Batch,
  batchLineEncoders,
  parseBatchPayload,
  parseStoredRowText,
  splitPayloadLines,
} from '../../../../src/protocol/core/batch.ts'
import { buildStoreKeys } from '../../../../src/store/client/keys.ts'
import { BatchRejectedError, IngestSession } from '../../../../src/store/ingest/session.ts'
import { AGENT_SECRET } from '../../../support/acceptance.ts'
import { startStore } from '../../../support/redis.ts'
import { countRuns } from '../../../support/thorough.ts'

let store: Awaited<ReturnType<typeof startStore>>
let network: Redis
let keys: ReturnType<typeof buildStoreKeys>
let hosts = 0

beforeAll(async () => {
  store = await startStore()
  network = await store.as()
  keys = buildStoreKeys(store.secrets.prefix)
})
afterAll(() => store.stop())

const put = (key: string, mtu: number, table = 'link') => batchLineEncoders.put(table, key, `{"mtu":${mtu}}`)

/** Builds consecutive batches that follow `lastSeq`. */
function buildBatches(payloads: readonly string[], lastSeq = 0): Batch[] {
  return payloads.map((payload, i) => ({ prev: lastSeq + i, seq: lastSeq + i + 1, time: 2000, payload }))
}

/** Registers a new host, and returns helpers to push to it and to read its state and log. */
async function createAgent() {
  const host = `spine${++hosts}`
  await network.call('FCALL', 'netq_hello', 0, host, 'aa', 'bb', 1000, AGENT_SECRET)
  const log = async () => (await readLog(store.admin, keys.log)).filter((entry) => entry.host === host)
  const state = async (table = 'link') => {
    const stored = await store.admin.hgetall(keys.state(table, host))
    return Object.fromEntries(
      Object.entries(stored).map(([key, text]) => [key, parseStoredRowText(text).row]),
    )
  }
  const push = async (batches: readonly Batch[], resent = '') => {
    const args = batches.flatMap(({ prev, seq, time, payload }) => [prev, seq, time, resent, payload])
    const reply = (await network.call('FCALL', 'netq_push', 0, host, 'bb', ...args)) as string[]
    return [reply[0]!, Number(reply[1]), ...reply.slice(5, 7).filter(Boolean)]
  }
  return { host, log, state, push }
}

describe('netq_push', () => {
  test('requires consecutive numbers or a matching gap line, and limits the size of a gap', async () => {
    const { push, log } = await createAgent()
    const send = (seq: number, payload: string) => push([{ prev: 1, seq, time: 2000, payload }])
    expect(await push(buildBatches([put('a', 1)]))).toEqual(['OK', 1])
    const reason = 'the batch skips sequence numbers without a valid gap record'
    const last = 2 ** 53 - 1
    for (const [seq, payload] of [
      [last, put('a', 2)],
      [3, put('a', 2)],
      [9, batchLineEncoders.gap(2, 8, 'lost')],
      [9, batchLineEncoders.gap(3, 9, 'lost')],
      [9, `${batchLineEncoders.gap(2, 9, 'lost')}\n${put('a', 2)}`],
      [last, batchLineEncoders.gap(2, last, 'all of them')],
    ] as const)
      expect(await send(seq, payload)).toEqual(['REFUSED', 1, String(seq), reason])
    expect(await send(9, batchLineEncoders.gap(2, 9, 'lost'))).toEqual(['OK', 9])
    expect((await log()).map(({ prev, seq }) => [prev, seq])).toEqual([
      [0, 1],
      [1, 9],
    ])
  })

  test('applies batches in order, and logs and counts each one', async () => {
    const { push, log, state } = await createAgent()
    const before = Number(await store.admin.get(keys.applied))
    const payloads = [put('a', 1), `${put('a', 2)}\n${put('b', 1)}`, batchLineEncoders.delete('link', 'b')]
    expect(await push(buildBatches(payloads))).toEqual(['OK', 3])
    expect((await log()).map(({ prev, seq, text }) => [prev, seq, text])).toEqual(
      payloads.map((text, i) => [i, i + 1, text]),
    )
    expect((await log()).map((entry) => entry.before)).toEqual([[], ['{"mtu":1}', ''], ['{"mtu":1}']])
    expect(await state()).toEqual({ a: '{"mtu":2}' })
    expect(Number(await store.admin.get(keys.applied))).toBe(before + 3)
  })

  test('skips batches that were already applied, and flags resent ones', async () => {
    const { push, log } = await createAgent()
    const batches = buildBatches([put('a', 1), put('a', 2), put('a', 3)])
    expect(await push(batches.slice(0, 2))).toEqual(['OK', 2])
    expect(await push(batches, 'resent')).toEqual(['OK', 3])
    expect((await log()).map(({ seq, resent }) => [seq, resent])).toEqual([
      [1, false],
      [2, false],
      [3, true],
    ])
  })

  test('stops at an out-of-order or malformed batch, and keeps the batches before it', async () => {
    const { push, log } = await createAgent()
    const [first, second, third] = buildBatches([put('a', 1), put('a', 2), put('a', 3)])
    expect(await push([first!, third!])).toEqual(['GAP', 1])
    expect(
      await push([second!, { ...third!, payload: 'P\tlink\ta' }, { ...third!, prev: 3, seq: 4 }]),
    ).toEqual(['REFUSED', 2, '3', 'line 1 has an invalid key or row'])
    expect(await push([{ ...third!, seq: 1.5 }])).toEqual([
      'REFUSED',
      2,
      '1.5',
      'invalid sequence numbers or timestamp',
    ])
    expect(await push([third!])).toEqual(['OK', 3])
    expect((await log()).map(({ seq }) => seq)).toEqual([1, 2, 3])
  })

  test('stops at the work limit, returns its position, and always makes progress', async () => {
    const { push, log } = await createAgent()
    const large = Array.from({ length: 1000 }, (_, i) => put(`k${i}`, i, 'route')).join('\n')
    const batches = buildBatches(Array.from({ length: 5 }, () => large))
    expect(await push(batches)).toEqual(['OK', 2])
    expect(await push(batches.slice(2))).toEqual(['OK', 4])
    expect(await push(batches.slice(4))).toEqual(['OK', 5])
    const ends = ['B\troute', 'E\troute'].join('\n')
    await push([{ prev: 5, seq: 6, time: 2000, payload: large.replaceAll(/k(\d+)/g, 'l$1') }])
    // Ending the full sync scans 2000 rows, so the second batch is deferred.
    expect(await push([...buildBatches([ends, put('a', 1)], 6)])).toEqual(['OK', 7])
    expect((await log()).at(-1)!.seq).toBe(7)
  })

  test('rejects a superseded session', async () => {
    const { host, push, log } = await createAgent()
    await network.call('FCALL', 'netq_hello', 0, host, 'aa', 'cc', 1000, AGENT_SECRET)
    await expect(push(buildBatches([put('a', 1)]))).rejects.toThrow(/^FOREIGN/)
    expect(await log()).toEqual([])
  })

  test('keeps no sync set for a full sync into an empty table', async () => {
    const { host, push, state } = await createAgent()
    const sync = [batchLineEncoders.beginSync('route'), batchLineEncoders.syncRow('route', 'a', '{}')].join(
      '\n',
    )
    const syncKey = `${store.secrets.prefix}d:sync:route:${host}`
    await push(buildBatches([sync]))
    expect([await store.admin.scard(syncKey), await state('route')]).toEqual([0, { a: '{}' }])
    await push(buildBatches([sync], 1))
    expect(await store.admin.scard(syncKey)).toBe(1)
  })

  test('matches the reference model for any batches and grouping', async () => {
    const key = fc.constantFrom('a', 'b', 'c')
    const table = fc.constantFrom('link', 'route')
    const row = fc.constantFrom('{"mtu":1}', '{"mtu":2}', '{no row}')
    const text = fc.oneof(
      fc.tuple(table, key, row).map((fields) => batchLineEncoders.put(...fields)),
      fc.tuple(table, key).map((fields) => batchLineEncoders.delete(...fields)),
      fc.tuple(table, key, row).map((fields) => batchLineEncoders.syncRow(...fields)),
      table.map(batchLineEncoders.beginSync),
      fc.constant(batchLineEncoders.gap(1, 1, 'lost')),
    )
    const payload = fc
      .tuple(fc.array(text, { minLength: 1, maxLength: 6 }), fc.option(table, { freq: 2 }))
      .map(([lines, ended]) => [...lines, ...(ended ? [batchLineEncoders.endSync(ended)] : [])].join('\n'))
    await fc.assert(
      fc.asyncProperty(
        fc.array(payload, { minLength: 1, maxLength: 12 }),
        fc.array(fc.integer({ min: 1, max: 5 }), { minLength: 12, maxLength: 12 }),
        async (payloads, sizes) => {
          const { push, log, state } = await createAgent()
          const batches = buildBatches(payloads)
          for (let at = 0; at < batches.length; ) {
            const size = sizes[at]!
            // Resend one batch, as after a lost reply.
            await push(batches.slice(Math.max(0, at - 1), at + size))
            at += size
          }
          const model = new StateModel()
          const expected = batches.flatMap(({ seq, payload }) => {
            const rows = new StateModel()
            for (const [at, row] of model.rows) rows.rows.set(at, row)
            const lines = model.apply(payload)
            const before = lines.map((line) => {
              const [change] = parseBatchPayload(line)
              const rowKey = change && 'key' in change ? `${change.table}\t${change.key}` : ''
              const old = rowKey.startsWith('link\t') ? (rows.rows.get(rowKey) ?? '') : ''
              rows.apply(line)
              return old
            })
            return lines.length === 0 ? [] : [{ seq, pairs: pairWithPrevious(lines, before) }]
          })
          const logged = (await log()).map(({ seq, text, before }) => ({
            seq,
            pairs: pairWithPrevious(splitPayloadLines(text), before),
          }))
          expect(logged).toEqual(expected)
          const stored = new Map<string, string>()
          for (const name of ['link', 'route'])
            for (const [key, row] of Object.entries(await state(name))) stored.set(`${name}\t${key}`, row)
          expect(stored).toEqual(new Map([...model.rows].sort()))
        },
      ),
      { numRuns: countRuns(150) },
    )
  })
})

/** Pairs each line with its previous row, sorted, because a full sync deletes rows in Redis' hash order. */
function pairWithPrevious(lines: readonly string[], before: readonly string[]): string[] {
  return lines.map((line, i) => `${line} <- ${before[i] ?? ''}`).sort()
}

test('a malformed row is reported and does not hide other rows', async () => {
  const bad = await createAgent()
  const good = await createAgent()
  const texts = [
    '{"mtu":}',
    '{"mtu":NaN}',
    '{"mtu":"\u0001"}',
    '{"mtu":1} {"mtu":2}',
    '{"a":{"b":1}}',
    '{\t"a":[1]}',
  ]
  const lines = texts.map((text, i) => batchLineEncoders.put('link', `k${i}`, text))
  expect(await bad.push(buildBatches([[...lines, put('swp1', 7)].join('\n')]))).toEqual(['OK', 1])
  await good.push(buildBatches([put('swp1', 9)]))
  const reader = await store.reader()
  const reported: string[] = []
  const [rows = []] = await reader.rows(['link'], [bad.host, good.host], (host) => reported.push(host))
  expect(rows.map(({ hostname, row }) => [hostname, row.mtu])).toEqual([
    [bad.host, 7],
    [good.host, 9],
  ])
  expect(reported).toEqual(texts.map(() => bad.host))
})

describe('IngestSession', () => {
  const payloads = [put('a', 1), put('a', 2), put('a', 3)]
  const lastEntries = async (n: number) =>
    (await readLog(store.admin, keys.log)).slice(-n).map(({ seq, text, resent }) => ({ seq, text, resent }))

  test('pushes several batches in one call', async () => {
    const redis = await store.as()
    const session = new IngestSession(store.address, redis, `leaf${++hosts}`, randomUUID())
    try {
      expect((await session.hello(Date.now(), { secret: AGENT_SECRET })).lastAppliedSeq).toBe(0)
      expect((await session.push(buildBatches(payloads), 2)).lastAppliedSeq).toBe(3)
      expect(await lastEntries(3)).toEqual(payloads.map((text, i) => ({ seq: i + 1, text, resent: i < 2 })))
      const malformed = [put('a', 4), 'P\tlink\ta', put('a', 5)]
      const refused = session.push(buildBatches(malformed, 3), 0)
      await expect(refused).rejects.toThrow('the store rejected batch 5: line 1 has an invalid key or row')
      await expect(refused).rejects.toBeInstanceOf(BatchRejectedError)
      await expect(session.push(buildBatches([put('a', 6)], 8), 0)).rejects.toThrow(
        "batch 9 does not follow the store's last applied batch 4",
      )
    } finally {
      redis.disconnect()
    }
  })
})

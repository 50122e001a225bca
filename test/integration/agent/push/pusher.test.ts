import { randomUUID } from 'node:crypto'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest'
import { BatchClock } from '../../../../src/agent/identity/clock.ts'
import { Pusher } from '../../../../src/agent/push/pusher.ts'
import { Spool } from '../../../../src/agent/spool/spool.ts'
import { KnownServers } from '../../../../src/http/known-servers.ts'
import { batchLines, parseLogEntry, type RawStreamEntry } from '../../../../src/model/protocol/batch.ts'
import { REDIS_PORT } from '../../../../src/store/client/constants.ts'
import { buildStoreKeys } from '../../../../src/store/client/keys.ts'
import { createTempDir, LARGE_SPOOL, recordingLog } from '../../../support/agent/helpers.ts'
import { startStore } from '../../../support/redis.ts'
import { until } from '../../../support/until.ts'

let store: Awaited<ReturnType<typeof startStore>>
beforeAll(async () => {
  store = await startStore()
})
afterAll(() => store.stop())

function createPusher(host: string) {
  const directory = createTempDir()
  const log = recordingLog()
  const spool = Spool.open(join(directory, 'spool'), LARGE_SPOOL, log)
  const seen = { acknowledged: 0, readings: 0, states: [] as string[] }
  const servers = [store.address!]
  const pusher = new Pusher({
    ...{ host, id: randomUUID(), port: REDIS_PORT, heartbeatMs: 1000, spool, log, configured: servers },
    times: new BatchClock(() => {}),
    certificates: new KnownServers(join(directory, 'known'), log),
    servers: () => servers,
    credentials: () => ({}),
    inCluster: () => false,
    info: () => ({
      ...{ version: '1', systemStart: 0, agentStart: 0, heartbeatMs: 1000 },
      ...{ spooledBatches: spool.count, spooledBytes: spool.bytes },
    }),
    requireOwnCluster: () => {},
    onStanding: () => {},
    onStatus: ({ state }) => void (seen.states.at(-1) === state || seen.states.push(state)),
    onFullReadingDue: () => void seen.readings++,
    onCaughtUp: () => {},
    onAcknowledged: (seq) => {
      seen.acknowledged = seq
    },
  })
  onTestFinished(async () => {
    await pusher.stop()
    spool.close()
  })
  const change = (key: string, payload = batchLines.put('port', key, '{"size":1}')) => {
    spool.append(Date.now(), payload)
    pusher.notify()
  }
  const waitForAcknowledgment = () =>
    until('all batches are acknowledged', () => seen.acknowledged === spool.last && spool.last > 0)
  return { pusher, seen, log, change, arrived: waitForAcknowledgment }
}

/** Returns the payloads of a host's batches in the store's log. */
async function readLoggedPayloads(host: string): Promise<string[]> {
  const entries = (await store.admin.xrange(
    buildStoreKeys(store.secrets.prefix).log,
    '-',
    '+',
  )) as RawStreamEntry[]
  return entries.map(parseLogEntry).flatMap((entry) => (entry.host === host ? [entry.text] : []))
}

test('delivers each batch once and in order across a dropped connection', async () => {
  const { pusher, seen, change, arrived: waitForAcknowledgment } = createPusher('leaf01')
  for (const key of ['a', 'b', 'c']) change(key)
  pusher.start()
  await waitForAcknowledgment()
  seen.states.length = 0
  await store.admin.call('CLIENT', 'KILL', 'TYPE', 'normal', 'SKIPME', 'yes')
  await until('the pusher notices the disconnect', () => seen.states.includes('searching'))
  for (const key of ['d', 'e']) change(key)
  await waitForAcknowledgment()
  expect(await readLoggedPayloads('leaf01')).toEqual(
    ['a', 'b', 'c', 'd', 'e'].map((key) => batchLines.put('port', key, '{"size":1}')),
  )
})

test('replaces a rejected batch with a gap and continues with the next one', async () => {
  const { pusher, seen, log, change, arrived: waitForAcknowledgment } = createPusher('leaf02')
  change('a')
  change('', 'not a valid batch line')
  change('b')
  pusher.start()
  await waitForAcknowledgment()
  expect(seen.readings).toBeGreaterThan(0)
  expect(log.lines.join('\n')).toMatch(/ERROR: .*recording a gap/)
  const lines = await readLoggedPayloads('leaf02')
  expect(lines[0]).toBe(batchLines.put('port', 'a', '{"size":1}'))
  expect(lines.slice(1).join('\n')).toMatch(/^G\t2\t2\trejected: .*\nP\tport\tb\t/)
})

import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest'
import { PersistentAgentState } from '../../../../src/agent/identity/agent-state.ts'
import type { DeliveryListener, HeartbeatSource } from '../../../../src/agent/pipeline-interfaces.ts'
import { Pusher } from '../../../../src/agent/push/pusher.ts'
import { BatchOutbox } from '../../../../src/agent/spool/batch-outbox.ts'
import {
  batchLineEncoders,
  parseLogEntry,
  type RawStreamEntry,
} from '../../../../src/model/protocol/batch.ts'
import { resolvePaths } from '../../../../src/platform/paths.ts'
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

function createPusher(host: string, beforeHeartbeat: () => void = () => {}) {
  const paths = resolvePaths(createTempDir())
  const log = recordingLog()
  const outbox = new BatchOutbox(paths.spool, LARGE_SPOOL.capBytes, log)
  const { spool } = outbox
  const seen = { acknowledged: 0, fullSyncs: 0 }
  const listener: DeliveryListener = {
    requestFullSync: () => void seen.fullSyncs++,
    onCaughtUp: () => {},
    onAcknowledged: (seq) => {
      seen.acknowledged = seq
    },
  }
  const heartbeat: HeartbeatSource = {
    getAgentInfo: () => {
      beforeHeartbeat()
      const queued = { spooledBatches: spool.count, spooledBytes: spool.bytes }
      return { version: '1', systemStart: 0, agentStart: 0, heartbeatMs: 1000, ...queued }
    },
  }
  const state = new PersistentAgentState({ paths, host, servers: [store.address!], log })
  const pusher = new Pusher(
    { host, port: REDIS_PORT, heartbeatMs: 1000, statusFile: paths.agentStatus, hasStats: false, log },
    { outbox, state, listener, heartbeat },
  )
  onTestFinished(async () => {
    await pusher.stop()
    spool.close()
  })
  const change = (key: string, payload = batchLineEncoders.put('port', key, '{"size":1}')) =>
    outbox.append(payload)
  const waitForAcks = () =>
    until('all batches are acknowledged', () => seen.acknowledged === spool.last && spool.last > 0)
  return { pusher, seen, log, change, waitForAcks }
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
  const { pusher, log, change, waitForAcks } = createPusher('leaf01')
  for (const key of ['a', 'b', 'c']) change(key)
  pusher.start()
  await waitForAcks()
  log.lines.length = 0
  await store.admin.call('CLIENT', 'KILL', 'TYPE', 'normal', 'SKIPME', 'yes')
  await until('the pusher notices the disconnect', () =>
    log.lines.some((line) => line.includes('lost the connection')),
  )
  for (const key of ['d', 'e']) change(key)
  await waitForAcks()
  expect(await readLoggedPayloads('leaf01')).toEqual(
    ['a', 'b', 'c', 'd', 'e'].map((key) => batchLineEncoders.put('port', key, '{"size":1}')),
  )
})

test('replaces a rejected batch with a gap and continues with the next one', async () => {
  const { pusher, seen, log, change, waitForAcks } = createPusher('leaf02')
  change('a')
  change('', 'not a valid batch line')
  change('b')
  pusher.start()
  await waitForAcks()
  expect(seen.fullSyncs).toBeGreaterThan(0)
  expect(log.lines.join('\n')).toMatch(/ERROR: .*recording a gap/)
  const lines = await readLoggedPayloads('leaf02')
  expect(lines[0]).toBe(batchLineEncoders.put('port', 'a', '{"size":1}'))
  expect(lines.slice(1).join('\n')).toMatch(/^G\t2\t2\trejected: .*\nP\tport\tb\t/)
})

test('logs a bug once with its stack and keeps delivering', async () => {
  let failures = 2
  const { pusher, log, change, waitForAcks } = createPusher('leaf03', () => {
    if (failures-- > 0) throw new TypeError('simulated bug')
  })
  change('a')
  pusher.start()
  await waitForAcks()
  expect(log.lines.filter((line) => line.includes('unexpected error'))).toEqual([
    expect.stringMatching(/^WARNING: unexpected error while pushing: simulated bug \[at .*pusher\.test\.ts/),
  ])
})

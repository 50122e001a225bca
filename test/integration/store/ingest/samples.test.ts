import type { Redis } from 'ioredis'
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest'
import { BatchPayloadBuilder, batchLineEncoders } from '../../../../src/protocol/core/batch.ts'
import { MAX_DOCUMENT_BYTES, type SampleKind } from '../../../../src/protocol/stats/samples.ts'
import { buildStoreKeys } from '../../../../src/store/client/keys.ts'
import type { StoreHandle } from '../../../../src/store/client/local-connection.ts'
import { LatestSampleReader } from '../../../../src/store/read/latest-samples.ts'
import { createSampleAccess } from '../../../../src/store/read/sample-access.ts'
import { AGENT_SECRET } from '../../../support/acceptance.ts'
import { startStore } from '../../../support/redis.ts'

let store: Awaited<ReturnType<typeof startStore>>
let network: Redis
let handle: StoreHandle
let hosts = 0
const START = Date.now() - 3_600_000

beforeAll(async () => {
  store = await startStore()
  network = await store.as()
  handle = { redis: store.admin, keys: buildStoreKeys(store.secrets.prefix) }
})
afterAll(() => store.stop())

/** Registers a new host, and returns helpers to act as its agent. Times are in seconds after START. */
async function createAgent() {
  const host = `leaf${++hosts}`
  const call = (name: string, ...args: (string | number)[]) => network.call('FCALL', name, 0, host, ...args)
  await call('netq_hello', 'aa', 'bb', Date.now(), AGENT_SECRET)
  let seq = 0
  return {
    host,
    call,
    send: (kind: string, seconds: number, document: string) =>
      call('netq_sample', 'bb', kind, START + seconds * 1000, document),
    async count(seconds: number, ports: Record<string, object>) {
      const payloads = new BatchPayloadBuilder()
      for (const [name, counters] of Object.entries(ports))
        payloads.add(batchLineEncoders.sample(name, JSON.stringify(counters)))
      for (const payload of payloads.finish())
        await call('netq_push', 'bb', seq, ++seq, START + seconds * 1000, '', payload)
    },
    read: async <Kind extends SampleKind>(kind: Kind, earlier?: 'baseline') =>
      (await new LatestSampleReader(kind, earlier).read(handle)).get(host),
  }
}

describe('interface counters', () => {
  test('are the latest two samples, without an interface that has vanished', async () => {
    const agent = await createAgent()
    const reader = new LatestSampleReader('interfaces')
    const read = async () => (await reader.read(handle)).get(agent.host)
    await agent.count(0, { swp1: { rx_bytes: 5 }, swp2: {} })
    const first = await read()
    expect(first).toMatchObject({ time: START, previous: undefined })
    expect(first!.data.get('swp1')).toMatchObject({ rx_bytes: 5, tx_bytes: 0, carrier_changes: undefined })
    expect(await read()).toBe(first)
    await agent.count(15, { swp1: { rx_bytes: 9, carrier_changes: 0, speed_mbps: 1000 } })
    const second = await read()
    expect([...second!.data]).toMatchObject([['swp1', { rx_bytes: 9, carrier_changes: 0, speed_mbps: 1000 }]])
    expect(second!.previous!.data).toBe(first!.data)
    expect(await agent.read('interfaces')).toEqual(second)
  })

  test('are joined when they take several batches', async () => {
    const agent = await createAgent()
    const ports = Object.fromEntries(Array.from({ length: 1000 }, (_, i) => [`swp${i}`, {}]))
    await agent.count(0, ports)
    await agent.count(15, { ...ports, eth0: {} })
    const sample = await agent.read('interfaces')
    expect([sample!.previous!.data.size, sample!.data.size]).toEqual([1000, 1001])
  })

  test('have a baseline that is at most 5 minutes old, also after a pause', async () => {
    const agent = await createAgent()
    const readAge = async () => {
      const sample = await agent.read('interfaces', 'baseline')
      return (sample!.time - sample!.previous!.time) / 1000
    }
    await agent.count(0, { swp1: {} })
    for (let seconds = 15; seconds <= 900; seconds += 15) {
      await agent.count(seconds, { swp1: {} })
      expect(await readAge()).toBeGreaterThanOrEqual(Math.min(seconds, 150))
      expect(await readAge()).toBeLessThanOrEqual(300)
    }
    for (const seconds of [3000, 3015]) await agent.count(seconds, { swp1: {} })
    expect(await readAge()).toBe(15)
  })

  test('have no previous sample after the clock went back', async () => {
    const agent = await createAgent()
    for (const seconds of [100, 50]) await agent.count(seconds, { swp1: {} })
    expect(await agent.read('interfaces')).toMatchObject({ time: START + 50_000, previous: undefined })
  })

  test('of the past are the last two up to that time', async () => {
    const agent = await createAgent()
    const now = ((Date.now() - START) / 1000) | 0
    for (const ago of [14, 11, 8, 2]) await agent.count(now - ago, { swp1: { rx_bytes: 100 - ago } })
    const samples = createSampleAccess((operation) => operation(handle))
    const sample = (await samples.readInterfacesAt(START + (now - 3) * 1000, [agent.host])).get(agent.host)
    expect([sample!.previous!, sample!].map(({ data }) => data.get('swp1')!.rx_bytes)).toEqual([89, 92])
    expect(await samples.readInterfacesAt(START, [agent.host])).toEqual(new Map())
    expect(await samples.readStreamStart()).toBeLessThanOrEqual(Date.now())
  })

  test('are gone once the agent deletes them, or the stream no longer has them', async () => {
    const stopped = await createAgent()
    const trimmed = await createAgent()
    for (const agent of [stopped, trimmed]) await agent.count(0, { swp1: {} })
    await stopped.send('interfaces', 1, '')
    expect(await stopped.read('interfaces')).toBeUndefined()
    await store.admin.xtrim(handle.keys.stats, 'MAXLEN', 0)
    expect(await trimmed.read('interfaces')).toBeUndefined()
  })
})

describe('netq_sample', () => {
  test('keeps the previous hardware counters, and writes to neither stream', async () => {
    const agent = await createAgent()
    const measureStreams = () =>
      Promise.all([handle.keys.log, handle.keys.stats].map((key) => store.admin.xlen(key)))
    const lengths = await measureStreams()
    await agent.send('hardware', 0, '{"ports":{"swp1":{"rx_crc_errors":0}}}')
    // A sample is sent again if the reply was lost.
    for (let i = 0; i < 2; i++) await agent.send('hardware', 60, '{"ports":{"swp1":{"rx_crc_errors":7}}}')
    expect(await agent.read('hardware')).toEqual({
      time: START + 60_000,
      data: new Map([['swp1', { rx_crc_errors: 7 }]]),
      previous: { time: START, data: new Map([['swp1', { rx_crc_errors: 0 }]]) },
    })
    expect(await measureStreams()).toEqual(lengths)
  })

  test.each([
    ['weather', '{}', 'malformed sample'],
    ['interfaces', '{}', 'larger than 0 bytes'],
    ['resources', '[]', 'not a JSON object'],
    ['resources', '{"a":', 'not a JSON object'],
    ['resources', `{"a":"${'x'.repeat(MAX_DOCUMENT_BYTES.resources)}"}`, 'larger than 32768 bytes'],
  ])('refuses bad sample %#', async (kind, document, reason) => {
    const agent = await createAgent()
    await expect(agent.send(kind, 0, document)).rejects.toThrow(reason)
    expect(await store.admin.exists(handle.keys.samples(agent.host))).toBe(0)
  })

  test("keeps all of a host's samples within its share of the memory", async () => {
    await store.admin.hset(handle.keys.cluster, 'limits', 'bytes=1500')
    onTestFinished(async () => void (await store.admin.hdel(handle.keys.cluster, 'limits')))
    const agent = await createAgent()
    const document = JSON.stringify({ padding: 'x'.repeat(1000) })
    for (const seconds of [0, 15]) await agent.send('resources', seconds, document)
    await agent.send('optics', 0, '{}')
    await expect(agent.send('optics', 60, document)).rejects.toThrow('LIMITED bytes 1500')
    expect(await agent.read('optics')).toBeUndefined()
    expect(await agent.read('resources')).toBeDefined()
  })

  test("refuses another agent's session", async () => {
    const agent = await createAgent()
    await expect(agent.call('netq_sample', 'cc', 'resources', START, '{}')).rejects.toThrow('FOREIGN')
  })

  test('leaves nothing of a decommissioned host', async () => {
    const agent = await createAgent()
    await agent.send('resources', 0, '{"cpuPercent":3}')
    const reader = new LatestSampleReader('resources')
    expect((await reader.read(handle)).get(agent.host)?.data.cpuPercent).toBe(3)
    await store.admin.call('FCALL', 'netq_purge', 0, agent.host)
    expect((await reader.read(handle)).has(agent.host)).toBe(false)
    expect(await store.admin.exists(handle.keys.samples(agent.host))).toBe(0)
  })
})

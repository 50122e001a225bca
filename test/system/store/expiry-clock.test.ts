import { expect, test } from 'vitest'
import { expireAuditEntries } from '../../../src/access/audit/retention.ts'
import { readMasterChanges } from '../../../src/cluster/control/observe/failover-history.ts'
import { evaluateLiveness } from '../../../src/network/state/agent-liveness.ts'
import { extractEvents } from '../../../src/notifier/dispatch/event-extraction.ts'
import { batchLineEncoders, getEntryTime, parseLogEntry } from '../../../src/protocol/core/batch.ts'
import { parseStoredRole } from '../../../src/store/client/keys.ts'
import { readAuditLog } from '../../../src/store/read/audit-log.ts'
import { LocalStoreReader } from '../../../src/store/read/reader.ts'
import { createSampleAccess } from '../../../src/store/read/sample-access.ts'
import { readSettledTime } from '../../../src/store/read/store-clock.ts'
import { encodeHeartbeat } from '../../support/heartbeat.ts'
import { startSteppedStore } from '../../support/stepped-store.ts'

const DAY_S = 86_400
const YEAR_S = 365 * DAY_S

async function start() {
  const store = await startSteppedStore()
  const run = async (seconds: number, retentionMs?: number) => {
    for (let passed = 0; passed < seconds; passed++) {
      store.pass(1)
      await store.beat(retentionMs)
    }
  }
  /** The clock of the master is a year ahead for a few seconds. */
  const whileAhead = async (act: () => Promise<unknown>) => {
    store.setClocks(YEAR_S, YEAR_S)
    await run(2)
    await act()
    await run(2)
    store.setClocks(0)
    await run(2)
  }
  await run(2)
  return { ...store, run, whileAhead }
}

const expectNear = (time: number | undefined, expected: number) =>
  expect(Math.abs(time! - expected)).toBeLessThan(5000)

test('the log is trimmed by true age, during a step and after it', async () => {
  const { handle, setMtu, run, whileAhead } = await start()
  const { redis, keys } = handle
  // Redis trims whole nodes.
  await redis.config('SET', 'stream-node-max-entries', 1)
  await setMtu(1500)
  await whileAhead(() => setMtu(1501))
  await run(30)
  await setMtu(1502)
  await run(5, 60_000)
  expect(await redis.xlen(keys.log)).toBe(3)
  await run(1, 20_000)
  expect(await redis.xlen(keys.log)).toBe(1)
  await run(30, 20_000)
  expect(await redis.xlen(keys.log)).toBe(0)
})

test('events, samples, failovers and status ages have true times after the correction', async () => {
  const { handle, call, send, setMtu, beat, run, whileAhead, trueNow } = await start()
  const { redis, keys } = handle
  const sample = (bytes: number) => send(batchLineEncoders.sample('swp1', `{"rx_bytes":${bytes}}`))
  await whileAhead(async () => {
    await call('netq_beat', 'leaf01', 'bb', trueNow(), encodeHeartbeat())
    await Promise.all([setMtu(1500), sample(1), beat(undefined, '10.0.0.6')])
  })
  expectNear(Number(await redis.hget(keys.cluster, 'writable-since')), trueNow())
  expectNear(parseStoredRole((await redis.hget(keys.roles, '10.0.0.5'))!).since, trueNow())
  await run(100)
  const link = (state: string) =>
    batchLineEncoders.put('link', 'swp2', `{"interface":"swp2","type":"swp","state":"${state}"}`)
  await send(`${link('up')}\n${link('down')}`)
  const [entry] = (await redis.xrevrange(keys.log, '+', '-', 'COUNT', 1)).map(parseLogEntry)
  for (const time of [getEntryTime(entry!), entry!.changed, extractEvents(entry!).at(-1)?.event.time])
    expectNear(time, trueNow())
  await sample(2)
  await run(2)
  const samples = createSampleAccess((read) => read(handle))
  expectNear((await samples.readInterfacesAt(trueNow(), ['leaf01'])).get('leaf01')?.time, trueNow())
  await beat(undefined, '10.0.0.7')
  const [failover] = await readMasterChanges(redis, keys.log.replace('d:log', ''))
  expectNear(failover!.time, trueNow())
  expect(failover!.gap).toBeLessThan(5000)
})

test('an agent that died while the clock was ahead turns Rotten on time', async () => {
  const { handle, setMtu, run, whileAhead } = await start()
  const reader = new LocalStoreReader({ get: async () => handle })
  const readStatus = async () =>
    evaluateLiveness((await reader.agents())[0]!, await reader.health(), Date.now()).status
  await whileAhead(() => setMtu(1500))
  await run(60)
  expect(await readStatus()).toBe('Fresh')
  await run(40)
  expect(await readStatus()).toBe('Rotten')
})

test('the settled time ignores a local clock that is ahead, and a jump until it has lasted an hour', async () => {
  const { handle, setClocks, pass, beat, run, trueNow } = await start()
  setClocks(0, YEAR_S)
  expectNear(await readSettledTime(handle), trueNow())
  setClocks(YEAR_S, YEAR_S)
  await run(2)
  expectNear(await readSettledTime(handle), trueNow())
  for (let i = 0; i < 1200; i++) {
    pass(3)
    await beat()
  }
  expectNear(await readSettledTime(handle), Date.now())
})

test('audit entries outlast a clock that is ahead, and later ones expire by their true age', async () => {
  const { handle, call, pass, run, whileAhead, trueNow } = await start()
  let sequence = 0
  const append = (id: string) =>
    call('netq_audit', 'sender', ++sequence, 'change', 100, JSON.stringify({ id, time: Date.now() }))
  const expire = async () => {
    for (let i = 0; i < 2; i++) await expireAuditEntries(handle, Date.now())
    return (await readAuditLog(handle, 0, () => true)).entries.map(({ id }) => id).sort()
  }
  await append('before')
  await whileAhead(async () => {
    await append('during')
    expect(await expire()).toEqual(['before', 'during'])
  })
  await append('later')
  pass(100 * DAY_S)
  await run(2)
  await append('new')
  await handle.redis.hdel(handle.keys.cluster, 'clock-jump')
  expectNear(await readSettledTime(handle), trueNow())
  expect(await expire()).toEqual(['new'])
})

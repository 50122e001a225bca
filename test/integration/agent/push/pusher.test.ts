import { readFileSync } from 'node:fs'
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest'
import { PersistentAgentState } from '../../../../src/agent/identity/agent-state.ts'
import type { DeliveryListener, HeartbeatSource } from '../../../../src/agent/pipeline-interfaces.ts'
import { Pusher } from '../../../../src/agent/push/pusher.ts'
import { BatchOutbox } from '../../../../src/agent/spool/batch-outbox.ts'
import { resolvePaths } from '../../../../src/base/platform/paths.ts'
import { DEFAULT_USER_ACL } from '../../../../src/cluster/redis/acl.ts'
import { batchLineEncoders, parseLogEntry, type RawStreamEntry } from '../../../../src/protocol/core/batch.ts'
import { MIN_PROTOCOL_VERSION, MIN_RELEASE, PROTOCOL_VERSION } from '../../../../src/protocol/core/version.ts'
import { REDIS_PORT } from '../../../../src/store/client/constants.ts'
import { buildStoreKeys } from '../../../../src/store/client/keys.ts'
import { loadLuaLibrary } from '../../../../src/store/client/lua-library.ts'
import { AGENT_SECRET } from '../../../support/acceptance.ts'
import { createTempDir, LARGE_SPOOL, recordingLog } from '../../../support/agent/helpers.ts'
import { show } from '../../../support/query/fake-reader.ts'
import { startStore } from '../../../support/redis.ts'
import { until } from '../../../support/until.ts'

let store: Awaited<ReturnType<typeof startStore>>
beforeAll(async () => {
  store = await startStore()
})
afterAll(() => store.stop())

function createPusher(host: string, beforeHeartbeat: () => object | undefined = () => undefined) {
  const paths = resolvePaths(createTempDir())
  const log = recordingLog()
  const outbox = new BatchOutbox(paths.spool, LARGE_SPOOL.capBytes, log)
  const { spool } = outbox
  const seen = { acknowledged: 0, fullSyncs: 0, deferrals: 0 }
  const listener: DeliveryListener = {
    requestFullSync: () => void seen.fullSyncs++,
    onFullSyncDeferred: () => void seen.deferrals++,
    onCaughtUp: () => {},
    onGivenUp: () => {},
    onAcknowledged: (seq) => {
      seen.acknowledged = seq
    },
  }
  const heartbeat: HeartbeatSource = {
    getAgentInfo: () => {
      const extra = beforeHeartbeat()
      const queued = { spooledBatches: spool.count, spooledBytes: spool.bytes }
      const release = { version: '1', protocol: PROTOCOL_VERSION }
      return { ...release, systemStart: 0, agentStart: 0, heartbeatMs: 1000, ...queued, ...extra }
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
  const readStatus = () => JSON.parse(readFileSync(paths.agentStatus, 'utf8'))
  const waitForState = (state: string) => until(`the agent is ${state}`, () => readStatus().state === state)
  /** Checks that the status file and the log both give the reason. */
  const expectRefusal = async (reason: RegExp) => {
    await waitForState('refused')
    expect(readStatus().tried[store.address!].why).toMatch(reason)
    expect(log.lines.join('\n')).toMatch(reason)
    expect(log.lines.join('\n')).not.toMatch(/no writable server|lost the connection/)
  }
  return { pusher, seen, log, change, waitForAcks, waitForState, expectRefusal }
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

test.each([
  ['an ACL without FCALL', 'ACL SETUSER default -fcall', /NOPERM.*fcall/],
  ['an ACL without ROLE', 'ACL SETUSER default -role', /NOPERM.*role/],
  ['a password', 'ACL SETUSER default >secret', /NOAUTH|rejected the credentials/],
  ['missing functions', 'FUNCTION FLUSH', /functions are not loaded/],
  ['full memory', 'CONFIG SET maxmemory 1', /memory is full/],
])('reports %s as a refusal, and delivers everything afterward', async (name, command, reason) => {
  const host = name.toLowerCase().replaceAll(' ', '-')
  const { pusher, log, change, waitForAcks, waitForState, expectRefusal } = createPusher(host)
  const [, maxMemory] = (await store.admin.config('GET', 'maxmemory')) as string[]
  const repair = async () => {
    await store.admin.config('SET', 'maxmemory', maxMemory!)
    await store.admin.call('ACL', 'SETUSER', 'default', ...DEFAULT_USER_ACL)
    await loadLuaLibrary(store.admin, store.secrets.prefix)
  }
  onTestFinished(repair)
  await store.admin.call(...(command.split(' ') as [string, ...string[]]))
  change('a')
  pusher.start()
  await expectRefusal(reason)
  await repair()
  await waitForAcks()
  await waitForState('connected')
  expect(await readLoggedPayloads(host)).toEqual([batchLineEncoders.put('port', 'a', '{"size":1}')])
  expect(log.lines.join('\n')).not.toMatch(/gap/)
})

test('reports an ACL that fails inside a function as a refusal, and delivers everything afterward', async () => {
  const { pusher, change, waitForAcks, waitForState, expectRefusal } = createPusher('restricted')
  pusher.start()
  await waitForState('connected')
  await store.admin.call('ACL', 'SETUSER', 'agent:restricted', '-hmget')
  change('a')
  await expectRefusal(/refuses.*(can't run|permission)/)
  await store.admin.call('ACL', 'SETUSER', 'agent:restricted', '+hmget')
  await waitForAcks()
  await waitForState('connected')
  expect(await readLoggedPayloads('restricted')).toEqual([batchLineEncoders.put('port', 'a', '{"size":1}')])
})

test('reports an invalid hostname as a refusal', async () => {
  const { pusher, expectRefusal } = createPusher('leaf/01')
  pusher.start()
  await expectRefusal(/refuses this agent's requests: invalid hostname/)
})

test('delivers batches while its heartbeats are refused', async () => {
  let version = 'x'.repeat(5000)
  const { pusher, change, waitForAcks, waitForState, expectRefusal } = createPusher('leaf04', () => ({
    version,
  }))
  change('a')
  pusher.start()
  await waitForAcks()
  await expectRefusal(/malformed heartbeat/)
  // The store would refuse these characters too.
  version = 'cut \ud83d \x7f'
  await waitForState('connected')
})

test('skips batches that are too large for Redis or of an unknown format, with one full sync', async () => {
  const { pusher, seen, change, waitForAcks } = createPusher('leaf05')
  change('', batchLineEncoders.put('port', 'big', `{"text":"${'x'.repeat(3_000_000)}"}`))
  for (let i = 0; i < 2; i++) change('', 'Z\tport\ta')
  change('b')
  pusher.start()
  await waitForAcks()
  const logged = (await readLoggedPayloads('leaf05')).join('\n')
  expect(logged).toMatch(/^G\t1\t.*larger than 1 MiB.*\nP\tport\tb\t/s)
  expect(seen.fullSyncs).toBe(1)
  expect(seen.deferrals).toBeGreaterThan(0)
})

test('logs a bug once with its stack and keeps delivering', async () => {
  let failures = 2
  const { pusher, log, change, waitForAcks } = createPusher('leaf03', () => {
    if (failures-- > 0) throw new TypeError('simulated bug')
    return undefined
  })
  change('a')
  pusher.start()
  await waitForAcks()
  expect(log.lines.filter((line) => line.includes('unexpected error'))).toEqual([
    expect.stringMatching(/^WARNING: unexpected error while pushing: simulated bug \[at .*pusher\.test\.ts/),
  ])
})

describe.each([
  ['0.1.0', undefined],
  ['0.4.0', 18],
])('a fake of an agent of %s', (version, protocol) => {
  const query = async (question: string, hostname: string, args = {}) =>
    show({ question, hostname, args }, await store.reader(), Date.now())
  const readAgent = async (host: string) => (await (await store.reader()).agents((name) => name === host))[0]!

  test('is refused with the reason, and delivers its spool once it is upgraded', async () => {
    const host = `new-${version}`
    let release: object = { version, protocol }
    const { pusher, change, waitForAcks, expectRefusal } = createPusher(host, () => release)
    for (const key of ['a', 'b']) change(key)
    pusher.start()
    await expectRefusal(
      /too old for the servers, which need netq 0\.5\.0 or later\. Upgrade netq on this node/,
    )
    expect(await readLoggedPayloads(host)).toEqual([])

    const listed = await query('agents', host)
    expect(listed.body).toMatch(new RegExp(`${host} +Rotten +unknown +${version}`))
    expect(listed.warnings.map(({ code }) => code)).toContain('agents-outdated')
    const checked = JSON.parse((await query('check-agents', host, { json: true })).body)
    expect(checked.failedNodes).toMatchObject([
      { hostname: host, reason: expect.stringMatching(/too old.*upgrade netq on the node to 0\.5\.0/) },
    ])

    release = { version: MIN_RELEASE, protocol: MIN_PROTOCOL_VERSION }
    await waitForAcks()
    expect(await readLoggedPayloads(host)).toEqual(
      ['a', 'b'].map((key) => batchLineEncoders.put('port', key, '{"size":1}')),
    )
    expect(await readAgent(host)).not.toHaveProperty('outdatedAt')
  })

  test('cannot write after its heartbeat, and its retries do not count as heartbeats', async () => {
    const host = `known-${version}`
    const call = (name: string, ...args: (string | number)[]) =>
      store.admin.call('FCALL', name, 0, host, ...args)
    const connect = async (session: string) => {
      await call('netq_hello', 'aa', session, Date.now(), AGENT_SECRET)
      const beat = call('netq_beat', session, Date.now(), JSON.stringify({ version, protocol }))
      await expect(beat).rejects.toThrow(/^FOREIGN this agent is too old/)
      const push = call('netq_push', session, 0, 1, Date.now(), '', 'D\tlink\tswp1')
      await expect(push).rejects.toThrow(/^FOREIGN/)
    }
    await connect('b1')
    await store.admin.hset(buildStoreKeys(store.secrets.prefix).agent(host), 'seen', 5000)
    await connect('b2')
    expect(await readAgent(host)).toMatchObject({ seen: 5000, mark: 0 })
  })
})

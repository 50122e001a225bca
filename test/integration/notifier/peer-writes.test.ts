import { join } from 'node:path'
import { afterAll, beforeAll, beforeEach, expect, onTestFinished, test, vi } from 'vitest'
import { Notifier } from '../../../src/app/notifier.ts'
import { deriveSecrets, type ServiceSecrets, writeServiceSecrets } from '../../../src/base/config/secrets.ts'
import { replaceFile } from '../../../src/base/platform/files.ts'
import { createLog } from '../../../src/base/platform/log.ts'
import { resolvePaths } from '../../../src/base/platform/paths.ts'
import { loadOrCreateTlsIdentity } from '../../../src/cluster/pki/identity.ts'
import { evaluateLiveness } from '../../../src/network/state/agent-liveness.ts'
import { listUnreadableTables } from '../../../src/network/state/unreadable-tables.ts'
import { PeerWriteProbe } from '../../../src/notifier/peer-writes.ts'
import { buildStoreKeys } from '../../../src/store/client/keys.ts'
import { SECRET, WebhookReceiver } from '../../support/receiver.ts'
import { startStore } from '../../support/redis.ts'
import { until } from '../../support/until.ts'

const SELF = '127.0.0.1'
const WITHOUT_REPLICAS = { servers: '10.0.0.5 10.0.0.6 10.0.0.7' }
const log = createLog('test', 'error')
let peer: Awaited<ReturnType<typeof startStore>>

const setClusterFields = (fields: object) =>
  peer.admin.hset(buildStoreKeys(peer.secrets.prefix).cluster, fields)

const createProbe = (notifierPeers: string, secrets = peer.secrets) =>
  new PeerWriteProbe({ paths: { ...peer.paths, notifierPeers }, log, readSecrets: () => secrets })

/** Saves the members, as a previous run of the notifier did. */
async function saveMembers(
  path: string,
  pin = loadOrCreateTlsIdentity(peer.paths).fingerprint,
  formed = true,
) {
  const probe = createProbe(path)
  const status = { code: 'ok', facts: {} } as const
  const servers = [SELF, peer.address].map((server) => ({ server, role: 'replica', status }))
  probe.updateMembers({ self: SELF, formed, servers }, { pins: { [peer.address]: pin } })
  await probe.written
}

beforeAll(async () => {
  peer = await startStore()
})
afterAll(() => peer.stop())
beforeEach(async () => {
  await peer.admin.hdel(buildStoreKeys(peer.secrets.prefix).cluster, 'fence')
  await setClusterFields({ 'marker-time': Date.now(), 'writable-since': 7, servers: '' })
})

interface Scenario {
  readonly fields?: object
  readonly pin?: string
  readonly formed?: boolean
  readonly secrets?: ServiceSecrets
}

test.each<[string, Scenario, object | undefined]>([
  ['a master that writes', {}, { writableSince: 7 }],
  ['a master whose cts-auth writes no heartbeats', { fields: { 'marker-time': 1 } }, {}],
  ['a master during a restore', { fields: { fence: 'a' } }, { writableSince: 7 }],
  [
    'a master whose cts-auth has abandoned a restore',
    { fields: { fence: 'a', 'marker-time': 1 } },
    undefined,
  ],
  ['a master without replicas', { fields: WITHOUT_REPLICAS }, undefined],
  ['a server with another certificate', { pin: 'AB' }, undefined],
  ['a reinstalled server', { secrets: deriveSecrets('cd'.repeat(32)) }, undefined],
  ['a server that it has not joined', { formed: false }, undefined],
])('a restarted notifier asks %s', async (name, { fields, pin, formed, secrets }, expected) => {
  const path = join(peer.paths.root, `${name}.json`)
  await saveMembers(path, pin, formed)
  if (fields) await setClusterFields(fields)
  expect(await createProbe(path, secrets).findWritesNow()).toEqual(expected)
})

test('asks its own Redis only if told to', async () => {
  const probe = createProbe(join(peer.paths.root, 'standalone.json'))
  expect(await probe.findWrites()).toBeUndefined()
  await expect.poll(() => probe.findWrites(true)).toBeDefined()
})

test('a master that suspends writes confirms none', async () => {
  const path = join(peer.paths.root, 'paused.json')
  await saveMembers(path)
  await peer.admin.call('CLIENT', 'PAUSE', 60_000, 'WRITE')
  onTestFinished(async () => void (await peer.admin.call('CLIENT', 'UNPAUSE')))
  expect(await createProbe(path).findWritesNow()).toBeUndefined()
})

test('a slow master confirms its writes to the next call, and only to that one', async () => {
  const path = join(peer.paths.root, 'slow.json')
  await saveMembers(path)
  const probe = createProbe(path)
  const pause = () => peer.admin.call('CLIENT', 'PAUSE', 60_000, 'WRITE')
  const resume = async () => void (await peer.admin.call('CLIENT', 'UNPAUSE'))
  const hasClient = async (pattern: RegExp) => pattern.test(String(await peer.admin.call('CLIENT', 'LIST')))
  onTestFinished(resume)
  await pause()
  expect(await probe.findWrites()).toBeUndefined()
  await until('the test write waits', () => hasClient(/flags=b .*user=\S*notifier/))
  await resume()
  await until('the response has been read', async () => !(await hasClient(/user=\S*notifier/)))
  await pause()
  expect(await probe.findWrites()).toBeDefined()
  expect(await probe.findWrites()).toBeUndefined()
})

/** Creates a notifier whose own cts-auth and Redis are down, with a receiver. */
async function createNotifier(name: string) {
  const paths = resolvePaths(join(peer.paths.root, name))
  const receiver = new WebhookReceiver()
  await receiver.start()
  const channel = { name: 'pager', type: 'webhook', url: receiver.url, secret: SECRET }
  const text = JSON.stringify({ 'notifier-integrations': [channel] })
  replaceFile(paths.notifierSettings, JSON.stringify({ version: 1, text }))
  writeServiceSecrets(paths, peer.secrets)
  await saveMembers(paths.notifierPeers)
  const progress = { polls: 0 }
  const notifier = new Notifier({
    paths,
    log,
    getAgentStatus: evaluateLiveness,
    listUnreadableTables,
    logLevel() {},
    onPollEnd: () => progress.polls++,
  })
  onTestFinished(async () => {
    vi.useRealTimers()
    await notifier.stop()
    await receiver.stop()
  })
  return { notifier, receiver, progress }
}

test('a poll in which the notifier stalls raises no alarm, and the next one does', async () => {
  const { notifier, receiver, progress } = await createNotifier('stalled')
  await setClusterFields(WITHOUT_REPLICAS)
  notifier.start()
  await until('the notifier has polled', () => progress.polls > 0)
  vi.useFakeTimers({ toFake: ['Date'], now: Date.now() + 20_000, shouldAdvanceTime: true })
  const stalledPoll = Promise.withResolvers<number>()
  vi.spyOn(PeerWriteProbe.prototype, 'findWrites').mockImplementationOnce(async () => {
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 1100)
    stalledPoll.resolve(progress.polls + 1)
    return undefined
  })
  const pollsAtStall = await stalledPoll.promise
  await until('the alarm arrives', () => receiver.events.length > 0)
  expect(progress.polls).toBeGreaterThan(pollsAtStall)
})

test.each([
  ['drops its alarm if the others kept writing', 0, []],
  ['still reports an outage that has ended', 20_000, [/^writes-\d+$/, /^writes-\d+-end$/]],
])('a server that reaches neither the others nor the receiver %s', async (_, outageMs, ids) => {
  const { notifier, receiver, progress } = await createNotifier(`cut-off-${outageMs}`)
  await setClusterFields(WITHOUT_REPLICAS)
  let attempts = 0
  receiver.answer = () => {
    attempts++
    return 503
  }
  const cutOffTime = Date.now()
  notifier.start()
  await until('the notifier has polled', () => progress.polls > 0)
  vi.useFakeTimers({ toFake: ['Date'], now: Date.now() + 20_000, shouldAdvanceTime: true })
  await until('the alarm is queued', () => attempts > 0)

  const writeHeartbeat = () =>
    setClusterFields({
      'marker-time': vi.getRealSystemTime(),
      'writable-since': cutOffTime + outageMs,
      servers: '',
    })
  await writeHeartbeat()
  receiver.answer = () => 200
  const lastPoll = progress.polls + 2
  await until('the queue is empty', async () => {
    await writeHeartbeat()
    return progress.polls >= lastPoll && receiver.events.length >= ids.length
  })
  expect(receiver.events.map(({ id }) => id)).toEqual(ids.map((id) => expect.stringMatching(id)))
})

/** Starts a notifier beside a master without heartbeats. `skip` moves its clock, and awaits a poll. */
async function startWithoutHeartbeats(name: string) {
  const { notifier, receiver, progress } = await createNotifier(name)
  await setClusterFields({ 'marker-time': 1 })
  notifier.start()
  await until('the notifier has polled', () => progress.polls > 0)
  vi.useFakeTimers({ toFake: ['Date'], now: Date.now(), shouldAdvanceTime: true })
  const skip = async (ms: number, beats = false) => {
    const beat = () => beats && setClusterFields({ 'marker-time': vi.getRealSystemTime() })
    await beat()
    vi.setSystemTime(Date.now() + ms)
    const lastPoll = progress.polls + 2
    await until('the notifier has polled again', async () => {
      await beat()
      return progress.polls >= lastPoll
    })
  }
  return { skip, listMessages: () => receiver.events.map(({ message }) => message) }
}

test('a master that writes without its cts-auth raises one alarm, which damps no write outage', async () => {
  const { skip, listMessages } = await startWithoutHeartbeats('no-heartbeats')
  await skip(70_000)
  await expect
    .poll(listMessages)
    .toEqual([expect.stringMatching(/not evaluated: the master's cts-auth is down/)])
  await setClusterFields(WITHOUT_REPLICAS)
  await skip(0)
  await skip(70_000)
  await expect.poll(() => listMessages().slice(1)).toEqual([expect.stringMatching(/writes have stopped/)])
  await setClusterFields({ servers: '', 'marker-time': vi.getRealSystemTime() })
  await skip(70_000, true)
  await expect
    .poll(() => listMessages().slice(2))
    .toEqual([expect.stringMatching(/writes are taken again/), expect.stringMatching(/cts-auth works again/)])
}, 60_000)

test("a restart of the master's cts-auth raises no alarm", async () => {
  const { skip, listMessages } = await startWithoutHeartbeats('restart')
  await skip(3000)
  await skip(70_000, true)
  expect(listMessages()).toEqual([])
})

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
const log = createLog('test', 'error')
let peer: Awaited<ReturnType<typeof startStore>>

const setClusterFields = (fields: object) =>
  peer.admin.hset(buildStoreKeys(peer.secrets.prefix).cluster, fields)

/** Saves the members, as a previous run of the notifier did. */
async function saveMembers(
  path: string,
  pin = loadOrCreateTlsIdentity(peer.paths).fingerprint,
  formed = true,
) {
  const probe = new PeerWriteProbe({ path, log, readSecrets: () => peer.secrets })
  const status = { code: 'ok', facts: {} } as const
  const servers = [SELF, peer.address].map((server) => ({ server, role: 'replica', status }))
  probe.updateMembers({ self: SELF, formed, servers }, { pins: { [peer.address]: pin } })
  await probe.written
}

beforeAll(async () => {
  peer = await startStore()
})
afterAll(() => peer.stop())
beforeEach(() => setClusterFields({ 'marker-time': Date.now(), 'writable-since': 7, servers: '' }))

interface Scenario {
  readonly fields?: object
  readonly pin?: string
  readonly formed?: boolean
  readonly secrets?: ServiceSecrets
}

test.each<[string, Scenario, boolean]>([
  ['a master that writes', {}, true],
  ['a master without a recent heartbeat', { fields: { 'marker-time': 1 } }, false],
  ['a master without replicas', { fields: { servers: '10.0.0.5 10.0.0.6 10.0.0.7' } }, false],
  ['a server with another certificate', { pin: 'AB' }, false],
  ['a reinstalled server', { secrets: deriveSecrets('cd'.repeat(32)) }, false],
  ['a server that it has not joined', { formed: false }, false],
])('a restarted notifier asks %s', async (name, { fields, pin, formed, secrets }, isConfirmed) => {
  const path = join(peer.paths.root, `${name}.json`)
  await saveMembers(path, pin, formed)
  if (fields) await setClusterFields(fields)
  const probe = new PeerWriteProbe({ path, log, readSecrets: () => secrets ?? peer.secrets })
  expect(await probe.findWritesNow()).toEqual(isConfirmed ? { writableSince: 7 } : undefined)
})

test.each([
  ['drops its alarm if the others kept writing', 0, []],
  ['still reports an outage that has ended', 20_000, [/^writes-\d+$/, /^writes-\d+-end$/]],
])('a server that reaches neither the others nor the receiver %s', async (_, outageMs, ids) => {
  const paths = resolvePaths(join(peer.paths.root, `cut-off-${outageMs}`))
  const receiver = new WebhookReceiver()
  await receiver.start()
  const channel = { name: 'pager', type: 'webhook', url: receiver.url, secret: SECRET }
  const text = JSON.stringify({ 'notifier-integrations': [channel] })
  replaceFile(paths.notifierSettings, JSON.stringify({ version: 1, text }))
  writeServiceSecrets(paths, peer.secrets)
  await saveMembers(paths.notifierPeers)
  await setClusterFields({ 'marker-time': 1 })
  let polls = 0
  let attempts = 0
  const notifier = new Notifier({
    paths,
    log,
    getAgentStatus: evaluateLiveness,
    listUnreadableTables,
    logLevel() {},
    onPollEnd: () => polls++,
  })
  onTestFinished(async () => {
    vi.useRealTimers()
    await notifier.stop()
    await receiver.stop()
  })
  receiver.answer = () => {
    attempts++
    return 503
  }
  const cutOffTime = Date.now()
  notifier.start()
  await until('the notifier has polled', () => polls > 0)
  vi.useFakeTimers({ toFake: ['Date'], now: Date.now() + 20_000, shouldAdvanceTime: true })
  await until('the alarm is queued', () => attempts > 0)

  const writeHeartbeat = () =>
    setClusterFields({ 'marker-time': vi.getRealSystemTime(), 'writable-since': cutOffTime + outageMs })
  await writeHeartbeat()
  receiver.answer = () => 200
  const lastPoll = polls + 2
  await until('the queue is empty', async () => {
    await writeHeartbeat()
    return polls >= lastPoll && receiver.events.length >= ids.length
  })
  expect(receiver.events.map(({ id }) => id)).toEqual(ids.map((id) => expect.stringMatching(id)))
})

import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, beforeEach, expect, test } from 'vitest'
import { writeSettingLocally } from '../../../../src/admin/core/forward-to-master.ts'
import { publishNotifierSettings } from '../../../../src/admin/settings/notifier/editor.ts'
import { replaceFile } from '../../../../src/base/platform/files.ts'
import { createLog } from '../../../../src/base/platform/log.ts'
import { resolvePaths } from '../../../../src/base/platform/paths.ts'
import { PeerClient } from '../../../../src/cluster/peers/client.ts'
import { ClusterState } from '../../../../src/cluster/peers/cluster-state.ts'
import { createPeerServer, type PeerHandlers } from '../../../../src/cluster/peers/server.ts'
import { loadOrCreateTlsIdentity } from '../../../../src/cluster/pki/identity.ts'
import { DeliveryRecordBuffer } from '../../../../src/notifier/dispatch/delivery-record-buffer.ts'
import {
  createLocalMasterStore,
  createRemoteMasterStore,
  handleNotifierRequest,
} from '../../../../src/notifier/store/master-proxy.ts'
import type { MasterStoreOperations, NotifierStore } from '../../../../src/notifier/store/notifier-store.ts'
import { NotifierSettingsSync } from '../../../../src/notifier/store/settings-sync.ts'
import type { DeliveryRecord } from '../../../../src/protocol/alerts/notifications.ts'
import { MAX_RECORDS_PER_REQUEST, PEER_PORT } from '../../../../src/protocol/cluster/peer.ts'
import { buildStoreKeys } from '../../../../src/store/client/keys.ts'
import { freshAddresses } from '../../../support/addresses.ts'
import { startStore } from '../../../support/redis.ts'
import { createSingleServer } from '../../../support/setting-edits.ts'

const [master, replica, third] = freshAddresses()
let directory: string
let redis: Awaited<ReturnType<typeof startStore>>
let masterStore: NotifierStore
let server: ReturnType<typeof createPeerServer>
let client: PeerClient
/** The master's store as a replica sees it, over port 9001. */
let store: MasterStoreOperations

function member(name: string) {
  const paths = resolvePaths(join(directory, name))
  const state = new ClusterState(paths)
  state.setDesired({ order: [master, replica, third], clusterId: 'x', generation: 1, formed: true })
  return { identity: loadOrCreateTlsIdentity(paths), state }
}

beforeAll(async () => {
  directory = mkdtempSync(join(tmpdir(), 'ms-'))
  redis = await startStore()
  masterStore = await redis.notifier()
  const entry = member('master')
  const handlers = {
    candidates: () => [],
    writeSetting: (kind, edit) => writeSettingLocally(createSingleServer(redis), kind, edit),
    notifier: (request) =>
      handleNotifierRequest(
        request,
        createLocalMasterStore(masterStore, async () => {}),
      ),
  } satisfies Partial<PeerHandlers>
  server = createPeerServer(entry.identity, entry.state, handlers as unknown as PeerHandlers)
  await server.listen({ host: master, port: PEER_PORT })
  const other = member('replica')
  client = new PeerClient(other.identity, other.state, replica, () => [])
  store = createRemoteMasterStore((request) => client.notifier(master, request))
})
afterAll(async () => {
  client.close()
  await server.close()
  await redis.stop()
  rmSync(directory, { recursive: true, force: true })
})
beforeEach(async () => {
  const { settings, notifications } = buildStoreKeys(redis.secrets.prefix)
  await redis.admin.del(settings, notifications)
})

const filters = (name: string) => `{"notifier-filters":[{"name":"${name}","output":["None"]}]}`

/** As a replica publishes them: by the one call that writes settings, over port 9001. */
function publish(version: number, text: string): Promise<boolean> {
  const view = async () => ({ self: replica, formed: true, servers: [{ server: master, role: 'master' }] })
  const cluster = { ...createSingleServer(redis), self: replica, peers: client, view }
  return publishNotifierSettings({ cluster, view, master: async () => store } as never, version, text)
}

test('reads and publishes settings on the master, and reports a version conflict', async () => {
  expect(await store.settings()).toEqual({ version: 0, text: '' })
  expect(await publish(0, filters('a'))).toBe(true)
  expect(await masterStore.settings()).toEqual({ version: 1, text: filters('a') })
  expect(await store.settings()).toEqual({ version: 1, text: filters('a') })
  expect(await publish(0, filters('b'))).toBe(false)
  expect(await masterStore.settings()).toEqual({ version: 1, text: filters('a') })
})

test('the master creates and removes receiver cursors from the published settings', async () => {
  const hook =
    '{"notifier-integrations":[{"name":"hook","type":"webhook","url":"https://hooks.example.net/x","secret":"0123456789abcdef"}]}'
  await publish(0, hook)
  expect(await masterStore.cursor('hook')).toMatch(/^\d+-\d+$/)
  expect((await masterStore.settings()).text).not.toContain('0123456789abcdef')
  await publish(1, '')
  expect(await masterStore.cursor('hook')).toBeUndefined()
})

test('rejects invalid or oversized settings without changes', async () => {
  const invalid = '{"notifier-filters":[{"nam":"a"}]}'
  await expect(publish(0, invalid)).rejects.toThrow('unknown key `nam`')
  await expect(store.publishUnmigrated(0, invalid)).rejects.toThrow('unknown key `nam`')
  await expect(store.publishUnmigrated(0, filters('a'.repeat(1_000_001)))).rejects.toThrow(
    'invalid peer request (text: Too big',
  )
  await expect(store.publishUnmigrated(0, filters('a'.repeat(5_000_000)))).rejects.toThrow('too large')
  expect((await masterStore.settings()).version).toBe(0)
})

test('a migrated store takes no settings in the form of the last release', async () => {
  expect(await store.publishUnmigrated(0, filters('a'))).toBe(false)
  expect((await masterStore.settings()).version).toBe(0)
})

test('publishes a netq.yml edited on a replica', async () => {
  const paths = resolvePaths(join(directory, 'replica'))
  const settingsSync = new NotifierSettingsSync(paths, createLog('test', 'error'))
  replaceFile(paths.netqConfig, 'notifier-filters:\n  - name: by hand\n    output: [None]\n')
  // The master's store stands in for the local replica.
  await settingsSync.sync(masterStore, publish)
  expect(settingsSync.errors).toEqual([])
  expect((await masterStore.settings()).text).toContain('"by hand"')
})

test('records notifications from a write outage once, in batches', async () => {
  const records = Array.from({ length: 2 * MAX_RECORDS_PER_REQUEST + 1 }, (_, i): DeliveryRecord => {
    const subject = `Cluster cluster writes${i}`
    const at = {
      id: `writes-${1000 + 5000 * i}`,
      time: 1000 + 5000 * i,
      hostname: 'cluster',
      type: 'Cluster',
    }
    const event = { ...at, severity: 'CRITICAL' as const, message: 'CLUSTER: stop', subject, recovers: false }
    return { time: 1000, integration: `hook${i}`, filter: 'default', outcome: 'sent', tries: 1, event }
  })
  const batchSizes: number[] = []
  const record = async (batch: readonly DeliveryRecord[]) => {
    batchSizes.push(batch.length)
    await store.record(batch)
  }
  for (let i = 0; i < 2; i++) {
    const pendingRecords = new DeliveryRecordBuffer(
      join(directory, `unrecorded${i}.json`),
      createLog('test', 'error'),
    )
    pendingRecords.add(records)
    await pendingRecords.flush(record)
    await pendingRecords.written
  }
  expect(batchSizes).toEqual([50, 50, 1, 50, 50, 1])
  const shown = await (await redis.reader()).notifications()
  expect(shown.map(({ integration }) => integration).sort()).toEqual(
    records.map(({ integration }) => integration).sort(),
  )
})

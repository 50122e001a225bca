import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, beforeEach, expect, test } from 'vitest'
import type { DeliveryRecord } from '../../../../src/model/events/notifications.ts'
import { MAX_RECORDS_PER_REQUEST, PEER_PORT } from '../../../../src/model/protocol/peer.ts'
import { PendingRecords } from '../../../../src/notifier/dispatch/pending-records.ts'
import {
  createLocalMasterStore,
  createRemoteMasterStore,
  handleNotifierRequest,
} from '../../../../src/notifier/store/master-proxy.ts'
import {
  type MasterStore,
  type NotifierStore,
  VersionConflictError,
} from '../../../../src/notifier/store/notifier-store.ts'
import { NotifierSettingsSync } from '../../../../src/notifier/store/settings-sync.ts'
import { replaceFile } from '../../../../src/platform/files.ts'
import { createLog } from '../../../../src/platform/log.ts'
import { resolvePaths } from '../../../../src/platform/paths.ts'
import { PeerClient } from '../../../../src/server/peers/client.ts'
import { ClusterState } from '../../../../src/server/peers/cluster-state.ts'
import { createPeerServer, type PeerHandlers } from '../../../../src/server/peers/server.ts'
import { loadIdentity } from '../../../../src/server/pki/identity.ts'
import { buildStoreKeys } from '../../../../src/store/client/keys.ts'
import { freshAddresses } from '../../../support/addresses.ts'
import { startStore } from '../../../support/redis.ts'

const [master, replica, third] = freshAddresses()
let folder: string
let redis: Awaited<ReturnType<typeof startStore>>
let own: NotifierStore
let server: ReturnType<typeof createPeerServer>
let client: PeerClient
/** The master's store as the other server has it: over 9001, as cts-auth wires it. */
let store: MasterStore

function member(name: string) {
  const paths = resolvePaths(join(folder, name))
  const state = new ClusterState(paths)
  state.setDesired({ order: [master, replica, third], clusterId: 'x', generation: 1, formed: true })
  return { identity: loadIdentity(paths), state }
}

beforeAll(async () => {
  folder = mkdtempSync(join(tmpdir(), 'ms-'))
  redis = await startStore()
  own = await redis.notifier()
  const one = member('master')
  const handlers = {
    candidates: () => [],
    notifier: (question) => handleNotifierRequest(question, createLocalMasterStore(own)),
  } satisfies Partial<PeerHandlers>
  server = createPeerServer(one.identity, one.state, handlers as unknown as PeerHandlers)
  await server.listen({ host: master, port: PEER_PORT })
  const other = member('replica')
  client = new PeerClient(other.identity, other.state, replica, () => [])
  store = createRemoteMasterStore((question) => client.notifier(master, question))
})
afterAll(async () => {
  client.close()
  await server.close()
  await redis.stop()
  rmSync(folder, { recursive: true, force: true })
})
beforeEach(async () => {
  const { settings, notifications } = buildStoreKeys(redis.secrets.prefix)
  await redis.admin.del(settings, notifications)
})

const filters = (name: string) => `{"notifier-filters":[{"name":"${name}","output":["None"]}]}`

test('settings are read and published in the store of the master; who was second is told so', async () => {
  expect(await store.settings()).toEqual({ version: 0, text: '' })
  expect(await store.publish(0, filters('a'))).toBe(1)
  expect(await own.settings()).toEqual({ version: 1, text: filters('a') })
  expect(await store.settings()).toEqual({ version: 1, text: filters('a') })
  await expect(store.publish(0, filters('b'))).rejects.toThrow(VersionConflictError)
  await expect(store.publish(0, filters('b'))).rejects.toThrow('changed meanwhile, to version 1')
  expect((await own.settings()).text).toBe(filters('a'))
})

test('a receiver that is new begins with what is new: the master reads the names from the settings itself', async () => {
  const hook =
    '{"notifier-integrations":[{"name":"hook","type":"webhook","url":"https://hooks.example.net/x","secret":"0123456789abcdef"}]}'
  await store.publish(0, hook)
  expect(await own.cursor('hook')).toMatch(/^\d+-\d+$/)
  await store.publish(1, '')
  expect(await own.cursor('hook')).toBeUndefined()
})

test('settings that make no sense to the master, or are too large, are refused in a sentence, and nothing changes', async () => {
  await expect(store.publish(0, '{"notifier-filters":[{"nam":"a"}]}')).rejects.toThrow(
    'the key `nam` is not known',
  )
  await expect(store.publish(0, filters('a'.repeat(1_000_001)))).rejects.toThrow(
    'that is no question for this server (text: Too big',
  )
  await expect(store.publish(0, filters('a'.repeat(5_000_000)))).rejects.toThrow('too large')
  expect((await own.settings()).version).toBe(0)
})

test('a file that an operator edits on a replica is published over the same way', async () => {
  const paths = resolvePaths(join(folder, 'replica'))
  const keeper = new NotifierSettingsSync(paths, createLog('test', 'error'))
  replaceFile(paths.netqConfig, 'notifier-filters:\n  - name: by hand\n    output: [None]\n')
  // Its own store is a copy of this one.
  await keeper.sync(own, async () => store)
  expect(keeper.errors).toEqual([])
  expect((await own.settings()).text).toContain('"by hand"')
})

test('what was sent while nothing could be written is written down once, in portions', async () => {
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
  const portions: number[] = []
  const record = async (some: readonly DeliveryRecord[]) => {
    portions.push(some.length)
    await store.record(some)
  }
  for (let i = 0; i < 2; i++) {
    const unrecorded = new PendingRecords(join(folder, `unrecorded${i}.json`), createLog('test', 'error'))
    unrecorded.add(records)
    await unrecorded.flush(record)
  }
  expect(portions).toEqual([50, 50, 1, 50, 50, 1])
  const shown = await (await redis.reader()).notifications()
  expect(shown.map(({ integration }) => integration).sort()).toEqual(
    records.map(({ integration }) => integration).sort(),
  )
})

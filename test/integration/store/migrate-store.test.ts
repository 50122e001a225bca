import { readFileSync, statSync, truncateSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterEach, beforeEach, expect, test, vi } from 'vitest'
import { readStoredConfiguration } from '../../../src/admin/settings/stored-configuration.ts'
import { readNotifierSettings } from '../../../src/notifier/store/settings-sync.ts'
import { snapshotSetting } from '../../../src/settings/snapshots/schema.ts'
import { AOF_DIRECTORY } from '../../../src/store/aof/format.ts'
import { READER_USER } from '../../../src/store/client/constants.ts'
import { buildStoreKeys } from '../../../src/store/client/keys.ts'
import { buildLuaLibrary, loadLuaLibrary } from '../../../src/store/client/lua-library.ts'
import { migrateStore } from '../../../src/store/migrate-store.ts'
import { readCheckMembers } from '../../../src/store/read/alerts.ts'
import { readLimitsWithAuditDays } from '../../../src/store/read/audit-log.ts'
import {
  readBlueprint,
  readCustomChecks,
  readEnrollmentSettings,
  readNamedRecord,
  readNamedRecords,
} from '../../../src/store/settings/read.ts'
import { startStore } from '../../support/redis.ts'

const CABLES = [['leaf01', 'swp51', 'spine01', 'swp1']]
const SNAPSHOT = { name: 'before', created: 1, by: 'alice', time: 1 }
const CONDITION = { source: 'check', item: { testId: 'bgp\tSessions', hostname: 'leaf01', subject: 'swp51' } }
/** Each hash that the migration changes. The recordings in test/fixtures/stored have whole stores. */
const FORMAT_1 = {
  cluster: {
    id: '',
    format: '1',
    probes: 'on',
    'alert-notifications': 'off',
    'alert-severity': 'impact',
    'flap-hold': '6h',
    'flap-hold-chosen': '1',
  },
  moments: { before: JSON.stringify(SNAPSHOT) },
  enrolment: { choice: 'token', 'choice-chosen': '1' },
  'enrolment-tokens': { digest: '{"name":"rack7"}' },
  checks: { blueprint: JSON.stringify(CABLES), 'own 10.0.0.5': '[{"name":"uplinks"}]' },
  'audit-state': { 'min-days': '365', expired: '7' },
  limits: { rows: '9' },
  cursors: { hook: '7-0', 'hook duty': '{}' },
  'alert-conditions': { a: JSON.stringify({ alertId: '', acceptedIn: '3', condition: CONDITION }) },
  suppressions: { spare: JSON.stringify({ name: 'spare', check: 'bgp' }) },
}
const FORMAT_2 = {
  cluster: {
    id: '',
    format: '2',
    probes: 'on',
    'probes-chosen': '1',
    enrollment: 'token',
    'enrollment-chosen': '1',
    'read-access': 'enrolled',
  },
  snapshots: FORMAT_1.moments,
  'enrollment-tokens': FORMAT_1['enrolment-tokens'],
  blueprint: { cables: JSON.stringify(CABLES) },
  checks: { 'own 10.0.0.5': '[{"name":"uplinks"}]' },
  'audit-state': { expired: '7' },
  limits: { rows: '9', 'audit-days': '365' },
  cursors: { ...FORMAT_1.cursors, 'hook alerts': '{"followsCursor":true}' },
  'alert-conditions': { a: JSON.stringify({ alertId: '3', condition: CONDITION, isAccepted: true }) },
  acceptances: {
    spare: JSON.stringify({ name: 'spare', selector: { kind: 'pattern', check: 'bgp' } }),
    'alert-3': JSON.stringify({ name: 'alert-3', by: 'unknown', selector: { kind: 'alert', id: '3' } }),
  },
}
/** Stands in for the library of the previous release. */
const OLD_LIBRARY = "#!lua name=netq\nredis.register_function('netq_old', function() return 1 end)"

let store: Awaited<ReturnType<typeof startStore>>
let prefix: string

beforeEach(async () => {
  store = await startStore()
  prefix = store.secrets.prefix
  await store.admin.call('FUNCTION', 'LOAD', 'REPLACE', OLD_LIBRARY)
  for (const [name, fields] of Object.entries(FORMAT_1)) await store.admin.hset(`${prefix}c:${name}`, fields)
})
afterEach(() => store.stop())

async function dump(admin = store.admin) {
  const hashes = {}
  for (const key of await admin.keys(`${prefix}c:*`))
    hashes[key.slice(prefix.length + 2)] = await admin.hgetall(key)
  const [library] = await admin.call('FUNCTION', 'LIST', 'WITHCODE')
  return { hashes, library: library.at(-1) }
}
const before = () => ({ hashes: FORMAT_1, library: OLD_LIBRARY })
const after = () => ({ hashes: FORMAT_2, library: buildLuaLibrary(prefix) })

test('converts the keys together with the library, and only once', async () => {
  await migrateStore(store.admin, prefix, store.secrets.secretsKey)
  expect(await dump()).toEqual(after())
  await migrateStore(store.admin, prefix, store.secrets.secretsKey)
  expect(await dump()).toEqual(after())
})

test('a PagerDuty channel without a severity has WARNING, also before the migration', async () => {
  const pager = { name: 'pd', type: 'pagerduty', api_integration_key: 'k' }
  const text = JSON.stringify({ 'notifier-integrations': [pager] })
  await store.admin.hset(`${prefix}c:settings`, { version: '1', text })
  const notifier = await store.notifier()
  const readSeverity = async () => (await readNotifierSettings(notifier)).integrations[0].severity
  expect(await readSeverity()).toBe('WARNING')
  await migrateStore(store.admin, prefix, store.secrets.secretsKey)
  expect(await readSeverity()).toBe('WARNING')
})

test('a new master keeps the stored library until then', async () => {
  expect(await loadLuaLibrary(store.admin, prefix)).toBe(false)
  expect(await dump()).toEqual(before())
})

test('readers see the newest format before the migration too, and write nothing', async () => {
  const keys = buildStoreKeys(prefix)
  const reader = { redis: await store.as({ username: READER_USER, password: store.secrets.reader }), keys }
  const readAll = async () => ({
    snapshots: await readNamedRecords(reader, snapshotSetting),
    snapshot: await readNamedRecord(reader, snapshotSetting, 'before'),
    inherited: await readNamedRecord(reader, snapshotSetting, 'constructor'),
    enrollment: await readEnrollmentSettings(reader),
    blueprint: await readBlueprint(reader),
    checks: await readCustomChecks(reader),
    limits: await readLimitsWithAuditDays(reader),
    accepted: await readCheckMembers(reader, 'accepted'),
    exported: (await readStoredConfiguration({ redis: store.admin, keys })).blueprint,
  })
  const expected = {
    snapshots: [SNAPSHOT],
    snapshot: SNAPSHOT,
    inherited: undefined,
    enrollment: { choice: 'token', tokens: [{ name: 'rack7' }] },
    blueprint: CABLES,
    checks: [{ name: 'uplinks' }],
    limits: FORMAT_2.limits,
    accepted: [{ alertId: '3', isAccepted: true, condition: CONDITION }],
    exported: FORMAT_2.blueprint,
  }
  expect(await readAll()).toEqual(expected)
  expect(await dump()).toEqual(before())
  await migrateStore(store.admin, prefix, store.secrets.secretsKey)
  expect(await readAll()).toEqual(expected)
})

test('a reader that the migration overtakes still finds the setting', async () => {
  const redis = await store.as({ username: READER_USER, password: store.secrets.reader })
  const hgetall = redis.hgetall.bind(redis)
  vi.spyOn(redis, 'hgetall').mockImplementation(async (key) => {
    await migrateStore(store.admin, prefix, store.secrets.secretsKey)
    return hgetall(key)
  })
  expect(await readBlueprint({ redis, keys: buildStoreKeys(prefix) })).toEqual(CABLES)
})

test('keeps what is written between its reads and its transaction', async () => {
  const writer = store.admin.duplicate()
  await writer.connect()
  const config = store.admin.config.bind(store.admin)
  vi.spyOn(store.admin, 'config').mockImplementationOnce(async (...args) => {
    await writer.hset(`${prefix}c:moments`, 'late', '{}')
    writer.disconnect()
    return config(...args)
  })
  await migrateStore(store.admin, prefix, store.secrets.secretsKey)
  const snapshots = { ...FORMAT_2.snapshots, late: '{}' }
  expect((await dump()).hashes).toEqual({ ...FORMAT_2, snapshots })
})

test('works on a full store, and leaves its memory limit', async () => {
  await store.admin.config('SET', 'maxmemory', 1000)
  await migrateStore(store.admin, prefix, store.secrets.secretsKey)
  expect(await dump()).toEqual(after())
  expect(await store.admin.config('GET', 'maxmemory')).toEqual(['maxmemory', '1000'])
})

test('changes nothing on a master that has lost its replicas', async () => {
  await store.admin.config('SET', 'min-replicas-to-write', 1)
  await expect(migrateStore(store.admin, prefix, store.secrets.secretsKey)).rejects.toThrow()
  expect(await dump()).toEqual(before())
})

test('a crash while it is written leaves either format whole', async () => {
  await store.admin.config('SET', 'appendfsync', 'always')
  await store.admin.hset(`${prefix}c:limits`, FORMAT_1.limits)
  const path = join(store.paths.redisData, AOF_DIRECTORY, 'appendonly.aof.1.incr.aof')
  const start = statSync(path).size
  await migrateStore(store.admin, prefix, store.secrets.secretsKey)
  await store.end()
  const written = readFileSync(path)
  // Within the library, before some of the writes, before the last one, and within EXEC.
  const cuts = [
    start + 100,
    written.lastIndexOf('c:snapshots'),
    written.lastIndexOf('*4\r\n'),
    written.length - 1,
  ]
  for (const length of [...cuts, written.length]) {
    expect(length).toBeGreaterThan(start)
    writeFileSync(path, written)
    truncateSync(path, length)
    expect(await dump(await store.start())).toEqual(length < written.length ? before() : after())
    await store.end()
  }
})

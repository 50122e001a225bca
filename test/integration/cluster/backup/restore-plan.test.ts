import { readFileSync } from 'node:fs'
import { afterAll, beforeAll, beforeEach, describe, expect, test } from 'vitest'
import { planRestore } from '../../../../src/cluster/backup/restore-plan.ts'
import {
  LocalRestoreStaging,
  stageBackupForRestore,
  stageDrillEnd,
} from '../../../../src/cluster/backup/restore-staging.ts'
import { evaluateLiveness } from '../../../../src/network/state/agent-liveness.ts'
import { SettingsCache } from '../../../../src/notifier/store/settings-cache.ts'
import type { RestoreMode } from '../../../../src/protocol/cluster/restore-staging.ts'
import { toRecordWrite } from '../../../../src/settings/configuration-edit.ts'
import { STORED_SETTINGS } from '../../../../src/settings/registry.ts'
import { listRestoreItems, type RestoreItem, selectPart } from '../../../../src/settings/restore-rules.ts'
import { buildStoreKeys } from '../../../../src/store/client/keys.ts'
import { migrateStore } from '../../../../src/store/migrate-store.ts'
import { AGENT_SECRET } from '../../../support/acceptance.ts'
import { encodeHeartbeat } from '../../../support/heartbeat.ts'
import { startStore } from '../../../support/redis.ts'
import { setScalar, writeRecords } from '../../../support/setting-edits.ts'

type Store = Awaited<ReturnType<typeof startStore>>
type Side = 'here' | 'saved'
let store: Store
let backup: Store
let prefix: string
let keys: ReturnType<typeof buildStoreKeys>

const call = (name: string, ...args: (string | number)[]) => store.admin.call('FCALL', name, 0, ...args)
const openStage = () => new LocalRestoreStaging(store.admin, prefix, false)
const plan = (mode: RestoreMode) =>
  planRestore({
    current: { redis: store.admin, prefix },
    backup: { redis: backup.admin, prefix },
    mode,
  })

async function restore(mode: RestoreMode = 'data'): Promise<void> {
  if (mode === 'end-drill') await stageDrillEnd(openStage(), 'id')
  else await stageBackupForRestore({ from: backup.admin, prefix, to: openStage(), id: 'id', mode })
  await call('netq_restore', 'swap', 'id', 'backup.gz')
}

beforeAll(async () => {
  ;[store, backup] = await Promise.all([startStore(), startStore()])
  prefix = store.secrets.prefix
  keys = buildStoreKeys(prefix)
})
beforeEach(async () => {
  for (const { admin } of [store, backup]) {
    await admin.flushall()
    await admin.call('FCALL', 'netq_cluster', 0, '', 0, '')
  }
})
afterAll(() => Promise.all([store.stop(), backup.stop()]))

const ITEMS = listRestoreItems()
const SCHEMA = readFileSync(new URL('../../../../src/store/lua/prelude.lua', import.meta.url), 'utf8')
const DESCRIBED_KEYS = [...SCHEMA.matchAll(/^\| (DATA|CONTROL) (?!<setting>)(\S+) +\| (\w+)/gm)].map(
  ([, area, name, type]) => ({
    key: `${area === 'DATA' ? 'd' : 'c'}:${name!.replace(/<\w+>/g, 'any')}`,
    type: type!,
  }),
)
/** The row `CONTROL <setting>` stands for the named settings that have no row of their own. */
const OTHER_SETTING_KEYS = STORED_SETTINGS.map(({ key }) => ({ key: `c:${key}`, type: 'HASH' })).filter(
  ({ key }) => !DESCRIBED_KEYS.some((described) => described.key === key),
)
/** Every key of the store, with a word in place of each variable. */
const STORED_KEYS = [...DESCRIBED_KEYS, ...OTHER_SETTING_KEYS]
const findItem = (key: string) =>
  ITEMS.find((item) => item.key === key && !item.scalar) ??
  ITEMS.find((item) => item.key.endsWith('*') && key.startsWith(item.key.slice(0, -1)))

const toNotifierText = (name: string) =>
  JSON.stringify({
    'notifier-integrations': [{ name, type: 'webhook', url: 'http://127.0.0.1:9/', secret: 's'.repeat(16) }],
  })

/** The hashes that the plan or the swap looks into. */
const SAMPLE_HASHES: Record<string, (side: Side) => Record<string, string>> = {
  'c:settings': (side) => ({ version: '3', text: toNotifierText(side) }),
  'c:labels': (side) => ({
    revision: side,
    text: JSON.stringify({ cli: { [side]: { a: 'b' } }, ansible: {} }),
  }),
  'c:intent': (side) => ({ rules: JSON.stringify([{ name: side }]) }),
  'c:devices': (side) => ({ [`sw-${side}`]: JSON.stringify({ credential: side }) }),
  'c:revoked': (side) => ({ [side]: 'digest' }),
  'c:cursors': (side) => ({ syslog: side }),
  'd:assignments': (side) => ({ [side]: '7 10.0.0.1' }),
}

/** A place in the store that can tell whose data it holds. */
interface Sample {
  readonly item: RestoreItem
  readonly label: string
  write(target: Store, side: Side): Promise<unknown>
  read(): Promise<Side[]>
}

const findSides = (content: unknown) =>
  (['here', 'saved'] as const).filter((side) => JSON.stringify(content).includes(side))

function sampleKey({ key, type }: (typeof STORED_KEYS)[number]): Sample {
  const name = () => prefix + key
  const write = ({ admin }: Store, side: Side) => {
    if (type === 'SET') return admin.sadd(name(), side)
    if (type === 'STREAM') return admin.xadd(name(), side === 'here' ? '2-0' : '1-0', 'e', side)
    return admin.hset(name(), SAMPLE_HASHES[key]?.(side) ?? { [side]: side })
  }
  const item = findItem(key)!
  const read = async ({ admin } = store) => {
    if (type === 'SET') return admin.smembers(name())
    return type === 'STREAM' ? admin.xrange(name(), '-', '+') : selectPart(item, await admin.hgetall(name()))
  }
  return { item, label: key, write, read: async () => findSides(await read()) }
}

const MARKED_RECORDS: Record<string, (side: Side) => { name: string; selector?: object }> = {
  'c:intent': (side) => ({ name: `trace/${side}` }),
  'c:acceptances': (side) => ({ name: `known-${side}`, selector: { kind: 'pattern' } }),
}

function sampleMarkedPart(item: RestoreItem): Sample {
  return {
    item,
    label: `${item.key} ${item.name}`,
    write({ admin }, side) {
      const record = MARKED_RECORDS[item.key]!(side)
      return admin.hset(prefix + item.key, record.name, JSON.stringify(record))
    },
    read: async () => findSides(selectPart(item, await store.admin.hgetall(prefix + item.key))),
  }
}

function sampleScalar(item: RestoreItem): Sample {
  const { name, values, default: here } = item.scalar!
  const sides = { here, saved: values.find((value) => value !== here)! }
  return {
    item,
    label: `${item.key} ${name}`,
    write: ({ admin }, side) => setScalar(admin, name, sides[side]),
    read: async () => [(await store.admin.hget(prefix + item.key, name)) === sides.saved ? 'saved' : 'here'],
  }
}

/** The only string is a counter, which has a test of its own. */
const SAMPLES = [
  ...STORED_KEYS.filter(({ type }) => type !== 'STRING').map(sampleKey),
  ...ITEMS.filter(({ scalar }) => scalar).map(sampleScalar),
  ...ITEMS.filter(({ part }) => part?.isMarked).map(sampleMarkedPart),
]

test('every key of the store has a rule, and every rule a key', () => {
  expect(STORED_KEYS.length).toBeGreaterThan(50)
  expect(STORED_KEYS.filter(({ key }) => !findItem(key))).toEqual([])
  expect(ITEMS.filter((item) => !SAMPLES.some((sample) => sample.item === item))).toEqual([])
})

describe.each(['data', 'settings', 'drill'] as const)('a restore of %s', (mode) => {
  test.each<[string, Side[]]>([
    ['both have', ['here', 'saved']],
    ['only the backup has', ['saved']],
    ['only the cluster has', ['here']],
  ])('does what its plan says to what %s', async (_, sides) => {
    for (const side of sides)
      for (const { write } of SAMPLES) await write(side === 'here' ? store : backup, side)
    const actions = new Map((await plan(mode)).map(({ name, action }) => [name, action]))
    await restore(mode)
    const actual: Record<string, Side[]> = {}
    const planned: Record<string, Side[]> = {}
    for (const { item, label, read } of SAMPLES) {
      // In a drill, no device has a poller.
      if (label === 'd:assignments' && mode === 'drill') continue
      const action = actions.get(item.name) ?? 'deleted'
      const only = (side: Side) => (sides.includes(side) || item.scalar ? [side] : [])
      const expected = {
        ...{ restored: only('saved'), adopted: only('saved'), replaced: only('saved') },
        ...{ kept: only('here'), never: only('here'), merged: sides, deleted: [] },
      }[action]
      planned![label] = expected
      actual![label] = await read()
    }
    expect(actual).toEqual(planned)
  })
})

describe('settings', () => {
  const listByAction = async (mode: RestoreMode, action: string) =>
    (await plan(mode)).filter((entry) => entry.action === action).map(({ name }) => name)
  const fill = async (target: Store, side: Side) => {
    for (const { write } of SAMPLES) await write(target, side)
  }

  test('a new cluster adopts every one, except for access control', async () => {
    await fill(backup, 'saved')
    const settings = ITEMS.filter(({ rule }) => rule === 'adopt').map(({ name }) => name)
    expect(settings).toEqual(expect.arrayContaining(['probes', 'passive-loss', 'blueprint', 'tca']))
    expect(await listByAction('data', 'adopted')).toEqual(expect.arrayContaining(settings))
    expect(await listByAction('settings', 'never')).toEqual(
      expect.arrayContaining([
        ...['api-token', 'backup-recipient', 'site', 'sso', 'read-access'],
        ...['enrollment', 'enrollment-token', 'audit-syslog'],
      ]),
    )
  })

  test.each([
    ['intent', 'scheduled traces'],
    ['scheduled traces', 'intent'],
    ['acceptance', 'suppression'],
    ['suppression', 'acceptance'],
  ])('a cluster with its own %s adopts the %s from the same hash', async (own, other) => {
    const kept = SAMPLES.find(({ item }) => item.name === own)!
    const adopted = SAMPLES.find(({ item }) => item.name === other)!
    await Promise.all([
      kept.write(store, 'here'),
      kept.write(backup, 'saved'),
      adopted.write(backup, 'saved'),
    ])
    expect(await listByAction('data', 'adopted')).toEqual([other])
    await restore()
    expect([await kept.read(), await adopted.read()]).toEqual([['here'], ['saved']])
  })

  test('the baseline brings the acceptances that have taken losses out of it', async () => {
    const key = keys.control('acceptances')
    await store.admin.hset(key, 'alert-1', 'here', 'loss-all', 'here')
    await backup.admin.hset(key, 'alert-2', 'saved', 'alert-3', 'saved', 'loss-all', 'saved')
    await backup.admin.hset(keys.baseline, 'undo alert-2', '{}', 'undo loss-all', '{}')
    expect(await plan('data')).toContainEqual({
      name: 'acceptance',
      action: 'merged',
      detail: 'adds alert-2; changes loss-all; the backup also has alert-3',
      isPassedOver: true,
    })
    await restore()
    expect(await store.admin.hgetall(key)).toEqual({
      'alert-1': 'here',
      'alert-2': 'saved',
      'loss-all': 'saved',
    })
  })

  test('the plan names the records, and never their contents', async () => {
    await Promise.all([fill(store, 'here'), fill(backup, 'saved')])
    const findNotifier = async (mode: RestoreMode) =>
      (await plan(mode)).find(({ name }) => name === 'notifier')
    expect(await findNotifier('data')).toMatchObject({
      detail: 'the backup also has channel saved',
      isPassedOver: true,
    })
    expect(await findNotifier('settings')).toMatchObject({
      detail: 'adds channel saved; deletes channel here',
    })
  })

  test('the plan names every record that it deletes or changes', async () => {
    const names = [...'abcdefg']
    await store.admin.hset(keys.devices, Object.fromEntries(names.map((name) => [name, '{}'])))
    expect(await plan('settings')).toContainEqual({
      name: 'devices',
      action: 'deleted',
      detail: names.join(', '),
    })
  })

  test.each([
    ['b a', 'replaced', 'changes the order of the filters'],
    ['c a b', 'replaced', 'adds filter c'],
    ['a b', 'kept', ''],
  ])('with the filters %s in place of a b, the notifier is %s', async (saved, action, detail) => {
    const toText = (names: string) =>
      JSON.stringify({ 'notifier-filters': names.split(' ').map((name) => ({ name })) })
    await store.admin.hset(keys.settings, 'text', toText('a b'))
    await backup.admin.hset(keys.settings, 'text', toText(saved))
    expect(await plan('settings')).toContainEqual(
      expect.objectContaining({ name: 'notifier', action, detail }),
    )
  })

  test('a choice that release 0.3.0 left unmarked is kept', async () => {
    await store.admin.hset(keys.cluster, 'probes', 'on', 'passive-loss', 'off', 'format', 1)
    await migrateStore(store.admin, prefix, store.secrets.secretsKey)
    expect(await listByAction('data', 'kept')).toEqual(expect.arrayContaining(['probes', 'passive-loss']))
    await restore()
    expect(await store.admin.hmget(keys.cluster, 'probes', 'passive-loss')).toEqual(['on', 'off'])
  })

  test('a choice that came with a backup is kept by the next restore', async () => {
    await setScalar(backup.admin, 'probes', 'on')
    await restore()
    await backup.admin.hdel(keys.cluster, 'probes', 'probes-chosen')
    await restore()
    expect(await store.admin.hget(keys.cluster, 'probes')).toBe('on')
  })

  test("replaced notifier settings are a newer version, without the lost receivers' cursors", async () => {
    await writeRecords(
      store.admin,
      { hash: 'settings', field: 'version', text: '1' },
      { hash: 'settings', field: 'text', text: toNotifierText('old'), receivers: ['syslog', 'old'] },
    )
    await restore('settings')
    expect(await store.admin.hgetall(keys.settings)).toEqual({ version: '2', text: '' })
    expect(await store.admin.hkeys(keys.cursors)).toEqual(['syslog'])
  })

  test('each receiver learns where the replaced log ended', async () => {
    await store.admin.hset(keys.cursors, 'hook', '1-0', 'hook alerts', '{}')
    const end = await store.admin.xadd(keys.log, '*', 'h', 'leaf01')
    await restore()
    expect(await store.admin.hgetall(keys.cursors)).toEqual({
      hook: '1-0',
      'hook alerts': '{}',
      'hook replaced': end,
    })
  })

  test('a device that the replacement deletes frees its name', async () => {
    await writeRecords(
      store.admin,
      toRecordWrite('credentials', 'c', { name: 'c' }),
      toRecordWrite('devices', 'sw1', { name: 'sw1', address: 'a', credential: 'c' }),
    )
    await restore('settings')
    expect(await store.admin.exists(keys.devices, keys.owners)).toBe(0)
  })
})

describe('a node of the backup', () => {
  const readStatus = async (laterMs = 0) => {
    const reader = await store.reader()
    const [agent] = await reader.agents()
    const health = await reader.health()
    const now = Date.now() + laterMs
    return evaluateLiveness(agent!, { ...health, markerTime: now }, now).status
  }
  const saveNode = async (fields: object) => {
    await backup.admin.sadd(keys.hosts, 'node')
    await backup.admin.hset(keys.agent('node'), {
      id: 'a',
      info: '{}',
      heard: 2,
      seen: Date.now(),
      ...fields,
    })
  }

  test.each([
    ["whose heartbeat count is the cluster's", -3_600_000],
    ['that sent a heartbeat just before the backup', 0],
    ['whose heartbeat was dated by a clock that ran ahead', 3_600_000],
  ])('%s is Fresh only after its next heartbeat', async (_, offsetMs) => {
    await saveNode({ seen: Date.now() + offsetMs })
    await restore()
    expect([await readStatus(), await readStatus(100_000)]).toEqual(['Waiting', 'Rotten'])
    await call('netq_hello', 'node', 'a', 'b', Date.now(), AGENT_SECRET)
    expect(await readStatus()).toBe('Fresh')
  })

  test('that is polled is Fresh only once it responds, although its poller continues from the backup', async () => {
    const toInfo = (answered: number) =>
      encodeHeartbeat({
        device: {
          driver: 'snmp',
          address: 'a',
          poller: '10.0.0.1',
          configured: 1,
          state: 'ok',
          since: 1,
          answered,
        },
      })
    await saveNode({ info: toInfo(5000), session: 'b' })
    await restore()
    await call('netq_beat', 'node', 'b', Date.now(), toInfo(5000))
    expect(await readStatus()).toBe('Waiting')
    await call('netq_beat', 'node', 'b', Date.now(), toInfo(Date.now()))
    expect(await readStatus()).toBe('Fresh')
  })

  test("has the status that this cluster observed, and not the backup's", async () => {
    const field = 'agent\tnode\tnode'
    await saveNode({})
    await backup.admin.hset(keys.observed, field, '{"status":"Fresh"}')
    await restore()
    expect(await store.admin.hget(keys.observed, field)).toBeNull()
    await store.admin.hset(keys.observed, field, '{"status":"Rotten"}')
    await restore()
    expect(await store.admin.hget(keys.observed, field)).toBe('{"status":"Rotten"}')
  })
})

test("counters continue above the backup's", async () => {
  await backup.admin.set(keys.applied, 70)
  await backup.admin.hset(keys.alerting, 'next-id', 80)
  await backup.admin.hset(keys.assignments, 'sw1', '90 10.0.0.1')
  await restore()
  const { admin } = store
  expect([
    await admin.get(keys.applied),
    await admin.hget(keys.alerting, 'next-id'),
    await admin.hget(keys.cluster, 'poller-epoch'),
  ]).toEqual(['70', '80', '90'])
})

describe('a drill', () => {
  beforeEach(async () => {
    for (const { item, write } of SAMPLES) if (item.rule === 'adopt') await write(backup, 'saved')
    await backup.admin.hset(keys.owners, 'leaf01', 'a'.repeat(40))
    await backup.admin.hset(keys.assignments, 'sw-saved', '7 127.0.0.1')
    await restore('drill')
  })

  test('has no receivers, assigns no devices, and tells agents not to probe', async () => {
    const settings = await new SettingsCache(() => store.secrets.secretsKey).load(
      await store.notifier(),
      async () => [],
    )
    expect(settings.integrations).toEqual([])
    await call('netq_assign_devices', 'sw-saved', '127.0.0.1')
    expect(await store.admin.exists(keys.assignments)).toBe(0)
    await call('netq_hello', 'spare', 'a', 'b', Date.now(), AGENT_SECRET)
    const reply = (await call(
      'netq_beat',
      'spare',
      'b',
      Date.now(),
      encodeHeartbeat(),
      '',
      '127.0.0.1',
    )) as string[]
    expect([await store.admin.hget(keys.cluster, 'probes'), reply[9]]).toEqual(['on', 'off'])
  })

  test('leaves nothing that a real restore would keep in place of its own', async () => {
    await call('netq_observe', 'cluster', 'cluster', 'alert 1', '{}')
    await restore('end-drill')
    expect(await store.admin.hexists(keys.cluster, 'drill')).toBe(0)
    expect(await store.admin.exists(keys.owners, keys.observed)).toBe(0)
    const settings = ITEMS.filter(({ rule }) => rule === 'adopt').map(({ name }) => name)
    const entries = (await plan('data')).filter(({ name }) => settings.includes(name))
    expect(entries.map(({ action }) => action)).toEqual(settings.map(() => 'adopted'))
  })

  test('does not travel in a backup', async () => {
    await restore('end-drill')
    await backup.admin.hset(keys.cluster, 'drill', 1, 'mode', 'drill')
    await restore('settings')
    expect(await store.admin.hexists(keys.cluster, 'drill')).toBe(0)
  })
})

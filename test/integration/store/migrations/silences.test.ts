import { afterEach, beforeEach, expect, test } from 'vitest'
import { publishNotifierSettings } from '../../../../src/admin/settings/notifier/editor.ts'
import { SettingsCache } from '../../../../src/notifier/store/settings-cache.ts'
import { serializeSections } from '../../../../src/notifier/store/settings-sync.ts'
import { PROTOCOL_VERSION } from '../../../../src/protocol/core/version.ts'
import { buildStoreKeys } from '../../../../src/store/client/keys.ts'
import { migrateStore } from '../../../../src/store/migrate-store.ts'
import { LocalStoreReader } from '../../../../src/store/read/reader.ts'
import { startStore } from '../../../support/redis.ts'
import { createSingleServer } from '../../../support/setting-edits.ts'

const UNTIL = '2027-01-09T12:00:00Z'
const RULE = { name: 'cpu', eventId: 'TCA_CPU_UTILIZATION_UPPER', channels: [], threshold: 90 }
const SUPPRESSION = { suppressedAt: Date.parse('2027-01-09T11:00:00Z'), suppressedUntil: Date.parse(UNTIL) }
const OF_OPERATOR = { name: 'silence-1', comment: 'optics', rule: { hostname: 'leaf01' }, until: UNTIL }
const OF_CHANGE = { ...OF_OPERATOR, name: 'silence-3', by: 'bob', comment: 'until netq change end rack.7' }
const OF_RULE = { name: 'silence-2', from: '2027-01-09T10:55:00Z', rule: { rule: 'cpu' }, until: UNTIL }
const toText = (...silences: object[]) => serializeSections({ 'notifier-silences': silences })
const FORMAT_1 = { version: '4', text: toText(OF_OPERATOR, OF_CHANGE) }

let store: Awaited<ReturnType<typeof startStore>>
let keys: ReturnType<typeof buildStoreKeys>

beforeEach(async () => {
  store = await startStore()
  keys = buildStoreKeys(store.secrets.prefix)
  await store.admin.hset(keys.cluster, 'format', '1')
  await store.admin.hset(keys.settings, FORMAT_1)
  await store.admin.hset(keys.control('thresholds'), 'cpu', JSON.stringify({ ...RULE, ...SUPPRESSION }))
})
afterEach(() => store.stop())

const migrate = () => migrateStore(store.admin, store.secrets.prefix, store.secrets.secretsKey)

test('a suppressed rule gets a silence, and the silence of a change names it', async () => {
  await migrate()
  expect(await store.admin.hgetall(keys.control('thresholds'))).toEqual({ cpu: JSON.stringify(RULE) })
  expect(await store.admin.hgetall(keys.settings)).toEqual({
    version: '5',
    text: toText(OF_OPERATOR, { ...OF_CHANGE, change: 'rack.7' }, OF_RULE),
  })
})

test('a store without notifier settings gets their first version', async () => {
  await store.admin.del(keys.settings)
  await migrate()
  expect(await store.admin.hgetall(keys.settings)).toEqual({
    version: '1',
    text: toText({ ...OF_RULE, name: 'silence-1' }),
  })
})

test('before the migration, the rule is silenced already, and the stored text stays as it is', async () => {
  const notifier = await store.notifier()
  const reader = new LocalStoreReader({ get: async () => ({ redis: store.admin, keys }) })
  const routed = await new SettingsCache(() => 'unused').load(notifier, async () => [])
  for (const silences of [routed.silences, await reader.silences()])
    expect(silences.at(-1)).toMatchObject({ rule: { rule: 'cpu' }, until: Date.parse(UNTIL) })
  expect(await notifier.settings()).toEqual({ version: 4, text: FORMAT_1.text })
})

test.each([OF_RULE, { ...OF_CHANGE, change: 'rack.7' }])(
  'before the migration, $name is refused, because the previous release cannot parse it',
  async (silence) => {
    const server = createSingleServer(store)
    const controller = {
      ...server.controller,
      report: async () => ({ ip: '10.0.0.5', protocol: PROTOCOL_VERSION }),
      pollPeers: async () =>
        new Map([['10.0.0.6', { report: { ip: '10.0.0.6', protocol: PROTOCOL_VERSION - 1 } }]]),
    }
    const publishing = publishNotifierSettings(
      { cluster: { ...server, controller } } as never,
      4,
      toText(silence),
    )
    await expect(publishing).rejects.toMatchObject({ reason: { code: 'upgrade-required' } })
    expect(await store.admin.hgetall(keys.settings)).toEqual(FORMAT_1)
  },
)

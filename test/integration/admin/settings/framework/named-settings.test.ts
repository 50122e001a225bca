import { fastify } from 'fastify'
import { afterAll, beforeAll, expect, test, vi } from 'vitest'
import {
  listSettingNames,
  registerNamedSettingRoutes,
  type SettingsDeps,
} from '../../../../../src/admin/settings/framework/named-settings.ts'
import { errorToProblem } from '../../../../../src/protocol/messages/error-http.ts'
import type { ConfigurationEdit } from '../../../../../src/settings/configuration-edit.ts'
import { NAMED_SETTINGS } from '../../../../../src/settings/registry.ts'
import { SETTING_WRITE_RPCS } from '../../../../../src/settings/setting-writes.ts'
import { applySettingEdit } from '../../../../../src/store/settings/write.ts'
import { listPrivilegedRoutes } from '../../../../support/access-table.ts'
import { startStore } from '../../../../support/redis.ts'

const NOW_MS = 1_800_000_000_000
const RECIPIENT = 'age1xsvr93nvusnthtahz9jk3gr36gcygvx72n7exdjw5ce0gxfae5ksgaxhw3'
const REPLICA = '10.0.0.5'
const MASTER = '10.0.0.6'

let store: Awaited<ReturnType<typeof startStore>>
let deps: SettingsDeps
const api = fastify()
/** The bodies that the replica has sent to the master. */
const forwarded: unknown[] = []

beforeAll(async () => {
  store = await startStore()
  vi.useFakeTimers({ toFake: ['Date'], now: NOW_MS })
  deps = {
    self: REPLICA,
    resolveUser: () => 'alice',
    view: async () => ({ self: REPLICA, formed: true, servers: [{ server: MASTER, role: 'master' }] }),
    controller: { secrets: store.secrets, report: async () => ({}), pollPeers: async () => new Map() },
    local: { redis: async () => store.admin },
    peers: {
      writeSetting(_ip: string, kind: 'configuration', edit: unknown) {
        forwarded.push(edit)
        return applySettingEdit(store.admin, 1, kind, SETTING_WRITE_RPCS[kind].request.parse(edit))
      },
    },
  } as unknown as SettingsDeps
  api.setErrorHandler(async (error, _request, reply) => reply.send(errorToProblem(error)))
  registerNamedSettingRoutes(api, deps)
})
afterAll(async () => {
  vi.useRealTimers()
  await api.close()
  await store.stop()
})

const post = (url: string, payload: object) => api.inject({ method: 'POST', url, payload })
const base = { name: 'first', created: NOW_MS, by: `alice on ${REPLICA}` }

/** The stored records, which change only with a migration. `name` is that of the routes and the JSON list. */
const cases = [
  {
    key: 'tokens',
    body: {},
    record: { ...base, lastUse: null },
    field: /^[0-9a-f]{64}$/,
    codes: ['token-taken', 'no-token'],
    addedColumns: [' +Scope +Expires +Last Used', ' +show,check,trace,history,sql,metrics +never +never'],
  },
  {
    key: 'recipients',
    body: { recipient: RECIPIENT },
    record: { ...base, recipient: RECIPIENT },
    codes: ['backup-recipient-taken', 'no-backup-recipient'],
  },
  {
    key: 'snapshots',
    name: 'moments',
    body: { time: 5 },
    record: { ...base, time: 5 },
    codes: ['moment-taken', 'no-moment'],
  },
  {
    key: 'validations',
    body: { check: 'bgp', every: 60_000 },
    record: { ...base, check: 'bgp', every: 60_000, args: {} },
    codes: ['validation-taken', 'no-validation'],
  },
]

test('every named setting has a case here', () => {
  expect(cases.map(({ key }) => key)).toEqual(NAMED_SETTINGS.map(({ key }) => key))
})

test.each(cases)(
  '$key are added, listed and deleted through the master',
  async ({
    key,
    name = key,
    body,
    record,
    field = /^first$/,
    codes: [taken, unknown],
    addedColumns: [heads, cells] = ['', ''],
  }) => {
    const request = { name: 'first', ...body }
    await post(`/v1/${name}/add`, request)
    const [sent] = (forwarded.at(-1) as ConfigurationEdit).records
    expect(sent).toMatchObject({ hash: key, text: JSON.stringify(record), requires: { is: 'free-name' } })
    const hash = `${store.secrets.prefix}c:${key}`
    expect(sent.field).toMatch(field)
    expect(await store.admin.hgetall(hash)).toEqual({ [sent.field]: JSON.stringify(record) })
    expect((await post(`/v1/${name}/add`, request)).json().code).toBe(taken)

    expect((await post(`/v1/${name}/show`, { json: true })).json()[name][0]).toMatchObject({
      name: 'first',
      by: base.by,
    })
    expect((await post(`/v1/${name}/show`, {})).body).toMatch(
      new RegExp(`^Name .* By${heads}\n.*\nfirst .* alice on 10\\.0\\.0\\.5${cells}\n`),
    )
    expect((await listSettingNames(deps))[key]).toEqual(['first'])

    await post(`/v1/${name}/delete`, request)
    expect(forwarded.at(-1)).toEqual({
      records: [{ hash: key, field: 'first', text: '', requires: { is: 'known-name' } }],
    })
    expect(await store.admin.exists(hash)).toBe(0)
    expect((await post(`/v1/${name}/delete`, request)).json().code).toBe(unknown)
    expect(listPrivilegedRoutes().map(({ path }) => path)).toEqual(
      expect.arrayContaining([`/v1/${name}/add`, `/v1/${name}/delete`]),
    )
  },
)

test.each(cases)(
  '$key are limited to the number that the error message states',
  async ({ key, name = key, body }) => {
    const { maxRecords, codes } = NAMED_SETTINGS.find((setting) => setting.key === key)!
    for (let i = 0; i < maxRecords; i++) await post(`/v1/${name}/add`, { name: `record-${i}`, ...body })
    const problem = (await post(`/v1/${name}/add`, { name: 'extra', ...body })).json()
    expect(problem).toMatchObject({ code: codes.full, detail: expect.stringContaining(String(maxRecords)) })
    expect(await store.admin.hlen(`${store.secrets.prefix}c:${key}`)).toBe(maxRecords)
  },
)

test.each([
  ['tokens', {}, 'token-missing'],
  ['tokens', { name: 'a/b' }, 'bad-token-name'],
  ['moments', { name: '2h' }, 'bad-moment-name'],
  ['moments', { name: 'later', time: NOW_MS + 1 }, 'bad-moment'],
  ['validations', { name: 'a', check: 'bgp', every: 1000 }, 'often-validation'],
  ['validations', { name: 'a', check: 'bgp', every: 60_000, args: { color: 'red' } }, 'bad-validation'],
  ['validations', { name: 'a', check: 'bgp', every: 60_000, args: null }, 'bad-validation'],
])('adding to %s with %j fails with %s, and nothing is forwarded', async (name, body, code) => {
  const before = forwarded.length
  expect((await post(`/v1/${name}/add`, body)).json().code).toBe(code)
  expect(forwarded).toHaveLength(before)
})

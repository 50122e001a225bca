import { fastify } from 'fastify'
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest'
import { registerScalarSettingRoutes } from '../../../../src/admin/settings/scalar-settings.ts'
import { buildCommands } from '../../../../src/cli/commands/index.ts'
import { PROTOCOL_VERSION } from '../../../../src/protocol/core/version.ts'
import { errorToProblem } from '../../../../src/protocol/messages/error-http.ts'
import { SCALAR_SETTINGS } from '../../../../src/settings/scalar-settings.ts'
import { SETTING_WRITE_RPCS } from '../../../../src/settings/setting-writes.ts'
import { buildStoreKeys } from '../../../../src/store/client/keys.ts'
import { loadLuaLibrary } from '../../../../src/store/client/lua-library.ts'
import { readReadAccess } from '../../../../src/store/settings/scalar.ts'
import { applySettingEdit } from '../../../../src/store/settings/write.ts'
import { startStore } from '../../../support/redis.ts'
import { A, asMaster, B, C, member } from '../../../support/server/model/reports.ts'

/** Each value has the codes of its results. */
const CASES = [
  {
    name: 'read-access',
    usage: 'set read-access (enrolled|token)',
    invalid: 'bad-read-access',
    values: {
      enrolled: ['read-access-set'],
      token: ['read-access-set', 'nodes-need-token'],
    },
  },
  {
    name: 'probes',
    usage: 'set probes (on|off)',
    invalid: 'bad-probes',
    values: { on: ['probes-on'], off: ['probes-off'] },
  },
  {
    name: 'enrollment',
    usage: 'set enrollment (open|token|approve)',
    invalid: 'bad-choice',
    values: { open: ['enrolment-set'], token: ['enrolment-set'], approve: ['enrolment-set'] },
  },
]

let store: Awaited<ReturnType<typeof startStore>>
/** The peer call and the Redis call of the last change. */
let calls: unknown[][]
const api = fastify()

beforeAll(async () => {
  store = await startStore()
  const report = (ip: string) =>
    member(ip, { protocol: PROTOCOL_VERSION, certificate: 'pem', redis: asMaster({ tls: true }) })
  const redis = {
    call(...args: [string, ...string[]]) {
      calls.push(args)
      return store.admin.call(...args)
    },
  }
  api.setErrorHandler(async (error, _request, reply) => reply.send(errorToProblem(error)))
  // A fake cluster, in which A forwards to the master B.
  registerScalarSettingRoutes(api, {
    self: A,
    view: async () => ({ formed: true, servers: [{ server: B, role: 'master', status: { code: 'ok' } }] }),
    local: { redis: async () => store.admin },
    controller: {
      secrets: store.secrets,
      report: async () => report(A),
      pollPeers: async () => new Map([B, C].map((ip) => [ip, { report: report(ip) }])),
      wakeUp() {},
    },
    peers: {
      writeSetting(_ip: string, kind: 'configuration', edit: object) {
        const { path, request } = SETTING_WRITE_RPCS[kind]
        calls = [[path, edit]]
        return applySettingEdit(redis as never, 1, kind, request.parse(edit))
      },
    },
  } as never)
})
afterAll(async () => {
  await api.close()
  await store.stop()
})

const post = (url: string, payload: object) => api.inject({ method: 'POST', url, payload })

it.each(CASES)('$usage is stored through the master', async ({ name, usage, invalid, values }) => {
  const command = buildCommands([]).find((item) => item.usage === `${usage} [json]`)
  const path = `/v1/${name}/set`
  for (const [value, codes] of Object.entries(values)) {
    expect(command.request({ [value]: true })).toEqual({ path, body: { mode: value } })
    const output = (await post(path, { mode: value, json: true })).body
    expect(output.match(/(?<="code":")[\w-]+/g)).toEqual(codes)
    const edit = { records: [{ hash: 'cluster', field: name, text: value }] }
    expect(calls).toEqual([
      ['/v1/settings/configuration', edit],
      ['FCALL', 'netq_configure', 0, JSON.stringify(edit)],
    ])
    expect(await store.admin.hget(`${store.secrets.prefix}c:cluster`, name)).toBe(value)
  }
  expect((await post(path, { mode: 'other' })).json().code).toBe(invalid)
  expect(SCALAR_SETTINGS.find((setting) => setting.name === name).routes.set.auditName).toBe(
    `netq ${usage.replace(/ \(.*/, '')}`,
  )
})

it('a read access mode of a later release counts as the strictest', async () => {
  const keys = buildStoreKeys(store.secrets.prefix)
  await store.admin.hset(keys.cluster, 'id', '', 'read-access', 'later')
  expect(await readReadAccess({ redis: store.admin, keys })).toBe('token')
})

it('a change is refused while the loaded library lacks its function', async () => {
  onTestFinished(async () => void (await loadLuaLibrary(store.admin, store.secrets.prefix)))
  await store.admin.call('FUNCTION', 'FLUSH')
  expect((await post('/v1/probes/set', { mode: 'on' })).json().detail).toContain(
    'functions yet. Nothing was changed.',
  )
})

import { fastify } from 'fastify'
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest'
import { errorToProblem } from '../../../../src/base/messages/error-http.ts'
import { PROTOCOL_VERSION } from '../../../../src/base/protocol/version.ts'
import { buildCommands } from '../../../../src/cli/commands/index.ts'
import { SCALAR_SETTINGS } from '../../../../src/settings/framework/scalar-settings.ts'
import { registerScalarSettingRoutes } from '../../../../src/settings/framework/server/scalar-settings.ts'
import { SETTING_WRITE_RPCS } from '../../../../src/settings/framework/setting-writes.ts'
import { buildStoreKeys } from '../../../../src/store/client/keys.ts'
import { loadLuaLibrary } from '../../../../src/store/client/lua-library.ts'
import { readReadAccess } from '../../../../src/store/settings/scalar.ts'
import { applySettingEdit } from '../../../../src/store/settings/write.ts'
import { startStore } from '../../../support/redis.ts'
import { A, asMaster, B, C, member } from '../../../support/server/model/reports.ts'

/** The names of release 0.2.0. Each value has its admin body, peer body and result codes. */
const RELEASED = [
  {
    usage: 'set clear-text (allowed|refused)',
    path: '/v1/clear-text/set',
    peerPath: '/v1/clear-text',
    stored: ['netq_clear_text', 'c:cluster', 'clear-text'],
    invalid: 'bad-clear-text',
    values: [
      ['refused', { refused: true }, { refused: true }, ['clear-text-refused', 'look-at-clear-text']],
      ['allowed', { refused: false }, { refused: false }, ['clear-text-allowed', 'look-at-clear-text']],
    ],
  },
  {
    usage: 'set read-access (open|enrolled|token)',
    path: '/v1/read-access/set',
    peerPath: '/v1/read-access',
    stored: ['netq_read_access', 'c:cluster', 'read-access'],
    invalid: 'bad-read-access',
    values: [
      ['open', { mode: 'open' }, { mode: 'open' }, ['read-access-set']],
      ['enrolled', { mode: 'enrolled' }, { mode: 'enrolled' }, ['read-access-set']],
      ['token', { mode: 'token' }, { mode: 'token' }, ['read-access-set', 'nodes-need-token']],
    ],
  },
  {
    usage: 'set probes (on|off)',
    path: '/v1/probes/set',
    peerPath: '/v1/probes',
    stored: ['netq_probes', 'c:cluster', 'probes'],
    invalid: 'bad-probes',
    values: [
      ['on', { on: true }, { on: true }, ['probes-on']],
      ['off', { on: false }, { on: false }, ['probes-off']],
    ],
  },
  {
    usage: 'set enrollment (open|token|approve)',
    path: '/v1/enrolment/set',
    peerPath: '/v1/enrolment',
    stored: ['netq_enrolment', 'c:enrolment', 'choice'],
    invalid: 'bad-choice',
    values: ['open', 'token', 'approve'].map((choice) => [
      choice,
      { choice },
      { do: 'choose', choice },
      ['enrolment-set'],
    ]),
  },
  ...[
    ['add', 'on'],
    ['del', 'off'],
  ].map(([verb, value]) => ({
    usage: `${verb} notifier alerts`,
    path: '/v1/notifier/alerts',
    peerPath: '/v1/alert-notifications',
    stored: ['netq_alert_notifications', 'c:cluster', 'alert-notifications'],
    invalid: 'bad-alert-notifications',
    values: [[value, { do: verb }, { on: value === 'on' }, [`alert-notifications-${value}`]]],
  })),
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
    controller: {
      report: async () => report(A),
      pollPeers: async () => new Map([B, C].map((ip) => [ip, { report: report(ip) }])),
      wakeUp() {},
    },
    peers: {
      writeSetting(_ip: string, kind: 'probes', edit: object) {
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

it.each(RELEASED)(
  '$usage keeps its released names',
  async ({ usage, path, peerPath, stored, invalid, values }) => {
    const command = buildCommands([]).find((item) => item.usage === `${usage} [json]`)
    const [redisFunction, hash, field] = stored
    for (const [value, body, peerBody, codes] of values) {
      expect(command.request({ [value]: true })).toEqual({ path, body })
      const output = (await post(path, { ...body, json: true })).body
      expect(output.match(/(?<="code":")[\w-]+/g)).toEqual(codes)
      expect(calls).toEqual([
        [peerPath, peerBody],
        ['FCALL', redisFunction, 0, value],
      ])
      expect(await store.admin.hget(store.secrets.prefix + hash, field)).toBe(value)
    }
    expect((await post(path, { mode: 'other', on: 'true' })).json().code).toBe(invalid)
    expect(SCALAR_SETTINGS.find(({ routes }) => routes.set.path === path).routes.set.auditName).toBe(
      `netq ${usage.replace(/ \(.*/, '').replace(/add|del/, 'add|del')}`,
    )
  },
)

it('a read access mode of a later release counts as the strictest', async () => {
  const keys = buildStoreKeys(store.secrets.prefix)
  await store.admin.hset(keys.cluster, 'id', '', 'read-access', 'later')
  expect(await readReadAccess({ redis: store.admin, keys })).toBe('token')
})

it('a change is refused while the loaded library lacks its function', async () => {
  onTestFinished(async () => void (await loadLuaLibrary(store.admin, store.secrets.prefix)))
  await store.admin.call('FUNCTION', 'FLUSH')
  expect((await post('/v1/probes/set', { on: true })).json().detail).toContain(
    'functions yet. Nothing was changed.',
  )
})

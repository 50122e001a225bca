import { afterAll, beforeAll, beforeEach, expect, test, vi } from 'vitest'
import { type AdminApiDeps, createAdminApi } from '../../../src/admin/admin-server.ts'
import type { ServerReport } from '../../../src/protocol/cluster/server-report.ts'
import { PROBLEM_CONTENT_TYPE, type ProblemDetails } from '../../../src/protocol/messages/problem.ts'
import { A, asMaster, B, C, D, healthy, ORDER } from '../../support/server/model/reports.ts'

const log = { error: vi.fn<(message: string) => void>() }

/** The admin API of A, a member of three servers, backed by fake reports. */
const api = createAdminApi({
  self: A,
  log,
  check: () => (undefined as unknown as { run(): never }).run(),
  address: A,
  ownAddresses: () => [A],
  controller: {
    report: async () => healthy(A, { [A]: { redis: asMaster() } })(A)[0],
    pollPeers: async () => new Map(healthy(A)(A).map((report: ServerReport) => [report.ip, { report }])),
    secrets: { prefix: 'netq:' },
    statusAges: { update: (lines: object) => lines },
  },
  local: { redis: async () => Promise.reject(new Error('redis runs, but it does not answer')) },
  state: { desired: { order: ORDER, clusterId: 'c', generation: 1, formed: true } },
  peers: {},
} as unknown as AdminApiDeps)
beforeAll(async () => {
  await api.ready()
})
beforeEach(() => void log.error.mockClear())
afterAll(() => api.close())

const E = '10.0.0.9'

test.each<[what: string, path: string, body: string | object, status: number, code: string, detail: RegExp]>([
  ['no addresses', '/v1/servers', {}, 400, 'addresses-missing', /^No server addresses were given/],
  ['an invalid address', '/v1/servers', { addresses: ['ts01', B, C] }, 400, 'bad-addresses', /ts01/],
  [
    'a list without this server',
    '/v1/servers',
    { addresses: [D, B, C] },
    400,
    'not-this-server',
    /^None of /,
  ],
  ['truncated JSON', '/v1/servers', '{"addresses":', 400, 'malformed', /JSON/],
  ['an oversized body', '/v1/servers', `"${'x'.repeat(70_000)}"`, 413, 'malformed', /too large/],
  ['a restore without a file', '/v1/restore', {}, 400, 'file-missing', /^No file was given/],
  [
    'an incomplete statistics query',
    '/v1/stats/ask',
    { server: B },
    400,
    'malformed',
    /invalid statistics query/,
  ],
  [
    ...([
      'a statistics query for a non-member',
      '/v1/stats/ask',
      { server: E, what: 'holding', from: 0, to: 1 },
    ] as const),
    ...([404, 'no-other-server', /10\.0\.0\.9 is not a peer/] as const),
  ],
  ['an unknown server', '/v1/servers/show', { address: E }, 404, 'no-server', /^10\.0\.0\.9 is not a member/],
  ['an unknown path', '/v1/coffee', {}, 404, 'no-question', /\/v1\/coffee/],
  [
    'two new servers',
    '/v1/servers',
    { addresses: [A, D, E] },
    409,
    'several-new',
    /^Only one server can be replaced/,
  ],
  [
    'a new server first',
    '/v1/servers',
    { addresses: [D, A, B] },
    409,
    'new-first',
    /is a new server and cannot be listed first/,
  ],
  ['a request while Redis is down', '/v1/history', {}, 503, 'failed', /^redis runs, but it does not answer$/],
])('%s is rejected with a code and a message', async (_, url, payload, status, code, detail) => {
  const headers = { 'content-type': 'application/json' }
  const response = await api.inject({ method: 'POST', url, headers, payload })
  expect([response.statusCode, response.headers['content-type']]).toEqual([
    status,
    expect.stringContaining(PROBLEM_CONTENT_TYPE),
  ])
  const problem = response.json<ProblemDetails>()
  expect(problem).toMatchObject({ type: 'about:blank', status, code, title: expect.any(String) })
  expect(problem.detail).toMatch(detail)
  expect(problem.title).not.toBe('Error')
  expect(log.error).not.toHaveBeenCalled()
})

test('a bug is answered with 500, and logged with its stack', async () => {
  const response = await api.inject({ method: 'POST', url: '/v1/check', payload: {} })
  expect(response.statusCode).toBe(500)
  expect(response.json()).toMatchObject({ code: 'internal-error' })
  expect(response.body).not.toContain('undefined')
  expect(log.error).toHaveBeenCalledExactlyOnceWith(expect.stringMatching(/undefined.*at .*routes\.test\.ts/))
})

import { afterAll, beforeAll, expect, test } from 'vitest'
import type { ServerReport } from '../../../../src/model/cluster/report.ts'
import { PROBLEM_CONTENT_TYPE, type ProblemDetails } from '../../../../src/model/messages/problem.ts'
import { type AdminApiDeps, createAdminApi } from '../../../../src/server/api/routes.ts'
import { A, asMaster, B, C, D, healthy, ORDER } from '../../../support/server/model/reports.ts'

/** The configuration of A, a member of three: no server behind it, only what they say. */
const api = createAdminApi({
  self: A,
  address: A,
  ownAddresses: () => [A],
  controller: {
    report: async () => healthy(A, { [A]: { redis: asMaster() } })(A)[0],
    askPeers: async () => new Map(healthy(A)(A).map((report: ServerReport) => [report.ip, { report }])),
    secrets: { prefix: 'netq:' },
    rowTimes: { dated: (lines: object) => lines },
  },
  local: { redis: async () => Promise.reject(new Error('redis runs, but it does not answer')) },
  state: { desired: { order: ORDER, clusterId: 'c', generation: 1, formed: true } },
  peers: {},
} as unknown as AdminApiDeps)
beforeAll(async () => {
  await api.ready()
})
afterAll(() => api.close())

const E = '10.0.0.9'

test.each<[what: string, path: string, body: string | object, status: number, code: string, detail: RegExp]>([
  ['no addresses', '/v1/servers', {}, 400, 'addresses-missing', /^The addresses are missing/],
  ['an address that is none', '/v1/servers', { addresses: ['ts01', B, C] }, 400, 'bad-addresses', /ts01/],
  ['another list', '/v1/servers', { addresses: [D, B, C] }, 400, 'not-this-server', /^None of /],
  ['half a question', '/v1/servers', '{"addresses":', 400, 'malformed', /JSON/],
  ['a restore of nothing', '/v1/restore', {}, 400, 'file-missing', /^The file is missing/],
  ['samples of everything', '/v1/stats/ask', { server: B }, 400, 'malformed', /no question about statistics/],
  [
    ...(['samples of a stranger', '/v1/stats/ask', { server: E, what: 'holding', from: 0, to: 1 }] as const),
    ...([404, 'no-other-server', /10\.0\.0\.9 is no other server/] as const),
  ],
  [
    'a server that is none',
    '/v1/servers/show',
    { address: E },
    404,
    'no-server',
    /^10\.0\.0\.9 is not a server/,
  ],
  ['what nobody knows', '/v1/coffee', {}, 404, 'no-question', /\/v1\/coffee/],
  ['two new servers', '/v1/servers', { addresses: [A, D, E] }, 409, 'several-new', / are new, and only one/],
  [
    'a new server first',
    '/v1/servers',
    { addresses: [D, A, B] },
    409,
    'new-first',
    /is new and cannot be the first/,
  ],
  ['the history of no Redis', '/v1/history', {}, 503, 'failed', /^redis runs, but it does not answer$/],
])('%s is refused with a code, and with a sentence', async (_, url, payload, status, code, detail) => {
  const headers = { 'content-type': 'application/json' }
  const answer = await api.inject({ method: 'POST', url, headers, payload })
  expect([answer.statusCode, answer.headers['content-type']]).toEqual([
    status,
    expect.stringContaining(PROBLEM_CONTENT_TYPE),
  ])
  const problem = answer.json<ProblemDetails>()
  expect(problem).toMatchObject({ type: 'about:blank', status, code, title: expect.any(String) })
  expect(problem.detail).toMatch(detail)
  expect(problem.title).not.toBe('Error')
})

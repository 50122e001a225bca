import { text } from 'node:stream/consumers'
import { afterAll, beforeAll, beforeEach, expect, it } from 'vitest'
import { QueryWatchManager } from '../../../../src/query/rest/watch.ts'
import { apiTokenSetting } from '../../../../src/settings/api-tokens/schema.ts'
import { listRequiredScopes } from '../../../../src/settings/api-tokens/scopes.ts'
import { openRest, TestQueryServer } from '../../../support/rest.ts'

let limits = {}
let uses = []
let server: TestQueryServer
beforeAll(async () => {
  server = new TestQueryServer({
    show: async () => ({ status: 200, type: 'application/json', body: '{}' }),
    token: async (token) => (token === 'valid' ? { name: 'ci', created: 7, ...limits } : undefined),
    recordTokenUse: (use) => uses.push(use),
    watches: new QueryWatchManager(),
  })
  await server.open()
})
afterAll(() => server.close())
beforeEach(() => {
  limits = {}
  uses = []
})

const get = (path: string, token = 'valid') => server.get(`/api/v1/${path}`, { token })

it.each([
  ['bgp', 'show'],
  ['resolve?addresses=10.0.0.1', 'show'],
  ['bgp?around=1h', 'show,history'],
  ['events', 'show,history'],
  ['check-bgp', 'check'],
  ['validation', 'check'],
  ['check-bgp?explain=true', 'check,history'],
  ['trace?ip=10.0.0.1&from=leaf01', 'trace'],
  ['query?sql=select+1', 'sql'],
  ['query-tables', 'sql'],
])('%s needs exactly the scope %s', async (path, needed) => {
  const scopes = needed.split(',')
  limits = { scopes }
  expect(await get(path)).toMatchObject({ status: 200 })
  for (const lacking of scopes) {
    limits = { scopes: ['show', 'check', 'trace', 'history', 'sql', 'audit'].filter((s) => s !== lacking) }
    const { status, headers, body } = await get(path)
    expect([status, JSON.parse(body).code]).toEqual([403, 'insufficient-scope'])
    expect(body).toContain(`add api-token <name> scope ${needed}`)
    expect(headers['www-authenticate']).toContain('error="insufficient_scope"')
  }
})

it('a malformed time argument still needs the history scope', () => {
  for (const args of [{ around: 'yes' }, { 'text-time': '1h' }])
    expect(listRequiredScopes({ question: 'bgp', args })).toEqual(['show', 'history'])
})

it('a stream needs the scope of its query, and ends when its token expires', async () => {
  limits = { scopes: ['check'] }
  expect((await get('stream?question=bgp')).status).toBe(403)
  const stream = await openRest(server.address, '/api/v1/stream?question=check-bgp', { token: 'valid' })
  limits = { until: Date.now() }
  expect(await text(stream)).toBe('event: answer\ndata: {}\n\n')
})

it('a token with an end is refused while it is dated in the future', async () => {
  const created = Date.now() + 86_400_000
  const until = Date.now() + 2 * 86_400_000
  limits = { created, until }
  expect(JSON.parse((await get('bgp')).body).detail).toContain("a server's clock is or was wrong")
  for (limits of [{ created }, { created: Date.now() + 60_000, until }])
    expect((await get('bgp')).status).toBe(200)
})

it('an expired token is refused with its expiry, and every result is recorded', async () => {
  await get('no-such-query')
  await get('bgp', 'other')
  limits = { scopes: ['sql'] }
  await get('bgp')
  limits = { until: Date.UTC(2020, 0, 2) }
  const { status, body } = await get('bgp')
  expect(status).toBe(401)
  expect(JSON.parse(body).detail).toMatch(/^API token ci expired at 2020-01-02T00:00:00Z\./)
  expect(uses.map(({ token, refusal }) => [token?.name, refusal])).toEqual([
    ['ci', undefined],
    [undefined, 'unknown-token'],
    ['ci', undefined],
    ['ci', 'insufficient-scope'],
    ['ci', 'expired-token'],
  ])
})

it.each([
  [{ scopes: '' }, /comma-separated list/],
  [{ scopes: 'show,admin' }, /comma-separated list/],
  [{ scopes: ['show'] }, /comma-separated list/],
  [{ scopes: 'history,sql' }, /add one of them/],
  [{ forMs: 0 }, /positive duration/],
  [{ forMs: '90d' }, /positive duration/],
  [{ forMs: 1e15 }, /at most 10 years/],
])('a token with %j is not created', (body, error) => {
  expect(() => apiTokenSetting.parseRequest({ name: 'ci', created: 7, by: 'alice' }, body)).toThrow(error)
})

it('a token of release 0.1.0 is not listed as never used', () => {
  const { cell } = apiTokenSetting.columns.find(({ header }) => header === 'Last Used')!
  const old = { name: 'ci', created: 7, by: 'alice' }
  expect([cell(old, 9), cell(apiTokenSetting.parseRequest(old, {}), 9)]).toEqual(['unknown', 'never'])
})

import { once } from 'node:events'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { expect, it, onTestFinished } from 'vitest'
import { ResponseMemoryBudget } from '../../../../src/base/http/response-memory-budget.ts'
import { ApiError, apiErrors } from '../../../../src/base/messages/errors.ts'
import { PROBLEM_CONTENT_TYPE } from '../../../../src/base/messages/problem.ts'
import { createLog } from '../../../../src/base/platform/log.ts'
import type { QueryRequest } from '../../../../src/base/protocol/local-api.ts'
import { addLegacyFields } from '../../../../src/query/definitions/legacy-queries.ts'
import { listQuerySpecs } from '../../../../src/query/definitions/specs.ts'
import { queryHandlers } from '../../../../src/query/service/registry.ts'
import { createQueryRpcListener, type QueryListenerDeps } from '../../../../src/query/service/rpc-handler.ts'
import { QueryScheduler } from '../../../../src/query/service/scheduler.ts'
import { tables } from '../../../../src/tables/index.ts'

it('every query spec has a handler and a unique name', () => {
  const specs = listQuerySpecs(tables)
  expect(new Set(specs.map(({ name }) => name)).size).toBe(specs.length)
  for (const spec of specs) {
    expect(spec.name).toMatch(/^[a-z][a-z0-9-]*$/)
    expect(queryHandlers.get(spec.name)?.command?.line).toBe(spec)
  }
  expect(queryHandlers.size).toBe(specs.length + 3)
})

/** Posts a query to an RPC listener that is backed by `show`. */
async function post(show: QueryListenerDeps['show'], body: object, headers = {}): Promise<Response> {
  const listener = createQueryRpcListener({
    show,
    log: createLog('netqd', 'error'),
    scheduler: new QueryScheduler(),
    responseBudget: new ResponseMemoryBudget(),
  })
  const server = createServer(listener).listen(0, '127.0.0.1')
  onTestFinished(() => void server.close())
  await once(server, 'listening')
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}/v1/show`
  return fetch(url, { method: 'POST', body: JSON.stringify(body), headers })
}

/** Returns the query that netqd parses from a request body. */
async function parseAsNetqd(body: object): Promise<QueryRequest | undefined> {
  let parsed: QueryRequest | undefined
  const show = async (request: QueryRequest) => {
    parsed = request
    return { status: 200, type: 'text/plain', body: 'yes' }
  }
  await (await post(show, body)).text()
  return parsed
}

it('sends an error as a problem document, or as plain text to an older client', async () => {
  const reason = apiErrors.create('no-time', { word: 'soon' })
  const reject = () => Promise.reject(new ApiError(reason))
  const question = { question: 'agents', args: {} }
  const now = await post(reject, question, { accept: PROBLEM_CONTENT_TYPE })
  expect([now.status, now.headers.get('content-type')]).toEqual([400, PROBLEM_CONTENT_TYPE])
  const detail = `${apiErrors.format(reason)}.`
  expect(await now.json()).toMatchObject({ status: 400, ...reason, detail })
  const legacy = await post(reject, question)
  expect([legacy.status, legacy.headers.get('content-type')]).toEqual([400, 'text/plain'])
  expect(await legacy.text()).toBe(`${detail}\n`)
})

it.each([
  [{ table: 'agents', show: 0 }, 'agents'],
  [{ table: 'link', show: 1 }, 'interfaces-type'],
  [{ table: 'port', show: 0 }, 'interfaces-physical'],
  [{ table: 'address', show: 1 }, 'ipv6-addresses'],
  [{ table: 'route', show: 0 }, 'ip-routes'],
  [{ table: 'mac', show: 0 }, 'macs'],
  [{ table: 'interface-stats', show: 0 }, 'interface-stats'],
  // An index out of range, and a table name that is an Object property.
  [{ table: 'link', show: 7 }, 'link'],
  [{ table: 'constructor', show: 0 }, 'constructor'],
])('maps the legacy request %j from build f0105f5 to %s', async (legacy, question) => {
  const rest = { hostname: 'leaf*', args: { state: 'up', json: true } }
  expect(await parseAsNetqd({ ...legacy, ...rest })).toEqual({ question, ...rest })
})

it('maps a legacy completion request from build f0105f5', async () => {
  const args = { prefix: 'sw', of: 'port', argument: 'physical-port' }
  expect(await parseAsNetqd({ table: 'names', show: 0, args })).toEqual({
    question: 'names',
    args: { ...args, of: 'interfaces-physical' },
  })
})

it('sends each query in a form that both build f0105f5 and the current release understand', async () => {
  const legacyNames = []
  for (const question of queryHandlers.keys()) {
    const request = { question, args: {} }
    const { question: _, ...legacy } = addLegacyFields(request) as unknown as Record<string, unknown>
    expect(await parseAsNetqd(addLegacyFields(request))).toEqual(request)
    // A query that the old build lacks is sent by name only, and rejected there.
    if (!('table' in legacy)) continue
    // The old netqd reads only a table name and an index into its queries.
    expect(legacy).toMatchObject({ table: expect.any(String), show: expect.any(Number) })
    expect(await parseAsNetqd(legacy)).toEqual(request)
    legacyNames.push(question)
  }
  expect(legacyNames).toHaveLength(19)
})

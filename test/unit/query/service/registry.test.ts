import { once } from 'node:events'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { expect, it, onTestFinished } from 'vitest'
import { createLog } from '../../../../src/base/platform/log.ts'
import { ResponseMemoryBudget } from '../../../../src/http/response-memory-budget.ts'
import type { QueryRequest } from '../../../../src/protocol/cluster/local-api.ts'
import { ApiError, apiErrors } from '../../../../src/protocol/messages/errors.ts'
import { PROBLEM_CONTENT_TYPE } from '../../../../src/protocol/messages/problem.ts'
import { listQuerySpecs } from '../../../../src/protocol/query/specs.ts'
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
  expect(queryHandlers.size).toBe(specs.length + 4)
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

it('takes the query of a node with release 0.5.0, which also has a table and an index', async () => {
  const request = { question: 'interfaces', args: {} }
  expect(await parseAsNetqd({ ...request, table: 'link', show: 0 })).toEqual(request)
  expect(await parseAsNetqd({ table: 'link', show: 0, args: {} })).toBeUndefined()
})

it('sends blocks only to a site that asks for them, which release 0.5.0 does not', async () => {
  const request = { question: 'agents', args: {}, forSite: true, inOneLine: true }
  expect(await parseAsNetqd(request)).toEqual(request)
  expect(await parseAsNetqd({ ...request, asBlocks: true })).toEqual({ ...request, asBlocks: true })
  expect(await parseAsNetqd({ question: 'agents', args: {}, asBlocks: true })).not.toHaveProperty('asBlocks')
})

it('sends an error as a problem document, or as plain text to a client that does not ask for one', async () => {
  const reason = apiErrors.create('no-time', { word: 'soon' })
  const reject = () => Promise.reject(new ApiError(reason))
  const question = { question: 'agents', args: {} }
  const now = await post(reject, question, { accept: PROBLEM_CONTENT_TYPE })
  expect([now.status, now.headers.get('content-type')]).toEqual([400, PROBLEM_CONTENT_TYPE])
  const detail = `${apiErrors.format(reason)}.`
  expect(await now.json()).toMatchObject({ status: 400, ...reason, detail })
  const plain = await post(reject, question)
  expect([plain.status, plain.headers.get('content-type')]).toEqual([400, 'text/plain'])
  expect(await plain.text()).toBe(`${detail}\n`)
})

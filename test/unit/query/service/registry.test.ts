import { once } from 'node:events'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { expect, it, onTestFinished } from 'vitest'
import { ResponseBudget } from '../../../../src/http/response-budget.ts'
import { ApiError, apiErrors } from '../../../../src/model/messages/errors.ts'
import { PROBLEM_CONTENT_TYPE } from '../../../../src/model/messages/problem.ts'
import { addLegacyFields } from '../../../../src/model/protocol/legacy-queries.ts'
import type { ShowRequest } from '../../../../src/model/protocol/local-api.ts'
import { listQuerySpecs } from '../../../../src/model/queries/specs.ts'
import { createLog } from '../../../../src/platform/log.ts'
import { queryHandlers } from '../../../../src/query/service/registry.ts'
import { createQueryRpcListener, type QueryRpcDeps } from '../../../../src/query/service/rpc-handler.ts'
import { tables } from '../../../../src/tables/index.ts'

it('every line that can be typed has its question, under a name of its own', () => {
  const lines = listQuerySpecs(tables)
  expect(new Set(lines.map(({ name }) => name)).size).toBe(lines.length)
  for (const line of lines) {
    expect(line.name).toMatch(/^[a-z][a-z0-9-]*$/)
    expect(queryHandlers.get(line.name)?.command?.line).toBe(line)
  }
  expect(queryHandlers.size).toBe(lines.length + 1)
})

/** Asks a netqd that answers so. */
async function asks(show: QueryRpcDeps['show'], body: object, headers = {}): Promise<Response> {
  const listener = createQueryRpcListener({
    show,
    log: createLog('netqd', 'error'),
    responseBudget: new ResponseBudget(),
  })
  const server = createServer(listener).listen(0, '127.0.0.1')
  onTestFinished(() => void server.close())
  await once(server, 'listening')
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}/v1/show`
  return fetch(url, { method: 'POST', body: JSON.stringify(body), headers })
}

/** What netqd takes a body for. */
async function takenFor(body: object): Promise<ShowRequest | undefined> {
  let taken: ShowRequest | undefined
  const show = async (request: ShowRequest) => {
    taken = request
    return { status: 200, type: 'text/plain', body: 'yes' }
  }
  await (await asks(show, body)).text()
  return taken
}

it('what is refused has its code, and a former version finds the sentence alone', async () => {
  const reason = apiErrors.create('no-time', { word: 'soon' })
  const refuse = () => Promise.reject(new ApiError(reason))
  const question = { question: 'agents', args: {} }
  const now = await asks(refuse, question, { accept: PROBLEM_CONTENT_TYPE })
  expect([now.status, now.headers.get('content-type')]).toEqual([400, PROBLEM_CONTENT_TYPE])
  const detail = `${apiErrors.format(reason)}.`
  expect(await now.json()).toMatchObject({ status: 400, ...reason, detail })
  const former = await asks(refuse, question)
  expect([former.status, former.headers.get('content-type')]).toEqual([400, 'text/plain'])
  expect(await former.text()).toBe(`${detail}\n`)
})

it.each([
  [{ table: 'agents', show: 0 }, 'agents'],
  [{ table: 'link', show: 1 }, 'interfaces-type'],
  [{ table: 'port', show: 0 }, 'interfaces-physical'],
  [{ table: 'address', show: 1 }, 'ipv6-addresses'],
  [{ table: 'route', show: 0 }, 'ip-routes'],
  [{ table: 'mac', show: 0 }, 'macs'],
  [{ table: 'interface-stats', show: 0 }, 'interface-stats'],
  // What it never had, and what is no index.
  [{ table: 'link', show: 7 }, 'link'],
  [{ table: 'constructor', show: 0 }, 'constructor'],
])('a node of build f0105f5 that asks %j is answered: %s', async (former, question) => {
  const rest = { hostname: 'leaf*', args: { state: 'up', json: true } }
  expect(await takenFor({ ...former, ...rest })).toEqual({ question, ...rest })
})

it('a node of build f0105f5 has its names completed', async () => {
  const args = { prefix: 'sw', of: 'port', argument: 'physical-port' }
  expect(await takenFor({ table: 'names', show: 0, args })).toEqual({
    question: 'names',
    args: { ...args, of: 'interfaces-physical' },
  })
})

it('a server of build f0105f5 is asked as it knows the question, and so is one of today', async () => {
  const known = []
  for (const question of queryHandlers.keys()) {
    const request = { question, args: {} }
    const { question: _, ...former } = addLegacyFields(request) as unknown as Record<string, unknown>
    expect(await takenFor(addLegacyFields(request))).toEqual(request)
    // What it did not have is asked by its name only, and refused there.
    if (!('table' in former)) continue
    // All that its netqd reads: a table and the place of a show in the list.
    expect(former).toMatchObject({ table: expect.any(String), show: expect.any(Number) })
    expect(await takenFor(former)).toEqual(request)
    known.push(question)
  }
  expect(known).toHaveLength(19)
})

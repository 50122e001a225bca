import { once } from 'node:events'
import { mkdtempSync, rmSync } from 'node:fs'
import { createServer, request } from 'node:http'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { json, text } from 'node:stream/consumers'
import { afterAll, beforeAll, expect, it } from 'vitest'
import { ResponseMemoryBudget } from '../../../src/http/response-memory-budget.ts'
import { createRestListener } from '../../../src/query/rest/handler.ts'
import { getRestRoutes } from '../../../src/query/rest/routes.ts'
import { QueryScheduler } from '../../../src/query/service/scheduler.ts'
import { TOKEN_SCOPES } from '../../../src/settings/api-tokens/scopes.ts'
import { readAccessTable } from '../../support/access-table.ts'
import { requiredArgs } from '../../support/required-args.ts'

/* Sends every route of the REST API through netqd's listener, without a token and with each scope. */

/** A token's text is its scopes. `default` was created without any, and `unknown` does not exist. */
const CALLERS = [
  'anonymous',
  'unknown',
  'default',
  ...TOKEN_SCOPES,
  ...['show+history', 'check+history', 'trace+history', 'change+silence'],
]

const directory = mkdtempSync(join(tmpdir(), 'access-'))
const ctsAuthSocket = join(directory, 'cts-auth')
const netqdSocket = join(directory, 'netqd')
let tokenCount = 0
let forwardedTo = new Set<string>()

const ctsAuth = createServer(async (incoming, response) => {
  const body = await json(incoming)
  forwardedTo.add([incoming.url, body.do ?? body.request?.do].join(' ').trim())
  response.setHeader('content-type', 'application/json').end('{}')
})
const netqd = createServer(
  createRestListener({
    ctsAuthSocket,
    log: { debug() {}, info() {}, warning() {}, error() {} },
    scheduler: new QueryScheduler(),
    responseBudget: new ResponseMemoryBudget(),
    show: async () => ({ status: 200, type: 'application/json', body: '{}' }),
    metrics: { respond: async (_name, _query, _incoming, response) => void response.end() },
    watches: { start: ({ response }) => void response.end() },
    async token(scopes) {
      if (scopes === 'unknown') return undefined
      // A new name for each request stays below the rate limit of a token.
      const name = `token-${tokenCount++}`
      return scopes === 'default' ? { name } : { name, scopes: scopes.split('+') }
    },
  }),
)

beforeAll(async () => {
  await once(ctsAuth.listen(ctsAuthSocket), 'listening')
  await once(netqd.listen(netqdSocket), 'listening')
})
afterAll(() => {
  for (const server of [ctsAuth, netqd]) server.close().closeAllConnections()
  rmSync(directory, { recursive: true })
})

/** Returns the cells of a row that follow the request: the callers that are served, and where it is sent. */
async function probe(line: string): Promise<string[]> {
  const [method, path, body] = line.split(' ')
  const served: string[] = []
  forwardedTo = new Set()
  for (const caller of CALLERS) {
    const headers = {
      ...(caller !== 'anonymous' && { authorization: `Bearer ${caller}` }),
      ...(body && { 'content-length': body.length }),
    }
    const [response] = await once(
      request({ socketPath: netqdSocket, method, path, headers }).end(body),
      'response',
    )
    await text(response)
    if (response.statusCode === 200) served.push(caller)
    else if (![401, 403, 405].includes(response.statusCode)) served.push(`${caller}:${response.statusCode}`)
  }
  return [served.join(' ') || '(nobody)', [...forwardedTo].join(', ') || '(netqd)']
}

const rows = readAccessTable('rest-api')

it.each(rows)('%s keeps its callers', async (line, ...expected) => {
  expect(await probe(line)).toEqual(expected)
})

it('a query that the table lacks needs a token that may read', async () => {
  const listed = new Set(rows.map(([line]) => line.split('?')[0]))
  for (const name of getRestRoutes().keys()) {
    const line = `GET /api/v1/${name}`
    if (listed.has(line)) continue
    const [served] = await probe(line + (requiredArgs[name]?.query ?? ''))
    expect(served, name).not.toMatch(/anonymous|unknown|acknowledge|accept|silence|change|configure/)
  }
})

import { once } from 'node:events'
import { mkdtempSync, rmSync } from 'node:fs'
import { createServer, type IncomingMessage, request } from 'node:http'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { PassThrough } from 'node:stream'
import { text } from 'node:stream/consumers'
import { fastify } from 'fastify'
import { afterAll, beforeAll, beforeEach, expect, it } from 'vitest'
import { noteProgressStep } from '../../../../src/access/audit/response-outcome.ts'
import { authorizeRoutes } from '../../../../src/access/auth/authorize.ts'
import type { CallerResolver } from '../../../../src/access/auth/caller-resolver.ts'
import { serveRoute } from '../../../../src/http/serve-route.ts'
import { EXIT_LINE_PREFIX } from '../../../../src/protocol/cluster/local-api.ts'
import { errorToProblem } from '../../../../src/protocol/messages/error-http.ts'
import { ApiError, apiErrors } from '../../../../src/protocol/messages/errors.ts'
import { progressSteps } from '../../../../src/protocol/messages/progress.ts'
import { until } from '../../../support/until.ts'

const directory = mkdtempSync(join(tmpdir(), 'audit-'))
const adminSocket = join(directory, 'admin')
const publicSocket = join(directory, 'public')
const api = fastify({ forceCloseConnections: true })
const adminServer = createServer((incoming, response) => api.routing(incoming, response))
let recorded: object[]
let stream: PassThrough

beforeAll(async () => {
  api.setErrorHandler(async (error, _request, reply) => {
    const problem = errorToProblem(error)
    return reply.code(problem.status).send(problem)
  })
  const serve = (path: string, handle, extra = {}) =>
    serveRoute(api, { path, role: 'administrator', ...extra }, handle)
  serve('/v1/new', async () => 'done')
  serve('/v1/new/show', async () => 'done', { isReadOnly: true })
  serve('/v1/servers', async () => 'done', { hasDryRun: true })
  serve('/v1/rejected', () => Promise.reject(new ApiError(apiErrors.create('host-missing'))))
  serve('/v1/broken', () => Promise.reject(new Error('no replica acknowledged the change')))
  serve('/v1/stream', async (_request, reply) => reply.type('text/plain').send(stream))
  serve('/v1/partly', async (_request, reply) => {
    noteProgressStep(reply, progressSteps.create('history-not-imported', { server: '10.0.0.5' }))
    return reply.type('text/plain').send(stream)
  })
  const fakeCallers = {
    serviceUid: 1,
    peerOf: () => ({ uid: 2, pid: 3 }),
    identifyLocalActor: () => ({ user: 'alice', source: 'local' }),
  } as unknown as CallerResolver
  const log = { debug() {}, info() {}, warning() {}, error() {} }
  authorizeRoutes(api, adminServer, fakeCallers, log, {
    record: (event) => void recorded.push(event),
    begin: async (event) => async (outcome) => void recorded.push({ ...event, ...outcome }),
  })
  await api.listen({ path: publicSocket })
  await once(adminServer.listen(adminSocket), 'listening')
})
afterAll(async () => {
  adminServer.close().closeAllConnections()
  await api.close()
  rmSync(directory, { recursive: true })
})
beforeEach(() => {
  recorded = []
  stream = new PassThrough()
})

async function open(path: string, body: object = {}, socketPath = adminSocket): Promise<IncomingMessage> {
  const headers = { 'content-type': 'application/json' }
  const call = request({ socketPath, path, method: 'POST', headers, agent: false }).end(JSON.stringify(body))
  return (await once(call, 'response'))[0]
}
const post = async (...args: Parameters<typeof open>) => text(await open(...args))

it('records any privileged route with its caller, masked arguments and result', async () => {
  await post('/v1/new', { name: 'a', privateKey: 'b' })
  await post('/v1/rejected')
  await post('/v1/broken')
  await post('/v1/new', {}, publicSocket)
  expect(recorded).toMatchObject([
    {
      user: 'alice',
      action: '/v1/new',
      arguments: { name: 'a', privateKey: '(hidden)' },
      result: 'succeeded',
    },
    { action: '/v1/rejected', result: 'failed', code: 'host-missing' },
    { action: '/v1/broken', result: 'unknown', code: 'failed' },
    { user: 'alice', action: '/v1/new', result: 'denied', code: 'not-an-administrator' },
  ])
})

it('skips listings and dry runs, but not a change that only claims to be a dry run', async () => {
  await post('/v1/new/show')
  await post('/v1/servers', { dryRun: true })
  await post('/v1/new', { dryRun: true })
  expect(recorded).toMatchObject([{ action: '/v1/new', result: 'succeeded' }])
})

it.each([
  [`${EXIT_LINE_PREFIX}0\n`, 'succeeded'],
  [`${EXIT_LINE_PREFIX}1\n`, 'failed'],
  [`${EXIT_LINE_PREFIX}2\n`, 'unknown'],
  [`${EXIT_LINE_PREFIX}10\n`, 'planned'],
  ['', 'unknown'],
])('records a stream that ends with %j as %s', async (trailer, result) => {
  stream.end(`step\n${trailer}`)
  expect(await post('/v1/stream')).toBe(`step\n${trailer}`)
  expect(recorded).toMatchObject([{ result }])
})

it('records a command that fails after a change as partial', async () => {
  stream.end(`${EXIT_LINE_PREFIX}1\n`)
  await post('/v1/partly')
  expect(recorded).toMatchObject([{ result: 'partial', code: 'history-not-imported' }])
})

it('records the result of a streaming command whose client has gone', async () => {
  stream.write('step\n')
  ;(await open('/v1/stream')).destroy()
  await until(
    'the server has noticed',
    () => new Promise((resolve) => adminServer.getConnections((_, count) => resolve(count === 0))),
  )
  stream.end(`${EXIT_LINE_PREFIX}0\n`)
  await until('the result is recorded', () => recorded.length > 0)
  expect(recorded).toMatchObject([{ result: 'succeeded' }])
})

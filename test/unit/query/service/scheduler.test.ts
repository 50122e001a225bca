import { once } from 'node:events'
import { mkdtempSync, rmSync } from 'node:fs'
import { createServer, type IncomingMessage, request } from 'node:http'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { text } from 'node:stream/consumers'
import { setTimeout as sleep } from 'node:timers/promises'
import { expect, onTestFinished, test, vi } from 'vitest'
import { postToDaemon } from '../../../../src/cli/core/http-client.ts'
import { ResponseMemoryBudget } from '../../../../src/http/response-memory-budget.ts'
import type { QueryRequest } from '../../../../src/protocol/cluster/local-api.ts'
import { createRestListener } from '../../../../src/query/rest/handler.ts'
import { routeByPath } from '../../../../src/query/service/https-server.ts'
import { createQueryRpcListener } from '../../../../src/query/service/rpc-handler.ts'
import { QueryScheduler } from '../../../../src/query/service/scheduler.ts'

/** Serves RPC and REST like netqd. Each query except `agents` and `bug` runs until `finish` is called. */
async function startNetqd() {
  const directory = mkdtempSync(join(tmpdir(), 'sc-'))
  const socketPath = join(directory, 'socket')
  const started: string[] = []
  const errors: string[] = []
  const finished = Promise.withResolvers<void>()
  const deps = {
    async show({ question }: QueryRequest, queryClass: string) {
      started.push(`${question} ${queryClass}`)
      if (question === 'bug') throw new TypeError('x is not a function')
      if (question !== 'agents') await finished.promise
      return { status: 200, type: 'text/plain', body: question }
    },
    token: async () => ({ name: 'alice' }),
    log: { debug() {}, info() {}, warning() {}, error: (message: string) => void errors.push(message) },
    scheduler: new QueryScheduler(),
    responseBudget: new ResponseMemoryBudget(),
  }
  const server = createServer(routeByPath(createQueryRpcListener(deps), createRestListener(deps)))
  await once(server.listen(socketPath), 'listening')
  onTestFinished(() => {
    finished.resolve()
    server.close().closeAllConnections()
    rmSync(directory, { recursive: true })
  })
  /** Sends a query with the CLI's client. */
  const cli = async (question: string, args = {}, firstByteTimeoutMs = 5000) => {
    const { status, body } = await postToDaemon(
      socketPath,
      '/v1/show',
      { question, args },
      firstByteTimeoutMs,
    )
    return `${status} ${await text(body)}`
  }
  /** Sends a query and resolves once netqd has accepted it. */
  const enqueue = async (question: string, args = {}) => {
    const outgoing = request({ socketPath, method: 'POST', path: '/v1/show', agent: false })
    await once(outgoing.on('error', () => {}).end(JSON.stringify({ question, args })), 'information')
    return outgoing
  }
  return { server, socketPath, started, errors, finish: finished.resolve, cli, enqueue }
}

test.each(['changes', 'check-bgp', 'query'])(
  'the CLI waits for a %s query that is queued for longer than its first-byte timeout',
  async (question) => {
    const { cli, enqueue, started, finish } = await startNetqd()
    await enqueue(question)
    const queued = cli(question, {}, 1000).catch((error: Error) => error.message)
    await sleep(1500)
    expect(started).toHaveLength(1)
    finish()
    expect(await queued).toBe(`200 ${question}`)
  },
)

test('a queued query gets 503 busy before the 58 s timeout of the relay and the 60 s of other clients', async () => {
  const { enqueue } = await startNetqd()
  await enqueue('changes')
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] })
  onTestFinished(() => void vi.useRealTimers())
  const queued = await enqueue('diff')
  vi.advanceTimersByTime(57_000)
  const [response] = (await once(queued, 'response')) as [IncomingMessage]
  expect([response.statusCode, response.headers['retry-after']]).toEqual([503, '1'])
  expect(await text(response)).toContain('This server is busy')
})

test('each slow class runs one query at a time across RPC and REST, and blocks no live query', async () => {
  const { server, socketPath, cli, enqueue, started, finish } = await startNetqd()
  for (const question of ['check-all', 'trace', 'diff', 'query']) await enqueue(question)
  await enqueue('bgp', { changes: true })
  const rest = request({ socketPath, path: '/api/v1/events', headers: { authorization: 'Bearer a' } }).end()
  await once(server, 'request')
  expect(await cli('agents')).toBe('200 agents')
  expect(started).toEqual(['check-all compared', 'diff past', 'query queried', 'agents now'])
  finish()
  const [response] = (await once(rest, 'response')) as [IncomingMessage]
  expect(await text(response)).toBe('events')
})

test('a query whose client has disconnected in the queue is not run', async () => {
  const { server, cli, enqueue, started, finish } = await startNetqd()
  await enqueue('changes')
  const connection = once(server, 'connection')
  const abandoned = await enqueue('diff')
  const [socket] = await connection
  abandoned.destroy()
  await once(socket, 'close')
  finish()
  await cli('events')
  expect(started).toEqual(['changes past', 'events past'])
})

test('the RPC listener answers a bug with 500 and logs its stack', async () => {
  const { cli, errors } = await startNetqd()
  expect(await cli('bug')).toMatch(/^500 .*"code":"internal-error"/)
  expect(errors).toEqual([expect.stringMatching(/x is not a function .*scheduler\.test\.ts\S*:\d+/)])
})

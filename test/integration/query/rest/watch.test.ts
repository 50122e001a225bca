import { once } from 'node:events'
import { IncomingMessage, ServerResponse } from 'node:http'
import { request } from 'node:https'
import { Socket } from 'node:net'
import { PassThrough } from 'node:stream'
import fc from 'fast-check'
import { afterAll, beforeAll, beforeEach, expect, it } from 'vitest'
import { createLog } from '../../../../src/base/platform/log.ts'
import type { HttpReply } from '../../../../src/http/reply.ts'
import { QUERY_HTTPS_PORT } from '../../../../src/protocol/cluster/local-api.ts'
import { diffResults, QueryWatchManager } from '../../../../src/query/rest/watch.ts'
import { TestQueryServer } from '../../../support/rest.ts'
import { until } from '../../../support/until.ts'

type JsonResult = Readonly<Record<string, unknown>>

/** The result that the server currently returns, or the error it fails with. */
let currentResult: JsonResult | Error
let queryCount = 0
let tokens: Set<string>
let server: TestQueryServer

beforeAll(async () => {
  server = new TestQueryServer({
    async show() {
      queryCount++
      if (currentResult instanceof Error) throw currentResult
      return { status: 200, type: 'application/json', body: `${JSON.stringify(currentResult, null, 4)}\n` }
    },
    token: async (text) => (tokens.has(text) ? { name: text } : undefined),
    watches: new QueryWatchManager(),
  })
  await server.open()
})
afterAll(() => server.close())
beforeEach(() => {
  currentResult = { interfaces: [{ interface: 'swp1', state: 'up' }], truncatedResult: false }
  tokens = new Set(['one', 'two'])
})

interface Event {
  readonly event: string
  readonly data: JsonResult
}

/** A client of the event stream. */
class StreamReader {
  readonly events: Event[] = []
  readonly response: IncomingMessage
  private rest = ''

  constructor(response: IncomingMessage) {
    this.response = response
    response.setEncoding('utf8').on('data', (chunk) => {
      const all = (this.rest + chunk).split('\n\n')
      this.rest = all.pop()!
      for (const item of all) {
        const [, event = '', data = ''] = /^event: (\w+)\ndata: (.*)$/.exec(item) ?? []
        if (event) this.events.push({ event, data: JSON.parse(data) })
      }
    })
  }

  /** The initial result with all changes applied. */
  get merged(): JsonResult {
    return this.events
      .filter(({ event }) => event !== 'problem')
      .reduce<JsonResult>(
        (result, { event, data }) => (event === 'answer' ? data : applyChange(result, data)),
        {},
      )
  }
}

async function openStream(query = 'question=interfaces', token = 'one'): Promise<StreamReader> {
  const outgoing = request({
    host: server.address,
    port: QUERY_HTTPS_PORT,
    path: `/api/v1/stream?${query}`,
    agent: false,
    rejectUnauthorized: false,
    headers: { authorization: `Bearer ${token}` },
  })
  outgoing.end()
  const [response] = (await once(outgoing, 'response')) as [IncomingMessage]
  return new StreamReader(response)
}

/** Applies a change event as docs/guides/rest-api.md specifies. */
function applyChange(result: JsonResult, change: JsonResult): JsonResult {
  const members = { ...result }
  for (const [name, value] of Object.entries(change)) {
    const { gone, new: added } = (value ?? {}) as { gone?: unknown[]; new?: unknown[] }
    if (!gone || !added) {
      members[name] = value
      continue
    }
    const remaining = ((result[name] ?? []) as unknown[]).map((item) => JSON.stringify(item))
    for (const item of gone) remaining.splice(remaining.indexOf(JSON.stringify(item)), 1)
    members[name] = [...remaining.map((item) => JSON.parse(item)), ...added]
  }
  return members
}

it('sends the initial result, then changes and problems', async () => {
  const reader = await openStream()
  expect(reader.response.headers['content-type']).toBe('text/event-stream')
  await until('the initial result arrives', () => reader.events.length === 1)
  expect(reader.events).toEqual([{ event: 'answer', data: currentResult }])
  const lo = { interface: 'lo', state: 'up' }
  currentResult = { interfaces: [{ interface: 'swp1', state: 'down' }, lo], truncatedResult: true }
  await until('the change arrives', () => reader.events.length === 2)
  expect(reader.events[1]).toEqual({
    event: 'change',
    data: {
      interfaces: {
        gone: [{ interface: 'swp1', state: 'up' }],
        new: [{ interface: 'swp1', state: 'down' }, lo],
      },
      truncatedResult: true,
    },
  })
  currentResult = new Error('cannot query the local Redis')
  await until('the problem arrives', () => reader.events.length === 3)
  expect(reader.events[2]).toMatchObject({
    event: 'problem',
    data: { status: 503, detail: 'cannot query the local Redis.' },
  })
  currentResult = { interfaces: [], truncatedResult: true }
  await until('the stream recovers', () => reader.events.length === 4)
  expect(reader.merged).toEqual(currentResult)
  reader.response.destroy()
})

it('sends a bug as an internal error, and logs it once with its stack', async () => {
  const reader = await openStream()
  currentResult = new TypeError('x is not a function')
  await until('the problem arrives', () => reader.events.length === 2)
  expect(reader.events[1]).toMatchObject({ event: 'problem', data: { status: 500, code: 'internal-error' } })
  const before = queryCount
  await until('the query has failed again', () => queryCount > before)
  expect(server.logged.filter((line) => line.includes('x is not a function'))).toEqual([
    expect.stringMatching(/watch\.test\.ts\S*:\d+/),
  ])
  reader.response.destroy()
})

it('ends the stream when its token is deleted', async () => {
  const reader = await openStream()
  const ended = once(reader.response, 'end')
  tokens.delete('one')
  await ended
})

it('merges the changes for a slow reader into one event', async () => {
  // Nothing drains this response until it is given a socket.
  const response = new ServerResponse(new IncomingMessage(new Socket()))
  const long = (n: number) => ({ interfaces: [`${n}${'.'.repeat(100_000)}`] })
  let runCount = 0
  const runQuery = async (): Promise<HttpReply> => {
    const body = JSON.stringify(long(++runCount))
    return { status: 200, type: 'application/json', body }
  }
  const watches = new QueryWatchManager()
  const quick = new Set<number>()
  watches.start(
    { clientId: 'slow', response, runQuery: runQuery, isAllowed: async () => true, log: createLog('netqd') },
    await runQuery(),
  )
  const reading = new ServerResponse(new IncomingMessage(new Socket()))
  reading.assignSocket(new PassThrough().resume() as unknown as Socket)
  const count = async (): Promise<HttpReply> => {
    quick.add(quick.size)
    return { status: 200, type: 'application/json', body: `{"n":${quick.size}}` }
  }
  watches.start(
    {
      clientId: 'quick',
      response: reading,
      runQuery: count,
      isAllowed: async () => true,
      log: createLog('netqd'),
    },
    await count(),
  )
  await until('the other watch is polled three times', () => quick.size > 3)
  expect(runCount).toBe(1)
  const socket = new PassThrough({ highWaterMark: 2 ** 20 })
  let text = ''
  socket.setEncoding('utf8').on('data', (chunk) => (text += chunk))
  response.assignSocket(socket as unknown as Socket)
  await until('the slow reader gets the change', () => text.includes('event: change'))
  expect(runCount).toBe(2)
  for (const item of [response, reading]) item.destroy()
})

it('limits the number of streams, and rejects history, SQL and oversized queries', async () => {
  const readers = await Promise.all(Array.from({ length: 4 }, () => openStream()))
  const getStatus = async (query?: string) => {
    const { response } = await openStream(query)
    return response.statusCode
  }
  expect(await getStatus()).toBe(503)
  readers.pop()!.response.destroy()
  await until('a new stream is accepted', async () => (await getStatus()) === 200)
  expect(await getStatus('question=interfaces&around=1h')).toBe(400)
  expect(await getStatus('question=query&sql=select+1')).toBe(400)
  expect(await getStatus('question=nonsense')).toBe(404)
  expect(await getStatus('')).toBe(404)
  currentResult = { interfaces: ['x'.repeat(5_000_000)] }
  expect(await getStatus('question=interfaces&state=up')).toBe(400)
  for (const { response } of readers) response.destroy()
})

it('applying a diff to one result yields the next', () => {
  const results = fc.dictionary(fc.constantFrom('a', 'b'), fc.array(fc.constantFrom(1, 'x', { y: null })))
  const sorted = (result: JsonResult) =>
    Object.entries(result)
      .filter(([, list]) => (list as unknown[]).length > 0)
      .map(([name, list]) => [name, (list as unknown[]).map((item) => JSON.stringify(item)).sort()])
      .sort()
  fc.assert(
    fc.property(results, results, (before, after) => {
      expect(sorted(applyChange(before, diffResults(before, after)))).toEqual(sorted(after))
    }),
  )
})

import { once } from 'node:events'
import { IncomingMessage, ServerResponse } from 'node:http'
import { request } from 'node:https'
import { Socket } from 'node:net'
import { PassThrough } from 'node:stream'
import fc from 'fast-check'
import { afterAll, beforeAll, beforeEach, expect, it } from 'vitest'
import type { HttpReply } from '../../../../src/http/reply.ts'
import { SHOW_PORT } from '../../../../src/model/protocol/local-api.ts'
import { diffResults, WatchManager } from '../../../../src/query/rest/watch.ts'
import { TestQueryServer } from '../../../support/rest.ts'
import { until } from '../../../support/until.ts'

type Answered = Readonly<Record<string, unknown>>

/** What the server answers, or why it does not. */
let now: Answered | Error
let tokens: Set<string>
let door: TestQueryServer

beforeAll(async () => {
  door = new TestQueryServer({
    async show() {
      if (now instanceof Error) throw now
      return { status: 200, type: 'application/json', body: `${JSON.stringify(now, null, 4)}\n` }
    },
    token: async (text) => (tokens.has(text) ? { name: text } : undefined),
    watches: new WatchManager(),
  })
  await door.open()
})
afterAll(() => door.close())
beforeEach(() => {
  now = { interfaces: [{ interface: 'swp1', state: 'up' }], truncatedResult: false }
  tokens = new Set(['one', 'two'])
})

interface Event {
  readonly event: string
  readonly data: Answered
}

/** Somebody who follows an answer. */
class Reader {
  readonly events: Event[] = []
  readonly response: IncomingMessage
  private rest = ''

  constructor(response: IncomingMessage) {
    this.response = response
    response.setEncoding('utf8').on('data', (part) => {
      const all = (this.rest + part).split('\n\n')
      this.rest = all.pop()!
      for (const one of all) {
        const [, event = '', data = ''] = /^event: (\w+)\ndata: (.*)$/.exec(one) ?? []
        if (event) this.events.push({ event, data: JSON.parse(data) })
      }
    })
  }

  /** The answer with all that became of it. */
  get known(): Answered {
    return this.events
      .filter(({ event }) => event !== 'problem')
      .reduce<Answered>((answer, { event, data }) => (event === 'answer' ? data : applied(answer, data)), {})
  }
}

async function follow(query = 'question=interfaces', token = 'one'): Promise<Reader> {
  const call = request({
    ...{ host: door.address, port: SHOW_PORT, path: `/api/v1/stream?${query}`, agent: false },
    ...{ rejectUnauthorized: false, headers: { authorization: `Bearer ${token}` } },
  })
  call.end()
  const [response] = (await once(call, 'response')) as [IncomingMessage]
  return new Reader(response)
}

/** What docs/rest.md tells a program to do with a change. */
function applied(answer: Answered, change: Answered): Answered {
  const members = { ...answer }
  for (const [name, value] of Object.entries(change)) {
    const { gone, new: come } = (value ?? {}) as { gone?: unknown[]; new?: unknown[] }
    if (!gone || !come) {
      members[name] = value
      continue
    }
    const left = ((answer[name] ?? []) as unknown[]).map((one) => JSON.stringify(one))
    for (const one of gone) left.splice(left.indexOf(JSON.stringify(one)), 1)
    members[name] = [...left.map((one) => JSON.parse(one)), ...come]
  }
  return members
}

it('tells an answer, and then what changes in it', async () => {
  const reader = await follow()
  expect(reader.response.headers['content-type']).toBe('text/event-stream')
  await until('the answer is there', () => reader.events.length === 1)
  expect(reader.events).toEqual([{ event: 'answer', data: now }])
  const lo = { interface: 'lo', state: 'up' }
  now = { interfaces: [{ interface: 'swp1', state: 'down' }, lo], truncatedResult: true }
  await until('the change is there', () => reader.events.length === 2)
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
  now = new Error('the Redis of this server cannot be asked')
  await until('it says that there is none', () => reader.events.length === 3)
  expect(reader.events[2]).toMatchObject({
    event: 'problem',
    data: { status: 503, detail: 'the Redis of this server cannot be asked.' },
  })
  now = { interfaces: [], truncatedResult: true }
  await until('it goes on', () => reader.events.length === 4)
  expect(reader.known).toEqual(now)
  reader.response.destroy()
})

it('ends with its token', async () => {
  const reader = await follow()
  const ended = once(reader.response, 'end')
  tokens.delete('one')
  await ended
})

it('who does not read is told of all changes as of one', async () => {
  // Nothing of it is taken before it has a socket.
  const response = new ServerResponse(new IncomingMessage(new Socket()))
  const long = (n: number) => ({ interfaces: [`${n}${'.'.repeat(100_000)}`] })
  let asked = 0
  const ask = async (): Promise<HttpReply> => {
    const body = JSON.stringify(long(++asked))
    return { status: 200, type: 'application/json', body }
  }
  const [followed, quick] = [new WatchManager(), new Set<number>()]
  followed.start({ clientId: 'slow', response, runQuery: ask, isAllowed: async () => true }, await ask())
  const reading = new ServerResponse(new IncomingMessage(new Socket()))
  reading.assignSocket(new PassThrough().resume() as unknown as Socket)
  const count = async (): Promise<HttpReply> => {
    quick.add(quick.size)
    return { status: 200, type: 'application/json', body: `{"n":${quick.size}}` }
  }
  followed.start(
    { clientId: 'quick', response: reading, runQuery: count, isAllowed: async () => true },
    await count(),
  )
  await until('others are told three times', () => quick.size > 3)
  expect(asked).toBe(1)
  const socket = new PassThrough({ highWaterMark: 2 ** 20 })
  let text = ''
  socket.setEncoding('utf8').on('data', (part) => (text += part))
  response.assignSocket(socket as unknown as Socket)
  await until('it is told of the change', () => text.includes('event: change'))
  expect(asked).toBe(2)
  for (const one of [response, reading]) one.destroy()
})

it('is for some at a time, and for what is so now', async () => {
  const readers = await Promise.all(Array.from({ length: 4 }, () => follow()))
  const refused = async (query?: string) => {
    const { response } = await follow(query)
    return response.statusCode
  }
  expect(await refused()).toBe(503)
  readers.pop()!.response.destroy()
  await until('there is room again', async () => (await refused()) === 200)
  expect(await refused('question=interfaces&around=1h')).toBe(400)
  expect(await refused('question=query&sql=select+1')).toBe(400)
  expect(await refused('question=isis')).toBe(404)
  expect(await refused('')).toBe(404)
  now = { interfaces: ['x'.repeat(5_000_000)] }
  expect(await refused('question=interfaces&state=up')).toBe(400)
  for (const { response } of readers) response.destroy()
})

it('a change makes of one answer the next', () => {
  const answers = fc.dictionary(fc.constantFrom('a', 'b'), fc.array(fc.constantFrom(1, 'x', { y: null })))
  const sorted = (answer: Answered) =>
    Object.entries(answer)
      .filter(([, list]) => (list as unknown[]).length > 0)
      .map(([name, list]) => [name, (list as unknown[]).map((one) => JSON.stringify(one)).sort()])
      .sort()
  fc.assert(
    fc.property(answers, answers, (before, after) => {
      expect(sorted(applied(before, diffResults(before, after)))).toEqual(sorted(after))
    }),
  )
})

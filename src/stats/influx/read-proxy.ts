import { once } from 'node:events'
import { createServer, type IncomingMessage, type Server, type ServerResponse } from 'node:http'
import { askInflux } from './client.ts'
import type { InfluxPlace } from './credentials.ts'

/** The longest question, in bytes. */
const QUESTION_BYTES = 1 << 20
const CONNECTIONS = 64
/** What else of a question InfluxDB is told. */
const PASSED = ['db', 'rp', 'epoch', 'pretty', 'chunked', 'params', 'u', 'p'] as const

/**
 * The one way for other programs of this machine (Grafana) to the statistics: questions with a log-in, as
 * InfluxDB takes them. Its other addresses ask for none: `/debug` tells of its memory, and its backup port
 * gives the whole database away. Only what reads may be asked, also because an InfluxDB that has no
 * administrator yet lets whoever comes first be it.
 */
export class Door {
  private readonly place: InfluxPlace
  private readonly server: Server

  constructor(place: InfluxPlace) {
    this.place = place
    this.server = createServer((call, reply) => {
      this.answer(call, reply).catch((error: unknown) => fail(reply, 502, String((error as Error).message)))
    })
    this.server.maxConnections = CONNECTIONS
  }

  async open(host: string, port: number): Promise<void> {
    this.server.listen({ host, port })
    await once(this.server, 'listening')
  }

  async close(): Promise<void> {
    if (!this.server.listening) return
    this.server.close()
    this.server.closeAllConnections()
    await once(this.server, 'close')
  }

  private async answer(call: IncomingMessage, reply: ServerResponse): Promise<void> {
    const { pathname, searchParams } = new URL(call.url ?? '/', 'http://localhost')
    if (pathname === '/ping') return void reply.writeHead(204, { 'x-influxdb-version': '1' }).end()
    if (pathname !== '/query') return fail(reply, 404, 'only /query is answered here')
    const asked = new URLSearchParams(await bodyOf(call))
    const field = (name: string) => asked.get(name) ?? searchParams.get(name)
    const question = field('q') ?? ''
    if (!/^\s*(SELECT|SHOW)\s/i.test(question))
      return fail(reply, 403, 'only SELECT and SHOW are answered here')
    const { authorization } = call.headers
    if (authorization === undefined && field('u') === null)
      return fail(reply, 401, 'a log-in is needed: docs/operations.md says which')
    const passed = new URLSearchParams({ q: question })
    for (const name of PASSED) {
      const value = field(name)
      if (value !== null) passed.set(name, value)
    }
    const { status, type, text } = await askInflux(this.place.socket, '/query', passed.toString(), {
      'content-type': 'application/x-www-form-urlencoded',
      accept: call.headers.accept ?? 'application/json',
      ...(authorization === undefined ? {} : { authorization }),
    })
    reply.writeHead(status, type === undefined ? {} : { 'content-type': type }).end(text)
  }
}

function fail(reply: ServerResponse, status: number, error: string): void {
  if (reply.headersSent) return
  reply.writeHead(status, { 'content-type': 'application/json' }).end(`${JSON.stringify({ error })}\n`)
}

async function bodyOf(call: IncomingMessage): Promise<string> {
  const parts: Buffer[] = []
  let bytes = 0
  for await (const part of call as AsyncIterable<Buffer>) {
    bytes += part.length
    if (bytes > QUESTION_BYTES) throw new Error('the question is too long')
    parts.push(part)
  }
  return Buffer.concat(parts).toString()
}

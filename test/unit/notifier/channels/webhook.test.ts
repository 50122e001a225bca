import { createHmac } from 'node:crypto'
import { createServer } from 'node:http'
import { afterEach, describe, expect, it } from 'vitest'
import type { Notification } from '../../../../src/notifier/channel.ts'
import { createChannel } from '../../../../src/notifier/channels/index.ts'
import {
  alertNotification,
  createChannelContext,
  notification,
  notifications,
  type Received,
  startHttpReceiver,
} from '../../../support/notifier/receiver.ts'
import { until } from '../../../support/until.ts'

const secret = 'a secret of many characters'
const neverAborted = new AbortController().signal

const cleanups: (() => Promise<unknown>)[] = []
afterEach(async () => {
  for (const close of cleanups.splice(0)) await close()
})

async function listening(behave?: Parameters<typeof startHttpReceiver>[0]) {
  const server = await startHttpReceiver(behave)
  cleanups.push(server.close)
  return server
}

function webhookTo(url: string, timeoutMs = 5000) {
  return createChannel(
    { name: 'chat', type: 'webhook', severity: 'INFO', url, secret },
    createChannelContext({ timeoutMs }),
  )
}

const receivedIds = (received: readonly Received[]) =>
  received.flatMap(({ body }) => (JSON.parse(body).events as { id: string }[]).map(({ id }) => id))
const eventIds = (notifications: readonly Notification[]) => notifications.map(({ event }) => event.id)

describe('webhook channel', () => {
  it('sends all events in order in one signed request', async () => {
    const server = await listening()
    const channel = webhookTo(server.url('/hook?x=1'))
    const events = notifications(500)
    expect(await channel.send(events, neverAborted)).toEqual({ accepted: 500 })
    expect(server.received).toHaveLength(1)
    const { headers, body, path, method } = server.received[0]!
    expect([method, path, headers['content-type']]).toEqual(['POST', '/hook?x=1', 'application/json'])
    const timestamp = String(headers['x-netq-timestamp'])
    expect(Math.abs(Number(timestamp) - Date.now() / 1000)).toBeLessThan(60)
    const expected = createHmac('sha256', secret).update(`${timestamp}.${body}`).digest('hex')
    expect(headers['x-netq-signature']).toBe(`sha256=${expected}`)
    const payload = JSON.parse(body)
    expect(payload).toMatchObject({ version: 1, server: 'ts01' })
    expect(payload.events[1]).toEqual({
      id: '1511476000001-0.0',
      time: '2017-08-28T22:43:32.795Z',
      hostname: 'leaf01',
      type: 'Link',
      severity: 'ERROR',
      message: 'LINK: leaf01 swp1: state changed from up to down',
      subject: 'Link leaf01 swp1',
      recovers: false,
      filter: 'default',
    })
    expect(receivedIds(server.received)).toEqual(eventIds(events))
  })

  it('adds the details of an alert, without its routing', async () => {
    const server = await listening()
    const firing = alertNotification({ since: 0, conditions: ['a'], channels: ['other'] })
    await webhookTo(server.url('/')).send([firing], neverAborted)
    expect(JSON.parse(server.received[0]!.body).events[0].alert).toEqual({
      id: '7',
      severity: 'ERROR',
      since: '1970-01-01T00:00:00.000Z',
      summary: 'leaf01 is down: 4 links, 6 sessions, 12 paths',
      cause: 'leaf01 stopped reporting',
      conditions: ['a'],
      conditionCount: 22,
    })
  })

  it('reuses its connection', async () => {
    const server = await listening()
    const channel = webhookTo(server.url('/'))
    for (let n = 0; n < 5; n++) await channel.send([notification(n)], neverAborted)
    expect(server.received).toHaveLength(5)
    expect(server.connections()).toBe(1)
  })

  it('delivers everything when every other request fails, repeating only the failed batches', async () => {
    let answers = 0
    const server = await listening((_received, reply) => {
      if (answers++ % 2 === 1) return false
      reply.writeHead(500).end()
      return true
    })
    const channel = webhookTo(server.url('/'))
    const events = notifications(40)
    let attempts = 0
    for (let done = 0; done < events.length; attempts++) {
      done += (await channel.send(events.slice(done, done + 10), neverAborted)).accepted
    }
    expect(attempts).toBe(8)
    const accepted = server.received.filter((_, n) => n % 2 === 1)
    expect(receivedIds(accepted)).toEqual(eventIds(events))
    expect(receivedIds(server.received)).toHaveLength(80)
  })

  it.each<[string, number, Record<string, string>, object]>([
    ['500', 500, {}, { accepted: 0, problem: 'HOST returned HTTP 500 (Internal Server Error)' }],
    [
      '429',
      429,
      { 'retry-after': '7' },
      { accepted: 0, problem: 'HOST returned HTTP 429 (Too Many Requests)', retryAfterMs: 7000 },
    ],
    [
      '503',
      503,
      { 'retry-after': 'soon' },
      { accepted: 0, problem: 'HOST returned HTTP 503 (Service Unavailable)' },
    ],
    [
      '429 for a year',
      429,
      { 'retry-after': '31536000' },
      { accepted: 0, problem: 'HOST returned HTTP 429 (Too Many Requests)', retryAfterMs: 3_600_000 },
    ],
    ['408', 408, {}, { accepted: 0, problem: 'HOST returned HTTP 408 (Request Timeout)' }],
    ['404', 404, {}, { accepted: 0, problem: 'HOST returned HTTP 404 (Not Found)' }],
    ['410', 410, {}, { accepted: 0, problem: 'HOST returned HTTP 410 (Gone)' }],
    [
      '422',
      422,
      {},
      { accepted: 0, problem: 'HOST returned HTTP 422 (Unprocessable Entity)', refused: true },
    ],
    ['204', 204, {}, { accepted: 1 }],
  ])('handles status %s', async (_what, status, headers, sent) => {
    const server = await listening(({ path }, reply) => {
      reply.writeHead(status, headers)
      // Echo the path, as many frameworks do. The URL is a secret and must not appear in the problem.
      reply.end(status === 204 ? undefined : `Cannot POST ${path}`)
      return true
    })
    const response = await webhookTo(server.url('/SECRET')).send([notification(0)], neverAborted)
    const host = `127.0.0.1:${server.port}`
    expect(JSON.parse(JSON.stringify(response).replace(host, 'HOST'))).toEqual(sent)
  })

  it('honors a Retry-After date', async () => {
    const date = new Date(Date.now() + 60_000).toUTCString()
    const server = await listening((_received, reply) => {
      reply.writeHead(503, { 'retry-after': date }).end()
      return true
    })
    const { retryAfterMs } = await webhookTo(server.url('/')).send([notification(0)], neverAborted)
    expect(retryAfterMs).toBeGreaterThan(30_000)
    expect(retryAfterMs).toBeLessThanOrEqual(60_000)
  })

  it('delivers all other events when one is rejected', async () => {
    const server = await listening(({ body }, reply) => {
      if (!body.includes('swp33:')) return false
      reply.writeHead(400).end()
      return true
    })
    const channel = webhookTo(server.url('/'))
    const events = notifications(100)
    expect(await channel.send(events, neverAborted)).toMatchObject({ accepted: 33, refused: true })
    const before = server.received.length
    expect(before).toBeLessThan(20)
    expect(await channel.send(events.slice(34), neverAborted)).toEqual({ accepted: 66 })
    // Batches of 1, 2, 4, 8, 16, 32 and the rest.
    expect(server.received.length - before).toBe(7)
    const accepted = server.received.filter(({ body }) => !body.includes('swp33:'))
    expect(receivedIds(accepted)).toEqual(eventIds(events.filter((_, n) => n !== 33)))
  })

  it('sends about one request per event if everything is rejected', async () => {
    const server = await listening((_received, reply) => {
      reply.writeHead(422).end()
      return true
    })
    const channel = webhookTo(server.url('/'))
    const events = notifications(50)
    for (let n = 0; n < events.length; n++) {
      expect(await channel.send(events.slice(n), neverAborted)).toMatchObject({ accepted: 0, refused: true })
    }
    expect(server.received.length).toBeLessThan(60)
  })

  it('times out on a hung receiver', async () => {
    const server = await listening(() => true)
    const channel = webhookTo(server.url('/'), 300)
    expect(await channel.send([notification(0)], neverAborted)).toEqual({
      accepted: 0,
      problem: `127.0.0.1:${server.port} did not respond within 0.3 s`,
    })
  })

  it('continues with smaller requests if a batch times out', async () => {
    const server = await listening(({ body }) => JSON.parse(body).events.length === 200)
    const channel = webhookTo(server.url('/'), 2200)
    expect(await channel.send(notifications(200), neverAborted)).toEqual({ accepted: 1 })
  })

  it('cancels a hung request on shutdown', async () => {
    const server = await listening(() => true)
    const stop = new AbortController()
    const sending = webhookTo(server.url('/'), 60_000).send([notification(0)], stop.signal)
    await until('the request arrives', () => server.received.length === 1)
    stop.abort()
    expect(await sending).toEqual({
      accepted: 0,
      problem: `the request to 127.0.0.1:${server.port} was canceled`,
    })
  })

  it('treats a 200 with a stalled body as accepted', async () => {
    const server = await listening((_received, reply) => {
      reply.writeHead(200, { 'content-length': '100' })
      reply.write('ok')
      return true
    })
    expect(await webhookTo(server.url('/'), 3000).send([notification(0)], neverAborted)).toEqual({
      accepted: 1,
    })
  })

  it('retries on a new connection after a disconnect', async () => {
    let requests = 0
    const server = await listening((_received, _reply, request) => {
      if (requests++ > 0) return false
      request.socket.destroy()
      return true
    })
    const channel = webhookTo(server.url('/SECRET'))
    const { accepted, problem, refused } = await channel.send([notification(0)], neverAborted)
    expect({ accepted, refused }).toEqual({ accepted: 0, refused: undefined })
    expect(problem).toMatch(new RegExp(`^cannot connect to 127.0.0.1:${server.port} \\([A-Z_]+\\)$`))
    expect(await channel.send([notification(0)], neverAborted)).toEqual({ accepted: 1 })
  })

  it('does not follow redirects', async () => {
    const elsewhere = await listening()
    const server = await listening((_received, reply) => {
      reply.writeHead(307, { location: elsewhere.url('/stolen') }).end()
      return true
    })
    const { accepted, problem, refused } = await webhookTo(server.url('/')).send(
      [notification(0)],
      neverAborted,
    )
    expect({ accepted, refused }).toEqual({ accepted: 0, refused: undefined })
    expect(problem).toContain('returned HTTP 307 (Temporary Redirect): redirects are not followed')
    expect(problem).not.toContain('stolen')
    expect(elsewhere.received).toEqual([])
  })

  it('delivers pending events after the receiver restarts', async () => {
    const first = await startHttpReceiver()
    const channel = webhookTo(first.url('/'))
    expect(await channel.send([notification(0)], neverAborted)).toEqual({ accepted: 1 })
    await first.close()
    const gone = await channel.send([notification(1)], neverAborted)
    expect(gone).toMatchObject({ accepted: 0, problem: expect.stringContaining('cannot connect to') })
    const bodies: string[] = []
    const back = createServer((request, reply) => {
      request.setEncoding('utf8').on('data', (text) => bodies.push(text))
      request.on('end', () => reply.end())
    })
    await new Promise<void>((resolve) => back.listen(first.port, '127.0.0.1', resolve))
    cleanups.push(async () => {
      back.closeAllConnections()
      await new Promise((resolve) => back.close(resolve))
    })
    expect(await channel.send([notification(1)], neverAborted)).toEqual({ accepted: 1 })
    expect(bodies.join('')).toContain('1511476000001-0.0')
  })
})

import { createServer, type IncomingHttpHeaders, type IncomingMessage, type ServerResponse } from 'node:http'
import type { AddressInfo, Socket } from 'node:net'
import type { Notification } from '../../../src/notifier/channel.ts'
import type { ChannelContext } from '../../../src/notifier/channels/integration-type.ts'
import type { AlertDetails, Event } from '../../../src/protocol/alerts/notifications.ts'

/** Builds a test notification with an ID, time and port derived from `n`. */
export function notification(n: number, event: Partial<Notification['event']> = {}): Notification {
  return {
    filter: 'default',
    event: {
      id: `1511476${String(n).padStart(6, '0')}-0.0`,
      time: 1503960212794 + n,
      hostname: 'leaf01',
      type: 'Link',
      severity: 'ERROR',
      message: `LINK: leaf01 swp${n}: state changed from up to down`,
      subject: `Link leaf01 swp${n}`,
      recovers: false,
      ...event,
    },
  }
}

/** Builds the notification of a firing alert with 3 of 22 conditions listed. */
export function alertNotification(
  alert: Partial<AlertDetails> = {},
  event: Partial<Event> = {},
): Notification {
  const details: AlertDetails = {
    id: '7',
    severity: 'ERROR',
    since: Date.now() - 20_000,
    summary: 'leaf01 is down: 4 links, 6 sessions, 12 paths',
    cause: 'leaf01 stopped reporting',
    conditions: ['leaf01: agent is rotten', 'spine01 swp1: link is down', 'spine02 swp1: link is down'],
    conditionCount: 22,
    ...alert,
  }
  return notification(Number(details.id), {
    time: Date.now(),
    type: 'Alert',
    severity: event.recovers ? 'INFO' : details.severity,
    message: `ALERT ${details.id}: ${details.summary}`,
    subject: `Alert leaf01 ${details.id}`,
    alert: details,
    ...event,
  })
}

export const notifications = (count: number, event: Partial<Notification['event']> = {}) =>
  Array.from({ length: count }, (_, n) => notification(n, event))

/** Builds a channel context that collects logged warnings. */
export function createChannelContext(overrides: Partial<ChannelContext> = {}) {
  const warnings: string[] = []
  const silent = () => {}
  const log = { debug: silent, info: silent, warning: (text: string) => warnings.push(text), error: silent }
  return { server: 'ts01', logFile: '/nowhere', timeoutMs: 5000, log, ...overrides, warnings }
}

export interface Received {
  readonly method: string
  readonly path: string
  readonly headers: IncomingHttpHeaders
  readonly body: string
}

/**
 * Starts an HTTP server on loopback that records requests. It responds with 200 unless `behave` returns true.
 */
export async function startHttpReceiver(
  behave: (received: Received, reply: ServerResponse, request: IncomingMessage) => boolean | undefined = () =>
    undefined,
) {
  const received: Received[] = []
  const sockets = new Set<Socket>()
  let connections = 0
  const server = createServer((request, reply) => {
    const chunks: Buffer[] = []
    request.on('data', (chunk: Buffer) => chunks.push(chunk))
    request.on('end', () => {
      const { method = '', url: path = '', headers } = request
      const entry = { method, path, headers, body: Buffer.concat(chunks).toString() }
      received.push(entry)
      if (!behave(entry, reply, request)) reply.end('ok')
    })
  })
  server.on('connection', (socket) => {
    connections++
    sockets.add(socket)
    socket.on('close', () => sockets.delete(socket))
  })
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve))
  const { port } = server.address() as AddressInfo
  return {
    received,
    port,
    connections: () => connections,
    url: (path: string) => `http://127.0.0.1:${port}${path}`,
    async close() {
      for (const socket of sockets) socket.destroy()
      await new Promise((resolve) => server.close(resolve))
    },
  }
}

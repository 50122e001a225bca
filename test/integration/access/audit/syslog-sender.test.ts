import { once } from 'node:events'
import { type AddressInfo, createServer, type Socket } from 'node:net'
import { expect, it, onTestFinished } from 'vitest'
import { sendAuditEntries } from '../../../../src/access/audit/syslog-sender.ts'
import type { AuditEntry } from '../../../../src/protocol/access/audit-events.ts'

const entry: AuditEntry = {
  id: 'a',
  time: 0,
  server: '10.0.0.5',
  user: 'x"] \\\n<13>1',
  source: 'local',
  count: 1,
  action: 'netq add snapshot',
  arguments: { name: 'two words' },
  result: 'succeeded',
}

/** Sends the entry to a fake syslog server. */
async function sendTo(onConnection: (socket: Socket) => void): Promise<void> {
  const server = createServer((socket) => onConnection(socket.on('error', () => {})))
  onTestFinished(() => void server.close())
  await once(server.listen(0, '127.0.0.1'), 'listening')
  const { port } = server.address() as AddressInfo
  await sendAuditEntries({ protocol: 'tcp', host: '127.0.0.1', port }, [entry], new AbortController().signal)
}

it("sends one framed message per entry, in which a user's text stays text", async () => {
  let received = ''
  await sendTo((socket) => socket.setEncoding('utf8').on('data', (chunk) => (received += chunk)))
  const [, length, message = ''] = /^(\d+) (.*)$/.exec(received) ?? []
  expect(Buffer.byteLength(message)).toBe(Number(length))
  expect(message).toMatch(/^<109>1 1970-01-01T00:00:00.000000Z \S+ netq-audit \d+ audit \[netq@32473 id="a" /)
  expect(message).toContain('user="x\\"\\] \\\\ <13>1"')
  expect(message).toContain('#012<13>1 from local on 10.0.0.5: netq add snapshot name="two words": succeeded')
})

it.each<[string, (socket: Socket) => void, RegExp]>([
  ['closes first', (socket) => socket.resume().end(), /closed the connection/],
  ['resets the connection', (socket) => socket.once('data', () => socket.resetAndDestroy()), /ECONNRESET/],
  ['speaks another protocol', (socket) => socket.resume().write('HTTP/1.1 400'), /unexpected response/],
])('does not count entries as delivered to a server that %s', async (_, onConnection, problem) => {
  await expect(sendTo(onConnection)).rejects.toThrow(problem)
})

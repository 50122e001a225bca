import { once } from 'node:events'
import { connect, createServer } from 'node:net'
import { expect, onTestFinished, test } from 'vitest'
import { SocketSummary } from '../../../../src/agent/sockets/socket-summary.ts'
import { TCP_STATES, visitTcpSockets } from '../../../../src/base/platform/native/tcp-sockets.ts'
import { MAX_SOCKET_ROWS } from '../../../../src/tables/host/socket.ts'

const toBytes = (ip) => String.fromCharCode(...ip.split('.').map(Number))

/** Samples a fake kernel, whose sockets are `<local> [<remote>]`. Returns the last rows. */
function createSampler() {
  let sockets = []
  const summary = new SocketSummary(async (states, visit) => {
    for (const [local, localPort, remote, remotePort] of sockets.map((text) => text.split(/[ :]/)))
      if (!remote === (states === TCP_STATES.listening))
        visit({
          localPort: +localPort,
          remotePort: +remotePort,
          isIpv6Only: () => false,
          readAddress: (side) => toBytes({ local, remote }[side]),
        })
  })
  return async (times, ...current) => {
    sockets = current
    for (let i = 1; i < times; i++) await summary.sample([])
    return (await summary.sample(['10.9.9.9'])).map((row) => Object.values(row).filter(Boolean).join(' '))
  }
}

const CLIENT = '10.0.0.1:40000 10.0.1.2:5432'
const ROW = 'connect 10.0.0.1 10.0.1.2 5432'

test('reports steady use, and keeps it for as long again, up to an hour', async () => {
  const sample = createSampler()
  expect(await sample(5, CLIENT)).toEqual(['complete'])
  expect(await sample(1, CLIENT.replace('40000', '40001'))).toEqual(['complete', ROW])
  expect(await sample(6)).toEqual(['complete', ROW])
  expect(await sample(1)).toEqual(['complete'])
  await sample(1000, CLIENT)
  expect(await sample(240)).toEqual(['complete', ROW])
  expect(await sample(1)).toEqual(['complete'])
})

test('names no client, and counts those from outside as one', async () => {
  const sample = createSampler()
  const clients = [
    '10.0.0.1:443 198.51.100.7:2000',
    '10.0.0.1:443 203.0.113.9:50000',
    '10.0.0.1:22 172.16.0.9:2000',
  ]
  expect(await sample(6, '0.0.0.0:443', '10.0.0.1:22', ...clients)).toEqual([
    'complete',
    'listen 0.0.0.0 443',
    'listen 10.0.0.1 22',
    'outside 10.0.0.1 443',
  ])
  expect(await sample(6, ...clients)).toEqual(['complete', 'outside 10.0.0.1 443'])
})

test('leaves out loopback, routing sessions and the telemetry servers', async () => {
  const peers = ['10.0.0.1:80', '127.0.0.2:80', '10.0.0.2:179', '10.9.9.9:6379']
  expect(await createSampler()(6, '127.0.0.1:25', ...peers.map((peer) => `10.0.0.1:40000 ${peer}`))).toEqual([
    'complete',
  ])
})

test.each([
  [MAX_SOCKET_ROWS, 'complete'],
  [MAX_SOCKET_ROWS + 1, 'truncated'],
  [5000, 'truncated'],
])('with %d flows it is %s', async (count, kind) => {
  const rows = await createSampler()(
    6,
    ...Array.from({ length: count }, (_, i) => `10.0.0.1:40000 10.0.1.2:${10_000 + i}`),
  )
  expect([rows[0], rows.length]).toEqual([kind, MAX_SOCKET_ROWS + 1])
})

test('reads real sockets, and takes a mapped address for IPv4', async () => {
  const server = createServer().listen(0, '::ffff:127.0.0.2')
  await once(server, 'listening')
  const { port } = server.address()
  const client = connect({ port, host: '127.0.0.2', localAddress: '127.0.0.3' })
  onTestFinished(() => void [client.destroy(), server.close()])
  await once(client, 'connect')
  const found = []
  for (const states of [TCP_STATES.listening, TCP_STATES.connected])
    await visitTcpSockets(states, ({ localPort, remotePort, readAddress }) => {
      const local = [...Buffer.from(readAddress('local'), 'latin1')].join('.')
      if ([localPort, remotePort].includes(port) && /^127.0.0.[23]$/.test(local))
        found.push(`${local} ${remotePort}`)
    })
  expect(found).toEqual(['127.0.0.2 0', `127.0.0.3 ${port}`, `127.0.0.2 ${client.localPort}`])
})

test('does not take the clients of a closed listener for servers', async () => {
  const sample = createSampler()
  const accepted = ['10.0.0.1:443 198.51.100.7:2000', '10.0.0.1:50051 10.7.7.7:41234']
  await sample(1, '0.0.0.0:50051', ...accepted)
  expect(await sample(300, ...accepted)).toEqual(['complete'])
})

test('takes one lasting connection to a high port for a client, if nothing has listened on its own', async () => {
  expect(await createSampler()(6, '10.0.0.1:41234 10.7.7.7:50051')).toContain(
    'connect 10.0.0.1 10.7.7.7 50051',
  )
})

test.for([true, false])('tells whether a real listener on :: takes only IPv6: %s', async (ipv6Only) => {
  const server = createServer().listen({ host: '::', port: 0, ipv6Only })
  onTestFinished(() => void server.close())
  await once(server, 'listening')
  const { port } = server.address()
  const rows = await new SocketSummary().sample([])
  expect(rows).toContainEqual({ kind: 'listen', address: '::', peer: ipv6Only ? '::' : null, port })
})
